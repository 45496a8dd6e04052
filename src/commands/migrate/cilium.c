/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads Cilium's LB-IPAM and Layer 2 announcements. Cilium stays, for the network and as the proxy.
 * Its operator takes the addresses out of the status when their pool is deleted, so LB-IPAM is
 * switched off first.
 */
#include "migrate/cilium.h"

#include "model/foreign.h"

#include <errno.h>
#include <string.h>

/* --- Services --- */

static bool is_cilium_service(const json_t *service, const json_t *config)
{
    const char *class = json_text_at(service, "spec.loadBalancerClass");
    const char *by_default = json_member_text(config, "default-lb-service-ipam");

    if (!str_eq(json_text_at(service, "spec.type"), "LoadBalancer"))
        return false;
    if (str_empty(class))
        return str_empty(by_default) || str_eq(by_default, "lbipam");
    return str_eq(class, CILIUM_L2_CLASS) || str_eq(class, CILIUM_BGP_CLASS);
}

static void judge_service(struct move *m, const struct move_service *s)
{
    static const char *const on_some_nodes[] = {"service.cilium.io/node",
                                                "service.cilium.io/node-selector"};
    static const char *const global[] = {"service.cilium.io/global", "io.cilium/global-service"};
    const struct label_set *annotations = &s->object->meta.annotations;

    for (size_t i = 0; i < ARRAY_SIZE(on_some_nodes); i++) {
        if (label_find(annotations, on_some_nodes[i]) != NULL)
            move_lose(m,
                      "Service %s: SteelLB ignores %s, and may announce it from a node that does "
                      "not forward it: give it an advertisement with nodeSelectors",
                      s->name, on_some_nodes[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(global); i++) {
        if (move_is_true(label_find(annotations, global[i])))
            move_lose(
                m,
                "Service %s has %s, and would be announced only while this cluster has an endpoint of it",
                s->name, global[i]);
    }
}

static void read_service(struct move *m, json_t *service)
{
    struct move_service *s = move_add_service(m, service);
    const struct label *request, *key;

    if (s == NULL)
        return;
    request = foreign_request(&s->object->meta, "cilium");
    key = foreign_sharing_key(&s->object->meta, "cilium");
    s->is_requested = request != NULL || !str_empty(s->object->service.load_balancer_ip);
    if (request != NULL && s->count == 0) {
        move_patch(s, "metadata.annotations", "metallb.io/" ANNOTATION_IPS,
                   json_string(request->value));
        move_note(m, "Service %s waits for %s, and gets it when a pool has it", s->name,
                  request->value);
    }
    if (key != NULL) {
        s->sharing = key->value;
        s->takes_any_backends = str_eq(label_find(&s->object->meta.annotations,
                                                  "lbipam.cilium.io/sharing-permit-different-pods"),
                                       "true");
        move_note(m, "Services with the same sharing key may share an address across namespaces");
    }
    judge_service(m, s);
}

/* --- pools --- */

static bool is_in_conflict(const json_t *pool)
{
    const json_t *conditions = json_at(pool, "status.conditions");

    for (size_t i = 0; i < json_array_size(conditions); i++) {
        const json_t *c = json_array_get(conditions, i);

        if (str_eq(json_text_at(c, "type"), "cilium.io/PoolConflict"))
            return str_eq(json_text_at(c, "status"), "True");
    }
    return false;
}

static void read_scope(struct move *m, struct move_pool *p, const json_t *selector)
{
    json_t *labels = cilium_selector_part(m, selector, NULL, NULL);
    json_t *namespaces =
        cilium_selector_part(m, selector, CILIUM_NAMESPACE_KEY, "kubernetes.io/metadata.name");
    bool is_used = false;

    if (labels != NULL || namespaces != NULL)
        p->scope = move_keep(m, json_pack("{s:o*, s:o*}", "namespaceSelectors",
                                          namespaces != NULL ? json_pack("[O]", namespaces) : NULL,
                                          "serviceSelectors",
                                          labels != NULL ? json_pack("[O]", labels) : NULL));
    if (cilium_selector_part(m, selector, CILIUM_NAME_KEY, "") == NULL)
        return;
    p->is_auto = false;
    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        is_used |= s->count > 0 && cilium_selects(selector, s->json);
    }
    (is_used ? move_note : move_lose)(m,
                                      "%s selects Services by name: those that have an address "
                                      "keep it, and others need a line in " ANNOTATION_RESERVE,
                                      p->origin);
}

static void read_blocks(struct move *m, struct move_pool *p, const json_t *blocks, bool skips_ends)
{
    for (size_t i = 0; i < json_array_size(blocks); i++) {
        const json_t *b = json_array_get(blocks, i);
        const char *cidr = json_text_at(b, "cidr"), *start = json_text_at(b, "start");
        const char *stop = json_text_at(b, "stop");

        if (!str_empty(cidr))
            move_add_range(m, p, cidr, skips_ends);
        else
            move_add_range(m, p,
                           arena_printf(m->arena, "%s-%s", start, str_empty(stop) ? start : stop),
                           false);
    }
}

static void read_pool(struct move *m, const json_t *pool)
{
    json_t *spec = json_at(pool, "spec");
    const bool skips_ends = str_eq(json_text_at(spec, "allowFirstLastIPs"), "No");
    struct move_pool *p;

    if (is_in_conflict(pool)) {
        move_note(m, "%s is left out: it overlaps with another, and Cilium does not use it",
                  cilium_what(m, pool));
        return;
    }
    p = move_add_pool(m, arena_printf(m->arena, "-%s", json_text_at(pool, "metadata.name")),
                      cilium_what(m, pool));
    p->is_auto = !json_is_true(json_at(spec, "disabled"));
    move_lose_unknown(m, p->origin, spec,
                      "blocks cidrs allowFirstLastIPs disabled serviceSelector");
    read_blocks(m, p, json_at(spec, "blocks"), skips_ends);
    read_blocks(m, p, json_at(spec, "cidrs"), true); /* before Cilium 1.15 */
    read_scope(m, p, json_at(spec, "serviceSelector"));
}

/* --- Layer 2 --- */

/* The name that a regular expression such as "^eth0$" stands for; NULL if it is a pattern. */
static const char *interface_of(struct move *m, const char *expression)
{
    char *name = arena_alloc(m->arena, strlen(expression) + 1), *end = name;

    for (const char *c = expression + (*expression == '^'); *c != '\0' && !str_eq(c, "$"); c++) {
        if (c[0] == '\\' && c[1] == '.')
            c++;
        else if (strchr("\\^$*+?()[]{}|", *c) != NULL)
            return NULL;
        *end++ = *c;
    }
    /* Without an end, "eth" and "^en" match the beginning of a name. */
    if (end == name || (strchr(expression, '$') == NULL && strchr("0123456789", end[-1]) == NULL))
        return NULL;
    return name;
}

static void read_interfaces(struct move *m, const char *what, json_t *made, const json_t *all)
{
    json_t *names = move_keep(m, json_array());

    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *expression = json_string_value(json_array_get(all, i));
        const char *name = expression != NULL ? interface_of(m, expression) : NULL;

        if (name == NULL) {
            move_note(
                m,
                "%s: interfaces has the pattern %s, and SteelLB takes only names: it answers on all interfaces, unless you list names in spec.interfaces of L2Advertisement %s below",
                what, move_dump(m, json_array_get(all, i)), json_text_at(made, "metadata.name"));
            return;
        }
        if (strchr(expression, '$') == NULL)
            move_note(m, "%s: %s is taken for the whole name of an interface", what, name);
        json_array_append_new(names, json_string(name));
    }
    if (json_array_size(names) > 0)
        json_object_set(json_at(made, "spec"), "interfaces", names);
}

