/* SPDX-License-Identifier: Apache-2.0 */
/* The ways that replies take (return_path.h), and how they relate to marks. Pure. */
#pragma once

#include "base/ip.h"

enum { RETURN_FAMILIES = 2, RETURN_WAYS_MAX = 3 }; /* ways of each family */
enum { RETURN_TABLE = 17900 };                     /* the routing table of place 0 */

#define RETURN_MARKS 0x3000u /* the bits of a mark that are ours */

/* Replies to requests that arrive on the interface for these addresses go through these routers. */
struct return_way {
    uint32_t ifindex; /* 0: this way is not used */
    bool is_gateway;  /* it also takes precedence over the specific routes of the main table */
    const struct ip *routers; /* IPv4 replies may have an IPv6 router */
    size_t router_count;
    size_t used_count; /* the kernel distributes the connections among so many; not 0 */
    const struct prefix *addresses; /* the same for all ways of a family that are no gateways */
    size_t address_count;
};

/* The place of a way determines its mark, which differs between nodes. */
struct return_wish {
    struct return_way ways[RETURN_FAMILIES][RETURN_WAYS_MAX];
    bool is_early; /* the rules of the previous process stay as they are */
};

static inline enum ip_family return_family(size_t index)
{
    return index == 0 ? IP_V4 : IP_V6;
}

static inline size_t return_family_index(enum ip_family family)
{
    return family == IP_V6;
}

bool return_wish_is_empty(const struct return_wish *w);
uint64_t return_way_hash(const struct return_way *way); /* of what its route depends on */

uint32_t return_connection_mark(size_t place);
/* The mark of the replies is that of their connection, with one more bit for a gateway. */
uint32_t return_packet_mark(size_t place, bool is_gateway);

/* The following functions accept NULL for a wish without ways. */

/* The way at that place if it is for the IP, or NULL. */
const struct return_way *return_way_at(const struct return_wish *w, size_t place, struct ip ip);
/* The way of a connection to the IP that has this conntrack mark, or NULL. */
const struct return_way *return_way_of_mark(const struct return_wish *w, struct ip ip,
                                            uint32_t mark);
/* The place of the way for the IP that has this router, or RETURN_WAYS_MAX. */
size_t return_place_via(const struct return_wish *w, struct ip ip, struct ip router);
/* A router by which another node can find its own way, or IP_NONE if none has the family. */
struct ip return_way_router(const struct return_way *way, enum ip_family family);
