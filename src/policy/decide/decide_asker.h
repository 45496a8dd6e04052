/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the nodes that probe the addresses of a Service (monitor/monitor.h). All speakers
 * compute this from the inputs of the election, so they agree on the result. Pure.
 */
#pragma once

#include "decide/decide.h"

struct decide_askers {
    /* Indexes in cfg->nodes, or -1. Two nodes probe a Service that only BGP announces: the router
     * may route one node's probe back to that node, which proves nothing. */
    int nodes[2];
    bool is_routed;     /* only BGP announces it */
    bool is_steered;    /* decide_detour */
    uint32_t announcer; /* a hash of the node that answers by layer 2; 0: by BGP */
};

uint32_t decide_announcer_hash(const char *node);
/* Selects no node when no node announces the Service, no other node could probe it, or it is not
 * monitored. `is_routed`: a node may announce it by BGP. */
struct decide_askers decide_askers(const struct decide_world *w, const struct decide_service *s,
                                   const struct l2_verdict *l2, bool is_routed);
/* False if the Service or its pool has ANNOTATION_MONITOR "off". `pool` may be NULL. */
bool decide_is_monitored(const struct meta *service, const struct pool *pool);
/* With ANNOTATION_MONITOR "move" on the Service, or on its pool unless the Service has "on". */
bool decide_moves_by_port(const struct meta *service, const struct pool *pool);

enum { DECIDE_PORTS_MAX = 64 };

/* Stores the first TCP ports, and returns their number: 0 if the Service restricts source
 * addresses, since nodes may not be among them. */
size_t decide_asked_ports(uint16_t ret[DECIDE_PORTS_MAX], const struct service *s);
