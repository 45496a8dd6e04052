/* SPDX-License-Identifier: Apache-2.0 */
/* The reachability of one node, as in monitor/reachability_fsm.h. The script has complaints,
 * reminders, the answers of the witnesses, and the time. check_change() has the invariants. */
#include "monitor/reachability_fsm.h"

#include "script.h"

enum { OWN = WITNESSES_MAX, LINK_ROUNDS = 2, PORT_ROUNDS = 8, RECOVERY_ROUNDS = 52 };

#define HOLD_NS (30 * NS_PER_SEC)

struct script {
    struct rd in;
    struct mono now;
    struct reachability_fsm fsm;
    enum reachability_state state;                      /* after the previous event */
    size_t witnesses;                                   /* how many the next round asks */
    enum reachability_answer answers[OWN + 1][TARGETS]; /* what each node will find */

    /* The round that is under way. */
    unsigned awaited; /* a bit for each node whose reply is missing */
    bool standby_misses, is_reached;

    /* Complete rounds in a row in which the standby has missed this node, and nobody reached it. */
    unsigned failures;
    /* The last evidence that the node is unreachable. */
    struct mono unreachable_at;
};

/* Call it after each event, except for reminders and cancellations. */
static void check_change(struct script *s)
{
    const struct reachability_fsm *f = &s->fsm;

    if (f->state == REACHABILITY_UNREACHABLE && s->state != REACHABILITY_UNREACHABLE) {
        assert(s->state == REACHABILITY_DOUBTED);
        assert(s->failures >= (f->is_port     ? PORT_ROUNDS
                               : f->is_filter ? FILTER_ROUNDS
                                              : LINK_ROUNDS));
        s->unreachable_at = s->now;
    }
    if (s->state == REACHABILITY_UNREACHABLE && f->state != REACHABILITY_UNREACHABLE) {
        assert(f->state == REACHABILITY_REACHABLE);
        assert(mono_sub(s->now, s->unreachable_at) >= HOLD_NS);
    }
    assert(mono_is_set(f->due) == (f->state != REACHABILITY_REACHABLE));
    assert(!f->is_filter || (!f->is_port && f->state != REACHABILITY_REACHABLE));
    if (f->state == REACHABILITY_REACHABLE)
        s->failures = 0;
    s->state = f->state;
}

static void end_round(struct script *s)
{
    s->failures = s->standby_misses && !s->is_reached ? s->failures + 1 : 0;
    if (s->fsm.is_port && s->standby_misses)
        s->unreachable_at = s->now;
}

static void reply(struct script *s, unsigned node)
{
    const enum reachability_answer owner = s->answers[node][TARGET_OWNER];

    if (s->fsm.is_asking && bit(s->awaited, node)) {
        s->awaited &= ~(1U << node);
        s->standby_misses |= node == 0 && owner == ANSWER_NO;
        s->is_reached |= node != OWN && owner == ANSWER_YES;
        if (s->awaited == 0)
            end_round(s);
    }
    reachability_fsm_on_answers(&s->fsm, node == OWN ? -1 : (int)node, s->answers[node], s->now);
    check_change(s);
}

static void tick(struct script *s)
{
    const bool asks = reachability_fsm_tick(&s->fsm, s->now);

    check_change(s);
    if (asks) {
        reachability_fsm_on_asked(&s->fsm, s->witnesses, s->now);
        s->awaited = 1U << OWN | ((1U << s->witnesses) - 1);
        s->standby_misses = s->is_reached = false;
    }
    assert(!mono_is_due(s->fsm.due, s->now));
}

static void run_rounds(struct script *s, unsigned count)
{
    for (; count > 0 && s->state != REACHABILITY_REACHABLE; count--) {
        if (!s->fsm.is_asking && mono_before(s->now, s->fsm.due))
            s->now = s->fsm.due;
        tick(s);
        for (unsigned node = 0; node <= OWN; node++)
            reply(s, node);
    }
}

/* The digits of `digits` in base three are the answers. */
static void set_answers(struct script *s, unsigned node, unsigned digits)
{
    for (size_t i = 0; i < TARGETS; i++, digits /= 3)
        s->answers[node][i] = digits % 3;
}

static void intervene(struct script *s, unsigned what)
{
    if (what == 0)
        reachability_fsm_cancel(&s->fsm, s->now);
    else if (what == 1)
        reachability_fsm_forget_filter(&s->fsm);
    else if (!s->fsm.is_port)
        reachability_fsm_on_reminder(&s->fsm, s->now);
    if (s->fsm.state != s->state)
        s->unreachable_at = s->now;
    s->state = s->fsm.state;
}

static void step(struct script *s)
{
    const struct script_step e = script_next(&s->in);

    switch (e.event) {
    case 0:
        if (bit(e.arg, 0) && !s->fsm.is_port)
            reachability_fsm_on_silence(&s->fsm, s->now);
        else
            reachability_fsm_on_complaint(&s->fsm, s->now);
        return;
    case 1:
        intervene(s, e.arg % 3);
        return;
    case 2:
        s->witnesses = e.arg % (WITNESSES_MAX + 1);
        return;
    case 3:
    case 4:
        set_answers(s, e.arg % (OWN + 1), rd_u8(&s->in));
        return;
    case 5:
        reply(s, e.arg % (OWN + 1));
        return;
    case 6:
        run_rounds(s, 1 + e.arg % 16);
        return;
    default:
        s->now = mono_add(s->now, script_duration_ns(e.arg, 100 * NS_PER_MS));
        return;
    }
}

/* A node that all witnesses reach is reachable after the longest hold. */
static void check_recovery(struct script *s)
{
    s->witnesses = WITNESSES_MAX;
    for (unsigned node = 0; node <= OWN; node++) {
        for (size_t i = 0; i < TARGETS; i++)
            s->answers[node][i] = ANSWER_YES;
    }
    run_rounds(s, RECOVERY_ROUNDS);
    assert(s->fsm.state == REACHABILITY_REACHABLE);
}

void play_reachability(struct rd in)
{
    const bool is_port = bit(rd_u8(&in), 0);
    struct script s = {.in = in, .now = SCRIPT_START, .fsm = {.is_port = is_port}, .witnesses = 1};

    for (int i = 0; i < SCRIPT_STEPS && s.in.left > 0; i++) {
        step(&s);
        check_change(&s);
        tick(&s);
    }
    check_recovery(&s);
}
