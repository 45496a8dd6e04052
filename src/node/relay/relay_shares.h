/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the peer to which one link steers each Service on a shared IP. Pure. */
#pragma once

#include "model/object.h"
#include "netfilter/relay_table.h"
#include "relay/relay_fsm.h"

/* A Service with the policy Local that shares its IPs (decide/decide_sharing.h). */
struct relay_share {
    const struct ip *ips;
    size_t ip_count;
    const struct relay_port *ports; /* only `protocol` and `port` are set */
    size_t port_count;
    struct string_list nodes; /* decide_steering */
};

struct relay_shares {
    const struct relay_share *items;
    size_t count;
};

/* `order` is the current one of `f`. */
struct relay_target relay_target_of(const struct relay_fsm *f, const struct relay_order *order,
                                    const struct string_list *nodes, struct mono now);

/* The ports of one family with their targets. The caller frees them. */
struct relay_port *relay_shares_ports(struct relay_shares all, const struct relay_fsm *f,
                                      enum ip_family family, struct mono now, size_t *ret_count);
/* Changes whenever those ports do. */
uint64_t relay_shares_hash(struct relay_shares all, const struct relay_fsm *f, struct mono now);
