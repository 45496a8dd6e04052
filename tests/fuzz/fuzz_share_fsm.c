/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Input: the index of the lender's node, then a script of two bytes for each event: what the
 * session owner says and whether the lender has a session, and for how long that stays so. The
 * checks use only share_fsm_defers, as the lender does.
 */
#include "peering/share_fsm.h"

#include "fuzz.h"

#include <assert.h>

enum { EVENTS_MAX = 100, STANCES = SHARE_OCCUPIES + 1 };

#define STEP_NS (500 * NS_PER_MS)

struct script {
    struct share_fsm fsm;
    struct share_facts facts;
    struct mono now;
    struct mono restart_until;

    /* These describe the time for which the session owner has been dialling. */
    unsigned failures;       /* trials for which the lender gave up a session */
    struct mono began;       /* of the current trial */
    bool gave_up;            /* a session, for the current trial */
    struct mono got_session; /* unset: the lender has none, or defers */
    bool is_restart;         /* the session owner had restarted at that time */
};

static int64_t times_two(int64_t ns, unsigned count)
{
    for (unsigned i = 0; i < count && i < SHARE_DOUBLINGS; i++)
        ns *= 2;
    return ns;
}

/* How long the lender keeps its session before the next trial. */
static int64_t wait_ns(const struct script *s)
{
    const int64_t turn_ns = times_two(SHARE_TRIAL_NS, s->failures) + NS_PER_SEC;
    const int64_t turns_ns = s->facts.node % SHARE_TURNS * turn_ns;

    if (s->failures > 0)
        return times_two(SHARE_PAUSE_NS, s->failures - 1) + turns_ns;
    return s->is_restart ? 0 : turns_ns;
}

static void check_trial(struct script *s, bool defers)
{
    const int64_t length_ns = times_two(SHARE_TRIAL_NS, s->gave_up ? s->failures : 0);

    assert(defers == (mono_sub(s->now, s->began) < length_ns));
    if (defers)
        return;
    s->failures += s->gave_up;
    s->began = (struct mono){0};
}

static void check_dialling(struct script *s, bool defers, bool is_news)
{
    if (mono_is_set(s->began)) {
        check_trial(s, defers);
        return;
    }
    if (!s->facts.has_session) {
        assert(defers == is_news); /* after a failed trial, both dial */
        s->got_session = (struct mono){0};
    } else if (!mono_is_set(s->got_session)) {
        assert(!defers);
        s->got_session = s->now;
        s->is_restart = mono_before(s->now, s->restart_until);
    } else {
        assert(defers == (mono_sub(s->now, s->got_session) >= wait_ns(s)));
    }
    if (!defers)
        return;
    s->began = s->now;
    s->gave_up = s->facts.has_session;
    s->got_session = (struct mono){0};
}

static void check_settled(struct script *s, bool defers, enum share_stance before)
{
    const enum share_stance stance = s->facts.session_owner;

    assert(defers ==
           (stance == SHARE_ESTABLISHED || (stance == SHARE_OCCUPIES && !s->facts.has_session)));
    if (stance == SHARE_ESTABLISHED || stance == SHARE_OCCUPIES)
        s->restart_until = (struct mono){0};
    else if (before == SHARE_ESTABLISHED)
        s->restart_until = mono_add(s->now, SHARE_RESTART_NS);
    s->failures = 0;
    s->began = s->got_session = (struct mono){0};
}

static void step(struct script *s, enum share_stance stance, bool can_connect)
{
    const enum share_stance before = s->facts.session_owner;

    s->facts.session_owner = stance;
    s->facts.has_session = can_connect && !share_fsm_defers(&s->fsm);
    share_fsm_step(&s->fsm, &s->facts, s->now);
    if (stance == SHARE_DIALS)
        check_dialling(s, share_fsm_defers(&s->fsm), before != SHARE_DIALS);
    else
        check_settled(s, share_fsm_defers(&s->fsm), before);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct rd in = rd_from(bytes, len);
    struct script s = {.now = {NS_PER_SEC}, .facts.node = rd_u8(&in)};

    for (int i = 0; i < EVENTS_MAX && in.left > 0; i++) {
        const uint8_t event = rd_u8(&in), steps = rd_u8(&in);

        step(&s, (enum share_stance)(event / 2 % STANCES), event % 2 == 1);
        for (unsigned k = 0; k < steps; k++) {
            s.now = mono_add(s.now, STEP_NS);
            step(&s, s.facts.session_owner, event % 2 == 1);
        }
    }
    return 0;
}
