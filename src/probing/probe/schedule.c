/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   event                                  counts  next probe
 *   added, or it has moved                         after 1 s
 *   it answers                             yes     after the interval
 *   it fails, or has never answered        no      after 5 s
 *   the same for the third time in a row   yes     after 5 s, later after the interval
 *   it still has never answered            yes     after the interval; another port that fails
 *                                                  needs three probes of its own
 *   a host has yet to be identified        no      after 5 s
 *   the router returns it; another doubt   if nothing has counted yet, or it is only the router;
 *                                                  after the interval
 */
#include "probe/schedule.h"

#define SPREAD_NS NS_PER_SEC /* probes need not be further apart */

/* --- queues --- */

static void append(struct schedule_queue *q, struct scheduled *a)
{
    a->next = NULL;
    a->link = q->end;
    *q->end = a;
    q->end = &a->next;
}

static void take_out(struct schedule *s, struct scheduled *a)
{
    struct schedule_queue *const queues[] = {&s->fresh, &s->regular, &s->failed};

    if (a->link == NULL)
        return;
    *a->link = a->next;
    if (a->next != NULL)
        a->next->link = a->link;
    for (size_t i = 0; i < ARRAY_SIZE(queues); i++) {
        if (queues[i]->end == &a->next)
            queues[i]->end = a->link;
    }
    a->next = NULL;
    a->link = NULL;
}

void schedule_init(struct schedule *s, int64_t interval_ns)
{
    *s = (struct schedule){.interval_ns = interval_ns};
    s->fresh.end = &s->fresh.first;
    s->regular.end = &s->regular.first;
    s->failed.end = &s->failed.first;
}

/* --- the next probe --- */

void schedule_add(struct schedule *s, struct scheduled *a, struct mono now)
{
    take_out(s, a);
    s->count += !a->is_added;
    a->is_added = true;
    a->failures = 0;
    a->due = mono_add(now, SCHEDULE_FIRST_NS);
    append(&s->fresh, a);
}

void schedule_remove(struct schedule *s, struct scheduled *a)
{
    take_out(s, a);
    s->count -= a->is_added;
    a->is_added = false;
}

/* When the first of the queue may leave; unset if it is empty. */
static struct mono due_in(const struct schedule *s, const struct schedule_queue *q)
{
    int64_t gap_ns = q == &s->regular && s->count > 0 ? s->interval_ns / (int64_t)s->count : 0;
    struct mono free_at;

    if (q->first == NULL)
        return (struct mono){0};
    gap_ns = gap_ns > SPREAD_NS ? SPREAD_NS : gap_ns;
    free_at = mono_add(s->last, gap_ns > SCHEDULE_GAP_NS ? gap_ns : SCHEDULE_GAP_NS);
    return mono_is_set(s->last) && mono_before(q->first->due, free_at) ? free_at : q->first->due;
}

/* Of those that may leave at the same time, one that is in doubt comes first. */
static const struct schedule_queue *next_queue(const struct schedule *s)
{
    const struct schedule_queue *const queues[] = {&s->fresh, &s->regular}, *found = &s->failed;

    for (size_t i = 0; i < ARRAY_SIZE(queues); i++) {
        if (found->first == NULL ||
            (queues[i]->first != NULL && mono_before(due_in(s, queues[i]), due_in(s, found))))
            found = queues[i];
    }
    return found;
}

struct mono schedule_due(const struct schedule *s)
{
    return due_in(s, next_queue(s));
}

struct scheduled *schedule_next(struct schedule *s, struct mono now)
{
    struct scheduled *a = next_queue(s)->first;

    if (a == NULL || !mono_is_due(schedule_due(s), now))
        return NULL;
    take_out(s, a);
    s->last = now;
    return a;
}

/* --- results --- */

static void again(struct schedule *s, struct scheduled *a, bool soon, struct mono now)
{
    bool is_soon = soon && SCHEDULE_RETRY_NS < s->interval_ns;

    a->due = mono_add(now, is_soon ? SCHEDULE_RETRY_NS : s->interval_ns);
    append(is_soon ? &s->failed : &s->regular, a);
}

bool schedule_end(struct schedule *s, struct scheduled *a, enum cause cause, struct mono now)
{
    bool is_as_ever = cause == CAUSE_NEVER_ANSWERED && a->cause == cause;
    bool is_failure =
        cause_outcome(cause) == OUTCOME_FAILS || (cause == CAUSE_NEVER_ANSWERED && !is_as_ever);
    bool was_known = a->failures == SCHEDULE_FAILURES, counts;

    if (cause != CAUSE_RETURNED)
        a->returns = 0;
    else if (a->returns < SCHEDULE_RETURNS)
        a->returns++;
    if (is_failure) {
        a->failures += !was_known;
        counts = a->failures == SCHEDULE_FAILURES;
    } else if (cause_outcome(cause) == OUTCOME_ANSWERS || cause == CAUSE_ONLY_ROUTER ||
               is_as_ever || a->returns == SCHEDULE_RETURNS) {
        a->failures = 0;
        counts = true;
    } else {
        counts = a->cause == CAUSE_NOT_PROBED && cause != CAUSE_UNIDENTIFIED;
    }
    again(s, a, is_failure ? !was_known : cause == CAUSE_UNIDENTIFIED, now);
    if (counts)
        a->cause = (uint8_t)cause;
    if (counts && cause == CAUSE_NEVER_ANSWERED)
        a->failures = 0;
    return counts;
}

void schedule_skip(struct schedule *s, struct scheduled *a, struct mono now)
{
    again(s, a, false, now);
}
