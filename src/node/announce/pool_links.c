/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/pool_links.h"

#include "announce/subnet_list.h"
#include "base/mem.h"
#include "membership/member_wire.h"

#include <stdlib.h>

/* Adjacent prefixes of a pool. They are taken to be on the same link. */
struct range {
    struct ip_key key; /* of `first` */
    struct ip first, last;
    struct member_names links;
    bool is_down;
};

static void free_ranges(struct map *ranges)
{
    MAP_EACH (ranges, e)
        free(e->value);
    map_done(ranges);
}

void pool_links_done(struct pool_links *p)
{
    free_ranges(&p->ranges);
    p->routes = routes_free(p->routes);
}

static bool add_link(struct range *r, const char *interface)
{
    return !member_names_has(&r->links, interface) && member_names_add(&r->links, interface);
}

/* --- changes of the host --- */

struct update {
    struct pool_links *links;
    const struct l2 *l2;
    struct subnet_list subnets; /* of this node, with or without carrier */
    struct map ranges;          /* the next ones */
};

static void add_subnet(struct prefix subnet, void *arg)
{
    subnet_list_add(arg, subnet.addr, subnet.len);
}

static void add_subnets(const struct interface *i, void *arg)
{
    struct update *u = arg;

    interfaces_each_network(l2_interfaces(u->l2), i->ifindex, add_subnet, &u->subnets);
}

struct route_search {
    struct range *range;
    struct route_reply route;
};

static void add_routed(const struct interface *i, void *arg)
{
    const struct route_search *s = arg;

    if (i->ifindex == s->route.ifindex && i->ethernet && !i->noarp)
        (void)add_link(s->range, i->name); /* it may be known */
}

/* Forgets interfaces that were deleted, or on which the pool is not announced. */
static void check_links(struct range *r, const struct l2 *l2, const struct pool *pool)
{
    const struct member_names known = r->links;
    bool any_up = false;

    r->links.count = 0;
    for (size_t i = 0; i < known.count; i++) {
        enum l2_interface_use state = l2_interface_state(l2, known.names[i]);

        if (state != L2_INTERFACE_ABSENT && pool_allows_interface(pool, known.names[i]) &&
            add_link(r, known.names[i]))
            any_up = any_up || state == L2_INTERFACE_UP;
    }
    r->is_down = r->links.count > 0 && !any_up;
}

static void update_range(struct update *u, const struct pool *pool, struct ip first, struct ip last)
{
    struct ip_key key = ip_key(first);
    struct range *r = map_del(&u->links->ranges, &key, sizeof(key));
    struct route_search s = {0};

    if (map_find(&u->ranges, &key, sizeof(key)) != NULL)
        return;
    s.range = r = r != NULL ? r : xcalloc(1, sizeof(*r));
    r->key = key;
    r->first = first;
    r->last = last;
    if (routes_ask(u->links->routes, &(struct route_question){.to = last}, &s.route) &&
        s.route.on_link)
        interfaces_each(l2_interfaces(u->l2), add_routed, &s);
    check_links(r, u->l2, pool);
    (void)map_put(&u->ranges, &r->key, sizeof(r->key), r); /* it is new */
}

/* Whole subnets that only happen to be adjacent may be on different links. */
static bool continues(struct prefix a, struct prefix b)
{
    uint8_t subnet_len = a.addr.family == IP_V4 ? 24 : 64;
    struct ip next;

    return ip_next(&next, prefix_last(a)) && ip_eq(next, b.addr) &&
           prefix_contains(prefix_of(a.addr, subnet_len), next);
}

static void update_pool(struct update *u, const struct pool *pool)
{
    const struct prefix *p = pool->prefixes;

    for (size_t i = 0; pool->l2_count > 0 && i < pool->prefix_count; i++) {
        struct ip first = p[i].addr;

        if (subnet_list_overlaps(&u->subnets, p[i]))
            continue;
        while (i + 1 < pool->prefix_count && continues(p[i], p[i + 1]) &&
               !subnet_list_overlaps(&u->subnets, p[i + 1]))
            i++;
        update_range(u, pool, first, prefix_last(p[i]));
    }
}

void pool_links_update(struct pool_links *p, const struct l2 *l2, const struct snapshot *cfg)
{
    struct update u = {.links = p, .l2 = l2};

    interfaces_each(l2_interfaces(l2), add_subnets, &u);
    for (size_t i = 0; cfg != NULL && i < cfg->pool_count; i++)
        update_pool(&u, &cfg->pools[i]);
    subnet_list_done(&u.subnets);
    free_ranges(&p->ranges);
    p->ranges = u.ranges;
}

/* --- requests and queries --- */

static struct range *range_of(const struct pool_links *p, struct ip ip)
{
    struct ip_key key = ip_key(ip);
    struct range *r = map_find(&p->ranges, &key, sizeof(key));

    if (r != NULL)
        return r;
    MAP_EACH (&p->ranges, e) {
        r = e->value;
        if (ip_cmp(r->first, ip) <= 0 && ip_cmp(ip, r->last) <= 0)
            return r;
    }
    return NULL;
}

bool pool_links_on_request(struct pool_links *p, struct ip ip, const char *interface)
{
    struct range *r = range_of(p, ip);

    return r != NULL && add_link(r, interface);
}

const struct member_names *pool_links_of(const struct pool_links *p, struct ip ip)
{
    const struct range *r = range_of(p, ip);

    return r != NULL ? &r->links : NULL;
}

bool pool_links_has(const struct pool_links *p, const char *interface)
{
    MAP_EACH (&p->ranges, e) {
        if (member_names_has(&((const struct range *)e->value)->links, interface))
            return true;
    }
    return false;
}

bool pool_links_are_down(const struct pool_links *p, struct prefix prefix)
{
    const struct range *r = range_of(p, prefix.addr);

    return r != NULL && r->is_down;
}
