/* SPDX-License-Identifier: Apache-2.0 */
/* The records and the requests that both state machines of shadows.h use. Pure. */
#pragma once

#include <sys/queue.h>

#include "base/map.h"
#include "base/mono.h"
#include "requests/handoff_wire.h"

/* Each record is in one queue. The state machines give the others their meaning. */
enum { SHADOW_RESTING, SHADOW_QUEUES = 7 };

struct shadow {
    TAILQ_ENTRY(shadow) link;
    uint64_t peer;
    struct mono since, at;
    uint8_t queue, tries, len;
    uint8_t flow[]; /* of handoff_flow_write, which needs a quarter of the memory */
};

/* A key is either the client with the Service, or the Pod with the source. */
enum shadow_key { SHADOW_BY_CLIENT, SHADOW_BY_POD };

struct shadow_table {
    enum shadow_key key;
    struct map records;
    TAILQ_HEAD(, shadow) queues[SHADOW_QUEUES];
    size_t lengths[SHADOW_QUEUES];
    size_t results[HANDOFF_RESULTS]; /* of the flows */

    /* No message ends a record. A pass checks each resting one against the kernel. */
    size_t pass_left, pass_above;
    struct mono pass_at;
};

void shadow_table_init(struct shadow_table *t, enum shadow_key key); /* it must not move then */
void shadow_table_done(struct shadow_table *t);

struct shadow *shadow_find(const struct shadow_table *t,
                           const struct handoff_flow *f); /* or NULL */
/* The key must be new. Returns a resting record, or NULL if there are SHADOWS_MAX. */
struct shadow *shadow_add(struct shadow_table *t, const struct handoff_flow *f);
void shadow_drop(struct shadow_table *t, struct shadow *s); /* accepts NULL */
struct handoff_flow shadow_flow(const struct shadow *s);
void shadow_set_flow(struct shadow_table *t, struct shadow *s, const struct handoff_flow *f);
void shadow_move(struct shadow_table *t, struct shadow *s, uint8_t queue); /* to its end */
struct shadow *shadow_first(const struct shadow_table *t, uint8_t queue);  /* or NULL */

#define SHADOW_PASS_NS (15 * NS_PER_SEC)
/* The next record of the pass, or NULL. The pause between passes grows with the table, up to
 * `pause_ns`. With 0, it has no limit, and a pass also begins when the table has doubled. */
struct shadow *shadow_next_in_pass(struct shadow_table *t, struct mono now, int64_t pause_ns);

/* A request to the kernel. Start with zeros. */
struct shadow_work {
    enum handoff_step step;
    struct handoff_flow *flows; /* the kernel changes them */
    uint64_t *peers;            /* of each flow */
    size_t count, cap;
    struct mono deadline;
};

void shadow_work_add(struct shadow_work *w, uint64_t peer, const struct handoff_flow *f);
void shadow_work_done(struct shadow_work *w);
