/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/reachability_fsm.h"

#include <string.h>

/* The longest time for a round. A probe takes 2 s, and may have to wait for its turn. */
#define ROUND_NS (7 * NS_PER_SEC)
#define REMINDED_NS (1 * NS_PER_SEC)
#define RETRY_NS (10 * NS_PER_SEC)
#define HOLD_NS (30 * NS_PER_SEC)

enum {
    LINK_ROUNDS = 2,
    /* A port needs more rounds. If some Pods of its Service are broken, up to one round in four
     * counts against this node by chance. */
    PORT_ROUNDS = 8,
    MISSED_MAX = 2,
    RELAPSES_MAX = 4,
};

/* --- what a round shows --- */

static size_t count_answers(const struct reachability_round *r, enum reachability_target target,
                            enum reachability_answer answer)
{
    size_t count = 0;

    for (size_t i = 0; i < r->count; i++)
        count += r->witnesses[i].answers[target] == answer;
    return count;
}

static size_t count_replies(const struct reachability_round *r)
{
    size_t count = 0;

    for (size_t i = 0; i < r->count; i++)
        count += r->witnesses[i].has_replied;
    return count;
}

static bool reaches_a_host(const struct testimony *t)
{
    for (int i = TARGET_HOSTS; i < TARGETS; i++) {
        if (t->answers[i] == ANSWER_YES)
            return true;
    }
    return false;
}

/*
 * Whether the standby's link is shown to be better than the owner's. The standby must reach every
 * host that the owner reaches. It must also reach one more, or another witness must reach it and
 * not the owner. That a standby misses the owner is not enough: it may itself be cut off, alone or
 * with other nodes, or the switch may keep all nodes apart.
 */
static bool is_link_better(const struct reachability_round *r)
{
    const enum reachability_answer *ours = r->own.answers, *theirs = r->witnesses[0].answers;
    bool is_better = false;

    for (int i = TARGET_HOSTS; i < TARGETS; i++) {
        if (ours[i] == ANSWER_YES && theirs[i] != ANSWER_YES)
            return false;
        is_better = is_better || (ours[i] == ANSWER_NO && theirs[i] == ANSWER_YES);
    }
    for (size_t i = 1; i < r->count; i++) {
        const enum reachability_answer *a = r->witnesses[i].answers;

        is_better = is_better || (a[TARGET_STANDBY] == ANSWER_YES && a[TARGET_OWNER] == ANSWER_NO);
    }
    return is_better;
}

static bool is_owner_silent(const struct reachability_round *r)
{
    return r->count > 0 && r->witnesses[0].answers[TARGET_OWNER] == ANSWER_NO &&
           count_answers(r, TARGET_OWNER, ANSWER_YES) == 0;
}

/* Whether a Service IP of another node has replied, which shows that not all switch ports
 * filter. */
static bool is_another_port_open(const struct reachability_round *r)
{
    for (size_t i = 0; i < r->count; i++) {
        if (reaches_a_host(&r->witnesses[i]))
            return true;
    }
    return reaches_a_host(&r->own);
}

/* Whether the Service IP was silent, so that the switch port may filter it. Only the first round
 * after a complaint probes that IP, and `failed` shows that it was silent then. */
static bool may_be_filter(const struct reachability_fsm *f)
{
    return !f->is_port && !f->is_standby && !f->is_filter &&
           (f->failed > 0 || is_owner_silent(&f->round));
}

static bool only_owner_fails(const struct reachability_fsm *f)
{
    const struct reachability_round *r = &f->round;

    if (!is_owner_silent(r))
        return false;
    if (f->is_filter)
        return r->witnesses[0].answers[TARGET_STANDBY] == ANSWER_YES && is_another_port_open(r);
    if (!f->is_port)
        return is_link_better(r) && (!f->is_standby || r->own.answers[TARGET_STANDBY] == ANSWER_NO);
    return r->own.answers[TARGET_STANDBY] == ANSWER_YES ||
           count_answers(r, TARGET_STANDBY, ANSWER_YES) > 0;
}

static bool is_on_link(const struct reachability_round *r, size_t witness)
{
    const struct testimony *t = &r->witnesses[witness];

    return t->answers[TARGET_STANDBY] == ANSWER_YES || reaches_a_host(t) ||
           (witness == 0 && count_answers(r, TARGET_STANDBY, ANSWER_YES) > 0);
}

/* Whether the round shows that this node is reachable again. A witness that has lost the link
 * itself does not count against it. Without witnesses, only hosts that are still silent do. The
 * node then serves all addresses, and should not lose them to the next node that starts. */
static bool owner_answers(const struct reachability_fsm *f)
{
    const struct reachability_round *r = &f->round;

    if (f->is_filter)
        return count_answers(r, TARGET_OWNER, ANSWER_YES) > 0;
    if (r->count == 0)
        return reaches_a_host(&r->own) || r->own.answers[TARGET_HOSTS] != ANSWER_NO;
    for (size_t i = 0; i < r->count; i++) {
        if (r->witnesses[i].answers[TARGET_OWNER] == ANSWER_NO && (f->is_port || is_on_link(r, i)))
            return false;
    }
    return count_answers(r, TARGET_OWNER, ANSWER_YES) > 0 ||
           (count_replies(r) > 0 && reaches_a_host(&r->own));
}

