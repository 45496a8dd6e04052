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
    uint64_t done;                     /* since the drain began */
    size_t remaining[HANDOFF_RESULTS]; /* at the end of the last pass, by reason */
    enum handoff_result obstacle;      /* HANDOFF_OK, or why there are no passes */
};

/* `checks` has its first three members; the objects are borrowed. */
struct handoff *handoff_new(const struct handoff_checks *checks);
struct handoff *handoff_free(struct handoff *h);

void handoff_set_draining(struct handoff *h, bool is_draining);
void handoff_hurry(struct handoff *h); /* an obstacle may have gone */
/* The process will be killed at `deadline`. It takes no more connections, and hurries its passes.
 */
void handoff_leave(struct handoff *h, struct mono deadline);
/* The shutdown may be false, and only an adoption can be undone. So only the connections that
 * `shadows` cannot protect are handed off. It is borrowed, and may be NULL. */
void handoff_prefer_adoption(struct handoff *h, struct shadows *shadows);
/* After handoff_leave, when the traffic has moved away. Calls `done` later, but before the
 * deadline. */
void handoff_finish(struct handoff *h, void (*done)(void *arg), void *arg);
void handoff_heard(struct handoff *h, struct handoff_note *note, const char *from);

void handoff_log_remaining(const struct handoff *h); /* what a power-off would break */
const struct handoff_report *handoff_report(const struct handoff *h);
