/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   state     event                    next      done
 *   (none)    added, or it has moved   fresh     probe after 1 s
 *   any       answers                  answers   probe after the interval; SCHEDULE_BACK if lost
 *   any       inconclusive             the same  probe after the interval
 *   any       fails, less than thrice  failing   probe after 5 s
 *   failing   fails for the third time lost      probe after 5 s; SCHEDULE_LOST
 *   lost      fails                    lost      probe after the interval
 */
#include "probe/schedule.h"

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
    a->failures = 0;
    a->due = mono_add(now, SCHEDULE_FIRST_NS);
    append(&s->fresh, a);
}

void schedule_remove(struct schedule *s, struct scheduled *a)
{
    take_out(s, a);
}

static struct scheduled *first(const struct schedule *s)
{
    struct scheduled *const heads[] = {s->fresh.first, s->failed.first, s->regular.first};
    struct scheduled *found = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(heads); i++) {
        if (heads[i] != NULL && (found == NULL || mono_before(heads[i]->due, found->due)))
            found = heads[i];
    }
    return found;
}

struct mono schedule_due(const struct schedule *s)
{
    const struct scheduled *a = first(s);
    struct mono free_at = mono_add(s->last, SCHEDULE_GAP_NS);

    if (a == NULL)
        return (struct mono){0};
    return mono_is_set(s->last) && mono_before(a->due, free_at) ? free_at : a->due;
}

struct scheduled *schedule_next(struct schedule *s, struct mono now)
{
    struct scheduled *a = first(s);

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

enum schedule_change schedule_end(struct schedule *s, struct scheduled *a, enum probe_result result,
                                  struct mono now)
{
    bool was_lost = a->is_lost;

    if (result == PROBE_UNDECIDED || result == PROBE_RETURNED) {
        again(s, a, false, now);
        return SCHEDULE_SAME;
    }
    a->result = (uint8_t)result;
    if (result == PROBE_ANSWERS || result == PROBE_HAS_STATION) {
        a->failures = 0;
        a->is_lost = false;
        again(s, a, false, now);
        return was_lost ? SCHEDULE_BACK : SCHEDULE_SAME;
    }
    if (a->failures < SCHEDULE_FAILURES)
        a->failures++;
    a->is_lost = was_lost || a->failures == SCHEDULE_FAILURES;
    again(s, a, !was_lost, now);
    return a->is_lost && !was_lost ? SCHEDULE_LOST : SCHEDULE_SAME;
}
