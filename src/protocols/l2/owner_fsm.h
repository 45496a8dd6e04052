/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The owner check of one IP: when to ask, and what the answers mean. Pure.
 *
 *   state         event                                  next
 *   any           another node answers                   TAKEN
 *   any           all questions of a check go unanswered FREE
 *   FREE          OWNER_FREE_NS have passed              UNKNOWN
 *
 * The start of a check ends FREE, but not TAKEN.
 */
#pragma once

#include "base/mono.h"
#include "l2/owner_wire.h"

/* This is less than the time between two gratuitous rounds, so that each round is checked. */
#define OWNER_FREE_NS (500 * NS_PER_MS)

enum owner_state { OWNER_UNKNOWN, OWNER_FREE, OWNER_TAKEN };

enum owner_patience {
    PATIENCE_SHORT,  /* 40 ms: clients are probably waiting */
    PATIENCE_MEDIUM, /* 180 ms: the fault is probably on this node */
    PATIENCE_WATCH,  /* 1 s: a wrong result only repeats the gratuitous frames of our own IP */
    PATIENCE_LONG,   /* 2.5 s: a node has answered before, and its speaker may stall or restart */
};

/* A zeroed one is in OWNER_UNKNOWN. */
struct owner_fsm {
    struct mono due; /* of the next question or of the result; unset: no check is running */
    struct mono free_until;
    enum owner_patience patience;
    unsigned questions; /* sent in this check */
    bool is_taken;
};

enum owner_state owner_fsm_state(const struct owner_fsm *f, struct mono now);

/* Starts a check, unless one is running. */
void owner_fsm_check(struct owner_fsm *f, enum owner_patience patience, struct mono now);

/* The caller may send a question late. The time for the answer starts at owner_fsm_on_asked. */
bool owner_fsm_has_question(const struct owner_fsm *f, struct mono now);
void owner_fsm_on_asked(struct owner_fsm *f, struct mono now);
void owner_fsm_on_answer(struct owner_fsm *f);

/* Call it at `due`. Returns true if the check has ended without an answer. */
bool owner_fsm_tick(struct owner_fsm *f, struct mono now);

/* Ends a check, and enters OWNER_FREE. */
void owner_fsm_set_free(struct owner_fsm *f, struct mono now);

/* Of two different tags, exactly one outranks the other. */
bool owner_outranks(struct owner_tag a, struct owner_tag b);
