/* SPDX-License-Identifier: Apache-2.0 */
#include "netfilter/closed_flows.h"

#include "netfilter/conntrack.h"
#include "netfilter/rules_process.h"

#define DELAY_NS NS_PER_SEC
#define REST_MIN_NS (CONNTRACK_SILENT_S * NS_PER_SEC)
#define REST_MAX_NS (15 * NS_PER_SEC)
enum { WAITING_MAX = 100000 };
enum { REST_FACTOR = 20 }; /* a sweep reads all of conntrack, so the next one waits for longer */

/* A failure needs no retry, because the entries expire. */
static void on_reply(void *arg, int result, struct rd rest)
{
    struct closed_flows *c = arg;
    const int64_t rest_ns = REST_FACTOR * mono_sub(mono_now(), c->began);

    (void)result;
    (void)rest;
    c->began = (struct mono){0};
    timer_in(&c->pause, rest_ns < REST_MIN_NS   ? REST_MIN_NS
                        : rest_ns < REST_MAX_NS ? rest_ns
                                                : REST_MAX_NS);
}

static void sweep(void *arg)
{
    CLEANUP(wr_done) struct wr w = wr_growing();
    struct closed_flows *c = arg;

    if (c->waiting.count + c->again.count == 0 || mono_is_set(c->began))
        return;
    for (size_t i = 0; i < c->waiting.count; i++)
        ip_list_add(&c->again, c->waiting.items[i]);
    ips_request_write(&w, c->again.items, c->again.count);
    ip_list_done(&c->again);
    c->again = c->waiting;
    c->waiting = (struct ip_list){0};
    c->began = mono_now();
    rules_channel_ask(rules_process_channel(RULES_CLOSED), &w, on_reply, c);
}

void closed_flows_add(struct closed_flows *c, const struct ip *ips, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        /* This bounds the list while the rules process does not answer. */
        if (c->waiting.count >= WAITING_MAX)
            break;
        ip_list_add(&c->waiting, ips[i]);
    }
    if (count > 0 && !mono_is_set(c->began) && !timer_is_pending(&c->pause))
        timer_in(&c->pause, DELAY_NS);
}

void closed_flows_flush(struct closed_flows *c, struct mono end)
{
    timer_stop(&c->pause);
    sweep(c);
    (void)rules_channel_wait(rules_process_channel(RULES_CLOSED), end);
}

void closed_flows_init(struct closed_flows *c, struct event_base *base)
{
    *c = (struct closed_flows){0};
    timer_init(&c->pause, base, LOOP_PRIORITY_USUAL, sweep, c);
}

void closed_flows_done(struct closed_flows *c)
{
    timer_stop(&c->pause);
    ip_list_done(&c->waiting);
    ip_list_done(&c->again);
    rules_channel_end(rules_process_channel(RULES_CLOSED));
}
