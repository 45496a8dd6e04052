/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when the next pass of a hand-off begins. Pure.
 *
 * A drained node repeats its passes for as long as it runs, ever more rarely. A speaker that is
 * about to exit repeats them quickly, until one finds nothing to do after the traffic has moved
 * away.
 */
#pragma once

#include "base/mono.h"

/* Start with zeros. */
struct handoff_pace {
    /* When the process will be killed. It is unset if the process is not exiting. */
    struct mono deadline;
    bool has_moved;
    /* When the traffic moved away, or a connection was last handed off. */
    struct mono changed;
    int64_t pause_ns;
};

struct handoff_pass {
    struct mono began;
    int64_t list_ns;   /* how long it took to read conntrack */
    bool has_progress; /* it has handed off a connection */
    bool needs_retry;  /* a peer was late */
};

/* These return when the next pass begins. An unset time means that there is nothing left to do. */
struct mono handoff_pace_hurry(struct handoff_pace *p, struct mono now);
struct mono handoff_pace_on_obstacle(struct mono now); /* during a drain */
struct mono handoff_pace_on_pass(struct handoff_pace *p, struct mono now, struct handoff_pass pass);

/* Call it when the node attracts no more traffic. Returns the time at which the process must
 * exit. */
struct mono handoff_pace_on_moved(struct handoff_pace *p, struct mono now);
/* False if the deadline could interrupt the hand-off of a connection that is offered now. */
bool handoff_pace_may_offer(const struct handoff_pace *p, struct mono now);
