/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/return_places.h"

static bool has_router(const struct return_way *way, struct ip router)
{
    for (size_t i = 0; i < way->router_count; i++) {
        if (ip_eq(way->routers[i], router))
            return true;
    }
    return false;
}

static bool belongs_to(const struct return_way *way, bool is_gateway, const struct return_route *r)
{
    return way->ifindex == r->ifindex && way->is_gateway == is_gateway &&
           (!is_gateway || has_router(way, r->router));
}

size_t return_places_find(const struct return_wish *w, enum return_source source,
                          const struct return_route *route)
{
    const struct return_way *ways = w->ways[return_family_index(route->family)];

    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        if (belongs_to(&ways[i], source == RETURN_GATEWAYS, route))
            return i;
    }
    return RETURN_WAYS_MAX;
}

bool return_places_have(const struct return_wish *w, enum return_source source,
                        const struct return_route *route)
{
    return return_places_find(w, source, route) < RETURN_WAYS_MAX;
}

static void add_addresses(struct return_way *way, const struct return_route *r, struct arena *a)
{
    struct prefix *all = arena_calloc(a, way->address_count + r->address_count, sizeof(*all));

    for (size_t i = 0; i < way->address_count; i++)
        all[i] = way->addresses[i];
    for (size_t i = 0; i < r->address_count; i++) {
        if (r->addresses[i].addr.family == r->family)
            all[way->address_count++] = r->addresses[i];
    }
    way->addresses = all;
}

static struct return_way way_of(const struct return_route *first,
                                const struct return_routes_of *routes, bool is_gateway,
                                struct arena *a)
{
    struct ip *routers = arena_calloc(a, routes->count, sizeof(*routers));
    struct return_way way = {
        .ifindex = first->ifindex, .is_gateway = is_gateway, .routers = routers};

    for (const struct return_route *r = routes->items; r < routes->items + routes->count; r++) {
        if (r->family != first->family || r->ifindex != first->ifindex ||
            (is_gateway && !ip_eq(r->router, first->router)))
            continue;
        if (is_gateway || way.router_count == 0)
            add_addresses(&way, r, a);
        if (has_router(&way, r->router))
            continue;
        routers[way.router_count++] = r->router;
        way.used_count += r->use != RETURN_SPARE;
    }
    return way;
}

/* Each round places the remaining ways with a weaker claim. */
enum round { SAME_WAY, SAME_ROUTER, SAME_INTERFACE, UNUSED, ANY, ROUNDS };

static bool fits(const struct return_way *old, bool is_gateway, const struct return_route *r,
                 enum round round)
{
    switch (round) {
    case SAME_WAY:
        return belongs_to(old, is_gateway, r);
    case SAME_ROUTER:
        return old->ifindex == r->ifindex && has_router(old, r->router);
    case SAME_INTERFACE:
        return old->ifindex == r->ifindex;
    case UNUSED:
        return old->ifindex == 0;
    case ANY:
    case ROUNDS:
        break;
    }
    return true;
}

static size_t find_place(const struct return_way *old, const struct return_way *now,
                         bool is_gateway, const struct return_route *r, enum round round)
{
    for (size_t place = 0; place < RETURN_WAYS_MAX; place++) {
        if (now[place].ifindex == 0 && fits(&old[place], is_gateway, r, round))
            return place;
    }
    return RETURN_WAYS_MAX;
}

struct return_wish return_places_assign(const struct return_wish *before,
                                        const struct return_routes_of sources[RETURN_SOURCES],
                                        struct arena *a)
{
    struct return_wish w = {0};

    for (unsigned step = 0; step < ROUNDS * RETURN_SOURCES; step++) {
        const enum return_source source = (enum return_source)(step % RETURN_SOURCES);
        const struct return_routes_of *routes = &sources[source];

        for (size_t i = 0; i < routes->count; i++) {
            const struct return_route *r = &routes->items[i];
            const size_t f = return_family_index(r->family);
            const size_t place = find_place(before->ways[f], w.ways[f], source == RETURN_GATEWAYS,
                                            r, (enum round)(step / RETURN_SOURCES));

            if (place < RETURN_WAYS_MAX && !return_places_have(&w, source, r))
                w.ways[f][place] = way_of(r, routes, source == RETURN_GATEWAYS, a);
        }
    }
    return w;
}
