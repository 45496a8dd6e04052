/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the monitored IPs with the hop tests of trace/tracer.h. */
#include "base/hash.h"
#include "base/random.h"
#include "base/text.h"
#include "monitor/monitor_int.h"

static uint32_t hash_of(struct ip ip)
{
    return (uint32_t)hash_text(HASH_START, ip_format(ip).s);
}

static struct ip router_of(const struct monitor *m, const struct watched *w, bool skips)
{
    const struct monitor_options *o = &m->options;
    struct ip found;
    size_t i = 0;

    while ((found = o->router(o->arg, w->ip, i)).family != IP_NONE && hash_of(found) != w->router)
        i++;
    found = skips ? o->router(o->arg, w->ip, i + 1) : found;
    return found.family != IP_NONE ? found : o->router(o->arg, w->ip, 0);
}

bool monitor_choose_router(const struct monitor *m, struct watched *w, bool skips)
{
    const struct ip router = w->is_routed ? router_of(m, w, skips) : (struct ip){0};

    if (router.family == IP_NONE || hash_of(router) == w->router)
        return false;
    w->router = hash_of(router);
    w->answered = 0;
    return true;
}

bool monitor_path(const struct monitor *m, const struct watched *w, struct probe_path *ret)
{
    struct ip to = w->is_routed ? router_of(m, w, false) : w->ip;

    return to.family != IP_NONE && probe_path_find(ret, m->tools.interfaces, m->tools.routes, to);
}

/* --- the announcing nodes --- */

struct sample {
    struct path_evidence *evidence;
    size_t seen;
    uint64_t random;
};

/* Reservoir sampling, except that the first node always stays: it may be the Layer 2 owner. */
static void sample_node(void *arg, const char *node)
{
    struct sample *s = arg;
    struct path_evidence *e = s->evidence;
    size_t at;

    if (s->seen > 0 && str_eq(node, e->nodes[0].name))
        return;
    e->has_more_nodes = s->seen >= PATH_NODES_MAX;
    at = e->has_more_nodes ? 1 + (size_t)random_below(&s->random, s->seen) : e->node_count++;
    s->seen++;
    if (at < PATH_NODES_MAX)
        e->nodes[at].name = node;
}

/* The IP of the node on the link of the path, or IP_NONE. */
static struct ip next_hop_of(const struct monitor *m, const char *node,
                             const struct probe_path *path)
{
    const struct link_subnets subnets =
        link_subnets_of(m->tools.interfaces, path->ifindex, path->source.ip.family);
    const struct member_interfaces *l =
        m->options.membership != NULL ? membership_interfaces(m->options.membership, node) : NULL;

    for (size_t i = 0; l != NULL && i < subnets.count && !str_eq(node, m->options.node); i++) {
        if (prefix_contains(subnets.items[i], path->source.ip))
            return link_address_in(&l->report, subnets.items[i]);
    }
    return (struct ip){0};
}

struct rotation {
    const struct monitor *monitor;
    const struct probe_path *path;
    uint32_t after, distance;
    struct ip found;
};

static void find_successor(void *arg, const char *node)
{
    struct rotation *r = arg;
    uint32_t distance = (uint32_t)hash_text(HASH_START, node) - r->after - 1;
    struct ip ip =
        distance <= r->distance ? next_hop_of(r->monitor, node, r->path) : (struct ip){0};

    if (ip.family == IP_NONE)
        return;
    r->distance = distance;
    r->found = ip;
}

struct ip monitor_next_hop(const struct monitor *m, struct watched *w,
                           const struct probe_path *path)
{
    struct rotation r = {m, path, w->last_hop, UINT32_MAX, {0}};

    w->is_turn_of_hop = !w->is_turn_of_hop;
    if (m->tracer == NULL || !w->is_routed || !w->is_turn_of_hop || w->port_count == 0 ||
        w->scheduled.failures > 0 ||
        (w->scheduled.cause != CAUSE_ACCEPTED && w->scheduled.cause != CAUSE_RETURNED))
        return r.found;
    m->options.each_announcer(m->options.arg, w->holder, 0, find_successor, &r);
    w->last_hop += r.distance + 1;
    return r.found;
}

