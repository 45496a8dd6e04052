/* SPDX-License-Identifier: Apache-2.0 */
/* Where a peer is, as this host sees it: interfaces, addresses, networks. */
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "peering/peering_int.h"

#include <stdlib.h>

/* --- interfaces --- */

struct interface_search {
    const char *name; /* NULL: by ifindex */
    uint32_t ifindex;
    struct interface *ret;
    bool found;
};

static void match_interface(const struct interface *iface, void *arg)
{
    struct interface_search *s = arg;

    if (s->name != NULL ? !str_eq(iface->name, s->name) : iface->ifindex != s->ifindex)
        return;
    *s->ret = *iface;
    s->found = true;
}

bool host_interface(const struct interfaces *interfaces, const char *name, struct interface *ret)
{
    struct interface_search s = {.name = name, .ret = ret};

    interfaces_each(interfaces, match_interface, &s);
    return s.found;
}

bool host_interface_at(const struct interfaces *interfaces, uint32_t ifindex, struct interface *ret)
{
    struct interface_search s = {.ifindex = ifindex, .ret = ret};

    interfaces_each(interfaces, match_interface, &s);
    return s.found;
}

/* --- addresses and networks of this host --- */

#define GONE_GRACE_NS (1 * NS_PER_SEC)
#define UNUSABLE_GRACE_NS (3 * NS_PER_SEC) /* duplicate address detection takes up to 2 s */

struct network_walk {
    struct host *host;
    const struct interfaces *interfaces;
    uint32_t *vrfs; /* ifindexes */
    size_t vrf_count, vrf_cap;
    uint32_t ifindex, vrf;
    bool up;
};

static void add_address(const struct host_address *a, void *arg)
{
    struct host *h = arg;

    h->addresses =
        array_grow(h->addresses, &h->address_cap, h->address_count + 1, sizeof(*h->addresses));
    h->addresses[h->address_count++] = (struct bgp_local_address){
        .ip = a->ip,
        .prefix_len = a->prefix_len,
        .ifindex = a->ifindex,
        .usable = a->usable,
        .temporary = a->temporary,
        .peer = a->peer,
    };
}

static void add_network(struct prefix network, void *arg)
{
    struct network_walk *w = arg;
    struct host *h = w->host;

    h->networks =
        array_grow(h->networks, &h->network_cap, h->network_count + 1, sizeof(*h->networks));
    h->networks[h->network_count++] = (struct host_network){
        .prefix = network,
        .ifindex = w->ifindex,
        .vrf = w->vrf,
        .up = w->up,
    };
}

static void add_vrf(const struct interface *iface, void *arg)
{
    struct network_walk *w = arg;

    if (!iface->vrf)
        return;
    w->vrfs = array_grow(w->vrfs, &w->vrf_cap, w->vrf_count + 1, sizeof(*w->vrfs));
    w->vrfs[w->vrf_count++] = iface->ifindex;
}

static bool is_vrf(const struct network_walk *w, uint32_t ifindex)
{
    for (size_t i = 0; i < w->vrf_count; i++) {
        if (w->vrfs[i] == ifindex)
            return true;
    }
    return false;
}

static void add_interface(const struct interface *iface, void *arg)
{
    struct network_walk *w = arg;

    if (str_eq(iface->name, "lo"))
        w->host->loopback = iface->ifindex;
    w->ifindex = iface->ifindex;
    w->up = iface->up && interface_has_own_carrier(iface);
    w->vrf = iface->vrf ? iface->ifindex : is_vrf(w, iface->master) ? iface->master : 0;
    interfaces_each_network(w->interfaces, iface->ifindex, add_network, w);
}

static bool addresses_eq(const struct host *a, const struct host *b)
{
    if (a->address_count != b->address_count)
        return false;
    for (size_t i = 0; i < a->address_count; i++) {
        const struct bgp_local_address *x = &a->addresses[i], *y = &b->addresses[i];

        if (!ip_eq(x->ip, y->ip) || x->prefix_len != y->prefix_len || x->ifindex != y->ifindex ||
            x->usable != y->usable || !ip_eq(x->peer, y->peer))
            return false;
    }
    return true;
}

/* --- addresses that disappear and may come back --- */

/* Searches from *at on, and moves that behind the address found: the order of addresses rarely
 * changes, so a walk over thousands stays fast. */
static struct bgp_local_address *find_address(const struct host *h, size_t *at,
                                              const struct bgp_local_address *a)
{
    for (size_t n = 0; n < h->address_count; n++) {
        size_t i = (*at + n) % h->address_count;

        if (!ip_eq(h->addresses[i].ip, a->ip) || h->addresses[i].ifindex != a->ifindex)
            continue;
        *at = i + 1;
        return &h->addresses[i];
    }
    return NULL;
}

static struct mono leaving_since(const struct host *h, const struct bgp_local_address *a,
                                 struct mono now)
{
    for (size_t i = 0; i < h->leaving_count; i++) {
        if (ip_eq(h->leaving[i].ip, a->ip) && h->leaving[i].ifindex == a->ifindex)
            return h->leaving[i].since;
    }
    return now;
}

