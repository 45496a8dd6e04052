/* SPDX-License-Identifier: Apache-2.0 */
/* Where other nodes get no answer from a node that lives (monitor/reachability.h). */
#pragma once

#include "base/ip.h"
#include "base/mem.h"
#include "base/text.h"

struct unreachable {
    struct prefix prefix; /* a network; with a port, one address */
    uint16_t port;        /* TCP; 0: the node does not answer by ARP or NDP */
};

bool unreachable_eq(const struct unreachable *a, const struct unreachable *b);
/* "node oak does not answer ...; REMEDY" */
void unreachable_add_text(struct text *t, const char *node, const struct unreachable *u);
const struct problem *unreachable_problem(const char *node, const struct unreachable *u,
                                          struct arena *a);