/* --- tests --- */

static void add_ports(struct capture_target *t, const struct watched *w, uint16_t only)
{
    for (size_t i = 0; i < w->port_count; i++) {
        if (only != 0 ? w->ports[i] == only : !used_ports_excludes(w, i))
            t->ports[t->port_count++] = w->ports[i];
    }
}

static void add_gateways(const struct monitor *m, struct hop_test_options *test)
{
    struct path_evidence *e = &test->evidence;
    struct ip peer = m->options.router(m->options.arg, e->target.ip, 0);
    struct link_hosts hosts;

    test->control = next_hop_of(m, e->nodes[0].name, &test->path);
    if (test->control.family == IP_NONE || ip_eq(test->control, e->target.ip) ||
        !m->options.link_hosts(m->options.arg, e->target.ip, NULL, &hosts))
        return;
    /* Prefer a third node as the control, because it also shows a broken path between the router
     * and the owner. */
    for (size_t i = 0; i < hosts.count; i++) {
        if (!str_eq(hosts.witnesses[i], e->nodes[0].name))
            test->control = hosts.witness_ips[i];
    }
    e->gateways[0].ip = hosts.clients[0];
    if (prefix_contains(hosts.network, peer) && !ip_eq(peer, hosts.clients[0]))
        e->gateways[1].ip = peer;
}

struct target_sample {
    struct path_evidence *evidence;
    size_t seen;
    uint64_t random;
};

static void sample_target(void *arg, const char *node)
{
    struct target_sample *s = arg;
    struct path_evidence *e = s->evidence;
    size_t at;

    if (str_eq(node, e->nodes[0].name))
        return;
    e->has_more_targets = ++s->seen > PATH_TARGETS_MAX;
    at = e->has_more_targets ? (size_t)random_below(&s->random, s->seen) : e->target_count++;
    if (at < PATH_TARGETS_MAX)
        e->targets[at].name = node;
}

static void add_targets(const struct monitor *m, struct path_evidence *e)
{
    struct target_sample s = {.evidence = e, .random = (uint64_t)mono_now().ns};

    if (m->options.each_target != NULL && e->node_count > 0 && e->target.port_count > 0 &&
        e->target_count == 0)
        m->options.each_target(m->options.arg, e->target.ip, e->target.ports[0], sample_target, &s);
}

static void prepare(void *arg, void *subject, uint16_t port, struct hop_test_options *test)
{
    const struct monitor *m = arg;
    const struct watched *w = subject;
    struct path_evidence *e = &test->evidence;
    struct sample sample = {.evidence = e, .random = (uint64_t)mono_now().ns};

    e->target = (struct capture_target){.ip = w->ip, .keeps_source = w->keeps_source};
    add_ports(&e->target, w, port);
    m->options.each_announcer(m->options.arg, w->holder, w->is_routed ? 0 : w->last_hop,
                              sample_node, &sample);
    add_targets(m, e);
    e->is_bgp = w->is_routed || e->node_count > 1;
    if (e->target.port_count == 0 || !monitor_path(m, w, &test->path))
        return;
    e->target.prober = test->path.source.ip;
    if (!ip_eq(test->path.via, w->ip))
        e->router = test->path.via;
    else if (e->node_count == 1)
        add_gateways(m, test);
    for (size_t i = 0; i < e->node_count; i++) {
        e->nodes[i].is_prober = str_eq(e->nodes[i].name, m->options.node);
        if (e->router.family != IP_NONE || i > 0)
            test->next_hops[i] = next_hop_of(m, e->nodes[i].name, &test->path);
    }
    for (size_t i = 0; i < e->target_count; i++) {
        test->targets[i] = next_hop_of(m, e->targets[i].name, &test->path);
        e->targets[i].is_known_to_fail = str_eq(e->targets[i].name, m->options.node) &&
                                         w->own_share.failures == SCHEDULE_FAILURES;
    }
}