static void read_policy(struct move *m, const json_t *policy)
{
    const char *what = cilium_what(m, policy);
    json_t *spec = json_at(policy, "spec"), *made;

    move_lose_unknown(m, what, spec,
                      "nodeSelector serviceSelector loadBalancerIPs externalIPs interfaces");
    if (json_is_true(json_at(spec, "externalIPs")))
        cilium_judge_external_ips(m, what, json_at(spec, "serviceSelector"));
    if (!json_is_true(json_at(spec, "loadBalancerIPs")))
        return;
    made = move_add_object(m, OBJ_L2_ADVERTISEMENT,
                           arena_printf(m->arena, "-%s", json_text_at(policy, "metadata.name")));
    if (json_object_size(json_at(spec, "nodeSelector")) > 0)
        json_object_set_new(json_at(made, "spec"), "nodeSelectors",
                            json_pack("[O]", json_at(spec, "nodeSelector")));
    read_interfaces(m, what, made, json_at(spec, "interfaces"));
    cilium_select_services(m, what, made, json_at(spec, "serviceSelector"));
}

static void read_policies(struct move *m)
{
    const json_t *all = cilium_list(m, "ciliuml2announcementpolicies");

    for (size_t i = 0; i < json_array_size(all); i++)
        read_policy(m, json_array_get(all, i));
    if (json_array_size(all) == 0)
        return;
    move_step(m, PHASE_END_ANNOUNCER,
              "End Cilium's Layer 2 announcements, here and in your manifests.");
    move_command(m, PHASE_END_ANNOUNCER, "kubectl delete ciliuml2announcementpolicies --all");
}

