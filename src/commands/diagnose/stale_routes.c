/* SPDX-License-Identifier: Apache-2.0 */
/* The status objects of a dead node may be gone, so its routes follow from the configuration. */
#include "diagnose/stale_routes.h"

#include "base/mono.h"
#include "base/text.h"

#include <inttypes.h>

#define DEFAULT_HOLD_NS (90 * NS_PER_SEC)

/* Any endpoint counts, since Kubernetes may have marked it as unready after the node died. */
static bool had_route(const struct view *v, const char *node, const struct peer *peer)
{
    const struct pool *p = v->decided->pool;
    const int index = snapshot_node_index(v->plan->cfg, node);

    if (p == NULL || index < 0 || !bitset_has(&peer->nodes, (size_t)index))
        return false;
    for (size_t i = 0; i < p->bgp_count; i++) {
        const struct bgp_adv *adv = p->bgp[i];

        if (bitset_has(&adv->nodes, (size_t)index) && decide_adv_allows_peer(adv, peer) &&
            service_selected(&adv->service_selectors, &v->service->meta.labels))
            return endpoint_find_on(v->slices, decide_is_local(v->decided) ? node : NULL, IP_NONE,
                                    NULL) != NULL;
    }
    return false;
}

/* What the node's own session has negotiated, or else the longest time of the other nodes. The
 * configured time is only an upper bound, for speakers that report none. */
static int64_t keeps_ns(const struct node_reports *r, const char *node, const struct peer *peer)
{
    int64_t longest_s = 0;

    for (size_t i = 0; i < r->count; i++) {
        const int64_t s = named_number_of(&r->items[i].report.hold_s, peer->name);

        if (s > 0 && str_eq(r->items[i].node, node))
            return s * NS_PER_SEC;
        longest_s = s > longest_s ? s : longest_s;
    }
    if (longest_s > 0)
        return longest_s * NS_PER_SEC;
    return peer->hold_time.ns > 0 ? peer->hold_time.ns : DEFAULT_HOLD_NS;
}

/* When the first speaker reported the loss of that Pod; 0: none says so. */
static int64_t lost_at_ns(const struct node_reports *r, const struct object *pod)
{
    int64_t first_s = 0;

    for (size_t i = 0; i < r->count; i++) {
        const int64_t s = named_number_of(&r->items[i].report.unreached_since_s, pod->pod.ip);

        if (!r->items[i].is_lost && s > 0 && (first_s == 0 || s < first_s))
            first_s = s;
    }
    return first_s * NS_PER_SEC;
}

/* Without the time of the loss, the bound is that Kubernetes marks the Pods of a node as unready
 * within a minute of its death. A speaker that has only exited has closed its sessions. */
static bool has_died_since(const struct node_reports *r, const char *node, int64_t since_ns)
{
    const struct object *o = node_reports_pod(r, node);
    const int64_t lost_ns = o != NULL ? lost_at_ns(r, o) : 0;

    if (o == NULL || (lost_ns > 0 && lost_ns < since_ns))
        return false;
    return o->pod.ready != TRI_FALSE ||
           (string_list_has(&r->silent, node) && o->pod.ready_changed_ns > since_ns);
}

/* `v` is NULL for any Service. */
static const struct problem *find(const struct plan *p, const struct view *v, int64_t now_ns,
                                  bool counts_med, struct arena *a)
{
    const struct node_reports *r = &p->reports;

    for (size_t i = 0; i < p->cfg->peer_count; i++) {
        const struct peer *peer = &p->cfg->peers[i];
        const bool is_slow = peer->bfd == NULL && (counts_med || !peer->fails_over_by_med);

        for (size_t k = 0; is_slow && k < r->lost.count; k++) {
            const char *node = r->lost.items[k];
            const int64_t hold_ns = keeps_ns(r, node, peer);

            if (has_died_since(r, node, now_ns - hold_ns) &&
                (v == NULL || had_route(v, node, peer)))
                return PROBLEM(a, STALE_ROUTE, node,
                               arena_printf(a, "%" PRId64, hold_ns / NS_PER_SEC), peer->name);
        }
    }
    return NULL;
}

const struct problem *stale_routes_problem(const struct view *v, int64_t now_ns, bool counts_med,
                                           struct arena *a)
{
    return v->plan->cfg != NULL ? find(v->plan, v, now_ns, counts_med, a) : NULL;
}

bool stale_routes_exist(const struct plan *p, int64_t now_ns, struct arena *a)
{
    return p->cfg != NULL && find(p, NULL, now_ns, true, a) != NULL;
}
