/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_unknown_ip.h"

#include "base/map.h"

/* One Service, before and after the change. */
struct edit {
    const struct plan *old;
    const struct ipam_verdict *verdict; /* of the old plan */
    const struct object *before, *after;
};

static bool changes_annotation(const struct edit *e, const char *key)
{
    return !str_eq(annotation_find(&e->before->meta, key), annotation_find(&e->after->meta, key));
}

static bool changes_own_annotation(const struct edit *e, const char *key)
{
    return !str_eq(label_find(&e->before->meta.annotations, key),
                   label_find(&e->after->meta.annotations, key));
}

static const char *requested_ips(const struct object *o)
{
    const char *annotation = annotation_find(&o->meta, ANNOTATION_IPS);

    return !str_empty(annotation) ? annotation : o->service.load_balancer_ip;
}

/* --- what the old files prove --- */

static bool has_all_pools(const struct plan *p)
{
    return p->cfg->pool_count > 0 && !p->lacks_config;
}

/* A Service with a UID was exported from a cluster, so an empty status means that it has no IP. */
static bool is_ip_known(const struct edit *e)
{
    if (e->before->service.ingress_count > 0 || !str_empty(e->before->meta.uid))
        return true;
    return e->verdict->addr_count > 0 && !str_empty(requested_ips(e->before));
}

static bool is_pool_known(const struct edit *e)
{
    return has_all_pools(e->old) && e->verdict->addr_count > 0 &&
           (e->old->cfg->pool_count == 1 ||
            !str_empty(annotation_find(&e->before->meta, ANNOTATION_POOL)));
}

/* --- edits whose effect depends on the IP or the pool --- */

static bool leaves(const struct edit *e, const struct selector_list *selectors)
{
    return service_selected(selectors, &e->before->meta.labels) &&
           !service_selected(selectors, &e->after->meta.labels);
}

static bool leaves_a_selector_of(const struct edit *e, const struct pool *p)
{
    bool has_left = pool_serves(p, &e->before->meta) && !pool_serves(p, &e->after->meta);

    for (size_t i = 0; i < p->l2_count; i++)
        has_left |= leaves(e, &p->l2[i].adv->service_selectors);
    for (size_t i = 0; i < p->bgp_count; i++)
        has_left |= leaves(e, &p->bgp[i]->service_selectors);
    return has_left;
}

static bool may_leave_a_selector(const struct edit *e)
{
    const struct label_set *before = &e->before->meta.labels, *after = &e->after->meta.labels;

    if (label_set_eq(before, after))
        return false;
    for (size_t i = 0; i < e->old->cfg->pool_count; i++) {
        if (leaves_a_selector_of(e, &e->old->cfg->pools[i]))
            return true;
    }
    return e->old->lacks_config;
}

/* Without ipFamilies, even the first family was only assumed. */
static bool changes_families(const struct edit *e)
{
    const struct service *x = &e->before->service, *y = &e->after->service;

    return x->cluster_ips.count != y->cluster_ips.count ||
           (x->cluster_ips.count > 1 && !str_eq(x->ip_family_policy, y->ip_family_policy)) ||
           (y->ip_families.count > 0 &&
            (x->ip_families.count == 0 ||
             !str_eq(x->ip_families.items[0], y->ip_families.items[0])));
}

static bool has_port(const struct service *s, const struct service_port *p)
{
    for (size_t i = 0; i < s->port_count; i++) {
        if (s->ports[i].port == p->port && str_eq(s->ports[i].protocol, p->protocol))
            return true;
    }
    return false;
}

static bool gains_a_port(const struct edit *e)
{
    for (size_t i = 0; i < e->after->service.port_count; i++) {
        if (!has_port(&e->before->service, &e->after->service.ports[i]))
            return true;
    }
    return false;
}

static bool is_local(const struct object *o)
{
    return str_eq(o->service.external_traffic_policy, "Local");
}

static bool changes_policy(const struct edit *e)
{
    return is_local(e->before) != is_local(e->after);
}

