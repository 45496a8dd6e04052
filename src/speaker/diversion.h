/* SPDX-License-Identifier: Apache-2.0 */
/* Where new connections to a Service go while some of its endpoints are on dead nodes. Pure. */
#pragma once

#include "model/object.h"
#include "netfilter/address_rules.h"

struct diversion_question {
    const struct object *service;
    struct object_list slices; /* their ports are sorted: port_record_compare */
    bool (*is_dead)(const void *arg, const char *node);
    const void *arg;
};

/* Whether the proxy would send connections from outside to a dead node. It reads neither ports nor
 * addresses. */
bool diversion_is_needed(const struct diversion_question *q);

/* IPs times ports times endpoints. The time and memory for a diversion are proportional to it. */
uint64_t diversion_size(const struct diversion_question *q);
enum {
    DIVERSION_SIZE_MAX = 20000,   /* of one Service, which is evaluated in one turn of the loop */
    DIVERSION_TOTAL_MAX = 400000, /* of all Services on a node */
};

/* One port of the Service at one of its addresses, without a diversion. */
struct address_port diversion_port(struct ip ip, const struct service_port *port);

/* Adds the diversion to that result; none if no endpoint is left. The lists are in the arena. */
void diversion_fill(const struct diversion_question *q, const struct service_port *port,
                    struct arena *a, struct address_port *ret);
