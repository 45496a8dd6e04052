/* SPDX-License-Identifier: Apache-2.0 */
/* Reports what probes and hop tests have found. */
#include "base/log.h"
#include "model/finding_merge.h"
#include "model/problem.h"
#include "monitor/monitor_int.h"

#include <time.h>

/* Adds advice about unready Pods to the text of a refusal. A hop test gives the same advice if it
 * sees which Pod refuses. */
static void add_readiness(struct finding *f, const struct watched *w, struct arena *a)
{
    if (cause_outcome(f->cause) == OUTCOME_FAILS && f->problem != NULL &&
        (f->problem->code == PROBLEM_PORT_REFUSES || f->problem->code == PROBLEM_NODE_REFUSES ||
         f->problem->code == PROBLEM_PASSED_ON) &&
        grace_has_expired(w->grace, NULL, mono_now()))
        f->text = arena_printf(a, "%s. " PATH_UNREADY_ADVICE, f->text);
}

static struct finding finding_of(const struct monitor *m, const struct watched *w, struct arena *a)
{
    const struct finding hops = traced_finding(w->traced);
    const struct finding probe = {.ip = w->ip,
                                  .port = w->port_count > 0 ? w->ports[w->port] : 0,
                                  .cause = w->scheduled.cause,
                                  .text = w->text != NULL ? w->text : "",
                                  .problem = finding_problem_decode(w->problem, a),
                                  .since_s = w->since_s};
    const bool is_overtaken =
        hops.cause == CAUSE_STARTING &&
        (cause_outcome(probe.cause) == OUTCOME_FAILS || probe.cause == CAUSE_NEVER_ANSWERED);
    struct finding f = is_overtaken ? probe : finding_merge(&probe, &hops, a);

    own_share_add_finding(m, w, &f, a);
    add_readiness(&f, w, a);
    return f;
}

/* --- reporting --- */

const char *monitor_event(const struct monitor_change *c)
{
    switch (c->kind) {
    case MONITOR_LOST:
        return "addressSilent";
    case MONITOR_CONTESTED:
        return "addressConflict";
    case MONITOR_DEGRADED:
        return "addressDegraded";
    case MONITOR_BACK:
        return "addressAnswers";
    case MONITOR_IN_USE:
        return "addressInUse";
    case MONITOR_MOVED:
        return "addressMoved";
    case MONITOR_DIFFERS:
        return NULL;
    }
    return NULL;
}

void monitor_log(const char *service, const struct monitor_change *c)
{
    const struct ip_text address = ip_format(c->ip);

    if (monitor_event(c) == NULL)
        return;
    if (c->kind == MONITOR_BACK)
        log_info("address answers again", F_S("event", monitor_event(c)), F_S("service", service),
                 F_S("ip", address.s));
    else
        log_warn(c->kind == MONITOR_LOST       ? "address does not answer"
                 : c->kind == MONITOR_DEGRADED ? "some connections to the address fail"
                 : c->kind == MONITOR_MOVED    ? "address has moved to this node"
                                               : "another host has the address",
                 F_S("event", monitor_event(c)), F_S("service", service), F_S("ip", address.s),
                 F_S("reason", c->text));
}

static struct monitor_change change_to(enum cause cause)
{
    if (cause_outcome(cause) != OUTCOME_FAILS)
        return (struct monitor_change){.kind = MONITOR_DIFFERS};
    if (cause == CAUSE_DEGRADED)
        return (struct monitor_change){.kind = MONITOR_DEGRADED};
    return (struct monitor_change){.kind =
                                       cause_is_conflict(cause) ? MONITOR_CONTESTED : MONITOR_LOST};
}

void monitor_report(struct monitor *m, struct watched *w, const char *text)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct finding f = finding_of(m, w, a);
    struct monitor_change c = change_to(f.cause);

    if (c.kind == change_to(w->reported).kind)
        c.kind = MONITOR_DIFFERS;
    else if (cause_outcome(f.cause) == OUTCOME_ANSWERS)
        c.kind = MONITOR_BACK;
    c.is_first_answer = w->reported == CAUSE_NOT_PROBED && f.cause == CAUSE_ACCEPTED;
    c.ip = w->ip;
    c.announcer = w->announcer;
    c.text = c.kind != MONITOR_DIFFERS ? f.text : "";
    if (c.kind == MONITOR_BACK)
        c.text = text != NULL ? text
                              : arena_printf(a, "%s port %u answers in %.1f ms", ip_format(w->ip).s,
                                             f.port, w->took_us / 1000.0);
    if (f.cause != w->reported)
        w->since_s = (uint32_t)time(NULL);
    w->reported = (uint8_t)f.cause;
    failed_pods_save(m, w);
    m->options.changed(m->options.arg, w->holder, &c);
}

/* --- queries --- */

struct visitor {
    void (*fn)(void *arg, struct watched *w);
    void *arg;
};

static void visit(void *arg, struct scheduled *a)
{
    const struct visitor *v = arg;

    v->fn(v->arg, (struct watched *)a);
}

void monitor_each_watched(const struct monitor *m, void (*fn)(void *arg, struct watched *w),
                          void *arg)
{
    schedule_each(&m->schedule, visit, &(struct visitor){fn, arg});
    for (const struct asking *at = m->asking; at != NULL; at = at->next)
        fn(arg, at->watched);
}

struct viewer {
    const struct monitor *monitor;
    monitor_view_fn fn;
    void *arg;
    struct arena *arena;
};

static void view(void *arg, struct watched *w)
{
    const struct viewer *viewer = arg;
    const struct monitor_view v = {
        .holder = w->holder,
        .finding = finding_of(viewer->monitor, w, viewer->arena),
        .result = w->result,
        .is_routed = w->is_routed,
        .owners = w->owners,
        .took_ns = w->took_us * NS_PER_US,
    };

    viewer->fn(viewer->arg, &v);
}

void monitor_each(const struct monitor *m, monitor_view_fn fn, void *arg)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    monitor_each_watched(m, view, &(struct viewer){m, fn, arg, a});
}
