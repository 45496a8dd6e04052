/* SPDX-License-Identifier: Apache-2.0 */
#include "model/snapshot.h"

#include "base/search.h"
#include "base/text.h"
#include "model/gateway.h"
#include "model/selector.h"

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
    size_t i = lower_bound(&name, c->nodes.items, c->nodes.count, sizeof(name), str_cmp_ptr);

    return i < c->nodes.count && str_eq(c->nodes.items[i], name) ? (int)i : -1;
}

bool pool_contains(const struct pool *p, struct ip ip)
{
    for (size_t i = 0; i < p->prefix_count; i++) {
        if (prefix_contains(p->prefixes[i], ip))
            return true;
    }
    return false;
}

bool pool_allows_interface(const struct pool *p, const char *interface)
{
    for (size_t i = 0; i < p->l2_count; i++) {
        const struct string_list *names = &p->l2[i].adv->interfaces;

        if (names->count == 0 || string_list_has(names, interface))
            return true;
    }
    return false;
}

bool pool_spares(const struct pool *p, struct ip ip)
{
    size_t i = lower_bound(&ip, p->node_addresses, p->node_address_count, sizeof(ip), ip_cmp_ptr);

    return i < p->node_address_count && ip_eq(p->node_addresses[i], ip);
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

static const struct pool *pool_with(const struct snapshot *c, const struct ip *ips, size_t count)
{
    for (size_t i = 0; i < c->pool_count; i++) {
        if (pool_has_all(&c->pools[i], ips, count))
            return &c->pools[i];
    }
    return NULL;
}

/* --- pools that follow a prefix --- */

bool pool_has_host_part(const struct pool *p, struct ip ip)
{
    return ip.family == IP_V6 && p->follows.now.len > 0 &&
           pool_contains(p, followed_prefix_apply(p->follows.now, ip));
}

static bool was_in(const struct pool *p, struct ip ip)
{
    return p->follows.former.len > 0 && prefix_contains(p->follows.former, ip) &&
           pool_has_host_part(p, ip);
}

/* The pool under whose current prefix the address belongs; NULL: it stays as it is. */
static const struct pool *follower_of(const struct snapshot *c, struct ip ip, const char *pool)
{
    const struct pool *named = snapshot_pool_find(c, pool), *last = NULL;
    size_t count = 0;

    if (named != NULL && pool_contains(named, ip))
        return NULL;
    if (named != NULL && was_in(named, ip))
        return named; /* even if another pool has that prefix now */
    if (pool_with(c, &ip, 1) != NULL)
        return NULL;
    if (named != NULL && pool_has_host_part(named, ip))
        return named;
    for (size_t i = 0; i < c->pool_count; i++) {
        if (was_in(&c->pools[i], ip))
            return &c->pools[i];
        if (pool_has_host_part(&c->pools[i], ip)) {
            last = &c->pools[i];
            count++;
        }
    }
    return str_empty(pool) && count == 1 && last->auto_assign ? last : NULL;
}

void snapshot_renumber(const struct snapshot *c, struct ip *ips, size_t count, const char *pool)
{
    if (!c->follows_prefixes)
        return;
    for (size_t i = 0; i < count && count > 1 && str_empty(pool); i++) {
        const struct pool *p = ips[i].family == IP_V4 ? pool_with(c, &ips[i], 1) : NULL;

        pool = p != NULL ? p->name : NULL;
    }
    for (size_t i = 0; i < count; i++) {
        const struct pool *p = ips[i].family == IP_V6 ? follower_of(c, ips[i], pool) : NULL;

        if (p != NULL)
            ips[i] = followed_prefix_apply(p->follows.now, ips[i]);
    }
}

const struct pool *snapshot_pool_of(const struct snapshot *c, const struct ip *ips, size_t count)
{
    const struct pool *p = pool_with(c, ips, count);
    CLEANUP(xfreep) struct ip *renumbered = NULL;

    if (p != NULL || !c->follows_prefixes)
        return p;
    renumbered = xcalloc(count, sizeof(*ips));
    memcpy(renumbered, ips, count * sizeof(*ips));
    snapshot_renumber(c, renumbered, count, NULL);
    return pool_with(c, renumbered, count);
}

/* --- Services, advertisements and peers --- */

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
    return peer_family(p) == IP_NONE || p->dual_stack_address_family || peer_family(p) == family;
}

enum ip_family peer_family(const struct peer *p)
{
    return p->gateway != IP_NONE ? p->gateway : p->address.family;
}

const char *peer_from(const struct peer *p)
{
    if (p->gateway == IP_NONE)
        return NULL;
    return p->gateway == IP_V4 ? PEER_FROM_GATEWAY : PEER_FROM_GATEWAY_V6;
}

bool peer_is_resolved(const struct peer *p)
{
    return p->gateway != IP_NONE || p->source_from != NULL;
}

struct node_asn snapshot_node_asn(const struct snapshot *c, size_t node)
{
    return c->node_asns != NULL ? c->node_asns[node] : (struct node_asn){0};
}

struct peer peer_on_node(const struct snapshot *c, const struct peer *p, size_t node)
{
    const uint32_t asn = snapshot_node_asn(c, node).asn;
    struct peer own = *p;

    if (asn != 0)
        own.my_asn = asn;
    return own;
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

bool pool_has_gateway_link(const struct pool *p)
{
    for (size_t i = 0; i < p->l2_count; i++) {
        const struct l2_adv *adv = p->l2[i].adv;

        if (adv->interfaces.count > 0 &&
            (adv->gateways[0].family != IP_NONE || adv->gateways[1].family != IP_NONE))
            return true;
    }
    return false;
}
