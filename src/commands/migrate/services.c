/* SPDX-License-Identifier: Apache-2.0 */
/* The patches with which Services keep their addresses: class, requests and sharing keys. */
#include "migrate/move.h"

#include "model/gateway.h"

#define PARENT "metadata.annotations" /* for move_patch */
#define OWN_CLASS "steellb.io/steellb"

/* --- the class --- */

static const char *class_of(const struct move_service *s)
{
    const char *name = s->object->service.load_balancer_class;

    return name != NULL ? name : "";
}

static const char *class_text(struct move *m, const char *name)
{
    return str_empty(name) ? "no loadBalancerClass"
                           : arena_printf(m->arena, "loadBalancerClass %s", name);
}

static const char *commonest_class(struct move *m)
{
    CLEANUP(json_decrefp) json_t *counts = json_object();
    const char *best = "";
    json_int_t most = 0;

    MAP_EACH (&m->services, e) {
        const char *name = class_of(e->value);
        const json_int_t n = json_integer_value(json_object_get(counts, name)) + 1;

        json_object_set_new(counts, name, json_integer(n));
        if (n > most || (n == most && str_empty(name))) {
            best = name;
            most = n;
        }
    }
    return best;
}

/* Does another load balancer serve the Services without a class? */
static bool is_default_taken(const struct move *m)
{
    const struct plan *p = m->in->plan;

    for (size_t i = 0; i < p->count; i++) {
        if (p->allocations[i].service->service.ingress_count > 0)
            return true;
    }
    return false;
}

static void choose_class(struct move *m)
{
    if (m->is_installed)
        m->lb_class = m->in->plan->lb_class;
    else if (m->changes_type)
        m->lb_class = is_default_taken(m) ? OWN_CLASS : "";
    else
        m->lb_class = commonest_class(m);
    if (!str_empty(m->lb_class))
        move_note(m, "SteelLB serves only Services with %s: new ones need it, too",
                  class_text(m, m->lb_class));
}

static void fit_class(struct move *m, struct move_service *s)
{
    if (str_eq(class_of(s), m->lb_class))
        return;
    if (!str_eq(s->object->service.type, "LoadBalancer")) {
        move_patch(s, "spec", "loadBalancerClass", json_string(m->lb_class));
        return;
    }
    s->changes_class = true;
    move_lose(m,
              "Service %s has %s, and SteelLB would serve those with %s: the class can only be "
              "changed together with the type, which takes the address away for a moment",
              s->name, class_text(m, class_of(s)), class_text(m, m->lb_class));
}

/* --- requests --- */

/* SteelLB takes spec.loadBalancerIP for the whole request, and refuses it beside the annotation. */
static void fit_request(struct move *m, struct move_service *s)
{
    const struct service *spec = &s->object->service;
    const size_t families = spec->cluster_ips.count > 1 ? 2 : 1;
    size_t v4 = 0, parts;
    CLEANUP(text_done) struct text list = {0};
    struct ip field;

    if (s->count == 0 ||
        (s->count == 1 && ip_parse(&field, spec->load_balancer_ip) && ip_eq(field, s->ips[0])))
        return;
    if (!str_empty(spec->load_balancer_ip))
        move_patch(s, "spec", "loadBalancerIP", json_null());
    for (size_t i = 0; i < s->count; i++)
        v4 += s->ips[i].family == IP_V4;
    parts = v4 > s->count - v4 ? v4 : s->count - v4;
    if (parts > 1)
        move_patch(s, PARENT, ANNOTATION_ADDRESSES,
                   json_string(arena_printf(m->arena, "%zu", parts)));
    /* A request must have all families of the Service; else the reservation alone serves. */
    if ((!s->is_requested && parts == 1) || s->count != parts * families)
        return;
    text_add_ip_field(&list, s->ips, s->count);
    if (!str_eq(annotation_find(&s->object->meta, ANNOTATION_IPS), text_str(&list)))
        move_patch(s, PARENT, "metallb.io/" ANNOTATION_IPS, json_string(text_str(&list)));
}

/* --- sharing keys --- */

static struct move_service *first_of_group(struct move_service *s)
{
    while (s->shares_with != NULL) {
        if (s->shares_with->shares_with != NULL)
            s->shares_with = s->shares_with->shares_with;
        s = s->shares_with;
    }
    return s;
}

static void join(struct move *m, struct move_service *earlier, struct move_service *s, struct ip ip)
{
    struct move_service *first = first_of_group(earlier), *other = first_of_group(s);

    if (first == other)
        return;
    other->shares_with = first;
    if (first->sharing == NULL)
        first->sharing = other->sharing;
    if (first->sharing == NULL)
        first->sharing = arena_strdup(m->arena, ip_format(ip).s);
    move_note(m,
              "%s is shared: a further Service gets it only with the same "
              "metallb.io/" ANNOTATION_SHARING ", and a line in " ANNOTATION_RESERVE,
              ip_format(ip).s);
}

/* All Services that are connected by common addresses need one key. */
static void fit_sharing(struct move *m)
{
    CLEANUP(map_done) struct map holders = {0};

    MAP_EACH (&m->services, e) {
        struct move_service *s = e->value;
        const char *own = annotation_find(&s->object->meta, ANNOTATION_SHARING);

        if (!str_empty(own))
            s->sharing = own;
        for (size_t i = 0; i < s->count; i++) {
            struct move_service *earlier =
                map_put_str(&holders, arena_strdup(m->arena, ip_format(s->ips[i]).s), s);

            if (earlier != NULL)
                join(m, earlier, s, s->ips[i]);
        }
    }
    MAP_EACH (&m->services, e) {
        struct move_service *s = e->value;

        first_of_group(s)->takes_any_backends |= s->takes_any_backends;
    }
    MAP_EACH (&m->services, e) {
        struct move_service *s = e->value;
        const char *key = first_of_group(s)->sharing;

        if (key != NULL && !str_eq(key, annotation_find(&s->object->meta, ANNOTATION_SHARING)))
            move_patch(s, PARENT, "metallb.io/" ANNOTATION_SHARING, json_string(key));
        if (first_of_group(s)->takes_any_backends && !service_shares_any_backends(&s->object->meta))
            move_patch(s, PARENT, ANNOTATION_SHARE, json_string(SHARE_ANY_BACKENDS));
    }
}

static void note_gateway(struct move *m, const struct move_service *s)
{
    const struct gateway_name g = gateway_of_service(&s->object->meta);

    if (g.name != NULL)
        move_note(
            m,
            "Service %s is made from Gateway %s/%s, and has no manifest: to last, its annotations belong in spec.infrastructure.annotations of the Gateway, or its address in spec.addresses; see \"The address of a Gateway\" in docs/addresses.md",
            s->name, g.namespace, g.name);
}

void move_fit_services(struct move *m)
{
    choose_class(m);
    MAP_EACH (&m->services, e) {
        fit_class(m, e->value);
        fit_request(m, e->value);
        note_gateway(m, e->value);
    }
    fit_sharing(m);
}
