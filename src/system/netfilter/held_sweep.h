/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One pass over the conntrack entries of some LoadBalancer IPs, in the rules process. It removes
 * the closed connections and those whose Pod is gone, and lists the Pods of the others.
 */
#pragma once

#include "netfilter/held_path.h"
#include "netfilter/relay_table_wire.h"
#include "netfilter/return_wish.h"

enum { HELD_LINKS_MAX = 32, HELD_PATHS_MAX = 20000 };

struct held_request {
    struct ip *ips;
    size_t ip_count;
    /* Their connections are deleted, unless the Pod answers a challenge (challenge.h) or is only
     * doubtful. Two ports of 0 match all ports, and skip the challenge. */
    struct held_path *orphans;
    size_t orphan_count;
    uint32_t links[HELD_LINKS_MAX]; /* the ifindexes on which outside clients arrive */
    size_t link_count;
    const struct return_wish *returns; /* the rules process sets it; may be NULL */
};

/* The connections that the previous sweep has deleted. Start with zeros, and free `flows`. */
struct held_memory {
    struct relay_flow *flows;
    size_t count, cap;
};

/* Sorts the arrays, and appends each remaining struct held_path to `reply`. Returns 0 or -errno. */
int held_sweep(struct held_memory *m, struct held_request *q, struct wr *reply);
