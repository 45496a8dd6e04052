/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/plan_diff.h"

#include "base/map.h"
#include "base/text.h"
#include "diagnose/plan_peers.h"
#include "diagnose/plan_pending.h"
#include "plan/gateway_loss.h"
#include "plan/plan.h"
#include "plan/plan_growth.h"
#include "plan/plan_reach.h"
#include "plan/plan_requests.h"
#include "plan/plan_unknown_ip.h"
#include "repository/backstop.h"
#include "repository/overlays.h"

#include <stdlib.h>
#include <string.h>

/* --- Services --- */

/* The verdict of a Service that a plan does not contain. */
static const struct ipam_verdict nothing;

static bool holds(const struct ipam_verdict *v, struct ip address)
{
    for (size_t i = 0; i < v->addr_count; i++) {
        if (ip_eq(v->addrs[i], address))
            return true;
    }
    return false;
}

static bool holds_all(const struct ipam_verdict *v, const struct ipam_verdict *of)
{
    for (size_t i = 0; i < of->addr_count; i++) {
        if (!holds(v, of->addrs[i]))
            return false;
    }
    return true;
}

static bool is_still_load_balancer(const struct diff *d, const struct object *service)
{
    const struct object *o =
        store_find(d->new->store, OBJ_SERVICE, service->meta.namespace, part_service(service));

    return o != NULL && str_eq(o->service.type, "LoadBalancer");
}

/* In a cluster, an address that is planned but not yet in the status is not in use. */
static bool is_not_assigned_yet(const struct diff *d, const struct ipam_service *old)
{
    return old != NULL && d->old->is_cluster && old->service->service.ingress_count == 0;
}

/* `old` or `new` is NULL when that plan does not contain the Service. */
static void compare_addresses(struct diff *d, const struct ipam_service *old,
                              const struct ipam_service *new)
{
    const struct object *service = old != NULL ? old->service : new->service;
    const struct ipam_verdict *from = old != NULL ? &old->verdict : &nothing;
    const struct ipam_verdict *to = new != NULL ? &new->verdict : &nothing;
    bool kept = holds_all(to, from);

    if (kept && from->addr_count == to->addr_count)
        return;
    if (is_not_assigned_yet(d, old)) {
        if (to->addr_count == 0)
            return;
        from = &nothing;
        kept = true;
    }
    if (!kept && is_still_load_balancer(d, service))
        d->disturbs = true;
    else if (!kept)
        d->retired_count++;
    d->addresses =
        array_grow(d->addresses, &d->address_cap, d->address_count + 1, sizeof(*d->addresses));
    d->addresses[d->address_count++] = (struct address_change){
        .namespace = service->meta.namespace,
        .name = service->meta.name,
        .from = from->addrs,
        .from_count = from->addr_count,
        .to = to->addrs,
        .to_count = to->addr_count,
    };
}

static void compare_owners(struct diff *d, size_t i, size_t k)
{
    const struct plan *old = d->old, *new = d->new;
    const struct ipam_service *s = &new->allocations[k];
    const char *from, *to;

    if (old->cfg == NULL)
        return; /* the old plan has no decisions */
    from = plan_owner(old, i);
    to = plan_owner(new, k);
    if (str_eq(from, to))
        return;
    for (size_t n = 0; n < s->verdict.addr_count; n++) {
        if (!holds(&old->allocations[i].verdict, s->verdict.addrs[n]))
            continue;
        d->owners = array_grow(d->owners, &d->owner_cap, d->owner_count + 1, sizeof(*d->owners));
        d->owners[d->owner_count++] = (struct owner_change){
            .namespace = s->service->meta.namespace,
            .name = s->service->meta.name,
            .address = s->verdict.addrs[n],
            .from = from,
            .to = to,
        };
    }
}

/* Finds addresses that a Service keeps, but that are no longer announced. */
static void compare_reach(struct diff *d, size_t i, size_t k)
{
    const struct plan *old = d->old, *new = d->new;
    const struct ipam_service *s = &new->allocations[k];

    if (old->cfg == NULL || is_not_assigned_yet(d, &old->allocations[i]))
        return;
    for (size_t n = 0; n < s->verdict.addr_count; n++) {
        struct ip address = s->verdict.addrs[n];

        if (!holds(&old->allocations[i].verdict, address) || !reach_is_announced(old, i, address) ||
            reach_is_announced(new, k, address))
            continue;
        d->disturbs = true;
        d->unannounced = array_grow(d->unannounced, &d->unannounced_cap, d->unannounced_count + 1,
                                    sizeof(*d->unannounced));
        d->unannounced[d->unannounced_count++] = (struct address_of_service){
            .namespace = s->service->meta.namespace,
            .name = s->service->meta.name,
            .address = address,
        };
    }
}

