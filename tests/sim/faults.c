/* SPDX-License-Identifier: Apache-2.0 */
#include "faults.h"

#include "api_client.h"
#include "base/text.h"
#include "cluster.h"
#include "facts.h"
#include "fake_host.h"
#include "forwarding.h"
#include "judge.h"
#include "proxy.h"
#include "router.h"

#include <stdlib.h>

struct fault {
    const struct step *step;
    int host;
    int64_t duration;
    int sign; /* 1: it begins; -1: it ends */
};

static int64_t last_end;

int64_t faults_end(void)
{
    return last_end;
}

static unsigned all_nodes(void)
{
    return NODE_BIT(cluster_shape()->nodes) - 1;
}

static void stop(const struct fault *f)
{
    enum stop_way way = (enum stop_way)step_choice(f->step, "how", "term|kill|crash|pause|freeze");
    int64_t proxy_ns = MS(step_number(f->step, "proxy", 0));

    if (cluster_process(f->host) == NULL || cluster_is_stopped(f->host))
        return;
    cluster_stop(f->host, way, f->duration, step_number(f->step, "renumber", 0) != 0);
    if (way == STOP_CRASH && f->host < NODES_MAX && proxy_ns > 0) {
        /* Only connection forwarding can see the rules. */
        proxy_start_at(f->host, clock_now() + f->duration + proxy_ns,
                       step_number(f->step, "early", 0) != 0 && !cluster_shape()->no_forwarding);
        last_end = later_of(last_end, clock_now() + f->duration + proxy_ns);
    }
}

static void unplug(const struct fault *f)
{
    struct host *h = network_host(f->host);
    enum { ALL, LAN, CLUSTER };
    int link =
        network_topology()->is_separate ? step_choice(f->step, "link", "all|lan|cluster") : ALL;
    /* A silent failure of only the LAN is the step "filter". */
    bool is_silent = step_choice(f->step, "how", "silent|carrier") == 0 && link != LAN;

    if (link != CLUSTER)
        *(is_silent ? &h->unplugged : &h->no_carrier) += f->sign;
    if (link != LAN)
        *(is_silent ? &h->cluster_unplugged : &h->cluster_no_carrier) += f->sign;
    host_on_carrier(f->host);
    if (link == CLUSTER && f->sign > 0)
        judge_on_split(NODE_BIT(f->host), clock_now() + f->duration);
    judge_on_host(f->host);
}

static void filter(const struct fault *f)
{
    struct host *h = network_host(f->host);
    int how = step_choice(f->step, "how", "frames|ports|services");

    *(how == 1 ? &h->syns_lost : &h->frames_lost) += f->sign;
    h->services_lost += how == 2 ? f->sign : 0;
    judge_on_host(f->host);
}

/* The node hosts the default gateway. The client and the BGP router are other machines. */
static void kill_gateway(const struct fault *f)
{
    network_host(HOST_ROUTER)->gateway_down += f->sign;
    if (f->sign > 0)
        stop(f);
}

/* `from` has the other nodes; without it, all. */
static unsigned other_nodes(const struct fault *f)
{
    unsigned others = step_nodes(f->step, "from");

    return (others != 0 ? others : all_nodes()) & all_nodes() & ~NODE_BIT(f->host);
}

static void close_port(const struct fault *f)
{
    int way = step_choice(f->step, "way", "both|out|in");
    unsigned others = other_nodes(f);

    for (int n = 0; n < NODES_MAX; n++) {
        if ((others & NODE_BIT(n)) == 0)
            continue;
        network_host(f->host)->closed_to[n] += way != 2 ? f->sign : 0;
        network_host(n)->closed_to[f->host] += way != 1 ? f->sign : 0;
    }
    if (f->sign > 0)
        judge_on_closed_port(clock_now() + f->duration);
}

static void cut(const struct fault *f)
{
    int way = step_choice(f->step, "way", "both|out|in");
    unsigned others = other_nodes(f);

    for (int n = 0; n < NODES_MAX; n++) {
        if ((others & NODE_BIT(n)) == 0)
            continue;
        network_host(f->host)->cut_to[n] += way != 2 ? f->sign : 0;
        network_host(n)->cut_to[f->host] += way != 1 ? f->sign : 0;
    }
    /* A node that reaches no other can make none of them doubt a third. */
    if (f->sign > 0)
        judge_on_split(way == 0 && (others | NODE_BIT(f->host)) == all_nodes() ? NODE_BIT(f->host)
                                                                               : all_nodes(),
                       clock_now() + f->duration);
}

/* `with` has the nodes that are on the side of the target. */
static void partition(const struct fault *f)
{
    unsigned side = NODE_BIT(f->host) | step_nodes(f->step, "with");

    for (int pair = 0; pair < NODES_MAX * NODES_MAX; pair++) {
        int a = pair / NODES_MAX, b = pair % NODES_MAX;

        if ((side >> a & 1) != (side >> b & 1))
            network_host(a)->cut_to[b] += f->sign;
    }
    if (f->sign > 0)
        judge_on_split(all_nodes(), clock_now() + f->duration);
}

static void degrade(const struct fault *f)
{
    struct host *h = network_host(f->host);
    int64_t delay = MS(step_number(f->step, "delay", 0));

    h->loss_percent += f->sign * (int)step_number(f->step, "loss", 0);
    h->delay += f->sign * delay;
    if (f->sign < 0)
        return;
    judge_on_degraded();
    judge_on_split(all_nodes(), clock_now() + f->duration + delay);
}

