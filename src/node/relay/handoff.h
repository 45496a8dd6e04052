/* SPDX-License-Identifier: Apache-2.0 */
/*
 * While this node is drained or shuts down, it hands its open TCP connections to the nodes of their
 * Pods, so that it can be switched off. It also takes the connections that such peers offer.
 *
 * The Pod goes on replying to the address of the entry node. Its own node now undoes that NAT, so
 * the replies never go there. Connection forwarding finds the connection at its new place.
 */
#pragma once

#include "relay/handoff_checks.h"
#include "relay/handoff_note_wire.h"

struct handoff;

struct handoff_report {
    uint64_t done; /* the connections handed off since the drain began */
    /* The connections that were left after the last pass, by reason. */
    size_t remaining[HANDOFF_RESULTS];
    enum handoff_result obstacle; /* HANDOFF_OK, or why there are no passes */
};

/* Copies `checks`, in which only the first three members are set. The objects that they point to
 * are borrowed. */
struct handoff *handoff_new(const struct handoff_checks *checks);
struct handoff *handoff_free(struct handoff *h);

void handoff_set_draining(struct handoff *h, bool is_draining);
/* Starts the next pass sooner. Call it when an obstacle may have gone. */
void handoff_hurry(struct handoff *h);
/* Call it when the speaker begins to exit, and will be killed at `deadline`. From then on, it takes
 * no more connections, and hurries its passes. */
void handoff_leave(struct handoff *h, struct mono deadline);
/* Hands off only the connections that `shadows` cannot protect. The node may not really shut down,
 * and only an adoption can be undone. `shadows` is borrowed, and may be NULL. */
void handoff_prefer_adoption(struct handoff *h, struct shadows *shadows);
/* Call it after handoff_leave, when the traffic has moved away. It calls `done` later, but before
 * the deadline. */
void handoff_finish(struct handoff *h, void (*done)(void *arg), void *arg);
void handoff_heard(struct handoff *h, struct handoff_note *note, const char *from);

/* Logs the connections that a power-off would break. */
void handoff_log_remaining(const struct handoff *h);
const struct handoff_report *handoff_report(const struct handoff *h);
