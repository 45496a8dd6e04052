/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The message by which speakers tell each other who announces an address (handover_fsm.h). It is a
 * user message of the gossip, in one datagram:
 *
 *     "SLBO" | sender 4 | partition_size 2 | kinds 1 | each: changed 8, current 8
 *
 * then statements, up to the end:
 *
 *     flags 1: the stance in the lowest three bits, 8 asks, 16 BGP, 32 IPv6, 64 held |
 *     length of the route 1 | address 4 or 16
 *
 * Further kinds and flags are ignored: they are for later versions. Pure.
 */
#pragma once

#include "base/ip.h"
#include "base/macro.h"
#include "base/wire.h"

/* What a node does about an address. From STANCE_ENDS on, it announces the address. */
enum handover_stance {
    STANCE_NONE,
    STANCE_WANTS,  /* it is about to begin, or stands by */
    STANCE_ENDS,   /* it has no endpoint any more, and ends soon */
    STANCE_OFFERS, /* it ends when the receiver has begun */
    /* It is elected, but cannot serve every Service on the address. */
    STANCE_SHARES,
    STANCE_KEEPS, /* it is not elected, and does not leave the address to the receiver */
    STANCE_OWNS,  /* it is elected */
    STANCE_TAKES, /* it is elected, and has begun because the previous node cannot serve */
};

/* Services, EndpointSlices, Nodes, IPAddressPools and L2Advertisements: the inputs of elections. */
enum { VIEW_KINDS = 5 };

/* How far a node has followed the API server, in resource versions; zeroed: unknown. */
struct handover_view {
    uint64_t changed[VIEW_KINDS]; /* the last change that it has seen */
    uint64_t current[VIEW_KINDS]; /* it has seen every change up to here */
};

enum { HANDOVER_NO_PARTITION = UINT16_MAX };

struct handover_header {
    uint32_t sender; /* decide_announcer_hash */
    /* The size of the sender's side of a partition, if it was apart from the receiver within the
     * last seconds. It is 0 right after the sender was alone. Without a partition, it is
     * HANDOVER_NO_PARTITION. */
    uint16_t partition_size;
    struct handover_view view;
};

struct handover_statement {
    struct ip ip;
    enum handover_stance stance;
    bool asks; /* the receiver replies with its own stance */
    bool is_bgp;
    bool is_held;      /* the sender waits because another host has the address */
    uint8_t route_len; /* BGP: length of the prefix by which the address is announced */
};

enum { HANDOVER_STATEMENT_MAX = 18 }; /* bytes */

void handover_write_header(struct wr *w, const struct handover_header *h);
void handover_write_statement(struct wr *w, const struct handover_statement *s);

/* Returns 0, -ENOMSG for another kind of message, or -EBADMSG. */
NODISCARD int handover_read_header(struct handover_header *ret, struct rd *r);
/* Returns 0 or -EBADMSG. */
NODISCARD int handover_read_statement(struct handover_statement *ret, struct rd *r);
