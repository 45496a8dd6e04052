/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/drain_clock.h"

#include "base/duration.h"
#include "base/log.h"

static void on_timer(void *arg)
{
    struct drain_clock *c = arg;

    c->delay_over = true;
    log_info("this node is being drained: routes are withdrawn now", F_S("event", "drain"));
    c->on_delay_over(c->arg);
}

void drain_clock_init(struct drain_clock *c, struct event_base *base, int64_t delay_ns,
                      void (*on_delay_over)(void *arg), void *arg)
{
    c->delay_ns = delay_ns;
    c->on_delay_over = on_delay_over;
    c->arg = arg;
    timer_init(&c->timer, base, LOOP_PRIORITY_USUAL, on_timer, c);
}

void drain_clock_done(struct drain_clock *c)
{
    timer_stop(&c->timer);
}

static void begin(struct drain_clock *c)
{
    log_info("this node is being drained: its routes yield to those of others",
             F_S("event", "drain"), F_S("withdrawnIn", duration_format(c->delay_ns).s));
    timer_in(&c->timer, c->delay_ns);
}

void drain_clock_set(struct drain_clock *c, enum node_drain drain, bool is_start)
{
    bool draining = drain != NODE_DRAIN_NO;

    if (draining == c->is_draining)
        return;
    timer_stop(&c->timer);
    c->is_draining = draining;
    c->delay_over = draining && is_start;
    if (draining && !is_start)
        begin(c);
    else
        log_info(draining ? "this node is drained" : "this node is drained no longer",
                 F_S("event", "drain"));
}
