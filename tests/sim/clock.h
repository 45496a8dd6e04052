/* SPDX-License-Identifier: Apache-2.0 */
/* Simulated time and chance, and the trace of a history. Time passes only between alarms. */
#pragma once

#include "base/macro.h"
#include "base/mono.h"

#define MS(n) ((int64_t)(n) * NS_PER_MS)
#define SECONDS(n) ((int64_t)(n) * NS_PER_SEC)
#define LONG_AGO (-SECONDS(1000000))

struct alarm {
    void (*fn)(struct alarm *a);
    const void *owner; /* for clock_forget; may be NULL */
    size_t place;      /* in the heap; 0: not set */
};

void clock_start(uint64_t seed);
int64_t clock_now(void); /* nanoseconds since the start */

/* Alarms of the same time ring in the order in which they were set. */
void alarm_set(struct alarm *a, int64_t at);
void alarm_clear(struct alarm *a);
void clock_after(int64_t delay, void (*fn)(void *arg), void *arg);
void clock_forget(const void *owner); /* clears its alarms */

/* Rings the next alarm. Without one until then, advances to `until` and returns false. */
bool clock_step(int64_t until);

int64_t chance_between(int64_t least, int64_t most);
bool chance_percent(int percent);

static inline int64_t later_of(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline int64_t earlier_of(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

enum trace_level {
    TRACE_NOTHING,
    TRACE_EFFECTS, /* steps, addresses, who announces */
    TRACE_LOGS,    /* the logs of the processes */
    TRACE_DETAILS, /* their debug logs, and requests to the API server */
};

void trace_set_level(enum trace_level level);
bool trace_shows(enum trace_level level);
PRINTF_LIKE(2, 3) void trace_line(const char *who, const char *fmt, ...);

#define TRACE(level, who, ...) (trace_shows(level) ? trace_line(who, __VA_ARGS__) : (void)0)
