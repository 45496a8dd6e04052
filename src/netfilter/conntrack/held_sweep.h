/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One pass over the conntrack entries of some LoadBalancer IPs, in the rules process. It removes
 * the closed connections and those whose Pod is gone, and lists the Pods of the others.
 */
#pragma once

#include "requests/rules_wire.h"

/* The connections that the previous sweep has deleted. Start with zeros, and free `flows`. */
struct held_memory {
    struct relay_flow *flows;
    size_t count, cap;
};

/* Sorts the arrays, and appends each remaining struct held_path to `reply`. Returns 0 or -errno. */
int held_sweep(struct held_memory *m, struct held_request *q, struct wr *reply);
