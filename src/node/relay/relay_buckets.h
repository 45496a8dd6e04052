/* SPDX-License-Identifier: Apache-2.0 */
/* Divides the buckets of a balanced Service among its nodes. All nodes get the same result. Pure.
 */
#pragma once

#include "requests/relay_table_wire.h"

struct bucket_node {
    const char *name;
    uint32_t weight; /* not 0 */
    bool is_fit;
    uint8_t id; /* the value that its buckets get */
};

/*
 * Gives each node its share of the buckets, rounded up or down, whether it is fit or not. The
 * buckets of unfit nodes then go to the others, so that a failure moves no bucket of a healthy
 * node. Without a fit node, all buckets are RELAY_NO_PEER. The nodes must be sorted by name.
 */
void relay_buckets_fill(uint8_t ret[RELAY_BUCKETS], const struct bucket_node *nodes, size_t count);
