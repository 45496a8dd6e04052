/* SPDX-License-Identifier: Apache-2.0 */
/* The records and the requests that both state machines of shadows.h use. Pure. */
#pragma once

#include <sys/queue.h>

#include "base/map.h"
#include "base/mono.h"
#include "requests/handoff_wire.h"

/* Each record is in one queue. The state machines define the queues after SHADOW_RESTING. */
enum { SHADOW_RESTING, SHADOW_QUEUES = 6 };

/* A message of the entry node carries one of these commands in place of a result. */
#define SHADOW_KEEP HANDOFF_UNCONFIRMED
#define SHADOW_CLAIM HANDOFF_KNOWN

struct shadow {
    TAILQ_ENTRY(shadow) link;
    uint64_t peer;
    union {
        struct { /* on the entry node */
            struct mono syn_at, asked_at;
        };
        struct { /* for an adopted connection; both may be unset */
            struct mono token_at, unclaimed_since;
        };
    };
    uint8_t state, queue, tries, len;
    uint8_t obstacle; /* enum handoff_result: why packets would not reach it on the Pod's node */
    bool is_liberal;  /* a claim has made the entry node's entry liberal */
    bool is_closed;   /* the last lookup found that entry closed */
    /* The connection in the format of handoff_flow_write, which needs a quarter of the memory. */
    uint8_t flow[];
};

/* A key is either the client with the Service, or the Pod with the source. */
enum shadow_key { SHADOW_BY_CLIENT, SHADOW_BY_POD };

struct shadow_table {
    enum shadow_key key;
    struct map records;
    TAILQ_HEAD(, shadow) queues[SHADOW_QUEUES];
    size_t lengths[SHADOW_QUEUES];
    size_t results[HANDOFF_RESULTS]; /* the number of records with each result */

    /* The state of the current pass, which checks each resting record against the kernel. That is
     * how records end, since no message has to end one. */
    size_t pass_left, pass_above;
    struct mono pass_at;
};

/* Initializes a table, which must not move in memory afterwards. */
void shadow_table_init(struct shadow_table *t, enum shadow_key key);
void shadow_table_done(struct shadow_table *t);

struct shadow *shadow_find(const struct shadow_table *t,
                           const struct handoff_flow *f); /* or NULL */
/* Adds a record whose key must be new. Returns it as resting, or NULL if there are already
 * SHADOWS_MAX. */
struct shadow *shadow_add(struct shadow_table *t, const struct handoff_flow *f);
void shadow_drop(struct shadow_table *t, struct shadow *s); /* accepts NULL */
struct handoff_flow shadow_flow(const struct shadow *s);
void shadow_set_flow(struct shadow_table *t, struct shadow *s, const struct handoff_flow *f);
void shadow_move(struct shadow_table *t, struct shadow *s, uint8_t queue); /* appends it */
struct shadow *shadow_first(const struct shadow_table *t, uint8_t queue);  /* or NULL */

#define SHADOW_PASS_NS (15 * NS_PER_SEC)
/* Returns the next record of the current pass, or NULL. The pause between passes grows with the
 * table, up to `pause_ns`. With 0, the limit is four minutes, and a pass also begins when the table
 * has doubled. */
struct shadow *shadow_next_in_pass(struct shadow_table *t, struct mono now, int64_t pause_ns);
/* The shortest pause that is worth its cost, for a table whose connections have liberal entries. */
int64_t shadow_quick_pause_ns(const struct shadow_table *t);

/* Why a flow is in a request. All but the first member are about a message that awaits a reply. */
struct shadow_cause {
    uint64_t peer;
    bool is_message, is_claim;
    enum handoff_result admission;
};

/* A request to the kernel. Start with zeros. */
struct shadow_work {
    enum handoff_step step;
    struct handoff_flow *flows;  /* the kernel's results replace them */
    struct shadow_cause *causes; /* of each flow */
    size_t count, cap;
    struct mono deadline;
};

void shadow_work_add(struct shadow_work *w, struct shadow_cause cause,
                     const struct handoff_flow *f);
/* Moves the first request with flows to the empty `ret`, and returns whether there was one. */
bool shadow_work_take(struct shadow_work *all, size_t count, struct shadow_work *ret);
void shadow_work_done(struct shadow_work *w);
