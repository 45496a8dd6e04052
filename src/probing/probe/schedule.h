/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schedules probes, and tracks whether each address answers. Pure.
 *
 * An address is probed a second after it was added, or has moved, and then once in each interval;
 * if it does not answer, again after a few seconds. Probes are spread over the interval, and leave
 * at least SCHEDULE_GAP_NS apart: with many addresses, the interval becomes longer.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/mono.h"
#include "model/finding.h"

/* Five requests a second, and as many replies to other nodes. Dynamic ARP Inspection disables a
 * port above 15 frames a second. */
#define SCHEDULE_GAP_NS (200 * NS_PER_MS)
#define SCHEDULE_FIRST_NS (1 * NS_PER_SEC) /* kube-proxy may need that long for a new Service */
#define SCHEDULE_RETRY_NS (5 * NS_PER_SEC)

enum { SCHEDULE_FAILURES = 3 }; /* in a row: the address does not answer */
/* Probes in a row that come back to this node: it can no longer tell. Fewer are usual, since
 * routers and proxies spread them. */
enum { SCHEDULE_RETURNS = 8 };

/* The first member of the caller's record of an address; zeroed before it is added. */
struct scheduled {
    struct scheduled *next, **link; /* in one of the queues; NULL: being probed */
    struct mono due;
    uint8_t failures; /* in a row, up to SCHEDULE_FAILURES */
    uint8_t returns;  /* in a row, up to SCHEDULE_RETURNS */
    uint8_t cause;    /* enum cause: the last one that counted */
    bool is_added;
};

struct schedule_queue {
    struct scheduled *first, **end;
};

struct schedule {
    int64_t interval_ns;
    struct schedule_queue fresh, regular, failed; /* each sorted by due time */
    size_t count;
    struct mono last; /* time of the last probe */
};

void schedule_init(struct schedule *s, int64_t interval_ns);
void schedule_add(struct schedule *s, struct scheduled *a, struct mono now);
void schedule_remove(struct schedule *s, struct scheduled *a); /* also while it is being probed */

/* The address to probe now, which leaves its queue until schedule_end; NULL: none. */
struct scheduled *schedule_next(struct schedule *s, struct mono now);
struct mono schedule_due(const struct schedule *s); /* of the next; unset: none */

/* Its probe has ended. True if the cause counts, and is now in `a`. */
bool schedule_end(struct schedule *s, struct scheduled *a, enum cause cause, struct mono now);
/* Its turn was used for another probe, which does not count here. */
void schedule_skip(struct schedule *s, struct scheduled *a, struct mono now);
