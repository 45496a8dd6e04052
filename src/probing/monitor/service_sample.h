/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the Service IPs whose probes show whether the switch port of this node filters them. */
#pragma once

#include "monitor/reachability.h"
#include "monitor/reachability_wire.h"

/* Missing entries are IP_NONE. */
struct service_sample {
    /* The lowest and the highest of the IPs that this node announces. If a filter allows only a
     * part of the pool, one of the two probably answers, and the node keeps its IPs. */
    struct ip lowest, highest;
    struct ip others[TARGET_HOSTS_MAX]; /* a random choice of those that it does not announce */
};

struct service_sample service_sample_take(const struct reachability_options *o,
                                          struct prefix subnet, uint64_t seed);
