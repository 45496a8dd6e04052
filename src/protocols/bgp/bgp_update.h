/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes UPDATE messages, each with as many prefixes of equal attributes as fit. Attributes are in
 * ascending order, except that MP_REACH_NLRI and MP_UNREACH_NLRI come first (RFC 7606 section 5.1).
 */
#pragma once

#include "bgp/bgp_wire.h"
#include "model/community.h"

/* The attributes of a route that do not depend on the session. */
struct bgp_attrs {
    bool has_local_pref;
    uint32_t local_pref; /* iBGP only; default 100 */
    uint32_t med;
    uint8_t prepend; /* additional copies of our AS; eBGP only */
    /* The share of traffic relative to other next hops, as a link bandwidth in Mbit/s; 0: not sent.
     * Values above 34,359 overflow the 32 bits in which FRR stores bytes per second. */
    uint16_t weight;
    const struct bgp_community *communities; /* sorted, unique, of every kind */
    size_t community_count;
};

/* An IPv4 address (4 bytes), or IPv6: global, or global and link-local, or link-local twice. */
struct bgp_next_hop {
    uint8_t len; /* 4, 16 or 32; 0: there is no next hop */
    uint8_t bytes[32];
};

/* The attributes that depend on the session. */
struct bgp_path {
    bool ibgp, as4; /* as4: the peer supports 4-byte AS numbers */
    uint32_t local_as;
    struct bgp_next_hop next_hop[BGP_FAMILIES]; /* of IPv4 with 16 or 32 bytes: RFC 8950 */
};

/*
 * A message under construction: begin writes the attributes, add a prefix, end returns the length.
 * `max` is the size of `bytes`.
 */
struct bgp_update {
    struct wr w;
    enum bgp_family family;
    bool mp, withdraws;
    size_t mp_at, prefix_count;
    size_t tail_len; /* attributes that follow MP_REACH_NLRI, kept beyond w.cap until the end */
};

/* An announcement. False if the attributes and one prefix do not fit. */
bool bgp_update_begin(struct bgp_update *ret, uint8_t *bytes, size_t max, enum bgp_family family,
                      const struct bgp_attrs *attrs, const struct bgp_path *path);
/* A withdrawal. `mp`: use MP_UNREACH_NLRI, as for IPv4 with an IPv6 next hop; IPv6 always does. */
void bgp_update_begin_withdraw(struct bgp_update *ret, uint8_t *bytes, size_t max,
                               enum bgp_family family, bool mp);
/* False if the message is full: end it, and begin the next one. */
bool bgp_update_add(struct bgp_update *u, struct prefix p);
size_t bgp_update_end(struct bgp_update *u);

/* End-of-RIB (RFC 4724 section 2). Returns the length, at most 30. */
size_t bgp_update_end_of_rib(uint8_t *bytes, enum bgp_family family);
