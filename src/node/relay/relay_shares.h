/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the peers to which one link steers each shared or balanced Service. Pure. */
#pragma once

#include "base/mem.h"
#include "model/object.h"
#include "relay/relay_fsm.h"
#include "requests/relay_table_wire.h"

/* A Service with the policy Local that shares its IPs (decide/decide_sharing.h), or is balanced
 * (decide/decide_balance.h). */
struct relay_share {
    const struct ip *ips;
    size_t ip_count;
    const struct relay_port *ports; /* only `protocol` and `port` are set */
    size_t port_count;
    /* Its possible targets, from decide_steering or struct balance_targets. */
    struct string_list nodes;
    /* The name of this node if the Service is balanced. It is NULL if the Service has one
     * target. */
    const char *self;
    const uint32_t *pods;
    const bool *is_fit;
};

struct relay_shares {
    const struct relay_share *items;
    size_t count;
};

/* Returns the first of the nodes that is a responsive peer, or else the first that is still
 * awaited. `order` is the current order of `f`. */
struct relay_target relay_target_of(const struct relay_fsm *f, const struct relay_order *order,
                                    const struct string_list *nodes, struct mono now);

/* The ports of one family with their targets. They live in the arena. */
struct relay_port *relay_shares_ports(struct relay_shares all, const struct relay_fsm *f,
                                      enum ip_family family, struct mono now, struct arena *a,
                                      size_t *ret_count);
/* Returns a hash that changes whenever those ports do. */
uint64_t relay_shares_hash(struct relay_shares all, const struct relay_fsm *f, struct mono now);
