/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Steering (relay_steering.h) for a TCP port with several targets. The client's IP and port select
 * a bucket, and a map leads from the bucket to a peer. A bucket without an element stays on this
 * node. A table without such ports has none of these sets and rules.
 */
#pragma once

#include "tables/nft_rule.h"
#include "tables/relay_table.h"

#define RELAY_BUCKET_MAP "buckets"

/* Each of these chains expects a packet that has matched relay_if_balanced. */
#define RELAY_BALANCE_SYN_CHAIN "balance_syn" /* for a client's SYN */
/* For a client's other packets. It returns if the bucket belongs to this node. */
#define RELAY_BALANCE_CHAIN "balance"
/* For a packet from a peer whose connection this node has. */
#define RELAY_BALANCE_KNOWN_CHAIN "balance_known"

bool relay_has_balancing(const struct relay_table *t);

/* The ports must be sorted with relay_port_cmp. */
void relay_balancing_put_sets(struct nft_batch *b, const struct relay_table *t);
void relay_balancing_put_chains(struct nft_batch *b, const struct relay_table *t);

void relay_if_balanced(struct nft_batch *b, const struct relay_table *t);

/* Like relay_steering_keep, for an element of RELAY_BUCKET_MAP. */
void relay_balancing_keep(struct relay_table *t, struct rd key, struct rd value);
