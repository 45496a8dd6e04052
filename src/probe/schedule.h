/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schedules probes, and tracks whether each address answers. Pure.
 *
 * An address is probed a second after it was added, or has moved, and then once in each interval;
 * if it does not answer, again after a few seconds. Probes leave at least SCHEDULE_GAP_NS apart,
 * however many addresses there are: then the interval becomes longer.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/mono.h"
#include "probe/probe_fsm.h"

#define SCHEDULE_GAP_NS (20 * NS_PER_MS)   /* 50 a second */
#define SCHEDULE_FIRST_NS (1 * NS_PER_SEC) /* kube-proxy may need that long for a new Service */
#define SCHEDULE_RETRY_NS (5 * NS_PER_SEC)

enum { SCHEDULE_FAILURES = 3 }; /* in a row: the address does not answer */

/* The first member of the caller's record of an address; zeroed before it is added. */
struct scheduled {
    struct scheduled *next, **link; /* in one of the queues; NULL: being probed */
    struct mono due;
    uint8_t failures; /* in a row, up to SCHEDULE_FAILURES */
    uint8_t result;   /* enum probe_result of the last conclusive probe */
    bool is_lost;     /* does not answer */
};

struct schedule_queue {
    struct scheduled *first, **end;
};

struct schedule {
    int64_t interval_ns;
    struct schedule_queue fresh, regular, failed; /* each sorted by due time */
    struct mono last;                             /* time of the last probe */
};

void schedule_init(struct schedule *s, int64_t interval_ns);
void schedule_add(struct schedule *s, struct scheduled *a, struct mono now);
void schedule_remove(struct schedule *s, struct scheduled *a); /* also while it is being probed */

/* The address to probe now, which leaves its queue until schedule_end; NULL: none. */
struct scheduled *schedule_next(struct schedule *s, struct mono now);
struct mono schedule_due(const struct schedule *s); /* of the next; unset: none */

enum schedule_change {
    SCHEDULE_SAME,
    SCHEDULE_LOST, /* it does not answer any more, or never did */
    SCHEDULE_BACK, /* it answers again */
};

/* Its probe has ended. */
enum schedule_change schedule_end(struct schedule *s, struct scheduled *a, enum probe_result result,
                                  struct mono now);