static bool do_probes_fail(const void *subject)
{
    const struct watched *w = subject;

    return cause_outcome(w->scheduled.cause) == OUTCOME_FAILS;
}

static const struct grace *grace_of(const void *subject)
{
    const struct watched *w = subject;

    return w->grace;
}

static void on_changed(void *arg, void *subject)
{
    monitor_report(arg, subject, NULL);
}

void monitor_hint(struct monitor *m, struct watched *w, enum retest_hint hint, uint16_t port)
{
    if (w->traced == NULL && hint != HINT_PASSED && m->tracer != NULL)
        w->traced = tracer_add(m->tracer, w);
    if (w->traced != NULL)
        traced_hint(w->traced, hint, port);
}

struct search {
    const struct capture_target *target;
    struct watched *found;
};

/* Finds the entry for the target of a hop test. If Services share the IP, it prefers the one with
 * the target's port to one without probed ports. */
static void find_watched(void *arg, struct watched *w)
{
    struct search *s = arg;
    struct capture_target match = {0};

    if (!ip_eq(w->ip, s->target->ip))
        return;
    add_ports(&match, w, s->target->ports[0]);
    if (match.port_count > 0 || (w->port_count == 0 && s->found == NULL))
        s->found = w;
}

static bool is_only_for_unused_port(const struct watched *w, const struct capture_target *target)
{
    for (size_t i = 0; i < w->port_count && target->port_count == 1; i++) {
        if (w->ports[i] == target->ports[0])
            return used_ports_excludes(w, i);
    }
    return false;
}

struct trace_query *monitor_test_hops(struct monitor *m, const struct capture_target *target)
{
    struct hop_test_options test = {0};
    struct search s = {.target = target};
    struct watched *w;

    monitor_each_watched(m, find_watched, &s);
    w = s.found;
    if (w != NULL)
        prepare(m, w, target->port_count == 1 ? target->ports[0] : 0, &test);
    else
        test.evidence.nodes[test.evidence.node_count++].name = m->options.node;
    if (w == NULL || w->port_count == 0) {
        test.evidence.target = *target;
        test.evidence.is_restricted = true;
        add_targets(m, &test.evidence);
    }
    test.evidence.target.is_requested = true;
    if (w == NULL || test.evidence.is_restricted || is_only_for_unused_port(w, target))
        return tracer_query(m->tracer, NULL, &test); /* the result does not count for the address */
    if (w->traced == NULL)
        w->traced = tracer_add(m->tracer, w);
    return tracer_query(m->tracer, w->traced, &test);
}

/* --- messages --- */

static void send_message(void *arg, const char *node, const struct trace_message *message)
{
    const struct monitor *m = arg;
    uint8_t bytes[TRACE_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    trace_write(&w, message);
    if (str_eq(node, m->options.node))
        tracer_heard(m->tracer, message);
    else if (m->options.membership != NULL && !w.bad)
        membership_note(m->options.membership, node, bytes, w.len);
}

bool monitor_heard(struct monitor *m, const uint8_t *bytes, size_t len)
{
    struct rd r = rd_from(bytes, len);
    struct trace_message message;

    if (trace_read(&message, &r) < 0)
        return m != NULL && own_share_heard(m, bytes, len);
    if (m != NULL && m->tracer != NULL)
        tracer_heard(m->tracer, &message);
    return true;
}

static enum capture_role role_of(void *arg, struct ip ip)
{
    const struct monitor *m = arg;

    return m->options.role_of(m->options.arg, ip);
}

struct tracer *monitor_new_tracer(struct monitor *m)
{
    return tracer_new(&(struct tracer_options){
        .captures = {.base = m->tools.base,
                     .routes = m->tools.routes,
                     .role_of = role_of,
                     .send = send_message,
                     .arg = m},
        .prober = m->tools.prober,
        .node = m->options.node,
        .interval_ns = m->options.interval_ns,
        .prepare = prepare,
        .do_probes_fail = do_probes_fail,
        .grace_of = grace_of,
        .changed = on_changed,
        .arg = m,
    });
}
