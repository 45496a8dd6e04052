/* SPDX-License-Identifier: Apache-2.0 */
#include "requests/return_wish.h"

#include "base/hash.h"

bool return_wish_is_empty(const struct return_wish *w)
{
    for (size_t f = 0; f < RETURN_FAMILIES; f++) {
        for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
            if (w->ways[f][i].ifindex != 0)
                return false;
        }
    }
    return true;
}

uint64_t return_way_hash(const struct return_way *way)
{
    uint64_t hash = hash_bytes(HASH_START, (const uint8_t *)&way->ifindex, sizeof(way->ifindex));

    for (size_t i = 0; i < way->used_count; i++)
        hash = hash_bytes(hash, ip_key(way->routers[i]).bytes, IP_KEY_LEN);
    return hash + way->is_gateway;
}

uint32_t return_connection_mark(size_t place)
{
    return (uint32_t)(place + 1) << 12;
}

/* Our bits are also in portmap's 0x2000 and in Cilium's 0x1e00 for WireGuard. A gateway comes
 * before the routes to Pods and nodes, so it must not get those packets. */
uint32_t return_packet_mark(size_t place, bool is_gateway)
{
    enum { GATEWAY = 0x40 };

    return return_connection_mark(place) | (is_gateway ? GATEWAY : 0);
}

const struct return_way *return_way_at(const struct return_wish *w, size_t place, struct ip ip)
{
    const struct return_way *way;

    if (w == NULL || place >= RETURN_WAYS_MAX)
        return NULL;
    way = &w->ways[return_family_index(ip.family)][place];
    for (size_t i = 0; i < way->address_count; i++) {
        if (prefix_contains(way->addresses[i], ip))
            return way;
    }
    return NULL;
}

const struct return_way *return_way_of_mark(const struct return_wish *w, struct ip ip,
                                            uint32_t mark)
{
    size_t place = 0;

    while (place < RETURN_WAYS_MAX && return_connection_mark(place) != (mark & RETURN_MARKS))
        place++;
    return return_way_at(w, place, ip);
}

/* A gateway comes first, as in the rules. */
size_t return_place_via(const struct return_wish *w, struct ip ip, struct ip router)
{
    size_t found = RETURN_WAYS_MAX;

    for (size_t place = 0; place < RETURN_WAYS_MAX; place++) {
        const struct return_way *way = return_way_at(w, place, ip);

        for (size_t i = 0; way != NULL && i < way->router_count; i++) {
            if (ip_eq(way->routers[i], router) && (found == RETURN_WAYS_MAX || way->is_gateway))
                found = place;
        }
    }
    return found;
}

struct ip return_way_router(const struct return_way *way, enum ip_family family)
{
    for (size_t i = 0; i < way->router_count; i++) {
        if (way->routers[i].family == family)
            return way->routers[i];
    }
    return (struct ip){0};
}
