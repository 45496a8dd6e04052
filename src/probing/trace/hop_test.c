/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   step        what is sent                          it ends
 *   starting    START; ARP or NDP for each way        when all have answered, or after 1 s and 5 s
 *   probing     one probe every 40 or 100 ms          after 3 s, once all probes have ended
 *   finishing   FINISH                                when all have answered, or after 1 s
 *
 * A node that needs more time to judge its clients answers FINISH with STARTED.
 */
#include "trace/hop_test.h"

#include "base/timer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    FRONT_PROBES = 64, /* find one broken endpoint among ten in 99 of 100 tests */
    GATEWAY_PROBES = 4,
    TARGET_PROBES = 2, /* for each target of a balanced Service, out of FRONT_PROBES */
    DIRECT_PROBES = 48 /* shared among the next hops */
};

#define TICK_NS (10 * NS_PER_MS)
/* A firewall may limit the rate of SYNs. Probes would then compete with clients for it. */
#define GAP_NS (40 * NS_PER_MS)
#define SLOW_GAP_NS (100 * NS_PER_MS)
#define RESEND_NS (200 * NS_PER_MS)
#define ANSWER_NS NS_PER_SEC
#define RESOLVE_NS (5 * NS_PER_SEC)
#define CAPTURE_NS (3 * NS_PER_SEC)
#define FINISH_NS (6 * NS_PER_SEC)

/* The router or the owner of the IP, a BGP next hop, a target, or a gateway. */
struct way {
    struct hop_test *test;
    struct probe_tally *tally;
    struct probe_question question;
    unsigned unsent;
};

struct hop_test {
    struct hop_test_options options;
    struct arena *arena;
    enum { STEP_STARTING, STEP_PROBING, STEP_FINISHING } step;
    struct mono step_began, resend_at;
    struct timer timer;
    struct way ways[1 + PATH_NODES_MAX + PATH_TARGETS_MAX + 2 * PATH_GATEWAYS];
    size_t way_count;
    unsigned pending; /* probes */
    uint8_t sent;
    struct mono deadline; /* for the answers of the nodes */
    bool has_started[PATH_NODES_MAX];
};

/* --- probes --- */

static bool is_refused_by_control(const struct way *w, const struct probe_fsm *f)
{
    return f->result == PROBE_RESET && ip_eq(f->question.ip, w->test->options.control) &&
           memcmp(f->replied_by, f->stations[0], MAC_LEN) != 0;
}

static void on_probe(void *arg, const struct probe_fsm *f)
{
    struct way *w = arg;

    w->test->pending--;
    if (f->question.port == 0) {
        w->question.has_station = f->station_count > 0;
        memcpy(w->question.station, f->stations[0], MAC_LEN);
    } else if (f->result == PROBE_ANSWERS || is_refused_by_control(w, f)) {
        w->tally->passed++;
    } else if (f->result == PROBE_RETURNED) {
        w->tally->returned++;
    } else {
        w->tally->failed++;
        w->tally->refused += f->result == PROBE_RESET;
    }
}

static void ask(struct way *w)
{
    struct hop_test *t = w->test;

    t->pending += prober_ask(t->options.prober, &t->options.path, &w->question, on_probe, w) >= 0;
}

static void add_way(struct hop_test *t, struct ip via, struct probe_tally *tally, unsigned probes)
{
    struct way *w = &t->ways[t->way_count];

    if (via.family == IP_NONE || t->options.path.ifindex == 0)
        return;
    t->way_count++;
    *w = (struct way){.test = t,
                      .tally = tally,
                      .question = {.ip = t->options.evidence.target.ip,
                                   .via = via,
                                   .burst = t->options.evidence.target.burst},
                      .unsent = probes};
    w->question.is_urgent = w == t->ways; /* or background probes could take every ARP slot */
    ask(w);
}

/* These probes have another burst number, so that the capture ignores them. */
static void add_gateway(struct hop_test *t, struct gateway_evidence *g)
{
    size_t first = t->way_count;

    add_way(t, g->ip, &g->service, GATEWAY_PROBES);
    add_way(t, g->ip, &g->control, GATEWAY_PROBES);
    for (size_t i = first; i < t->way_count; i++)
        t->ways[i].question.burst = (uint8_t)(t->ways[i].question.burst % BURST_MAX + 1);
    if (t->way_count > first)
        t->ways[first + 1].question.ip = t->options.control;
}

/* The announcing node does not see these probes. */
static void add_target(struct hop_test *t, struct target_evidence *target, struct ip ip)
{
    struct way *w = &t->ways[t->way_count];

    target->name = arena_strdup(t->arena, target->name);
    add_way(t, ip, &target->direct, TARGET_PROBES);
    w->question.is_balanced = w->unsent > 0;
    t->ways[0].unsent -= w->unsent;
}

