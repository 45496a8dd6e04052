/* SPDX-License-Identifier: Apache-2.0 */
/* The owner check of l2/owner_fsm.h. The script starts checks, sends their questions early or late,
 * answers them, and lets time pass. */
#include "l2/owner_fsm.h"

#include "script.h"

/* The least duration of a check without an answer. The header has these figures, rounded. */
static const int64_t durations_ms[] = {
    [PATIENCE_SHORT] = 40, [PATIENCE_MEDIUM] = 175, [PATIENCE_WATCH] = 990, [PATIENCE_LONG] = 2450};

struct script {
    struct mono now;
    struct owner_fsm fsm;
    /* The check that is running. `began` is unset without one. */
    struct mono began, asked;
    enum owner_patience patience;
    unsigned questions;

    bool is_taken;
    struct mono freed; /* unset: a check has begun since */
};

static void start_check(struct script *s, enum owner_patience patience)
{
    owner_fsm_check(&s->fsm, patience, s->now);
    if (mono_is_set(s->began))
        return;
    s->began = s->now;
    s->patience = patience;
    s->questions = 0;
    s->freed = (struct mono){0};
}

static void end_check(struct script *s, bool is_taken)
{
    s->began = (struct mono){0};
    s->is_taken = is_taken;
    s->freed = s->now;
}

static void tick(struct script *s)
{
    if (owner_fsm_has_question(&s->fsm, s->now)) {
        owner_fsm_on_asked(&s->fsm, s->now);
        s->asked = s->now;
        s->questions++;
    }
    if (!owner_fsm_tick(&s->fsm, s->now)) {
        assert(!mono_is_due(s->fsm.due, s->now));
        return;
    }
    /* One lost frame must not make an IP seem free, and the last question needs time too. */
    assert(mono_is_set(s->began) && s->questions >= 2 && mono_before(s->asked, s->now));
    assert(mono_sub(s->now, s->began) >= durations_ms[s->patience] * NS_PER_MS);
    end_check(s, false);
}

static void check_state(const struct script *s)
{
    const bool is_free = mono_is_set(s->freed) && mono_sub(s->now, s->freed) < OWNER_FREE_NS;

    assert(owner_fsm_state(&s->fsm, s->now) == (s->is_taken ? OWNER_TAKEN
                                                : is_free   ? OWNER_FREE
                                                            : OWNER_UNKNOWN));
    assert(mono_is_set(s->fsm.due) == mono_is_set(s->began) && s->questions <= 8);
}

/* Two nodes that ask for the same IP compare the tags of their questions. */
static void check_tags(struct rd *in, unsigned ranks)
{
    const struct owner_tag a = {.rank = ranks & 3, .node = rd_u8(in)};
    const struct owner_tag b = {.rank = ranks >> 2 & 3, .node = rd_u8(in)};

    assert(owner_outranks(a, b) + owner_outranks(b, a) == (a.rank != b.rank || a.node != b.node));
}

static void step(struct script *s, struct rd *in)
{
    const struct script_step e = script_next(in);

    switch (e.event) {
    case 0:
        start_check(s, e.arg % ARRAY_SIZE(durations_ms));
        return;
    case 1:
        owner_fsm_on_answer(&s->fsm);
        end_check(s, true);
        return;
    case 2:
        owner_fsm_set_free(&s->fsm, s->now);
        end_check(s, false);
        return;
    case 3:
        check_tags(in, e.arg);
        return;
    case 4: /* the rate limit holds the questions back */
        s->now = mono_add(s->now, script_duration_ns(e.arg, NS_PER_MS));
        assert(!owner_fsm_has_question(&s->fsm, s->now) || !owner_fsm_tick(&s->fsm, s->now));
        return;
    default:
        if (mono_before(s->now, s->fsm.due))
            s->now = s->fsm.due;
        tick(s);
        return;
    }
}

void play_owner(struct rd in)
{
    struct script s = {.now = SCRIPT_START};

    for (int i = 0; i < SCRIPT_STEPS && in.left > 0; i++) {
        step(&s, &in);
        check_state(&s);
    }
}
