/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ICMP errors of path MTU discovery: "fragmentation needed" (RFC 1191) and "packet too big"
 * (RFC 8201), and the form in which members pass them on:
 *
 *     "SLBM" | IP header, ICMP header, beginning of the packet that was too big
 *
 * Pure.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"
#include "base/macro.h"
#include "base/wire.h"

enum {
    PATH_MTU_QUOTED_MAX = 128, /* both IP and TCP header, with options */
    PATH_MTU_PACKET_MAX = 40 + 8 + PATH_MTU_QUOTED_MAX,
    PATH_MTU_MESSAGE_MAX = 4 + PATH_MTU_PACKET_MAX,
    /*
     * Hop limit of a report injected for another node. It identifies a report that leaves the node
     * by mistake and comes back; packets of routers start with 64 or 255.
     */
    PATH_MTU_HOPS = 8,
};

struct path_mtu_error {
    struct ip router;  /* sender of the ICMP error */
    struct ip address; /* source of the packet that was too big */
    uint32_t mtu;
    const uint8_t *quoted; /* the beginning of that packet; borrowed */
    size_t quoted_len;
};

/*
 * Parses an IP packet. 0; -ENOMSG for another kind of packet, or a hop limit of PATH_MTU_HOPS or
 * less; -EBADMSG for a malformed one.
 */
NODISCARD int path_mtu_read(struct path_mtu_error *ret, const uint8_t *packet, size_t len);
/* The IP packet, from the router to the address. */
void path_mtu_write(struct wr *w, const struct path_mtu_error *e, uint8_t hops);

/* The same as a message between members. -ENOMSG: another message. */
NODISCARD int path_mtu_read_message(struct path_mtu_error *ret, const uint8_t *bytes, size_t len);
void path_mtu_write_message(struct wr *w, const struct path_mtu_error *e);