static void disturb_proxy(const struct fault *f)
{
    proxy_disturb(f->host, (enum proxy_fault)step_choice(f->step, "how", "late|silent|closed|503"),
                  MS(step_number(f->step, "lag", 1000)), f->duration);
}

static void break_forwarding(const struct fault *f)
{
    forwarding_break(f->host, f->duration);
}

static void disturb_api(const struct fault *f)
{
    struct api_faults *a = api_faults_of(f->host);
    int how = step_choice(f->step, "how", "silent|refused|break|expire");

    if (how == 0)
        api_client_silence(f->host, f->duration);
    if (how == 1)
        a->refused_until = later_of(a->refused_until, clock_now() + f->duration);
    if (how > 0)
        api_client_break(cluster_process(f->host), how == 3);
    judge_on_write_fault(f->host, how < 2 ? f->duration : 0, false);
}

static void lag(const struct fault *f)
{
    static const int kinds[] = {-1, OBJ_SERVICE, OBJ_ENDPOINT_SLICE, OBJ_NODE, OBJ_IP_ADDRESS_POOL};
    struct api_faults *a = api_faults_of(f->host);

    a->lag = MS(step_number(f->step, "lag", 1000));
    a->lag_until = clock_now() + f->duration;
    a->lag_kind = kinds[step_choice(f->step, "of", "all|services|slices|nodes|pools")];
}

static void disturb_writes(const struct fault *f)
{
    struct api_faults *a = api_faults_of(f->host);

    a->write_fault = (enum write_fault)step_choice(f->step, "how", "fail|conflict|forbid|unheard");
    a->write_percent = (int)step_number(f->step, "percent", 100);
    a->writes_until = clock_now() + f->duration;
    judge_on_write_fault(f->host, f->duration, a->write_fault == WRITE_FORBIDDEN);
}

/* The nodes of a step whose target is a node, the router or the whole cluster. */
static unsigned affected_nodes(const struct fault *f)
{
    const unsigned listed = step_nodes(f->step, "from");

    return f->host < NODES_MAX ? NODE_BIT(f->host) : listed != 0 ? listed : all_nodes();
}

static void drop_family(const struct fault *f)
{
    const int family = step_choice(f->step, "family", "4|6");
    const bool is_of_ports = step_choice(f->step, "how", "frames|ports") == 1;

    for (unsigned nodes = affected_nodes(f); nodes != 0; nodes &= nodes - 1) {
        struct host *h = network_host(__builtin_ctz(nodes));

        (is_of_ports ? h->family_syns_lost : h->family_frames_lost)[family] += f->sign;
    }
}

static void disturb_router(const struct fault *f)
{
    router_disturb(affected_nodes(f),
                   f->sign > 0 ? (enum router_fault)step_choice(f->step, "how", ROUTER_FAULT_NAMES)
                               : ROUTER_WORKS);
}

static const struct verb {
    const char *name;
    void (*fn)(const struct fault *f);
    bool is_for_nodes; /* not for controllers */
    bool is_undone;    /* `fn` is called again at the end */
} verbs[] = {
    {"stop", stop, false, false},
    {"unplug", unplug, true, true},
    {"filter", filter, true, true},
    {"drop", drop_family, true, true},
    {"gateway", kill_gateway, true, true},
    {"cut", cut, true, true},
    {"close", close_port, true, true},
    {"partition", partition, true, true},
    {"degrade", degrade, true, true},
    {"proxy", disturb_proxy, true, false},
    {"forwarding", break_forwarding, true, false},
    {"api", disturb_api, false, false},
    {"lag", lag, false, false},
    {"writes", disturb_writes, false, false},
};

/* Their target is not a node or a controller. */
static const struct verb of_cluster = {"drop", drop_family, false, true};
static const struct verb of_router = {"router", disturb_router, false, true};

struct ending {
    struct fault fault;
    const struct verb *verb;
};

static void on_end(void *arg)
{
    CLEANUP(xfreep) struct ending *e = arg;

    TRACE(TRACE_EFFECTS, "step", "end of %s %s", e->verb->name, host_name(e->fault.host));
    e->fault.sign = -1;
    e->verb->fn(&e->fault);
}

static void begin(const struct verb *v, const struct step *s, int host)
{
    const struct fault f = {s, host, MS(step_number(s, "for", 1000)), 1};
    struct ending *e;

    last_end = later_of(last_end, clock_now() + f.duration);
    v->fn(&f);
    if (!v->is_undone)
        return;
    e = xmalloc(sizeof(*e));
    *e = (struct ending){f, v};
    clock_after(f.duration, on_end, e);
}

bool fault_apply(const struct step *s)
{
    bool is_node = s->target[0] == 'n';
    int index = index_of_name(s->target, is_node ? NODES_MAX : CONTROLLERS_MAX);

    if (str_eq(s->verb, "prefix")) {
        judge_on_prefix();
        hosts_set_prefix(str_eq(s->target, "eth1"), (unsigned)step_number(s, "to", 1));
        return true;
    }
    if (str_eq(s->verb, "router") || (str_eq(s->verb, "drop") && str_eq(s->target, "cluster"))) {
        begin(str_eq(s->verb, "router") ? &of_router : &of_cluster, s, HOST_ROUTER);
        return true;
    }
    for (size_t i = 0; i < ARRAY_SIZE(verbs) && index >= 0; i++) {
        if (!str_eq(verbs[i].name, s->verb) ||
            (!is_node && (verbs[i].is_for_nodes || s->target[0] != 'c')))
            continue;
        if (index < (is_node ? cluster_shape()->nodes : cluster_shape()->controllers))
            begin(&verbs[i], s, is_node ? index : HOST_CONTROLLER + index);
        return true;
    }
    return false;
}
