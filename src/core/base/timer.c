/* SPDX-License-Identifier: Apache-2.0 */
/* The results of libevent are ignored: for a timer, its functions fail only without memory. */
#include "base/timer.h"

static void on_event(evutil_socket_t, short, void *arg)
{
    const struct timer *t = arg;

    t->fn(t->arg);
}

void timer_init(struct timer *t, struct event_base *base, enum loop_priority priority, timer_fn fn,
                void *arg)
{
    t->fn = fn;
    t->arg = arg;
    (void)event_assign(&t->event, base, -1, 0, on_event, t);
    (void)event_priority_set(&t->event, (int)priority); /* no effect in a loop without priorities */
}

void timer_in(struct timer *t, int64_t ns)
{
    const struct timeval delay = delay_from_ns(ns);

    (void)event_add(&t->event, &delay);
}

void timer_at(struct timer *t, struct mono at)
{
    if (mono_is_set(at))
        timer_in(t, mono_sub(at, mono_now()));
    else
        timer_stop(t);
}

void timer_soon(struct timer *t)
{
    event_active(&t->event, EV_TIMEOUT, 0);
}

void timer_stop(struct timer *t)
{
    if (t->fn != NULL)
        (void)event_del(&t->event);
}

bool timer_is_pending(const struct timer *t)
{
    return t->fn != NULL && event_pending(&t->event, EV_TIMEOUT, NULL) != 0;
}
