/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides how long a change waits before the speaker writes its report. The pause is one second,
 * and doubles while changes go on, up to the limit for that kind of change. Pure.
 */
#pragma once

#include "base/mono.h"

#define REPORT_URGENT_NS NS_PER_SEC /* a failure has begun or ended */
#define REPORT_USUAL_NS (16 * NS_PER_SEC)
/* An IP answers its first probe. With many IPs, that happens each second for minutes. */
#define REPORT_ROUTINE_NS (64 * NS_PER_SEC)

/* Zeroed before its first use. */
struct report_pause {
    int64_t ns;          /* the last pause */
    struct mono due;     /* unset: no change waits */
    struct mono written; /* unset: never */
};

/* Afterwards, `due` is at most `limit_ns` from now. Returns false if nothing has changed. */
bool report_pause_on_change(struct report_pause *p, int64_t limit_ns, struct mono now);
void report_pause_on_write(struct report_pause *p, struct mono now);
