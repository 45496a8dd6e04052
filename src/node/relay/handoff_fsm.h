/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hand-off of each connection from its entry node to the node of its Pod. Pure.
 *
 *     entry node                          the Pod's node
 *                       -- OFFER -->      freezes the connection, and replaces its entry
 *     deletes its entry <-- TAKEN --
 *                       -- RELEASED -->
 *
 * A connection works while exactly one of the two has the client's entry. Each side repeats its
 * message until it gets the reply. The entry node deletes its entry only within a second of the
 * offer, and otherwise reports what its kernel has. The Pod's node restores its old entry if the
 * other one has kept the connection, or has not answered for much longer than that second.
 */
#pragma once

#include "base/map.h"
#include "base/mono.h"
#include "relay/handoff_note_wire.h"

enum handoff_action {
    HANDOFF_DO_TAKE,
    HANDOFF_DO_UNDO,
    HANDOFF_DO_RELEASE,
    HANDOFF_DO_CHECK,
    HANDOFF_DO_FIND
};
enum { HANDOFF_ACTIONS = HANDOFF_DO_FIND + 1 };

/* None of them may call this module. `peer` is the hash of a node's name. */
struct handoff_hooks {
    void (*send)(void *arg, uint64_t peer, enum handoff_kind kind, const struct handoff_flow *f);
    /* Starts an action in the kernel, and handoff_fsm_on_kernel must follow. A release must not
     * start after `deadline`. */
    void (*act)(void *arg, enum handoff_action action, const struct handoff_flow *f,
                struct mono deadline);
    void (*ended)(void *arg, enum handoff_result result); /* called once for each offer */
    bool (*is_dead)(void *arg, uint64_t peer);
    bool (*has_left)(void *arg, uint64_t peer); /* its speaker has shut down */
    void *arg;
};

enum { HANDOFF_SILENT_MAX = 16 };

/* Start with zeros, except for `hooks`. */
struct handoff_fsm {
    struct handoff_hooks hooks;
    struct map items; /* the connections that are under way, in either role */
    size_t offers;    /* how many of them this node has offered */
    /* Peers that have let an offer expire, and have sent nothing since. The caller may clear it. */
    uint64_t silent[HANDOFF_SILENT_MAX];
    size_t silent_count;
};

#define HANDOFF_OFFER_NS NS_PER_SEC
#define HANDOFF_REPEAT_NS (100 * NS_PER_MS)
#define HANDOFF_TICK_NS (5 * NS_PER_MS)

void handoff_fsm_done(struct handoff_fsm *f);

void handoff_fsm_offer(struct handoff_fsm *f, struct mono now, uint64_t peer,
                       const struct handoff_flow *flow);
/* Whether the peer is in `silent`. Further offers to such a peer would only delay those to the
 * others. */
bool handoff_fsm_is_silent(const struct handoff_fsm *f, uint64_t peer);
/* Handles one connection of a peer's message. For an offer, the caller sets `flow->result` to the
 * result of its own checks. */
void handoff_fsm_on_note(struct handoff_fsm *f, uint64_t peer, enum handoff_kind kind,
                         const struct handoff_flow *flow);
void handoff_fsm_on_kernel(struct handoff_fsm *f, struct mono now, const struct handoff_flow *flow);
/* Call it every HANDOFF_TICK_NS while there are items. */
void handoff_fsm_tick(struct handoff_fsm *f, struct mono now);
