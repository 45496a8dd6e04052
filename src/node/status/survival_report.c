/* SPDX-License-Identifier: Apache-2.0 */
#include "status/survival_report.h"

#include "announce/history_failovers.h"
#include "base/text.h"
#include "relay/relay.h"
#include "relay/shadows.h"
#include "rules/node_proxy.h"

#include <stdlib.h>

enum { POOLS_MAX = 64, NODES_MAX = 5 }; /* a report has no room for more */

static const char *protection_obstacle(const struct announcer *a)
{
    const struct relay *relay = announcer_relay(a);
    enum handoff_result obstacle;

    if (node_proxy_identify(l2_interfaces(announcer_l2(a))).cilium_host != NULL)
        return "Cilium is the network plugin";
    if (!announcer_options(a)->protects_connections)
        return "speaker.protectConnections is off";
    if (relay == NULL || relay_shadows(relay) == NULL)
        return "connection forwarding is not active";
    obstacle = shadows_report(relay_shadows(relay)).obstacle;
    return obstacle != HANDOFF_OK ? handoff_result_text(obstacle) : "";
}

struct outsiders {
    const char *ours;
    const struct relay_link *link;
    const char **names;
    size_t count, cap;
};

static void add_outsider(const struct membership_peer *m, void *arg)
{
    struct outsiders *o = arg;
    const struct relay_fsm *f = &o->link->fsm;

    for (const struct relay_peer *p = f->peers; p < f->peers + f->count; p++) {
        if (p->is_verified && str_eq(p->node, m->node))
            return;
    }
    o->names = array_grow(o->names, &o->cap, o->count + 1, sizeof(*o->names));
    if ((m->alive || m->is_kept_out) && !str_eq(m->node, o->ours))
        o->names[o->count++] = m->node;
}

static bool has_addressed_link(const struct relay *relay, struct ip ip)
{
    const struct relay_link *l;

    for (size_t i = 0; (l = relay_link_at(relay, i)) != NULL; i++) {
        if (l->self.ip.family != IP_NONE && ip_list_has(&l->pools, ip))
            return true;
    }
    return false;
}

static bool is_listed(const struct speaker_report *r, const struct unprotected *u, struct arena *a)
{
    for (size_t i = 0; i < r->unprotected_count; i++) {
        if (str_eq(r->unprotected[i].pool, u->pool) &&
            str_eq(unprotected_nodes_text(&r->unprotected[i], a), unprotected_nodes_text(u, a)))
            return true;
    }
    return false;
}

/* As in handoff_checks.c, a Pod's node must be a verified peer on each of the pool's links. */
static void add_unprotected(struct speaker_report *r, struct unprotected *all,
                            const struct announcer *announcer, const struct relay_link *l,
                            struct arena *a)
{
    struct outsiders o = {.ours = announcer_options(announcer)->node, .link = l};
    struct unprotected u = {0};

    if (relay_link_obstacle(l) == NULL)
        membership_each(announcer_membership(announcer), add_outsider, &o);
    if (o.count > 1)
        qsort(o.names, o.count, sizeof(*o.names), str_cmp_ptr);
    u.more = o.count > NODES_MAX + 1 ? o.count - NODES_MAX : 0;
    u.nodes.items = arena_calloc(a, o.count, sizeof(char *));
    for (; u.nodes.count < o.count - u.more; u.nodes.count++)
        u.nodes.items[u.nodes.count] = arena_strdup(a, o.names[u.nodes.count]);
    free(o.names);
    for (size_t i = 0; i < l->pools.count && r->unprotected_count < POOLS_MAX; i++) {
        const struct ip ip = l->pools.items[i];
        const struct pool *p = snapshot_pool_of(announcer_config(announcer), &ip, 1);

        if (p == NULL || (o.count == 0 && has_addressed_link(announcer_relay(announcer), ip)))
            continue;
        u.pool = p->name;
        if (!is_listed(r, &u, a))
            all[r->unprotected_count++] = u;
    }
}

void survival_report_fill(struct speaker_report *r, const struct announcer *announcer,
                          struct arena *a)
{
    const struct announcer_options *o = announcer_options(announcer);
    const struct membership *m = announcer_membership(announcer);
    const struct relay *relay = announcer_relay(announcer);
    struct failover_part *parts = arena_calloc(a, HISTORY_FAILOVERS_MAX, sizeof(*parts));
    struct unprotected *pools = arena_calloc(a, POOLS_MAX, sizeof(*pools));

    r->failovers = parts;
    r->failover_count = history_failovers(parts, announcer_history(announcer), o->node);
    if (o->forwards_connections)
        r->protection_obstacle = protection_obstacle(announcer);
    r->has_kube_router =
        node_proxy_identify(l2_interfaces(announcer_l2(announcer))).has_kube_router;
    r->unprotected = pools;
    for (size_t i = 0; relay != NULL && relay_link_at(relay, i) != NULL; i++)
        add_unprotected(r, pools, announcer, relay_link_at(relay, i), a);
    if (m != NULL && membership_has_fast(m) && membership_timeout_ns(m) > FAST_AUTO_TIMEOUT_NS)
        r->slow_timeout_ms = membership_timeout_ns(m) / NS_PER_MS;
}
