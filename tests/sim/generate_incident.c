/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The histories of generate.c nearly always have several faults at once. These have at most one, so
 * that the rules D3 and D4 apply, and it lasts long enough for D2.
 */
#include "generate.h"

#include "ask_view.h"
#include "base/random.h"
#include "base/text.h"
#include "bounds.h"
#include "judge_diagnosis.h"

#include <assert.h>
#include <stdarg.h>
#include <string.h>

enum { APPS = 3 };

struct story {
    struct script *script;
    uint64_t random;
    int64_t delay; /* of the next step */
    bool has_layer2, has_bgp;
    char pods[APPS][NODES_MAX + 1];
};

static int below(struct story *s, int64_t n)
{
    return (int)random_below(&s->random, (uint64_t)n);
}

static bool percent(struct story *s, int p)
{
    return below(s, 100) < p;
}

static const char *maybe(struct story *s, int p, const char *text)
{
    return percent(s, p) ? text : "";
}

#define ONE_OF(s, array) ((array)[below(s, ARRAY_SIZE(array))])

PRINTF_LIKE(2, 3) static void add(struct story *s, const char *fmt, ...)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *line = NULL;
    struct script *h = s->script;
    va_list ap;
    int r;

    va_start(ap, fmt);
    line = xvasprintf(fmt, ap);
    va_end(ap);
    r = step_parse(&h->steps[h->count], arena_printf(h->arena, "+0 %s", line), h->arena, &err);
    assert(r == 0);
    h->steps[h->count++].delay = s->delay;
    s->delay = 0;
}

/* Lets that time pass. Most changes follow a step closely, so the pauses grow. */
static void watch(struct story *s, int64_t duration)
{
    int64_t left = duration / NS_PER_MS;

    for (int64_t most = 1 + below(s, 20), pause; (pause = below(s, most)) < left; left -= pause) {
        s->delay += MS(pause);
        if (pause > 1000 || percent(s, 50))
            add(s, "ask cluster");
        most = earlier_of(5 * most, 25000);
    }
    s->delay += MS(left);
}

/* --- the healthy cluster --- */

static void set_shape(struct story *s, uint64_t seed)
{
    static const int sizes[] = {2, 3, 3, 3, 3, 4, 5};
    static const enum fast_mode modes[] = {FAST_AUTO, FAST_AUTO, FAST_AUTO, FAST_OFF, FAST_FIXED};
    struct cluster_shape *shape = &s->script->shape;

    shape->seed = seed;
    shape->nodes = ONE_OF(s, sizes);
    shape->controllers = 1 + percent(s, 20);
    shape->fast = ONE_OF(s, modes);
    shape->no_forwarding = percent(s, 20);
    shape->topology.is_separate = percent(s, 20);
}

static void add_pods(struct story *s, int app)
{
    add(s, "pods a%d on=%s", app, s->pods[app]);
}

static void add_service(struct story *s, int service)
{
    static const char *const extras[] = {
        "", "", "", " families=46", " families=6", " also=UDP", " steellb.io/addresses=2"};
    const char *policy = maybe(s, 60, " policy=Local");

    add(s, "create s%d%s%s", service, policy, ONE_OF(s, extras));
}

static void add_cluster(struct story *s)
{
    const int nodes = s->script->shape.nodes;

    s->has_bgp = percent(s, 30);
    s->has_layer2 = !s->has_bgp || percent(s, 30);
    add(s, "apply p0");
    add(s, "apply p1");
    if (s->has_layer2)
        add(s, "apply l0%s", maybe(s, 30, " steellb.io/placement=steady"));
    if (s->has_bgp) {
        add(s, "apply r0%s", maybe(s, 20, " steellb.io/failover=med"));
        add(s, "apply b0");
    }
    for (int app = 0, apps = 1 + below(s, APPS); app < apps; app++) {
        const int density = 50 * below(s, 3);

        for (int n = 0; n < nodes; n++)
            s->pods[app][n] = percent(s, density) ? 'R' : '-';
        s->pods[app][below(s, nodes)] = 'R';
        add_pods(s, app);
        add_service(s, app);
    }
    s->delay = SECONDS(5) + MS(below(s, 10000));
    add(s, "ask cluster");
}

/* --- rollouts --- */