/* --- states --- */

static void enter(struct reachability_fsm *f, enum reachability_state state, struct mono due)
{
    f->state = state;
    f->due = due;
    f->is_asking = false;
    f->failed = f->missed = 0;
    f->answers_since = (struct mono){0};
}

static void become_unreachable(struct reachability_fsm *f, struct mono now, int64_t first_ns)
{
    if (!mono_is_set(f->restored) || mono_sub(now, f->restored) > REACHABILITY_MEMORY_NS)
        f->relapses = 0;
    else if (f->relapses < RELAPSES_MAX)
        f->relapses++;
    enter(f, REACHABILITY_UNREACHABLE, mono_add(now, first_ns));
}

void reachability_fsm_cancel(struct reachability_fsm *f, struct mono now)
{
    if (f->state == REACHABILITY_UNREACHABLE)
        f->restored = now;
    f->is_filter = false;
    enter(f, REACHABILITY_REACHABLE, (struct mono){0});
}

void reachability_fsm_forget_filter(struct reachability_fsm *f)
{
    f->is_filter = false;
}

static unsigned rounds_needed(const struct reachability_fsm *f)
{
    if (f->is_port)
        return PORT_ROUNDS;
    return f->is_filter ? FILTER_ROUNDS : LINK_ROUNDS;
}

static void end_doubted_round(struct reachability_fsm *f, struct mono now)
{
    f->due = now;
    if (count_replies(&f->round) < f->round.count || !f->round.own.has_replied) {
        if (++f->missed > MISSED_MAX)
            reachability_fsm_cancel(f, now);
    } else if (only_owner_fails(f)) {
        if (++f->failed == rounds_needed(f))
            become_unreachable(f, now, RETRY_NS);
    } else if (may_be_filter(f)) {
        f->is_filter = true;
        enter(f, REACHABILITY_DOUBTED, now);
    } else {
        reachability_fsm_cancel(f, now);
    }
}

/* Counts a round towards the recovery. A round without any reply is ignored, because its messages
 * may have been lost. */
static void end_unreachable_round(struct reachability_fsm *f, struct mono now)
{
    f->due = mono_add(now, RETRY_NS);
    if (f->round.count > 0 && count_replies(&f->round) == 0)
        return;
    if (!owner_answers(f))
        f->answers_since = (struct mono){0};
    else if (!mono_is_set(f->answers_since))
        f->answers_since = now;
    else if (mono_sub(now, f->answers_since) >= HOLD_NS << f->relapses)
        reachability_fsm_cancel(f, now);
}

static void end_round(struct reachability_fsm *f, struct mono now)
{
    f->is_asking = false;
    if (f->state == REACHABILITY_DOUBTED)
        end_doubted_round(f, now);
    else
        end_unreachable_round(f, now);
}

/* --- events --- */

void reachability_fsm_on_complaint(struct reachability_fsm *f, struct mono now)
{
    if (f->state != REACHABILITY_REACHABLE)
        return;
    f->is_standby = false;
    enter(f, REACHABILITY_DOUBTED, now);
}

void reachability_fsm_on_silence(struct reachability_fsm *f, struct mono now)
{
    if (f->state != REACHABILITY_REACHABLE)
        return;
    f->is_standby = true;
    enter(f, REACHABILITY_DOUBTED, now);
}

void reachability_fsm_on_reminder(struct reachability_fsm *f, struct mono now)
{
    if (f->state == REACHABILITY_UNREACHABLE || mono_is_set(f->restored))
        return;
    f->is_filter = false;
    become_unreachable(f, now, REMINDED_NS);
}

bool reachability_fsm_tick(struct reachability_fsm *f, struct mono now)
{
    if (f->is_asking && mono_is_due(f->due, now))
        end_round(f, now);
    return f->state != REACHABILITY_REACHABLE && !f->is_asking && mono_is_due(f->due, now);
}

void reachability_fsm_on_asked(struct reachability_fsm *f, size_t witnesses, struct mono now)
{
    f->round = (struct reachability_round){.count = witnesses};
    f->is_asking = true;
    f->due = mono_add(now, ROUND_NS);
}

void reachability_fsm_on_answers(struct reachability_fsm *f, int witness,
                                 const enum reachability_answer answers[TARGETS], struct mono now)
{
    struct testimony *t;

    if (!f->is_asking || witness >= (int)f->round.count)
        return;
    t = witness < 0 ? &f->round.own : &f->round.witnesses[witness];
    if (t->has_replied)
        return;
    t->has_replied = true;
    memcpy(t->answers, answers, sizeof(t->answers));
    if (f->round.own.has_replied && count_replies(&f->round) == f->round.count)
        end_round(f, now);
}