/* False if all have been sent. */
static bool send_probe(struct hop_test *t)
{
    const struct capture_target *target = &t->options.evidence.target;

    for (size_t i = 0; i < t->way_count; i++) {
        struct way *w = &t->ways[i];

        if (w->unsent == 0 || !w->question.has_station)
            continue;
        w->question.port = target->ports[--w->unsent % target->port_count];
        w->question.place = t->sent++;
        ask(w);
        return true;
    }
    return false;
}

static void cancel_probes(struct hop_test *t)
{
    for (size_t i = 0; i < t->way_count; i++)
        prober_cancel(t->options.prober, &t->ways[i]);
    t->pending = 0;
}

/* --- messages --- */

/* Repeats the request of this step. False if no further answer is expected. */
static bool await_nodes(struct hop_test *t, enum trace_kind kind, struct mono now)
{
    const struct hop_test_options *o = &t->options;
    struct trace_message m = {.kind = kind, .target = o->evidence.target};
    bool is_due = mono_is_due(t->resend_at, now), waits = false;

    if (mono_is_due(t->deadline, now))
        return false;
    (void)snprintf(m.sender, sizeof(m.sender), "%s", o->node);
    for (size_t i = 0; i < o->evidence.node_count; i++) {
        if (t->has_started[i] == (kind == TRACE_START) || o->evidence.nodes[i].has_summary)
            continue;
        waits = true;
        m.id = o->id + (uint32_t)i;
        if (is_due)
            o->send(o->arg, o->evidence.nodes[i].name, &m);
    }
    if (is_due)
        t->resend_at = mono_add(now, RESEND_NS);
    return waits;
}

/* A capture that starts late has missed probes, and is not used. */
void hop_test_heard(struct hop_test *t, const struct trace_message *m)
{
    struct path_evidence *e = &t->options.evidence;
    uint32_t node = m->id - t->options.id;

    if (node >= e->node_count)
        return;
    if (m->kind == TRACE_STARTED && t->step == STEP_STARTING)
        t->has_started[node] = true;
    if (m->kind == TRACE_STARTED && t->step == STEP_FINISHING)
        t->deadline = mono_add(t->step_began, FINISH_NS);
    if (m->kind == TRACE_SUMMARY && t->step == STEP_FINISHING) {
        e->nodes[node].has_summary = true;
        e->nodes[node].summary = m->summary;
    }
}

/* --- steps --- */

static bool continues(struct hop_test *t, struct mono now)
{
    int64_t age_ns = mono_sub(now, t->step_began);

    if (t->step == STEP_STARTING && t->pending == 0 && t->way_count > 0 &&
        !t->ways[0].question.has_station)
        ask(&t->ways[0]); /* a lossy link loses ARP requests too */
    if (t->step == STEP_STARTING)
        return await_nodes(t, TRACE_START, now) || (t->pending > 0 && age_ns < RESOLVE_NS);
    if (t->step == STEP_PROBING)
        return send_probe(t) || t->pending > 0 || age_ns < CAPTURE_NS;
    return await_nodes(t, TRACE_FINISH, now);
}

static void on_tick(void *arg)
{
    struct hop_test *t = arg;
    struct mono now = mono_now();

    if (!continues(t, now)) {
        if (t->step == STEP_FINISHING) {
            t->options.done(t->options.arg, &t->options.evidence);
            return;
        }
        cancel_probes(t);
        t->step++;
        t->step_began = t->resend_at = now;
        t->deadline = mono_add(now, ANSWER_NS);
    }
    if (t->step == STEP_PROBING)
        timer_in(&t->timer, t->options.is_slow ? SLOW_GAP_NS : GAP_NS);
    else
        timer_in(&t->timer, TICK_NS);
}

struct hop_test *hop_test_new(const struct hop_test_options *options)
{
    struct hop_test *t = xcalloc(1, sizeof(*t));
    struct path_evidence *e = &t->options.evidence;

    t->options = *options;
    e->target.burst = (uint8_t)(1 + options->id % BURST_MAX);
    t->arena = arena_new();
    t->step_began = t->resend_at = mono_now();
    t->deadline = mono_add(t->step_began, ANSWER_NS);
    add_way(t, options->path.via, &e->front, FRONT_PROBES);
    for (size_t i = 0; i < e->node_count; i++) {
        e->nodes[i].name = arena_strdup(t->arena, e->nodes[i].name);
        add_way(t, options->next_hops[i], &e->nodes[i].direct,
                DIRECT_PROBES / (unsigned)e->node_count);
    }
    for (size_t i = 0; i < PATH_GATEWAYS; i++)
        add_gateway(t, &e->gateways[i]);
    for (size_t i = 0; i < e->target_count; i++)
        add_target(t, &e->targets[i], options->targets[i]);
    timer_init(&t->timer, options->base, LOOP_PRIORITY_WORK, on_tick, t);
    timer_in(&t->timer, 0);
    return t;
}

struct hop_test *hop_test_free(struct hop_test *t)
{
    if (t == NULL)
        return NULL;
    cancel_probes(t);
    timer_stop(&t->timer);
    arena_free(t->arena);
    free(t);
    return NULL;
}
