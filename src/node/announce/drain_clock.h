/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Delays the withdrawal of a drained node's routes (decide/decide_node.h) until some time after
 * routers were told to prefer other nodes.
 */
#pragma once

#include "base/timer.h"
#include "model/object.h"

struct drain_clock {
    struct timer timer;
    int64_t delay_ns;
    bool is_draining, delay_over;
    void (*on_delay_over)(void *arg);
    void *arg;
};

/* `on_delay_over` is called when delay_over has become true: evaluate all Services again. */
void drain_clock_init(struct drain_clock *c, struct event_base *base, int64_t delay_ns,
                      void (*on_delay_over)(void *arg), void *arg);
void drain_clock_done(struct drain_clock *c); /* accepts a zeroed struct */

/* The annotation of our Node; may be repeated. `is_start`: nothing is announced yet, so that the
 * node counts as drained at once. */
void drain_clock_set(struct drain_clock *c, enum node_drain drain, bool is_start);
