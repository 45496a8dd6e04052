/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the next hops that a session announces (RFC 4760, 8950), and the router ID. Pure. */
#pragma once

#include "bgp/bgp_update.h"

/* An address of this host (net/interfaces.h). */
struct bgp_local_address {
    struct ip ip;
    uint8_t prefix_len;
    uint32_t ifindex;
    bool usable;    /* not tentative, not a duplicate, not deprecated; interface up */
    bool temporary; /* an IPv6 privacy address (RFC 8981) */
    struct ip peer; /* the other end of a point-to-point link: the prefix is its; else IP_NONE */
};

struct bgp_ends {
    struct ip local, remote; /* of the TCP connection */
    bool v4_over_v6;         /* agreed */
    bool unnumbered;         /* the peer is configured by its interface */
    uint32_t ifindex;  /* of an unnumbered peer; 0: the interface that has the address `local` */
    struct ip node_v6; /* an IPv6 InternalIP of the Node object; IP_NONE: none */
};

/* Without a next hop for a family its len is 0, and ret_why has the reason; else that is NULL. */
void bgp_next_hop_choose(struct bgp_next_hop ret[BGP_FAMILIES], const char *ret_why[BGP_FAMILIES],
                         const struct bgp_ends *ends, const struct bgp_local_address *addresses,
                         size_t count);

/*
 * The router ID where none is configured. The first that exists of:
 * - node_v4, if the loopback interface has it;
 * - the highest IPv4 address of the loopback interface, outside 127/8 and 169.254/16;
 * - node_v4;
 * - the CRC-32 of the node's name, little-endian, as in MetalLB's native mode. If that is not
 *   the address of a unicast host, its first byte becomes 10.
 */
uint32_t bgp_router_id(uint32_t loopback_ifindex, const struct bgp_local_address *addresses,
                       size_t count, struct ip node_v4, const char *node);
