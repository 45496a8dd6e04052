/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deletes the conntrack entries of closed connections to IPs that have moved. The kernel keeps them
 * for two minutes. If a client reused the port through another node meanwhile, this node would take
 * the packets of that connection for its own after the next move.
 */
#pragma once

#include "base/ip_list.h"
#include "base/timer.h"

/* It must not move after closed_flows_init. */
struct closed_flows {
    struct ip_list waiting;
    struct ip_list again; /* of the last sweep, which has spared their newest entries */
    struct timer pause;
    struct mono began; /* the sweep that is under way; unset: there is none */
};

void closed_flows_init(struct closed_flows *c, struct event_base *base);
void closed_flows_done(struct closed_flows *c);

/* The first of two sweeps follows in about a second. */
void closed_flows_add(struct closed_flows *c, const struct ip *ips, size_t count);
/* Starts it now, and blocks until it has ended, but not beyond `end`. */
void closed_flows_flush(struct closed_flows *c, struct mono end);
