/* SPDX-License-Identifier: Apache-2.0 */
/* The simulated clock. It also takes the place of base/timer and of the clock behind mono_now. */
#include "base/random.h"
#include "world.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

enum { EVENTS_MAX = 4096 };

#define START_NS (1000 * NS_PER_SEC)

static struct pending {
    int64_t at;
    const void *owner;
    void (*fn)(void *arg);
    void *arg;
} events[EVENTS_MAX]; /* the next one is last */
static size_t event_count;
static int64_t now_ns = START_NS;

int clock_gettime(clockid_t, struct timespec *ret)
{
    *ret = (struct timespec){.tv_sec = now_ns / NS_PER_SEC, .tv_nsec = now_ns % NS_PER_SEC};
    return 0;
}

int64_t any_between(int64_t low, int64_t high)
{
    return low + (int64_t)random_below(&world.random, (uint64_t)(high - low + 1));
}

bool any_percent(unsigned percent)
{
    return random_below(&world.random, 100) < percent;
}

void trace(const char *format, ...)
{
    va_list args;

    if (!world.is_verbose)
        return;
    printf("%8.3f ", (double)(now_ns - START_NS) / (double)NS_PER_SEC);
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    printf("\n");
}

void event_after(int64_t ns, const void *owner, void (*fn)(void *arg), void *arg)
{
    size_t i = event_count++;

    assert(event_count <= EVENTS_MAX);
    for (; i > 0 && events[i - 1].at <= now_ns + ns; i--)
        events[i] = events[i - 1];
    events[i] = (struct pending){now_ns + ns, owner, fn, arg};
}

void events_cancel(const void *owner)
{
    size_t kept = 0;

    for (size_t i = 0; i < event_count; i++) {
        if (events[i].owner != owner)
            events[kept++] = events[i];
    }
    event_count = kept;
}

void events_run_for(int64_t ns)
{
    const int64_t end = now_ns + ns;

    while (event_count > 0 && events[event_count - 1].at <= end) {
        const struct pending next = events[--event_count];

        now_ns = next.at;
        next.fn(next.arg);
        judge_announcements();
    }
    now_ns = end;
    judge_announcements();
}

void events_reset(void)
{
    assert(event_count == 0);
    now_ns = START_NS;
}

/* --- base/timer --- */

void timer_init(struct timer *t, struct event_base *, enum loop_priority, timer_fn fn, void *arg)
{
    *t = (struct timer){.fn = fn, .arg = arg};
}

void timer_in(struct timer *t, int64_t ns)
{
    events_cancel(t);
    event_after(ns, t, t->fn, t->arg);
}

void timer_stop(struct timer *t)
{
    events_cancel(t);
}

bool timer_is_pending(const struct timer *t)
{
    for (size_t i = 0; i < event_count; i++) {
        if (events[i].owner == t)
            return true;
    }
    return false;
}
