/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/observed.h"

#include "diagnose/own_pods.h"
#include "model/service_parts.h"

#include <stdlib.h>

struct held_ips observed_ips(const struct plan *p, size_t service, struct arena *a)
{
    const struct ipam_service *allocation = &p->allocations[service];
    struct ipam_held held;

    if (!p->is_listed[OBJ_SERVICE])
        return (struct held_ips){allocation->verdict.addrs, allocation->verdict.addr_count};
    held = plan_status_ips(allocation->service, a);
    return (struct held_ips){held.addrs, held.count};
}

const char *observed_ips_text(const struct plan *p, size_t service, struct arena *a)
{
    const struct held_ips ips = observed_ips(p, service, a);
    CLEANUP(text_done) struct text t = {0};

    text_add_ips(&t, ips.items, ips.count);
    return ips.count > 0 ? arena_strdup(a, text_str(&t)) : NULL;
}

bool observed_is_as_planned(const struct plan *p, size_t service, struct arena *a)
{
    const struct ipam_verdict *planned = &p->allocations[service].verdict;
    const struct held_ips ips = observed_ips(p, service, a);

    for (size_t i = 0; i < planned->addr_count; i++) {
        if (!ips_have(ips.items, ips.count, planned->addrs[i]))
            return false;
    }
    return ips.count == planned->addr_count;
}

/* --- sessions --- */

/* MetalLB's speakers report no sessions, so their routes count. With an invalid configuration, the
 * peer is not known, and may carry any family. */
static bool reaches(const struct plan *p, const char *node, const char *name, struct held_ips ips)
{
    const struct peer unknown = {.name = name, .interface = "", .vrf = ""};
    const struct peer *known = p->cfg != NULL ? snapshot_peer_find(p->cfg, name) : NULL;
    const struct peer *peer = known != NULL ? known : &unknown;
    const struct speaker_report *r = node_reports_of(&p->reports, node);

    if (r == NULL || r->refuse_v4.count + r->refuse_v6.count == 0 || ips.count == 0)
        return !node_reports_session(&p->reports, node, peer).is_absent;
    for (const struct ip *ip = ips.items; ip < ips.items + ips.count; ip++) {
        if ((known == NULL || peer_carries(known, ip->family)) &&
            node_reports_may_send(&p->reports, node, peer, ip->family))
            return true;
    }
    return false;
}

/* --- in a cluster --- */

bool observed_is_gone(const struct plan *p, const char *node, struct arena *a)
{
    return node_reports_is_lost(&p->reports, node) ||
           (node_reports_is_stopped(&p->reports, node) && !own_pods_is_unready_anew(p, node, a));
}

/* A node that waits for an interface reports the Service too, with the names that it lacks. */
static bool awaits_interface(const struct plan *p, const struct service_status *s)
{
    const int node = p->cfg != NULL ? snapshot_node_index(p->cfg, s->node) : -1;

    for (size_t i = 0; i < s->names.count; i++) {
        if (node < 0 || !string_list_has(&p->world.nodes[node].absent, s->names.items[i]))
            return false;
    }
    return s->names.count > 0;
}

bool observed_status_holds(struct string_list *ret_peers, const struct plan *p,
                           const struct object *status, struct arena *a)
{
    const struct service_status *s = &status->service_status;
    struct string_list peers = {0};
    struct held_ips ips = {0};
    int service;

    if (*s->node == '\0' || !reported_now(&p->reports, status, s->node) ||
        observed_is_gone(p, s->node, a))
        return false;
    if (status->kind == OBJ_SERVICE_L2_STATUS)
        return !awaits_interface(p, s);
    service = plan_find(p, s->service_namespace, s->service);
    if (service >= 0)
        ips = observed_ips(p, (size_t)service, a);
    peers.items = arena_calloc(a, s->names.count, sizeof(*peers.items));
    for (size_t i = 0; i < s->names.count; i++) {
        if (reaches(p, s->node, s->names.items[i], ips))
            peers.items[peers.count++] = s->names.items[i];
    }
    if (peers.count > 0)
        *ret_peers = peers;
    return peers.count > 0;
}

bool observed_is_withheld(const struct plan *p, const struct service_status *s, const char *ip,
                          struct arena *a)
{
    const char *service = arena_printf(a, "%s/%s", s->service_namespace, s->service);
    struct ip parsed;

    return ip_parse(&parsed, ip) &&
           node_reports_find(&p->reports, service, parsed).finding.cause == CAUSE_HELD;
}

static struct string_list reporters(const struct plan *p, size_t service, enum object_kind kind,
                                    struct arena *a)
{
    const struct object *o = p->allocations[service].service;
    const struct meta whole = {.namespace = o->meta.namespace, .name = part_service(o)};
    const struct object_list all = reported_statuses(&p->reports, kind, &whole, a);
    const bool is_apart =
        o->service.parts != NULL && kind == OBJ_SERVICE_L2_STATUS && p->cfg != NULL;
    struct string_list nodes = {.items = arena_calloc(a, all.count, sizeof(*nodes.items))}, peers;

    for (size_t i = 0; i < all.count; i++) {
        const char *node = all.items[i]->service_status.node;

        if ((!is_apart || str_eq(plan_owner(p, service), node)) && !string_list_has(&nodes, node) &&
            observed_status_holds(&peers, p, all.items[i], a))
            nodes.items[nodes.count++] = node;
    }
    qsort(nodes.items, nodes.count, sizeof(*nodes.items), str_cmp_ptr);
    return nodes;
}

/* --- without a cluster --- */

static struct announcers predicted(const struct view *v, struct arena *a)
{
    return (struct announcers){
        .layer2 = {arena_memdup(a, &v->owner, sizeof(v->owner)), v->owner != NULL},
        .bgp = view_bgp_nodes(v, a),
    };
}

/* False if the node has routes, and none of them reaches its peer. */
static bool may_send(const struct view *v, const char *node)
{
    const struct held_ips ips = {v->verdict->addrs, v->verdict->addr_count};
    bool has_route = false;

    if (node_reports_of(&v->plan->reports, node) == NULL)
        return true;
    for (const struct bgp_route *r = v->routes; r != NULL && r < v->routes + v->route_count; r++) {
        if (!str_eq(v->nodes[r->node], node))
            continue;
        if (reaches(v->plan, node, r->peer->name, ips))
            return true;
        has_route = true;
    }
    return !has_route;
}

struct announcers observed_announcers(const struct plan *p, size_t service, struct arena *a)
{
    struct string_list all;
    struct announcers by;
    struct view v;

    if (p->is_listed[OBJ_SERVICE])
        return (struct announcers){reporters(p, service, OBJ_SERVICE_L2_STATUS, a),
                                   reporters(p, service, OBJ_SERVICE_BGP_STATUS, a)};
    v = view_of(p, service, a);
    by = p->reports.of_run != NULL ? p->reports.of_run[service] : predicted(&v, a);
    all = by.bgp;
    by.bgp = (struct string_list){.items = arena_calloc(a, all.count, sizeof(*all.items))};
    for (size_t i = 0; i < all.count; i++) {
        if (may_send(&v, all.items[i]))
            by.bgp.items[by.bgp.count++] = all.items[i];
    }
    return by;
}
