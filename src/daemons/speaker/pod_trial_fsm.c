/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/pod_trial_fsm.h"

#define PAUSE_NS (5 * NS_PER_SEC) /* between two challenges */

struct pod_trial pod_trial_restart(const struct pod_trial *t, enum pod_fate fate)
{
    return (struct pod_trial){.fate = fate, .is_hidden = t->is_hidden};
}

static bool seems_gone(enum pod_fate fate, unsigned silence)
{
    switch (fate) {
    case POD_PRESENT:
        return false;
    case POD_MOVED:
        return true;
    case POD_REPLACED:
        return silence > 4;
    case POD_LEFT_HERE:
    case POD_LEFT_ANYWHERE:
        return silence > 12;
    }
    return false;
}

enum trial_step pod_trial_step(struct pod_trial *t, struct mono now, unsigned silence)
{
    if (!seems_gone(t->fate, silence)) {
        *t = pod_trial_restart(t, t->fate);
        return TRIAL_WAIT;
    }
    if (mono_is_set(t->next_at) && mono_before(now, t->next_at))
        return TRIAL_WAIT;
    if (t->fate == POD_LEFT_ANYWHERE)
        return !t->has_missed ? TRIAL_CHALLENGE : t->is_vouched ? TRIAL_RELEASE : TRIAL_ROLL_CALL;
    return t->fate != POD_MOVED && t->is_hidden && !t->has_missed ? TRIAL_CHALLENGE : TRIAL_RELEASE;
}

/* If the sweep fails, the step is repeated. The roll call is outdated by then. */
void pod_trial_on_sweep(struct pod_trial *t, struct mono now)
{
    t->next_at = mono_add(now, PAUSE_NS);
    t->is_vouched = false;
}

void pod_trial_on_challenge(struct pod_trial *t, struct mono now, bool has_answered)
{
    t->next_at = mono_add(now, PAUSE_NS);
    t->is_hidden |= has_answered;
    t->has_missed = !has_answered;
}

/* A silent node may be the reason for the miss, so the trial starts again. */
void pod_trial_on_roll_call(struct pod_trial *t, struct mono now, bool is_complete)
{
    t->is_vouched = is_complete;
    if (is_complete)
        return;
    t->has_missed = false;
    t->next_at = mono_add(now, PAUSE_NS);
}
