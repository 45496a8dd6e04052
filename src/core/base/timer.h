/* SPDX-License-Identifier: Apache-2.0 */
/* A call that the event loop makes later, once. It may be set again at any time, also by itself. */
#pragma once

#include <event2/event.h>
#include <event2/event_struct.h>

#include "base/mono.h"

/* See net/loop.h. */
enum loop_priority {
    LOOP_PRIORITY_URGENT,
    LOOP_PRIORITY_USUAL, /* the default of an event */
    LOOP_PRIORITY_WORK,
};
enum { LOOP_PRIORITIES = LOOP_PRIORITY_WORK + 1 };

typedef void (*timer_fn)(void *arg);

/* It must not move after timer_init, and must be stopped before it is freed. */
struct timer {
    struct event event;
    timer_fn fn;
    void *arg;
};

void timer_init(struct timer *t, struct event_base *base, enum loop_priority priority, timer_fn fn,
                void *arg);

/* Both replace an earlier time. The loop polls its sockets before the call, even if it is due. */
void timer_in(struct timer *t, int64_t ns);
void timer_at(struct timer *t, struct mono at); /* "never" stops it */

/* Queues the call at its priority. Unlike with timer_in, the loop need not poll first. */
void timer_soon(struct timer *t);

/* Both accept a zeroed timer. */
void timer_stop(struct timer *t);
bool timer_is_pending(const struct timer *t);
