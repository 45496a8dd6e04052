/* SPDX-License-Identifier: Apache-2.0 */
/* Cilium's objects and selectors. Those for Services also know their namespace and name. */
#include "migrate/cilium.h"

json_t *cilium_list(struct move *m, const char *resource)
{
    json_t *items = move_list(m, "/apis/cilium.io/v2/%s", resource);

    return items != NULL ? items : move_list(m, "/apis/cilium.io/v2alpha1/%s", resource);
}

const char *cilium_what(struct move *m, const json_t *object)
{
    return arena_printf(m->arena, "%s %s", json_text_at(object, "kind"),
                        json_text_at(object, "metadata.name"));
}

static bool expression_holds(const json_t *expression, const json_t *labels)
{
    const char *op = json_text_at(expression, "operator");
    const char *value = json_string_value(json_object_get(labels, json_text_at(expression, "key")));
    const bool is_in = value != NULL && json_has_text(json_at(expression, "values"), value);

    if (str_eq(op, "In") || str_eq(op, "NotIn"))
        return is_in == str_eq(op, "In");
    return (value != NULL) == str_eq(op, "Exists");
}

bool cilium_matches(const json_t *selector, const json_t *labels)
{
    const json_t *expressions = json_at(selector, "matchExpressions");
    json_t *wanted = json_at(selector, "matchLabels"), *value;
    const char *key;

    json_object_foreach(wanted, key, value)
    {
        if (!json_equal(json_object_get(labels, key), value))
            return false;
    }
    for (size_t i = 0; i < json_array_size(expressions); i++) {
        if (!expression_holds(json_array_get(expressions, i), labels))
            return false;
    }
    return true;
}

bool cilium_selects(const json_t *selector, const json_t *service)
{
    CLEANUP(json_decrefp)
    json_t *labels =
        json_pack("{s:s, s:s}", CILIUM_NAMESPACE_KEY, json_text_at(service, "metadata.namespace"),
                  CILIUM_NAME_KEY, json_text_at(service, "metadata.name"));

    json_object_update_missing(labels, json_at(service, "metadata.labels"));
    return cilium_matches(selector, labels);
}

static bool is_about(const char *found, const char *key)
{
    return key != NULL ? str_eq(found, key)
                       : !str_eq(found, CILIUM_NAMESPACE_KEY) && !str_eq(found, CILIUM_NAME_KEY);
}

json_t *cilium_selector_part(struct move *m, const json_t *selector, const char *key,
                             const char *as)
{
    const json_t *all = json_at(selector, "matchExpressions");
    json_t *labels = move_keep(m, json_object()), *expressions = move_keep(m, json_array());
    json_t *wanted = json_at(selector, "matchLabels"), *value;
    const char *found;

    json_object_foreach(wanted, found, value)
    {
        if (is_about(found, key))
            json_object_set(labels, key != NULL ? as : found, value);
    }
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *copy = move_keep(m, json_copy(json_array_get(all, i)));

        if (!is_about(json_text_at(copy, "key"), key))
            continue;
        if (key != NULL)
            json_object_set_new(copy, "key", json_string(as));
        json_array_append(expressions, copy);
    }
    if (json_object_size(labels) + json_array_size(expressions) == 0)
        return NULL;
    return move_keep(m, json_pack("{s:O*, s:O*}", "matchLabels",
                                  json_object_size(labels) > 0 ? labels : NULL, "matchExpressions",
                                  json_array_size(expressions) > 0 ? expressions : NULL));
}

void cilium_select_services(struct move *m, const char *what, json_t *advertisement,
                            json_t *selector)
{
    const bool is_l2 = str_eq(json_text_at(advertisement, "kind"), "L2Advertisement");
    const bool needs_label = cilium_selector_part(m, selector, CILIUM_NAMESPACE_KEY, "") != NULL ||
                             cilium_selector_part(m, selector, CILIUM_NAME_KEY, "") != NULL;
    const char *label =
        arena_printf(m->arena, "%s.steellb.io/%s", json_text_at(advertisement, "metadata.name"),
                     is_l2 ? "l2" : "bgp");

    MAP_EACH (&m->services, e) {
        struct move_service *s = e->value;
        const char *class = s->object->service.load_balancer_class;

        if (!cilium_selects(selector, s->json) ||
            (class != NULL && !str_eq(class, is_l2 ? CILIUM_L2_CLASS : CILIUM_BGP_CLASS)))
            continue;
        s->by_l2 |= is_l2;
        s->by_bgp |= !is_l2;
        if (needs_label)
            move_patch(s, "metadata.labels", label, json_string("true"));
    }
    if (needs_label) {
        selector = move_keep(m, json_pack("{s:{s:s}}", "matchLabels", label, "true"));
        move_lose(m,
                  "%s selects Services by namespace or name, and an advertisement only by labels: "
                  "those that exist get the label %s=true, and new ones need it",
                  what, label);
    }
    if (json_object_size(selector) > 0)
        json_object_set_new(json_at(advertisement, "spec"), "serviceSelectors",
                            json_pack("[O]", selector));
}

void cilium_judge_external_ips(struct move *m, const char *what, const json_t *selector)
{
    for (size_t i = 0; i < json_array_size(m->all_services); i++) {
        const json_t *s = json_array_get(m->all_services, i);

        if (json_array_size(json_at(s, "spec.externalIPs")) > 0 && cilium_selects(selector, s))
            move_lose(m,
                      "%s announces the externalIPs of Service %s/%s, which SteelLB does not: "
                      "first make it a load balancer with those addresses",
                      what, json_text_at(s, "metadata.namespace"),
                      json_text_at(s, "metadata.name"));
    }
}
