/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of a relay table that steers ports of shared IPs to the node with their Pods
 * (decide/decide_sharing.h). That node replies to the client directly.
 *
 * Steering keeps no state for a connection. If the target does not know a TCP connection, because
 * the target has changed, the table's ordinary search finds it. A table without such ports has none
 * of these sets and rules.
 */
#pragma once

#include "tables/nft_rule.h"
#include "tables/relay_table.h"

#define RELAY_TARGET_SET "targets"

static inline bool relay_has_steering(const struct relay_table *t)
{
    return t->port_count > 0 && !t->has_ipvs;
}

void relay_steering_put_sets(struct nft_batch *b, const struct relay_table *t);
void relay_steering_put_chain(struct nft_batch *b, const struct relay_table *t);

/* Ends a rule with a match for the ports that this node steers, and sends the packet to their
 * target. */
void relay_steer(struct nft_batch *b, const struct relay_table *t, enum relay_ttl meaning);
/* Matches the ports that any node may steer. */
void relay_if_shared(struct nft_batch *b, const struct relay_table *t);

/* Makes the target in a key of RELAY_TARGET_SET that of its port, if the port `keeps` its target.
 * The ports must be sorted with relay_port_cmp. */
void relay_steering_keep(struct relay_table *t, struct rd key);
int relay_port_cmp(const void *a, const void *b);
