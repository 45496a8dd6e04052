/* SPDX-License-Identifier: Apache-2.0 */
/* Detects that this process was stalled, from a timer that is overdue. */
#pragma once

#include "base/mono.h"

#define STALL_NS (200 * NS_PER_MS)

struct stall_watch {
    struct mono due, ended;
};

/* When the last stall ended; unset: never. It is right even before the timer's callback has run. */
static inline struct mono stall_ended(const struct stall_watch *w, struct mono now)
{
    return mono_is_set(w->due) && mono_sub(now, w->due) >= STALL_NS ? now : w->ended;
}

/* Call it whenever the timer is set. Returns `due`. */
static inline struct mono stall_expect(struct stall_watch *w, struct mono due, struct mono now)
{
    w->ended = stall_ended(w, now);
    w->due = mono_is_due(due, now) ? now : due;
    return due;
}
