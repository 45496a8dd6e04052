/* SPDX-License-Identifier: Apache-2.0 */
/* Where new connections to a Service go while some of its endpoints are on dead nodes. Pure. */
#pragma once

#include "base/mono.h"
#include "model/object.h"
#include "rules/address_rules.h"

/* --- a node that the membership regards as dead, perhaps only because its gossip is blocked --- */

/* Kubernetes notices a death after up to 55 s, and 20 s later if its own leader was on the node. */
#define SUSPECT_READY_NS (90 * NS_PER_SEC)

struct life_signs {
    bool is_answering; /* relay_is_answering */
    bool is_silent;    /* node.is_silent */
    bool is_watched;   /* a change of that would be seen now */
};

struct suspect {
    struct mono since; /* start with the time of the death, and zeros */
    bool is_alive;
    bool stayed_ready; /* for SUSPECT_READY_NS */
};

/* Returns whether `is_alive` has changed. */
bool suspect_update(struct suspect *s, struct mono now, struct life_signs signs);

/* --- a Service --- */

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
