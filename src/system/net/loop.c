/* SPDX-License-Identifier: Apache-2.0 */
#include "net/loop.h"

#include "base/mem.h"
#include "base/mono.h"

#include <signal.h>
#include <stddef.h>
#include <sys/epoll.h>
#include <sys/resource.h>

/*
 * To measure how long the loop is busy, we must know when libevent starts and stops waiting.
 * libevent 2.1 has no hook for that (evwatch comes with 2.2), but it waits in epoll_wait, and a
 * function defined by the program takes precedence over that of the C library, even in shared
 * libraries. So libevent calls the epoll_wait below.
 */

const int64_t loop_busy_bounds_ns[LOOP_BUSY_BOUNDS] = {
    1 * NS_PER_MS,  2 * NS_PER_MS,   5 * NS_PER_MS,   10 * NS_PER_MS,  20 * NS_PER_MS,
    50 * NS_PER_MS, 100 * NS_PER_MS, 200 * NS_PER_MS, 500 * NS_PER_MS, 1 * NS_PER_SEC,
};

/* Global, since epoll_wait has no argument that could refer to it. */
static struct {
    struct loop_busy busy;
    struct mono woke;
} loop;

const struct loop_busy *loop_busy(void)
{
    return &loop.busy;
}

static void count(int64_t ns)
{
    size_t i = 0;

    while (i < LOOP_BUSY_BOUNDS && ns > loop_busy_bounds_ns[i])
        i++;
    loop.busy.counts[i]++;
    loop.busy.sum_ns += ns;
}

/* epoll_pwait without a signal mask is epoll_wait. */
__attribute__((visibility("default"))) int epoll_wait(int fd, struct epoll_event *events, int max,
                                                      int timeout)
{
    int n;

    if (mono_is_set(loop.woke))
        count(mono_sub(mono_now(), loop.woke));
    n = epoll_pwait(fd, events, max, timeout, NULL);
    loop.woke = mono_now();
    return n;
}

/* Without this, libevent runs all active events of a priority before it polls, and an event that
 * activates itself runs again at once. */
static const struct timeval poll_after = {.tv_usec = 1000};

/* The usual soft limit of 1,024 exists for programs that use select. This loop uses epoll. */
static void raise_descriptor_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
        return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit); /* if this fails, the old limit stays */
}

struct event_base *loop_new(void)
{
    struct event_config *cfg = event_config_new();
    struct event_base *base;

    raise_descriptor_limit();
    /* With a cached time, every timer would fire a little early, and have to be set once more. */
    event_config_set_flag(cfg, EVENT_BASE_FLAG_PRECISE_TIMER | EVENT_BASE_FLAG_NO_CACHE_TIME);
    event_config_set_max_dispatch_interval(cfg, &poll_after, -1, LOOP_PRIORITY_URGENT);
    base = event_base_new_with_config(cfg);
    event_config_free(cfg);
    if (base != NULL)
        event_base_priority_init(base, LOOP_PRIORITIES);
    return base;
}

struct leftovers {
    struct event **items;
    size_t count, cap;
};

static int collect(const struct event_base *, const struct event *e, void *arg)
{
    struct leftovers *l = arg;

    l->items = array_grow(l->items, &l->cap, l->count + 1, sizeof(struct event *));
    l->items[l->count++] = (struct event *)(uintptr_t)e;
    return 0;
}

void loop_free(struct event_base *base)
{
    struct leftovers left = {0};

    if (base == NULL)
        return;
    (void)event_base_foreach_event(base, collect, &left);
    for (size_t i = 0; i < left.count; i++)
        event_del(left.items[i]);
    xfreep(&left.items);
    (void)event_base_loop(base, EVLOOP_NONBLOCK);
    event_base_free(base);
}

void loop_mute_signal(struct event *e)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, event_get_signal(e));
    sigprocmask(SIG_BLOCK, &set, NULL);
    event_del(e);
}
