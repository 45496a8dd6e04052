/* SPDX-License-Identifier: Apache-2.0 */
#include "model/snapshot.h"

#include "base/text.h"
#include "model/gateway.h"
#include "model/selector.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct snapshot *snapshot_ref(struct snapshot *c)
{
    __atomic_fetch_add(&c->refs, 1, __ATOMIC_RELAXED);
    return c;
}

struct snapshot *snapshot_unref(struct snapshot *c)
{
    if (c != NULL && __atomic_sub_fetch(&c->refs, 1, __ATOMIC_ACQ_REL) == 0)
        arena_free(c->arena); /* frees c, too */
    return NULL;
}

static int pool_cmp(const void *name, const void *pool)
{
    return strcmp(name, ((const struct pool *)pool)->name);
}

const struct pool *snapshot_pool_find(const struct snapshot *c, const char *name)
{
    if (c->pool_count == 0 || name == NULL)
        return NULL;
    return bsearch(name, c->pools, c->pool_count, sizeof(*c->pools), pool_cmp);
}

const struct peer *snapshot_peer_find(const struct snapshot *c, const char *name)
{
    for (size_t i = 0; i < c->peer_count; i++) {
        if (str_eq(c->peers[i].name, name))
            return &c->peers[i];
    }
    return NULL;
}

int snapshot_node_index(const struct snapshot *c, const char *name)
{
    size_t low = 0, high = c->nodes.count;

    while (low < high) {
        size_t mid = low + (high - low) / 2;
        int cmp = strcmp(name, c->nodes.items[mid]);

        if (cmp == 0)
            return (int)mid;
        if (cmp < 0)
            high = mid;
        else
            low = mid + 1;
    }
    return -1;
}

bool pool_contains(const struct pool *p, struct ip ip)
{
    for (size_t i = 0; i < p->prefix_count; i++) {
        if (prefix_contains(p->prefixes[i], ip))
            return true;
    }
    return false;
}

bool pool_spares(const struct pool *p, struct ip ip)
{
    size_t low = 0, high = p->node_address_count;

    while (low < high) {
        size_t mid = low + (high - low) / 2;
        int c = ip_cmp(p->node_addresses[mid], ip);

        if (c == 0)
            return true;
        if (c < 0)
            low = mid + 1;
        else
            high = mid;
    }
    return false;
}

static bool pool_has(const struct pool *p, struct ip a)
{
    return !(p->avoid_buggy_ips && ip_is_buggy(a)) && pool_contains(p, a);
}

static bool pool_has_all(const struct pool *p, const struct ip *ips, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!pool_has(p, ips[i]))
            return false;
    }
    return true;
}

struct ip snapshot_renumber(const struct snapshot *c, struct ip ip)
{
    struct ip found = ip;

    for (size_t i = 0; ip.family == IP_V6 && i < c->pool_count; i++) {
        const struct pool *p = &c->pools[i];
        struct ip renumbered = followed_prefix_apply(p->follows.now, ip);

        if (pool_contains(p, ip))
            return ip;
        if (p->follows.now.len > 0 && pool_contains(p, renumbered))
            found = renumbered;
    }
    return found;
}

static bool pool_has_all_renumbered(const struct snapshot *c, const struct pool *p,
                                    const struct ip *ips, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!pool_has(p, snapshot_renumber(c, ips[i])))
            return false;
    }
    return true;
}

const struct pool *snapshot_pool_of(const struct snapshot *c, const struct ip *ips, size_t count)
{
    for (size_t i = 0; i < c->pool_count; i++) {
        if (pool_has_all(&c->pools[i], ips, count))
            return &c->pools[i];
    }
    for (size_t i = 0; i < c->pool_count; i++) {
        if (c->pools[i].follows.now.len > 0 && pool_has_all_renumbered(c, &c->pools[i], ips, count))
            return &c->pools[i];
    }
    return NULL;
}

bool pool_serves(const struct pool *p, const struct meta *service)
{
    if (!p->is_scoped)
        return true;
    if (p->by_namespace && !string_list_has(&p->namespaces, service->namespace))
        return false;
    return p->service_selectors.count == 0 ||
           selector_list_matches(&p->service_selectors, &service->labels);
}

bool service_selected(const struct selector_list *service_selectors, const struct label_set *labels)
{
    return service_selectors->count == 0 || selector_list_matches(service_selectors, labels);
}

static bool pool_has_family(const struct pool *p, enum ip_family family)
{
    for (size_t i = 0; i < p->prefix_count; i++) {
        if (p->prefixes[i].addr.family == family)
            return true;
    }
    return false;
}

/* Advertisements can collide when they agree in the length of one family that the pool has. */
static bool lengths_differ(const struct pool *p, const struct bgp_adv *a, const struct bgp_adv *b)
{
    bool v4 = a->aggregation_length != b->aggregation_length;
    bool v6 = a->aggregation_length_v6 != b->aggregation_length_v6;

    if (!pool_has_family(p, IP_V6))
        return v4;
    if (!pool_has_family(p, IP_V4))
        return v6;
    return v4 && v6;
}

static bool peers_meet(const struct bgp_adv *a, const struct bgp_adv *b)
{
    if (a->peers.count == 0 || b->peers.count == 0)
        return true;
    for (size_t i = 0; i < a->peers.count; i++) {
        if (string_list_has(&b->peers, a->peers.items[i]))
            return true;
    }
    return false;
}

enum adv_conflict bgp_adv_conflict(const struct pool *p, const struct bgp_adv *a,
                                   const struct bgp_adv *b)
{
    if (lengths_differ(p, a, b) || !peers_meet(a, b) || !bitset_meets(&a->nodes, &b->nodes))
        return ADV_CONFLICT_NONE;
    if (a->local_pref != b->local_pref)
        return ADV_CONFLICT_LOCAL_PREF;
    if (a->as_path_prepend != b->as_path_prepend)
        return ADV_CONFLICT_AS_PATH_PREPEND;
    return ADV_CONFLICT_NONE;
}

bool peer_is_ibgp(const struct peer *p)
{
    switch (p->dynamic_asn) {
    case ASN_INTERNAL:
        return true;
    case ASN_EXTERNAL:
        return false;
    case ASN_FIXED:
        return p->peer_asn == (p->local_asn != 0 ? p->local_asn : p->my_asn);
    }
    return false;
}

bool peer_carries(const struct peer *p, enum ip_family family)
{
    return p->address.family == IP_NONE || p->dual_stack_address_family ||
           p->address.family == family;
}

static int gateway_cmp(const void *key, const void *item)
{
    const struct gateway_name *wanted = key;
    const struct gateway_request *g = item;
    int c = strcmp(wanted->namespace, g->namespace);

    return c != 0 ? c : strcmp(wanted->name, g->name);
}

const struct gateway_request *snapshot_gateway_of(const struct snapshot *c,
                                                  const struct meta *service)
{
    struct gateway_name wanted;

    if (c->gateway_count == 0)
        return NULL;
    wanted = gateway_of_service(service);
    return wanted.name == NULL
               ? NULL
               : bsearch(&wanted, c->gateways, c->gateway_count, sizeof(*c->gateways), gateway_cmp);
}
