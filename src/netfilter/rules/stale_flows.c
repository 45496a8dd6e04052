/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/stale_flows.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/timer.h"
#include "rules/rules_process.h"

#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

/* The pause between two sweeps. The first one is in time for a SYN that is repeated after 1 s. */
#define PAUSE_NS (200 * NS_PER_MS)
/* A UDP flow may have state in its Pod, as with QUIC. A node that is briefly silent keeps it. */
#define UDP_DELAY_NS (2 * NS_PER_SEC)
#define REPEAT_MAX_NS (32 * NS_PER_SEC)

enum { DUE_MAX = 20000 /* paths of one sweep */ };

struct stale_path {
    struct flow_key key;
    struct mono due;
    int64_t repeat_ns; /* the pause before another sweep; 0: none follows */
};

struct stale_flows {
    struct map waiting; /* key -> struct stale_path, owned */
    struct timer timer;
    struct rules_channel *channel;
};

static void schedule(struct stale_flows *s)
{
    if (s->waiting.count > 0 && !timer_is_pending(&s->timer) && !rules_channel_is_busy(s->channel))
        timer_in(&s->timer, PAUSE_NS);
}

static void on_swept(void *arg, int result, struct rd)
{
    struct stale_flows *s = arg;

    if (result < 0)
        log_warn("UDP flows stay on endpoints that are gone: check that the kernel has "
                 "nf_conntrack_netlink",
                 F_S("op", "staleFlows"), F_S("error", strerror(-result)));
    schedule(s);
}

static void on_timer(void *arg)
{
    struct stale_flows *s = arg;
    CLEANUP(xfreep) struct flow_key *due = xreallocarray(NULL, s->waiting.count + 1, sizeof(*due));
    CLEANUP(wr_done) struct wr w = wr_growing();
    const struct mono now = mono_now();
    size_t count = 0;

    MAP_EACH (&s->waiting, e) {
        struct stale_path *p = e->value;

        if (count == DUE_MAX || !mono_is_due(p->due, now))
            continue;
        due[count++] = p->key;
        if (p->repeat_ns > 0 && p->repeat_ns <= REPEAT_MAX_NS) {
            p->due = mono_add(now, p->repeat_ns);
            p->repeat_ns *= 2;
        } else {
            free(map_del(&s->waiting, &p->key, sizeof(p->key)));
        }
    }
    sweep_request_write(&w, &(struct sweep_request){due, count});
    if (count > 0)
        rules_channel_ask(s->channel, &w, on_swept, s);
    schedule(s);
}

void stale_flows_set(struct stale_flows *s, const struct flow_path *path, bool is_stale)
{
    const struct flow_key k = flow_key_of(path);
    struct stale_path *p;

    free(map_del(&s->waiting, &k, sizeof(k)));
    if (!is_stale)
        return;
    p = xcalloc(1, sizeof(*p));
    p->key = k;
    p->due = mono_add(mono_now(), path->protocol == IPPROTO_UDP ? UDP_DELAY_NS : 0);
    (void)map_put(&s->waiting, &p->key, sizeof(p->key), p); /* it is new */
    schedule(s);
}

void stale_flows_expect(struct stale_flows *s, const struct flow_path *path)
{
    const struct flow_key k = flow_key_of(path);
    struct stale_path *p;

    stale_flows_set(s, path, true);
    p = map_find(&s->waiting, &k, sizeof(k));
    p->repeat_ns = UDP_DELAY_NS;
}

struct stale_flows *stale_flows_new(struct event_base *base)
{
    struct stale_flows *s = xcalloc(1, sizeof(*s));

    s->channel = rules_process_channel(RULES_SWEEP);
    timer_init(&s->timer, base, LOOP_PRIORITY_USUAL, on_timer, s);
    return s;
}

struct stale_flows *stale_flows_free(struct stale_flows *s)
{
    if (s == NULL)
        return NULL;
    MAP_EACH (&s->waiting, e)
        free(e->value);
    map_done(&s->waiting);
    rules_channel_end(s->channel);
    timer_stop(&s->timer);
    free(s);
    return NULL;
}