/* Returns what has changed, or NULL. A Service keeps an IP that it no longer requests. */
static const char *edit_of_unknown_ip(const struct edit *e)
{
    const char *request = requested_ips(e->after);

    if (!str_empty(request) && !str_eq(request, requested_ips(e->before)))
        return "its requested IP";
    if (changes_families(e))
        return "its IP families";
    if (is_pool_known(e))
        return NULL;
    if (changes_annotation(e, ANNOTATION_POOL) &&
        !str_empty(annotation_find(&e->after->meta, ANNOTATION_POOL)))
        return "its requested pool";
    if (may_leave_a_selector(e))
        return "labels that a pool or an advertisement may select";
    if (e->old->cfg->has_node_pools && (gains_a_port(e) || changes_policy(e)))
        return "its ports or its traffic policy";
    return NULL;
}

static bool may_end_sharing(const struct edit *e)
{
    if (str_empty(annotation_find(&e->before->meta, ANNOTATION_SHARING)))
        return false;
    return changes_annotation(e, ANNOTATION_SHARING) ||
           changes_own_annotation(e, ANNOTATION_SHARE) || gains_a_port(e) || changes_policy(e) ||
           (is_local(e->after) &&
            !label_set_eq(&e->before->service.selector, &e->after->service.selector));
}

static const char *doubt_about(const struct edit *e, struct arena *a)
{
    const char *what = is_ip_known(e) ? NULL : edit_of_unknown_ip(e);

    if (what != NULL)
        return arena_printf(a, "changes %s, and these files do not say which IP it has", what);
    return may_end_sharing(e)
               ? "may no longer be able to share its IP with a Service that is not in these files"
               : NULL;
}

/* --- Services that replace others --- */

/* Maps the first IP of each new Service that requests none, as text, to the Service's name. */
static void index_newcomers(struct map *ret, const struct plan *old, const struct plan *new,
                            struct arena *a)
{
    for (size_t i = 0; i < new->count; i++) {
        const struct ipam_service *s = &new->allocations[i];
        const struct meta *m = &s->service->meta;

        if (s->verdict.addr_count > 0 && str_empty(requested_ips(s->service)) &&
            plan_find(old, m->namespace, m->name) < 0)
            (void)map_put_str(ret, arena_strdup(a, ip_format(s->verdict.addrs[0]).s),
                              arena_printf(a, "%s/%s", m->namespace, m->name));
    }
}

/* A renamed Service seems to keep its IP, but only because both IPs were assumed. */
static const char *doubt_about_heir(const struct edit *e, const struct map *newcomers,
                                    struct arena *a)
{
    const char *heir;

    if (e->verdict->addr_count == 0 || is_ip_known(e))
        return NULL;
    heir = map_find_str(newcomers, ip_format(e->verdict->addrs[0]).s);
    if (heir == NULL)
        return NULL;
    return arena_printf(
        a,
        "Service %s/%s is replaced by %s, which is only assumed to get the same IP. To keep the IP, request it in the new Service.",
        e->before->meta.namespace, e->before->meta.name, heir);
}

struct string_list unknown_ip_check(const struct plan *old, const struct plan *new, struct arena *a)
{
    struct string_list all = {.items = arena_calloc(a, old->count, sizeof(*all.items))};
    CLEANUP(map_done) struct map newcomers = {0};

    index_newcomers(&newcomers, old, new, a);
    for (size_t i = 0; i < old->count; i++) {
        const struct meta *m = &old->allocations[i].service->meta;
        /* The further parts of a Service have names that no store has. */
        const struct edit e = {old, &old->allocations[i].verdict,
                               store_find(old->store, OBJ_SERVICE, m->namespace, m->name),
                               store_find(new->store, OBJ_SERVICE, m->namespace, m->name)};
        const char *doubt =
            e.before != NULL && e.after == NULL ? doubt_about_heir(&e, &newcomers, a) : NULL;

        if (doubt != NULL)
            all.items[all.count++] = doubt;
        if (e.before == NULL || e.after == NULL || !str_eq(e.after->service.type, "LoadBalancer"))
            continue;
        doubt = doubt_about(&e, a);
        if (doubt != NULL)
            all.items[all.count++] = arena_printf(
                a, "Service %s/%s %s. Run `kubectl steellb plan -f FILE` for an exact answer.",
                m->namespace, m->name, doubt);
    }
    return all;
}
