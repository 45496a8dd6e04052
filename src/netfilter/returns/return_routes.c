/* SPDX-License-Identifier: Apache-2.0 */
#include "returns/return_routes.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/mono.h"
#include "net/netlink_socket.h"
#include "returns/return_policy.h"
#include "returns/return_table.h"

#include <errno.h>
#include <stdlib.h>

#define RENEW_NS (30 * NS_PER_SEC)

/* What this process has written for one family. A hash of 0 means nothing. */
struct written {
    uint64_t routes[RETURN_WAYS_MAX];
    uint64_t table, rules; /* return_table_hash, and what the kernel has made of it */
    struct mono renew_at;
};

struct return_routes {
    struct mnl_socket *routing, *filter;
    uint32_t owner;
    bool is_kept;
    struct written written[RETURN_FAMILIES];
};

/* A router that is not reachable yet, as when an interface has just come up, has no session either.
 * The route is added after the next change of the interface. */
static bool is_passing(int error)
{
    return error == -EHOSTUNREACH || error == -ENETUNREACH || error == -ENETDOWN ||
           error == -ENODEV;
}

static void note(struct return_state *state, int error)
{
    if (state->error == 0 && !is_passing(error))
        state->error = error;
}

static uint64_t hash_route(const struct return_way *way)
{
    uint64_t hash = hash_bytes(HASH_START, (const uint8_t *)&way->ifindex, sizeof(way->ifindex));

    for (size_t i = 0; i < way->used_count; i++)
        hash = hash_bytes(hash, ip_key(way->routers[i]).bytes, IP_KEY_LEN);
    return hash;
}

static int put_route(struct return_routes *p, const struct return_table *t, size_t place)
{
    uint64_t *written = &p->written[return_family_index(t->family)].routes[place];
    const uint64_t hash = hash_route(&t->ways[place]);
    int r = 0;

    if (t->ways[place].ifindex != 0)
        r = return_route_put(p->routing, &t->ways[place], place, t->family, *written != hash);
    else if (*written != hash)
        return_route_remove(p->routing, place, t->family);
    *written = r == 0 ? hash : 0;
    return r;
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
        note(state, -EBUSY);
        return;
    }
    for (size_t i = 0; i < RETURN_WAYS_MAX; i++)
        note(state, put_route(p, &t, i));
    note(state, return_rules_put(p->routing, ways, links, family, &state->is_mark_used));
    if (is_wanted)
        note(state, put_table(p, &t, &found));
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
