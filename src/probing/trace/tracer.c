/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/tracer.h"

#include "base/hash.h"
#include "base/random.h"
#include "base/text.h"
#include "base/timer.h"
#include "trace/path_excuse.h"

#include <stdlib.h>
#include <sys/queue.h>

enum {
    QUERIES_MAX = 8,
    PERCENT_NOISE = 25, /* the ratio varies between tests; smaller changes are not reported */
};
#define PAUSE_NS NS_PER_SEC /* between two background tests */

struct traced {
    LIST_ENTRY(traced) link;
    struct tracer *tracer;
    void *subject;
    struct retest retest;
    uint16_t port;          /* of the next test; 0: all */
    struct arena *arena;    /* of `finding` */
    struct finding finding; /* if retest.has_result */
};

struct trace_query {
    LIST_ENTRY(trace_query) link; /* while `test` runs */
    struct tracer *tracer;
    struct traced *traced;
    struct hop_test *test;
    struct arena *arena;
    struct finding result;
};

struct tracer {
    struct tracer_options options;
    struct captures *captures;
    LIST_HEAD(, traced) all;
    LIST_HEAD(, trace_query) queries;
    size_t query_count;
    struct trace_query *background; /* owned */
    struct timer timer;             /* runs while any test is planned */
    uint64_t random;
};

/* --- results --- */

/* Identifies the set of edges that lose at least a tenth of their connections. */
static uint64_t broken_edges(const struct finding *f)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < f->edge_count; i++) {
        const struct path_edge *e = &f->edges[i];

        if (e->passed * 10 <= e->tried * 9)
            sum += hash_text(hash_text(HASH_START + e->hop, e->node), ip_format(e->endpoint).s);
    }
    return sum;
}

static int percent_of(const struct finding *f)
{
    return f->tried > 0 ? (int)(100 * f->passed / f->tried) : 0;
}

static bool is_alike(const struct finding *a, const struct finding *b)
{
    return a->cause == b->cause && a->port == b->port && broken_edges(a) == broken_edges(b) &&
           abs(percent_of(a) - percent_of(b)) < PERCENT_NOISE;
}

static void take_result(struct traced *s, const struct path_evidence *e, bool is_requested)
{
    const struct tracer_options *o = &s->tracer->options;
    struct retest_context context = {.interval_ns = o->interval_ns,
                                     .do_probes_fail = o->do_probes_fail(s->subject),
                                     .is_requested = is_requested,
                                     .may_refuse = e->may_refuse,
                                     .now = mono_now()};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct path_verdict v = path_judge(e, a);
    const struct retest before = s->retest;
    bool is_new;

    /* The client may be the user's machine. A test in the background does not count that one. */
    if (is_requested && v.do_clients_fail) {
        traced_hint(s, HINT_DOUBT, v.finding.port);
        return;
    }
    context.is_unchanged = before.is_confirmed && is_alike(&s->finding, &v.finding);
    is_new = retest_end(&s->retest, &v, &context) && !context.is_unchanged;
    if (is_new) {
        arena_free(s->arena);
        s->arena = TAKE(a);
        s->finding = v.finding;
        s->port = v.finding.port;
    }
    if (is_new || before.has_result != s->retest.has_result)
        o->changed(o->arg, s->subject);
}

struct finding traced_finding(const struct traced *s)
{
    struct finding f = {.text = ""};

    if (s != NULL && s->retest.has_result) {
        f = s->finding;
        f.cause = retest_cause(&s->retest, s->tracer->options.do_probes_fail(s->subject));
    }
    return f;
}

/* --- tests --- */

static void stop(struct trace_query *q)
{
    if (q->test == NULL)
        return;
    q->test = hop_test_free(q->test);
    LIST_REMOVE(q, link);
    q->tracer->query_count--;
}

static void on_done(void *arg, const struct path_evidence *seen)
{
    struct trace_query *q = arg;
    struct tracer *t = q->tracer;
    CLEANUP(xfreep) struct path_evidence *e = xmalloc(sizeof(*e));

    *e = *seen;
    if (q->traced != NULL)
        path_excuse(e, t->options.grace_of(q->traced->subject), mono_now());
    q->result = path_judge(e, q->arena).finding;
    if (q->traced != NULL)
        take_result(q->traced, e, q != t->background);
    stop(q);
    if (q == t->background)
        trace_query_free(TAKE(t->background));
    if (!timer_is_pending(&t->timer))
        timer_in(&t->timer, PAUSE_NS);
}

static void send_for_test(void *arg, const char *node, const struct trace_message *m)
{
    const struct trace_query *q = arg;
    const struct captures_options *o = &q->tracer->options.captures;

    o->send(o->arg, node, m);
}

