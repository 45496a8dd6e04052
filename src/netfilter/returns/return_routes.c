/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_routes.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/mono.h"
#include "net/netlink_socket.h"
#include "returns/return_copies.h"
#include "returns/return_neighbor.h"
#include "returns/return_policy.h"
#include "returns/return_table.h"

#include <errno.h>
#include <stdlib.h>

#define RENEW_NS (30 * NS_PER_SEC)
/* An interface may be coming up. The kernel also takes this long to give up on a neighbor. */
#define PATIENCE_NS (8 * NS_PER_SEC)

struct written_way {
    uint64_t hash;         /* of the way that the other fields are about */
    bool is_current;       /* its route is written, or removed if the way is unused */
    struct mono report_at; /* if it does not work until then */
    struct mono probe_at;
};

/* What this process has written for one family. A hash of 0 means nothing. */
struct written {
    struct written_way ways[RETURN_WAYS_MAX];
    uint64_t table, rules; /* return_table_hash, and what the kernel has made of it */
    struct mono renew_at;
};

struct return_routes {
    struct mnl_socket *routing, *filter;
    uint32_t owner;
    bool is_kept;
    struct written written[RETURN_FAMILIES];
};

static void note(int *first, int error)
{
    if (*first == 0)
        *first = error;
}

/* Outside the node's subnets, only an answer shows that the gateway is on this link. Until then,
 * replies keep their usual route. */
static struct return_way_state put_way(struct return_routes *p, const struct return_table *t,
                                       struct return_link *link, size_t place)
{
    struct written_way *w = &p->written[return_family_index(t->family)].ways[place];
    const struct return_way *way = &t->ways[place];
    const struct mono now = mono_now();
    struct return_neighbor n = {.has_mac = true, .is_confirmed = true};
    struct return_way_state s = {.hash = return_way_hash(way)};

    if (w->hash != s.hash)
        *w = (struct written_way){s.hash, false, mono_add(now, PATIENCE_NS), now};
    if (way->is_gateway)
        n = return_neighbor_read(p->routing, way->ifindex, way->routers[0]);
    if (way->is_gateway || !w->is_current)
        note(&s.error,
             return_copies_put(p->routing, way->is_gateway ? link : &(struct return_link){0}, place,
                               t->family));
    if (way->ifindex != 0 && (link->is_near || n.has_mac)) {
        const int r = return_route_put(p->routing, way, place, t->family, !w->is_current);

        note(&s.error, r);
        w->is_current = r == 0;
    } else if (!w->is_current) {
        note(&s.error,
             return_route_remove(p->routing, place, (struct prefix){.addr.family = t->family}));
        w->is_current = s.error == 0 && way->ifindex == 0;
    }
    if (!n.is_confirmed)
        note(&s.error, return_neighbor_resolve(p->routing, way->ifindex, way->routers[0]));
    if (s.error == 0 && n.is_confirmed)
        w->report_at = mono_add(now, PATIENCE_NS);
    if (mono_before(now, w->report_at))
        s.error = 0;
    else
        s.is_silent = !n.has_mac;
    s.needs_probe =
        !n.is_confirmed && !link->is_near && t->family == IP_V4 && !mono_before(now, w->probe_at);
    if (s.needs_probe)
        w->probe_at = mono_add(now, NS_PER_SEC);
    return s;
}

/* Writes only if necessary, because a change of nftables waits for those of kube-proxy. */
static int put_table(struct return_routes *p, const struct return_table *t,
                     const struct return_table_state *found)
{
    struct written *w = &p->written[return_family_index(t->family)];
    const uint64_t hash = return_table_hash(t);
    const bool is_intact = w->table == hash && w->rules == found->rules_hash && found->is_ours;
    int r;

    if (is_intact && mono_before(mono_now(), w->renew_at))
        return 0;
    r = is_intact ? return_table_renew(p->filter, t) : return_table_write(p->filter, t);
    w->table = r == 0 ? hash : 0;
    w->rules = return_table_read(p->filter, t).rules_hash;
    w->renew_at = mono_add(mono_now(), RENEW_NS);
    return r;
}

static void put_family(struct return_routes *p, const struct return_way *ways,
                       enum ip_family family, struct return_state *state)
{
    struct return_link links[RETURN_WAYS_MAX];
    const struct return_table t = {family, p->owner, p->is_kept, ways, links};
    const struct return_table_state found = return_table_read(p->filter, &t);
    struct return_state unwanted = {0}; /* a kernel may lack the family */
    bool is_wanted = false;

    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        links[i] = return_link_read(p->routing, &ways[i], family);
        is_wanted |= ways[i].ifindex != 0;
    }
    state = is_wanted ? state : &unwanted;
    if (found.is_foreign || (found.has_other_kind && return_table_delete(p->filter, family) < 0)) {
        p->written[return_family_index(family)] = (struct written){0};
        note(&state->error, -EBUSY);
        return;
    }
    for (size_t i = 0; i < RETURN_WAYS_MAX; i++)
        state->ways[return_family_index(family)][i] = put_way(p, &t, &links[i], i);
    note(&state->error, return_rules_put(p->routing, ways, links, family, &state->is_mark_used));
    if (is_wanted)
        note(&state->error, put_table(p, &t, &found));
    else if (found.exists)
        (void)return_table_delete(p->filter, family); /* otherwise it expires */
}

struct return_state return_routes_set(struct return_routes *p, const struct return_wish *wish)
{
    struct return_state state = {0};

    for (size_t f = 0; f < RETURN_FAMILIES && !wish->is_early; f++)
        put_family(p, wish->ways[f], return_family(f), &state);
    return state;
}

int return_routes_new(struct return_routes **ret, const char *owner, bool is_kept)
{
    CLEANUP(return_routes_freep) struct return_routes *p = xcalloc(1, sizeof(*p));

    p->owner = (uint32_t)hash_text(HASH_START, owner);
    p->is_kept = is_kept;
    p->routing = netlink_socket_new(NETLINK_ROUTE);
    p->filter = netlink_socket_new(NETLINK_NETFILTER);
    if (p->routing == NULL || p->filter == NULL)
        return -errno;
    netlink_socket_filter_dumps(p->routing);
    *ret = TAKE(p);
    return 0;
}

struct return_routes *return_routes_free(struct return_routes *p)
{
    if (p == NULL)
        return NULL;
    if (p->routing != NULL && p->filter != NULL && !p->is_kept)
        (void)return_routes_set(p, &(struct return_wish){0});
    netlink_socket_free(p->routing);
    netlink_socket_free(p->filter);
    free(p);
    return NULL;
}