static void roll_speakers(struct story *s)
{
    const int nodes = s->script->shape.nodes, first = below(s, nodes);

    for (int i = 0; i < nodes && i < 3; i++) {
        const int64_t pause = MS(below(s, percent(s, 70) ? 2000 : RESTART_NS_MAX / NS_PER_MS));

        add(s, "stop n%d how=term for=%d", (first + i) % nodes, (int)(pause / NS_PER_MS));
        watch(s, pause);
        watch(s, LEAVE_NS + FIRST_PROBE_NS);
    }
}

/* Each Pod is replaced by one on a node that had none, or else is only removed and added again. */
static void roll_pods(struct story *s)
{
    const int nodes = s->script->shape.nodes;
    const char *states = percent(s, 25) ? "URP-" : "SRT-";
    char *on = s->pods[0];

    for (int round = 0; round < 2; round++) {
        int from = below(s, nodes), to = below(s, nodes);

        while (on[from] != 'R')
            from = (from + 1) % nodes;
        to = to == from ? (to + 1) % nodes : to;
        for (int i = on[to] == 'R' ? 2 : 0; i < 4; i++) {
            on[i < 2 ? to : from] = states[i];
            add_pods(s, 0);
            watch(s, MS(300 + below(s, 5000)));
        }
    }
}

/* --- faults --- */

static void fail_host(struct story *s)
{
    static const char *const faults[][2] = {
        {"stop", "how=term"},       {"stop", "how=kill"},      {"stop", "how=pause"},
        {"stop", "how=crash"},      {"stop", "how=crash"},     {"stop", "how=freeze"},
        {"unplug", "how=silent"},   {"unplug", "how=carrier"}, {"unplug", "link=cluster"},
        {"unplug", "link=lan"},     {"filter", "how=frames"},  {"filter", "how=ports"},
        {"filter", "how=services"}, {"cut", "way=both"},       {"cut", "way=in"},
        {"cut", "way=out"},         {"close", "way=both"},     {"degrade", "loss=30"},
        {"proxy", "how=503"},       {"forwarding", ""},        {"api", "how=silent"},
        {"api", "how=refused"},     {"writes", "how=forbid"},
    };
    const int ms = percent(s, 50) ? 65000 + below(s, 30000) : below(s, 20000);
    const char *const *fault = ONE_OF(s, faults);
    const int node = below(s, s->script->shape.nodes);

    /* Fixed heartbeat intervals take a closed port for a failure, as in generate.c. */
    if (str_eq(fault[0], "close"))
        s->script->shape.fast = FAST_AUTO;
    if (percent(s, 5))
        add(s, "stop c0 how=kill for=%d", ms);
    else if (percent(s, 5))
        add(s, "stop n%d how=crash for=5000 proxy=%d", node, ms);
    else
        add(s, "%s n%d %s for=%d", fault[0], node, fault[1], ms);
    watch(s, MS(ms));
    watch(s, percent(s, 15) ? CALM_NS + SECONDS(6) : SECONDS(15));
}

static void break_object(struct story *s)
{
    static const char *const edits[] = {
        "apply p4",
        "apply r0 dangling=1",
        "delete p0",
        "delete l0",
        "delete b0",
        "delete r0",
        "apply l0 pool=p1",
        "pods a0 on=-",
        "pods a0 on=SS",
        "apply s0 metallb.io/address-pool=x",
        "apply s0 metallb.io/loadBalancerIPs=192.0.2.1",
        "create s5 steellb.io/addresses=3 families=46",
    };
    static const char *const of_nodes[] = {"excluded=1", "unavailable=1", "steellb.io/drain=force"};
    const int node = below(s, s->script->shape.nodes);

    if (percent(s, 75))
        add(s, "%s", ONE_OF(s, edits));
    else if (percent(s, 75))
        add(s, "apply n%d %s", node, ONE_OF(s, of_nodes));
    else
        add(s, "delete n%d", node);
    watch(s, SECONDS(10));
}

void script_generate_incident(struct script *h, uint64_t seed)
{
    static void (*const incidents[])(struct story *) = {
        roll_speakers, roll_speakers, roll_pods, fail_host,    fail_host,
        fail_host,     fail_host,     fail_host, break_object, break_object};
    struct story s = {.script = h, .random = seed};

    set_shape(&s, seed);
    add_cluster(&s);
    ONE_OF(&s, incidents)(&s);
    add(&s, "ask cluster");
}
