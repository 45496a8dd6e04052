/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The event loop of a process, with precise timers and three priorities: first network packets and
 * changes of the cluster, then signals, probes and timers, then the work that changes cause.
 *
 * The loop polls the kernel after every millisecond of callbacks, whatever else is ready to run. So
 * an event that activates itself again to continue its work delays sockets and timers by at most
 * one call: a slice of work is one call of at most 2 ms.
 */
#pragma once

#include <event2/event.h>
#include <stdint.h>

#include "base/timer.h"

#define LOOP_SLICE_NS (2 * INT64_C(1000000)) /* time limit of a slice of work */

/* The caller frees it with event_base_free. NULL when the system is out of resources. */
struct event_base *loop_new(void);
/* Like event_base_free, which leaks a freed bufferevent or a cancelled DNS lookup if its deferred
 * callback has not run yet. It calls no callback of an event. Accepts NULL. */
void loop_free(struct event_base *base);
/* For a process that exits: removes a signal's event, and blocks that signal. With event_del alone,
 * a repeated signal would kill the process in the middle of its cleanup. */
void loop_mute_signal(struct event *e);

/*
 * Statistics: how long the loop was busy between two polls. During that time no ARP request is
 * answered, no heartbeat sent and no signal handled.
 */
enum { LOOP_BUSY_BOUNDS = 10 };

/* In ascending order. */
extern const int64_t loop_busy_bounds_ns[LOOP_BUSY_BOUNDS];

struct loop_busy {
    /* Histogram: counts[i] is the number of turns up to loop_busy_bounds_ns[i] and above the bound
     * before; the last element counts all longer ones. */
    uint64_t counts[LOOP_BUSY_BOUNDS + 1];
    int64_t sum_ns;
};

/* Since the start of the process. */
const struct loop_busy *loop_busy(void);
