/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/heartbeat_pace.h"

enum {
    LATE_DIV = 4,   /* a call late by more than interval / LATE_DIV indicates a stall */
    URGENT_DIV = 20 /* maximum number of urgent rounds per interval */
};

static void sent(struct heartbeat_pace *p, struct mono now)
{
    p->last = now;
    p->urgent = (struct mono){0};
}

bool pace_hurry(struct heartbeat_pace *p, struct mono now)
{
    struct mono at = mono_add(p->last, p->interval_ns / URGENT_DIV);

    if (mono_before(now, at)) {
        p->urgent = at;
        return false;
    }
    sent(p, now);
    return true;
}

enum pace_turn pace_take(struct heartbeat_pace *p, struct mono now)
{
    int64_t late_ns = mono_sub(now, p->next);

    if (late_ns >= 0) {
        p->next = mono_add(p->next, (late_ns / p->interval_ns + 1) * p->interval_ns);
        sent(p, now);
        return PACE_INTERVAL;
    }
    if (!mono_is_due(p->urgent, now))
        return PACE_WAIT;
    sent(p, now);
    return PACE_URGENT;
}

struct mono pace_deadline(const struct heartbeat_pace *p)
{
    return mono_earlier(p->next, p->urgent);
}

int64_t pace_stall_ns(const struct heartbeat_pace *p, struct mono deadline, struct mono now)
{
    int64_t late_ns = mono_sub(now, deadline);

    return late_ns > p->interval_ns / LATE_DIV ? late_ns : 0;
}