struct trace_query *tracer_query(struct tracer *t, struct traced *s,
                                 const struct hop_test_options *test)
{
    struct hop_test_options o = *test;
    struct trace_query *q;

    if (t->query_count == QUERIES_MAX)
        return NULL;
    q = xcalloc(1, sizeof(*q));
    *q = (struct trace_query){.tracer = t,
                              .traced = s,
                              .arena = arena_new(),
                              .result = {.ip = o.evidence.target.ip, .text = ""}};
    o.base = t->options.captures.base;
    o.prober = t->options.prober;
    o.node = t->options.node;
    o.id = (uint32_t)random_next(&t->random);
    o.evidence.was_degraded = traced_finding(s).cause == CAUSE_DEGRADED;
    o.send = send_for_test;
    o.done = on_done;
    o.arg = q;
    q->test = hop_test_new(&o);
    LIST_INSERT_HEAD(&t->queries, q, link);
    t->query_count++;
    return q;
}

const struct finding *trace_query_result(const struct trace_query *q)
{
    return q->test == NULL ? &q->result : NULL;
}

void trace_query_free(struct trace_query *q)
{
    if (q == NULL)
        return;
    stop(q);
    arena_free(q->arena);
    free(q);
}

void tracer_heard(struct tracer *t, const struct trace_message *m)
{
    if (m->kind == TRACE_START || m->kind == TRACE_FINISH) {
        captures_heard(t->captures, m);
        return;
    }
    for (struct trace_query *q = LIST_FIRST(&t->queries); q != NULL; q = LIST_NEXT(q, link))
        hop_test_heard(q->test, m);
}

/* --- background tests --- */

static void start_background(struct tracer *t, struct traced *s)
{
    struct hop_test_options test = {0};

    t->options.prepare(t->options.arg, s->subject, s->port, &test);
    if (retest_is_passive(&s->retest))
        test.path = (struct probe_path){0};
    /* The previous test may have caused its own loss by exceeding a SYN rate limit. */
    test.is_slow = s->retest.cause == CAUSE_DEGRADED;
    t->background = tracer_query(t, s, &test);
}

static void on_timer(void *arg)
{
    struct tracer *t = arg;
    struct traced *next = NULL;

    for (struct traced *s = LIST_FIRST(&t->all); s != NULL; s = LIST_NEXT(s, link)) {
        if (mono_is_set(s->retest.due) &&
            (next == NULL || mono_before(s->retest.due, next->retest.due)))
            next = s;
    }
    if (next == NULL || t->background != NULL)
        return;
    if (mono_is_due(next->retest.due, mono_now()))
        start_background(t, next);
    if (t->background == NULL)
        timer_in(&t->timer, PAUSE_NS);
}

void traced_hint(struct traced *s, enum retest_hint hint, uint16_t port)
{
    bool was_planned = mono_is_set(s->retest.due);

    retest_hint(&s->retest, hint, mono_now());
    if (was_planned || !mono_is_set(s->retest.due))
        return;
    s->port = port != 0 ? port : s->port;
    if (!timer_is_pending(&s->tracer->timer))
        timer_in(&s->tracer->timer, PAUSE_NS);
}

/* --- lifecycle --- */

struct traced *tracer_add(struct tracer *t, void *subject)
{
    struct traced *s = xcalloc(1, sizeof(*s));

    s->tracer = t;
    s->subject = subject;
    LIST_INSERT_HEAD(&t->all, s, link);
    return s;
}

struct traced *traced_free(struct traced *s)
{
    struct tracer *t;

    if (s == NULL)
        return NULL;
    t = s->tracer;
    for (struct trace_query *q = LIST_FIRST(&t->queries); q != NULL; q = LIST_NEXT(q, link))
        q->traced = q->traced == s ? NULL : q->traced;
    if (t->background != NULL && t->background->traced == NULL) {
        trace_query_free(TAKE(t->background));
        timer_in(&t->timer, PAUSE_NS);
    }
    LIST_REMOVE(s, link);
    arena_free(s->arena);
    free(s);
    return NULL;
}

struct tracer *tracer_new(const struct tracer_options *options)
{
    struct tracer *t = xcalloc(1, sizeof(*t));

    t->options = *options;
    t->captures = captures_new(&options->captures);
    t->random = hash_text((uint64_t)mono_now().ns, options->node);
    timer_init(&t->timer, options->captures.base, LOOP_PRIORITY_WORK, on_timer, t);
    return t;
}

void tracer_free(struct tracer *t)
{
    if (t == NULL)
        return;
    for (struct traced *s = LIST_FIRST(&t->all), *next; s != NULL; s = next) {
        next = LIST_NEXT(s, link);
        traced_free(s);
    }
    while (!LIST_EMPTY(&t->queries))
        stop(LIST_FIRST(&t->queries));
    timer_stop(&t->timer);
    captures_free(t->captures);
    free(t);
}
