/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the nodes that probe the addresses of a Service (announce/answers.h). All speakers
 * compute this from the inputs of the election, so they agree on the result. Pure.
 */
#pragma once

#include "decide/decide.h"

struct decide_askers {
    /* Indexes in cfg->nodes, or -1. Two nodes probe a Service that only BGP announces: the router
     * may route one node's probe back to that node, which proves nothing. */
    int nodes[2];
    bool is_routed;     /* only BGP announces it */
    uint32_t announcer; /* a hash of the node that answers by layer 2; 0: by BGP */
    uint16_t port;      /* decide_asked_port */
};

uint32_t decide_announcer_hash(const char *node);
/* Selects no node when no node announces the Service, or no other node could probe it. `is_routed`:
 * a node may announce it by BGP. */
struct decide_askers decide_askers(const struct decide_world *w, const struct decide_service *s,
                                   const struct l2_verdict *l2, bool is_routed);
/* Returns the port to probe, or 0 for address resolution only: the Service has no TCP port, or
 * restricts source addresses. */
uint16_t decide_asked_port(const struct service *s);