static void compare_gateways(struct diff *d, size_t i, size_t k)
{
    const struct ipam_service *old = &d->old->allocations[i], *s = &d->new->allocations[k];

    if (d->old->cfg == NULL || is_not_assigned_yet(d, old))
        return;
    for (size_t n = 0; n < s->verdict.addr_count; n++) {
        const struct ip address = s->verdict.addrs[n];
        const struct ip gateway = gateway_loss(d->old, d->new, address);

        if (gateway.family == IP_NONE || !holds(&old->verdict, address))
            continue;
        d->disturbs = true;
        d->lost_gateways = array_grow(d->lost_gateways, &d->lost_gateway_cap,
                                      d->lost_gateway_count + 1, sizeof(*d->lost_gateways));
        d->lost_gateways[d->lost_gateway_count++] = (struct lost_gateway){
            s->service->meta.namespace, s->service->meta.name, address, gateway};
    }
}

static bool edits_a_peer(const struct diff *d)
{
    for (size_t i = 0; i < d->edits.count; i++) {
        if (d->edits.items[i].kind == OBJ_BGP_PEER)
            return true;
    }
    return false;
}

/* Warns of each IP whose routes need sessions that are down. Returns whether all IPs do, and the
 * change cannot repair that. */
static bool check_sessions(struct diff *d, const struct view *v, struct arena *a)
{
    size_t count = 0;

    for (size_t i = 0; i < v->verdict->addr_count; i++) {
        const struct problem *why = plan_why_unsent(v, v->verdict->addrs[i], a);

        if (why != NULL)
            fault_add(&d->warnings, v->service, "at present, no router would get a route to %s: %s",
                      ip_format(v->verdict->addrs[i]).s, why->clauses.cause);
        count += why != NULL;
    }
    return count > 0 && count == v->verdict->addr_count && !edits_a_peer(d);
}

static void compare_requests(struct diff *d, size_t i, size_t k)
{
    const struct ipam_service *old = &d->old->allocations[i], *s = &d->new->allocations[k];
    const char *failure;

    if (old->verdict.addr_count == 0 || is_not_assigned_yet(d, old) || s->verdict.addr_count == 0 ||
        s->service->service.part > 0)
        return;
    failure = plan_failed_request(d->new, k, d->arena);
    d->failed_count +=
        failure != NULL && !str_eq(failure, plan_failed_request(d->old, i, d->arena));
}

/* The plan itself warns of a failed request, and of a Service that has an IP, but is not announced.
 */
static void check_new_service(struct diff *d, size_t k)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    const struct plan *p = d->new;
    const struct view v = view_of(p, k, scratch);
    const bool has_all_config =
        p->is_cluster || p->is_standalone || (p->cfg->pool_count > 0 && !p->lacks_config);
    bool is_served;

    if (v.pending != NULL && plan_failed_request(p, k, scratch) == NULL)
        fault_add(&d->warnings, v.service, "it would get no IP%s: %s",
                  has_all_config ? "" : " from the pools in these files",
                  plan_pending_text(&v, scratch));
    is_served = v.is_announced && !check_sessions(d, &v, scratch);
    d->unserved_count += has_all_config && !is_served && v.service->service.part == 0;
}

static int allocation_cmp(const struct ipam_service *a, const struct ipam_service *b)
{
    const struct meta *x = &a->service->meta, *y = &b->service->meta;
    int c = strcmp(x->namespace, y->namespace);

    return c != 0 ? c : strcmp(x->name, y->name);
}

static void compare_services(struct diff *d)
{
    const struct plan *old = d->old, *new = d->new;
    size_t i = 0, k = 0;

    while (i < old->count || k < new->count) {
        int c = i == old->count   ? 1
                : k == new->count ? -1
                                  : allocation_cmp(&old->allocations[i], &new->allocations[k]);

        if (c < 0) {
            compare_addresses(d, &old->allocations[i++], NULL);
        } else if (c > 0) {
            compare_addresses(d, NULL, &new->allocations[k]);
            check_new_service(d, k++);
        } else {
            compare_addresses(d, &old->allocations[i], &new->allocations[k]);
            compare_requests(d, i, k);
            compare_owners(d, i, k);
            compare_gateways(d, i, k);
            compare_reach(d, i++, k++);
        }
    }
}

