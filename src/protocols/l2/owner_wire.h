/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The frames of an owner check, with which a node asks whether another node answers for an IP.
 * Pure.
 *
 * A question is an ARP probe (RFC 5227) or a Neighbor Solicitation, so every speaker answers it,
 * including MetalLB's. Neither changes what other hosts know about the IP. It carries a tag that
 * other software ignores, as the target hardware address or as a Nonce option (RFC 3971):
 *
 *     0x52 | 0x40 + enum owner_rank | node 4
 */
#pragma once

#include "base/ip.h"
#include "base/macro.h"

enum { OWNER_FRAME_MAX = 94 };

/* How strong a node's claim to an IP is, from the weakest to the strongest. */
enum owner_rank {
    RANK_ISOLATED_WANTS,
    RANK_ISOLATED_TOOK, /* it began after an owner check, which may have been lost */
    RANK_ISOLATED_HAS,
    RANK_CONNECTED_WANTS,
    RANK_CONNECTED_TOOK,
    RANK_CONNECTED_HAS,
};

struct owner_tag {
    enum owner_rank rank;
    uint32_t node; /* a hash of its name, which breaks ties */
};

struct owner_question {
    uint8_t mac[MAC_LEN];
    struct ip source; /* only for IPv6 */
    struct ip ip;
    struct owner_tag tag;
};

struct owner_answer {
    uint8_t mac[MAC_LEN];
    struct ip ip;
    uint32_t ifindex; /* set by the receiver */
};

/* Returns the length of the frame. */
size_t owner_write_question(uint8_t ret[OWNER_FRAME_MAX], const struct owner_question *q);

/* Returns false for a frame without a tag, such as the request of a client. */
bool owner_read_tag(struct owner_tag *ret, const uint8_t *frame, size_t len);

/* Returns false unless the frame answers a question in the way that speakers do. */
bool owner_read_answer(struct owner_answer *ret, const uint8_t *frame, size_t len);
