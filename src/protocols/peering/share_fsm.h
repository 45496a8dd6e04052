/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When the lender leaves a session to the session owner (peering_share.h). Pure.
 *
 * The router has no route from this node between the end of one session and the start of the other.
 * So the nodes take turns, and a session owner that gets no session in time loses it to the lender
 * again. Each such failure doubles the time of the next trial, for routers that are slow to accept
 * a peer again, and the pause before it. A session owner that restarts waits for no turn: its
 * routes are in use, and speakers are updated one at a time.
 */
#pragma once

#include "base/mono.h"
#include "peering/share_wire.h"

#define SHARE_TRIAL_NS (4 * NS_PER_SEC)
#define SHARE_PAUSE_NS (30 * NS_PER_SEC) /* after the first failure */
#define SHARE_RESTART_NS (120 * NS_PER_SEC)
enum { SHARE_TURNS = 3, SHARE_DOUBLINGS = 3 };

enum share_state {
    SHARE_STATE_ALONE,   /* no session owner wants the session */
    SHARE_STATE_WAITING, /* keeps its session until it is this node's turn */
    SHARE_STATE_TRIAL,   /* the session owner dials */
    SHARE_STATE_LENT,    /* the session owner has the session */
    SHARE_STATE_RACING,  /* both dial */
    SHARE_STATE_BARRED,  /* the session owner has a session that cannot replace ours */
};

/* Starts zeroed. */
struct share_fsm {
    enum share_state state;
    struct mono until;         /* end of SHARE_STATE_WAITING or SHARE_STATE_TRIAL */
    struct mono restart_until; /* a session owner that appears before then has restarted */
    bool had_session;          /* at the start of the trial */
    unsigned failures;         /* trials in a row for which a session was given up in vain */
};

struct share_facts {
    enum share_stance session_owner;
    bool has_session; /* the lender */
    unsigned node;    /* its index among the nodes */
};

/* To be called when the facts change, and several times a second. */
void share_fsm_step(struct share_fsm *f, const struct share_facts *facts, struct mono now);
bool share_fsm_defers(const struct share_fsm *f); /* the lender must have no connection */