/* --- steps --- */

static void end_lb_ipam(struct move *m, const json_t *config_map)
{
    const char *namespace = json_text_at(config_map, "metadata.namespace");

    if (json_object_get(json_at(config_map, "data"), "enable-lb-ipam") == NULL) {
        move_lose(m,
                  "the ConfigMap cilium-config lacks enable-lb-ipam, so that this Cilium takes "
                  "all addresses away for a moment when its pools are deleted: upgrade it first");
        move_step(m, PHASE_END_ALLOCATOR, "Keep Cilium from assigning further addresses.");
        move_command(m, PHASE_END_ALLOCATOR,
                     "kubectl get ciliumloadbalancerippools -o name | xargs -r kubectl patch "
                     "--type=merge -p '{\"spec\": {\"disabled\": true}}'");
    } else {
        move_step(m, PHASE_END_ALLOCATOR,
                  "Switch LB-IPAM off, here and with enableLBIPAM: false in Cilium's Helm values. "
                  "Do not delete its pools before that. Services keep their addresses; new ones "
                  "get none until the last step.");
        move_command(m, PHASE_END_ALLOCATOR,
                     "kubectl patch configmap -n %s cilium-config -p '{\"data\": "
                     "{\"enable-lb-ipam\": \"false\"}}'",
                     namespace);
        move_command(m, PHASE_END_ALLOCATOR,
                     "kubectl rollout restart -n %s deployment/cilium-operator", namespace);
        move_command(m, PHASE_END_ALLOCATOR,
                     "kubectl rollout status -n %s deployment/cilium-operator", namespace);
    }
    move_step(m, PHASE_FINISH, "Delete Cilium's pools, here and from your manifests.");
    move_command(m, PHASE_FINISH, "kubectl delete ciliumloadbalancerippools --all");
}

/* Without the ConfigMap, the objects are taken to be in effect. */
static bool is_enabled(const json_t *config, const char *key)
{
    return config == NULL || move_is_true(json_member_text(config, key));
}

void move_read_cilium(struct move *m)
{
    const json_t *pools = cilium_list(m, "ciliumloadbalancerippools");
    const json_t *config_map = json_array_get(
        move_list(m, "/api/v1/configmaps?fieldSelector=metadata.name%%3Dcilium-config"), 0);
    const json_t *config = json_at(config_map, "data");
    const char *secrets = json_member_text(config, "bgp-secrets-namespace");

    if (json_array_size(pools) == 0 && m->err->code == 0)
        (void)err_set(
            m->err, -ENOENT, /* the move ends with it */
            "the cluster has no CiliumLoadBalancerIPPool, so Cilium assigns no addresses");
    for (size_t i = 0; i < json_array_size(m->all_services); i++) {
        if (is_cilium_service(json_array_get(m->all_services, i), config))
            read_service(m, json_array_get(m->all_services, i));
    }
    for (size_t i = 0; i < json_array_size(pools); i++)
        read_pool(m, json_array_get(pools, i));
    if (is_enabled(config, "enable-l2-announcements"))
        read_policies(m);
    if (is_enabled(config, "enable-bgp-control-plane"))
        cilium_read_bgp(m, str_empty(secrets) ? "kube-system" : secrets);
    if (move_is_true(json_member_text(config, "enable-bgp-legacy-origin-attribute")))
        move_note(
            m,
            "SteelLB's routes have the origin IGP, and Cilium's INCOMPLETE: during the move, routers prefer the nodes that have changed");
    if (json_object_size(m->objects) == 0)
        move_note(m, "Cilium announces no address, and neither will SteelLB");
    end_lb_ipam(m, config_map);
}
