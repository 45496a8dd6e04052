/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/closed_flows.h"

#include "rules/rules_process.h"

#include <stdlib.h>

#define DELAY_NS NS_PER_SEC
#define REST_MIN_NS (CONNTRACK_SILENT_S * NS_PER_SEC)
#define REST_MAX_NS (15 * NS_PER_SEC)
enum { WAITING_MAX = 100000 };
enum { REST_FACTOR = 20 }; /* a sweep reads all of conntrack, so the next one waits for longer */
enum { HURRIED_FACTOR = 2 };

static void tell_watcher(const struct closed_flows *c, struct rd reply)
{
    CLEANUP(held_paths_done) struct held_paths paths = {0};

    while (reply.left > 0)
        held_paths_add(&paths, held_path_read(&reply));
    if (paths.count > 0)
        qsort(paths.items, paths.count, sizeof(*paths.items), held_path_cmp);
    c->watcher.listed(c->watcher.arg, &c->swept, &paths);
}

/* A failure needs no retry, because the entries expire. */
static void on_reply(void *arg, int result, struct rd rest)
{
    struct closed_flows *c = arg;
    const int64_t took_ns = mono_sub(mono_now(), c->began), rest_ns = REST_FACTOR * took_ns;

    c->began = (struct mono){0};
    c->ready_at = mono_add(mono_now(), HURRIED_FACTOR * took_ns);
    timer_in(&c->pause, rest_ns < REST_MIN_NS   ? REST_MIN_NS
                        : rest_ns < REST_MAX_NS ? rest_ns
                                                : REST_MAX_NS);
    if (c->is_hurried)
        closed_flows_hurry(c, false);
    if (result == 0 && c->watcher.listed != NULL)
        tell_watcher(c, rest);
    ip_list_done(&c->swept);
}

static void sweep(void *arg)
{
    CLEANUP(wr_done) struct wr w = wr_growing();
    struct closed_flows *c = arg;
    struct held_request q;

    if (c->waiting.count + c->again.count == 0 || mono_is_set(c->began))
        return;
    c->swept = TAKE_STRUCT(c->again);
    for (size_t i = 0; i < c->waiting.count; i++)
        ip_list_add(&c->swept, c->waiting.items[i]);
    ip_list_sort(&c->swept);
    c->again = TAKE_STRUCT(c->waiting);
    q = (struct held_request){.ips = c->swept.items, .ip_count = c->swept.count};
    if (c->watcher.prepare != NULL)
        c->watcher.prepare(c->watcher.arg, &q);
    held_request_write(&w, &q);
    c->began = mono_now();
    c->is_hurried = c->do_clients_wait = false;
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

void closed_flows_hurry(struct closed_flows *c, bool do_clients_wait)
{
    c->is_hurried = true;
    c->do_clients_wait |= do_clients_wait;
    timer_at(&c->pause, mono_is_set(c->ready_at) && !c->do_clients_wait ? c->ready_at : mono_now());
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
    ip_list_done(&c->swept);
    rules_channel_end(rules_process_channel(RULES_CLOSED));
}
