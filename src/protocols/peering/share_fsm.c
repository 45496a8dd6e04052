/* SPDX-License-Identifier: Apache-2.0 */
#include "peering/share_fsm.h"

static int64_t doubled(int64_t ns, unsigned times)
{
    return ns << (times < SHARE_DOUBLINGS ? times : SHARE_DOUBLINGS);
}

static void begin_trial(struct share_fsm *f, bool has_session, struct mono now)
{
    f->state = SHARE_STATE_TRIAL;
    f->had_session = has_session;
    f->until = mono_add(now, doubled(SHARE_TRIAL_NS, has_session ? f->failures : 0));
}

/* A turn is a second longer than a trial, after which the lender needs its session back. */
static void begin_waiting(struct share_fsm *f, unsigned node, struct mono now)
{
    int64_t pause_ns = f->failures > 0 ? doubled(SHARE_PAUSE_NS, f->failures - 1) : 0;
    int64_t turn_ns = doubled(SHARE_TRIAL_NS, f->failures) + NS_PER_SEC;

    if (f->failures == 0 && mono_before(now, f->restart_until))
        turn_ns = 0;
    f->state = SHARE_STATE_WAITING;
    f->until = mono_add(now, pause_ns + node % SHARE_TURNS * turn_ns);
}

static void on_owner_dials(struct share_fsm *f, const struct share_facts *facts, struct mono now)
{
    switch (f->state) {
    case SHARE_STATE_ALONE:
    case SHARE_STATE_LENT:
    case SHARE_STATE_BARRED:
        if (facts->has_session)
            begin_waiting(f, facts->node, now);
        else
            begin_trial(f, false, now);
        return;
    case SHARE_STATE_WAITING:
        if (!facts->has_session)
            f->state = SHARE_STATE_RACING;
        else if (mono_is_due(f->until, now))
            begin_trial(f, true, now);
        return;
    case SHARE_STATE_TRIAL:
        if (!mono_is_due(f->until, now))
            return;
        f->state = SHARE_STATE_RACING;
        f->failures += f->had_session;
        return;
    case SHARE_STATE_RACING:
        if (facts->has_session)
            begin_waiting(f, facts->node, now);
        return;
    }
}

void share_fsm_step(struct share_fsm *f, const struct share_facts *facts, struct mono now)
{
    switch (facts->session_owner) {
    case SHARE_ABSENT:
    case SHARE_DEFERS:
    case SHARE_DIFFERS:
        if (f->state == SHARE_STATE_LENT)
            f->restart_until = mono_add(now, SHARE_RESTART_NS);
        *f = (struct share_fsm){.state = SHARE_STATE_ALONE, .restart_until = f->restart_until};
        return;
    case SHARE_OCCUPIES:
        *f = (struct share_fsm){.state =
                                    facts->has_session ? SHARE_STATE_ALONE : SHARE_STATE_BARRED};
        return;
    case SHARE_ESTABLISHED:
        *f = (struct share_fsm){.state = SHARE_STATE_LENT};
        return;
    case SHARE_DIALS:
        on_owner_dials(f, facts, now);
        return;
    }
}

bool share_fsm_defers(const struct share_fsm *f)
{
    return f->state == SHARE_STATE_TRIAL || f->state == SHARE_STATE_LENT ||
           f->state == SHARE_STATE_BARRED;
}