/* --- routes --- */

struct wire_route {
    const char *node;
    const struct bgp_route *route;
};

struct wire_routes {
    struct wire_route *items;
    size_t count, cap;
};

static int wire_route_cmp(const void *x, const void *y)
{
    const struct wire_route *a = x, *b = y;
    int c = strcmp(a->node, b->node);

    if (c == 0)
        c = strcmp(a->route->peer->name, b->route->peer->name);
    return c != 0 ? c : prefix_cmp(a->route->prefix, b->route->prefix);
}

/* All routes of a plan without duplicates, which come from Services that share a prefix. */
static struct wire_routes wire_routes_of(const struct plan *p, struct arena *a)
{
    struct wire_routes all = {0};
    size_t kept = 0;

    for (size_t i = 0; i < p->count; i++) {
        const struct route_span routes = reach_lasting_routes(p, i, a);

        all.items = array_grow(all.items, &all.cap, all.count + routes.count, sizeof(*all.items));
        for (size_t k = 0; k < routes.count; k++)
            all.items[all.count++] =
                (struct wire_route){p->cfg->nodes.items[routes.items[k].node], &routes.items[k]};
    }
    if (all.count > 0)
        qsort(all.items, all.count, sizeof(*all.items), wire_route_cmp);
    for (size_t i = 0; i < all.count; i++) {
        if (kept == 0 || wire_route_cmp(&all.items[kept - 1], &all.items[i]) != 0)
            all.items[kept++] = all.items[i];
    }
    all.count = kept;
    return all;
}

static void add_route_change(struct diff *d, const char *node, const struct bgp_route *from,
                             const struct bgp_route *to)
{
    d->routes = array_grow(d->routes, &d->route_cap, d->route_count + 1, sizeof(*d->routes));
    d->routes[d->route_count++] = (struct route_change){node, from, to};
}

static void compare_routes(struct diff *d)
{
    struct wire_routes old = wire_routes_of(d->old, d->arena);
    struct wire_routes new = wire_routes_of(d->new, d->arena);
    size_t i = 0, k = 0;

    while (i < old.count || k < new.count) {
        int c = i == old.count   ? 1
                : k == new.count ? -1
                                 : wire_route_cmp(&old.items[i], &new.items[k]);
        const struct bgp_route *from = c <= 0 ? old.items[i].route : NULL;
        const struct bgp_route *to = c >= 0 ? new.items[k].route : NULL;

        if (c != 0 || !view_same_attributes(from, to))
            add_route_change(d, c <= 0 ? old.items[i].node : new.items[k].node, from, to);
        i += c <= 0;
        k += c >= 0;
    }
    free(old.items);
    free(new.items);
}

/* --- warnings --- */

static const char *key_of_fault(const struct fault *f, struct arena *a)
{
    return arena_printf(a, "%s/%s/%s: %s", f->kind, f->namespace, f->name, f->message);
}

/* Such a warning prevents the approval. */
static bool is_doubt_about_ip_in_use(const struct diff *d, const struct fault *f)
{
    const int i = f->is_doubt && d->comparable ? plan_find(d->old, f->namespace, f->name) : -1;

    return i >= 0 && d->old->allocations[i].verdict.addr_count > 0 &&
           !is_not_assigned_yet(d, &d->old->allocations[i]);
}

static struct string_list doubts_about_endpoints(const struct diff *d)
{
    const struct fault_list *all = &d->new->warnings;
    struct string_list texts = {arena_calloc(d->arena, all->count, sizeof(*texts.items)), 0};

    for (size_t i = 0; i < all->count; i++) {
        const struct fault *f = &all->items[i];

        if (is_doubt_about_ip_in_use(d, f))
            texts.items[texts.count++] =
                arena_printf(d->arena, "Service %s/%s: %s.", f->namespace, f->name, f->message);
    }
    return texts;
}

/* Omits warnings that the old plan has, too, except those from reading the objects. */
static void compare_warnings(struct diff *d)
{
    const struct plan *old = d->old, *new = d->new;
    struct map known = {0};

    for (size_t i = old->read_warnings; i < old->warnings.count; i++) {
        struct fault *f = &old->warnings.items[i];

        (void)map_put_str(&known, key_of_fault(f, d->arena), f); /* duplicates do not matter */
    }
    for (size_t i = 0; i < new->warnings.count; i++) {
        const struct fault *f = &new->warnings.items[i];

        if (is_doubt_about_ip_in_use(d, f))
            continue;
        if (i < new->read_warnings || map_find_str(&known, key_of_fault(f, d->arena)) == NULL)
            fault_add_copy(&d->warnings, f);
    }
    map_done(&known);
}