static void insert_address(struct host *h, size_t at, const struct bgp_local_address *a)
{
    size_t i = h->address_count++;

    h->addresses = array_grow(h->addresses, &h->address_cap, i + 1, sizeof(*h->addresses));
    for (; i > at; i--)
        h->addresses[i] = h->addresses[i - 1];
    h->addresses[i] = *a;
}

/* Keeps address `at` of `before` in `now_h`, unless its grace period is over. `again`: the same
 * address in `now_h`, back but not usable yet; or NULL. */
static void keep_address(struct host *now_h, struct bgp_local_address *again,
                         const struct host *before, size_t at, struct mono now)
{
    const struct bgp_local_address *a = &before->addresses[at];
    struct mono since = leaving_since(before, a, now);
    struct mono until = mono_add(since, again != NULL ? UNUSABLE_GRACE_NS : GONE_GRACE_NS);

    if (!mono_before(now, until))
        return;
    now_h->leaving = array_grow(now_h->leaving, &now_h->leaving_cap, now_h->leaving_count + 1,
                                sizeof(*now_h->leaving));
    now_h->leaving[now_h->leaving_count++] =
        (struct host_leaving){.ip = a->ip, .ifindex = a->ifindex, .since = since};
    now_h->settles_at = mono_earlier(now_h->settles_at, until);
    if (again != NULL)
        again->usable = true;
    else
        insert_address(now_h, at < now_h->address_count ? at : now_h->address_count, a);
}

static void keep_addresses(struct host *now_h, const struct host *before,
                           const struct interfaces *interfaces, struct mono now)
{
    size_t at = 0;

    for (size_t i = 0; i < before->address_count; i++) {
        const struct bgp_local_address *a = &before->addresses[i];
        struct bgp_local_address *again = find_address(now_h, &at, a);
        struct interface iface;

        if (!a->usable || (again != NULL && again->usable))
            continue;
        if (host_interface_at(interfaces, a->ifindex, &iface) && iface.up &&
            interface_has_own_carrier(&iface))
            keep_address(now_h, again, before, i, now);
    }
}

bool host_read(struct host *h, const struct interfaces *interfaces, struct mono now)
{
    struct host next = {0};
    struct network_walk w = {.host = &next, .interfaces = interfaces};
    bool changed;

    interfaces_each_host_address(interfaces, add_address, &next);
    interfaces_each(interfaces, add_vrf, &w);
    interfaces_each(interfaces, add_interface, &w);
    free(w.vrfs);
    keep_addresses(&next, h, interfaces, now);
    changed = !addresses_eq(h, &next);
    host_done(h);
    *h = next;
    return changed;
}

void host_done(struct host *h)
{
    free(h->addresses);
    free(h->networks);
    free(h->leaving);
    *h = (struct host){0};
}

/* --- the interface to a peer, over time --- */

#define WAY_GRACE_NS (1 * NS_PER_SEC)

enum link { LINK_GONE, LINK_DOWN, LINK_UP };

static enum link link_at(const struct interfaces *interfaces, uint32_t ifindex)
{
    struct interface iface;

    if (ifindex == 0 || !host_interface_at(interfaces, ifindex, &iface))
        return LINK_GONE;
    return iface.up && interface_has_own_carrier(&iface) ? LINK_UP : LINK_DOWN;
}

bool host_is_enabled(const struct interfaces *interfaces, uint32_t ifindex)
{
    struct interface iface;

    return host_interface_at(interfaces, ifindex, &iface) && iface.up;
}

/* The interface with the network of the address, if it is down; else 0. */
static uint32_t interface_down(const struct host *h, struct ip address, uint32_t vrf)
{
    const struct host_network *best = NULL;

    for (size_t i = 0; i < h->network_count; i++) {
        const struct host_network *n = &h->networks[i];

        if (n->vrf == vrf && !n->up && prefix_contains(n->prefix, address) &&
            (best == NULL || n->prefix.len > best->prefix.len))
            best = n;
    }
    return best != NULL ? best->ifindex : 0;
}

/*
 * A network manager that applies a configuration removes addresses, and with them routes, and adds
 * them again a moment later. Connections survive that. So while the interface is up, the peer is
 * regarded as directly connected for WAY_GRACE_NS without a route. An interface that is down or
 * deleted counts at once.
 */
static bool stays_without_route(struct peering_way *w, enum link link, struct mono now)
{
    switch (link) {
    case LINK_GONE:
        return false;
    case LINK_DOWN:
        w->until = (struct mono){0};
        return true;
    case LINK_UP:
        if (!mono_is_set(w->until))
            w->until = mono_add(now, WAY_GRACE_NS);
        return mono_before(now, w->until);
    }
    return false;
}

bool host_find_way(const struct host *h, const struct interfaces *interfaces,
                   const struct way_question *q, struct mono now, struct peering_way *w)
{
    if (q->routed != 0) {
        *w = (struct peering_way){.ifindex = q->routed};
    } else if (w->ifindex == 0) {
        w->ifindex = interface_down(h, q->to, q->vrf);
    } else if (!stays_without_route(w, link_at(interfaces, w->ifindex), now)) {
        *w = (struct peering_way){0};
        return false;
    }
    w->is_down = link_at(interfaces, w->ifindex) == LINK_DOWN;
    return true;
}
