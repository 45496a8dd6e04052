/* SPDX-License-Identifier: Apache-2.0 */
#include "l2/owner_fsm.h"

/* A link that begins to work after the last question goes unnoticed, so that wait is short. */
#define LAST_WAIT_NS (5 * NS_PER_MS)

static const struct {
    unsigned questions;
    int64_t wait_ns; /* between two questions */
} schedules[] = {
    [PATIENCE_SHORT] = {2, 35 * NS_PER_MS},
    [PATIENCE_MEDIUM] = {3, 87 * NS_PER_MS},
    [PATIENCE_WATCH] = {4, 330 * NS_PER_MS},
    [PATIENCE_LONG] = {8, 350 * NS_PER_MS},
};

enum owner_state owner_fsm_state(const struct owner_fsm *f, struct mono now)
{
    if (f->is_taken)
        return OWNER_TAKEN;
    return mono_before(now, f->free_until) ? OWNER_FREE : OWNER_UNKNOWN;
}

void owner_fsm_check(struct owner_fsm *f, enum owner_patience patience, struct mono now)
{
    if (!mono_is_set(f->due))
        *f = (struct owner_fsm){.due = now, .patience = patience, .is_taken = f->is_taken};
}

bool owner_fsm_has_question(const struct owner_fsm *f, struct mono now)
{
    return mono_is_due(f->due, now) && f->questions < schedules[f->patience].questions;
}

void owner_fsm_on_asked(struct owner_fsm *f, struct mono now)
{
    f->questions++;
    f->due = mono_add(now, f->questions < schedules[f->patience].questions
                               ? schedules[f->patience].wait_ns
                               : LAST_WAIT_NS);
}

void owner_fsm_on_answer(struct owner_fsm *f)
{
    *f = (struct owner_fsm){.is_taken = true};
}

bool owner_fsm_tick(struct owner_fsm *f, struct mono now)
{
    if (!mono_is_due(f->due, now) || owner_fsm_has_question(f, now))
        return false;
    owner_fsm_set_free(f, now);
    return true;
}

void owner_fsm_set_free(struct owner_fsm *f, struct mono now)
{
    *f = (struct owner_fsm){.free_until = mono_add(now, OWNER_FREE_NS)};
}

bool owner_outranks(struct owner_tag a, struct owner_tag b)
{
    return a.rank != b.rank ? a.rank > b.rank : a.node < b.node;
}