static void warn_corrected_faults(struct diff *d)
{
    const struct fault_list *faults = &d->old->faults;

    for (size_t i = 0; i < faults->count; i++) {
        const struct fault *f = &faults->items[i];

        fault_add_named(
            &d->warnings, f->kind, f->namespace, f->name,
            "the cluster has a fault that this corrects, so only addresses are compared: "
            "%s",
            f->message);
    }
}

static void add_unevaluated(struct diff *d, struct string_list more)
{
    const char **all = arena_calloc(d->arena, d->unevaluated.count + more.count, sizeof(*all));

    for (size_t i = 0; i < d->unevaluated.count; i++)
        all[i] = d->unevaluated.items[i];
    for (size_t i = 0; i < more.count; i++)
        all[d->unevaluated.count++] = more.items[i];
    d->unevaluated.items = all;
}

static bool compares_files(const struct diff *d)
{
    return !d->old->is_cluster && unrendered_of(d->old) != NULL && unrendered_of(d->new) != NULL;
}

static void compare_deliveries(struct diff *d)
{
    const struct delivery_list *old = &unrendered_of(d->old)->deliveries;
    const struct delivery_list *new = &unrendered_of(d->new)->deliveries;

    add_unevaluated(d, deliveries_lost(old, new, d->arena));
    add_unevaluated(d, overlays_lost(old, new, d->arena));
}

void diff_compute(struct diff *ret, const struct plan *old, const struct plan *new)
{
    struct diff d = {.arena = arena_new(), .old = old, .new = new};
    bool is_old_good = old->cfg != NULL, is_cluster = old->is_cluster;

    d.comparable = new->cfg != NULL && (is_old_good || is_cluster);
    compare_warnings(&d);
    if (d.comparable) {
        d.edits = edits_between(old, new, d.arena);
        d.unrendered = unrendered_compare(old, new, d.arena);
        d.disturbs = d.unrendered.disturbs;
        d.failed_count = d.unrendered.failed_count;
        compare_services(&d);
    }
    if (d.comparable && is_old_good)
        compare_routes(&d);
    else if (d.comparable)
        warn_corrected_faults(&d);
    d.unevaluated = unrendered_unevaluated(
        old, new, d.edits.count + d.address_count + d.unrendered.count > 0, d.arena);
    add_unevaluated(&d, d.unrendered.doubts);
    if (compares_files(&d))
        compare_deliveries(&d);
    add_unevaluated(&d, backstop_check(old, new, d.arena));
    /* A cluster and the folder of `steellb run` show all Services, with their IPs. */
    if (d.comparable && !d.disturbs && !is_cluster && !old->is_standalone) {
        add_unevaluated(&d, growth_check(old, new, &d.edits, d.arena));
        add_unevaluated(&d, unknown_ip_check(old, new, d.arena));
    }
    add_unevaluated(&d, doubts_about_endpoints(&d));
    /* Files have few reports, so these doubts would mostly repeat those above. */
    if (d.comparable && (is_cluster || (!d.disturbs && d.unevaluated.count == 0)))
        add_unevaluated(&d, reach_doubts(old, new, &d.edits, d.arena));
    *ret = d;
}

bool diff_is_empty(const struct diff *d)
{
    /* On a cluster, a new warning from reading is about a manifest that the plan leaves out. */
    return d->edits.count + d->address_count + d->owner_count + d->route_count +
                   d->unrendered.changed.count ==
               0 &&
           !(d->old->is_cluster && d->new->read_warnings > d->old->read_warnings) &&
           !edits_touch_other_objects(d->old, d->new);
}

bool diff_changes_nothing(const struct diff *d)
{
    const struct unrendered_list *old = unrendered_of(d->old), *new = unrendered_of(d->new);

    if (compares_files(d) && old->files.is_complete && !unrendered_has_same_files(old, new))
        return false;
    /* The workloads of a cluster are not read. */
    return !(d->old->is_cluster && new != NULL &&new->has_workloads) && diff_is_empty(d);
}

void diff_done(struct diff *d)
{
    free(d->unrendered.changes);
    free(d->addresses);
    free(d->owners);
    free(d->unannounced);
    free(d->lost_gateways);
    free(d->routes);
    fault_list_done(&d->warnings);
    arena_free(d->arena);
    *d = (struct diff){0};
}
