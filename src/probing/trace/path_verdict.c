/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/path_verdict.h"

#include "base/text.h"
#include "trace/path_text.h"

#include <string.h>

enum {
    FAILURES_MIN = 2,     /* one lost packet proves nothing */
    CLIENT_TRIES_MIN = 3, /* more than a scanner makes */
    CLIENT_SHARE = 5,     /* clients fail for reasons of their own, so one in five must fail */
    EDGES_ENDPOINT = 30   /* shared among the nodes, so that a finding fits into a report */
};

/* The connections that count as evidence, of either probes or clients. */
struct counted {
    bool is_of_clients;
    unsigned fates[PATH_NODES_MAX][FATES];
    unsigned lost;    /* before they reached a node */
    bool is_unplaced; /* or on a node that did not capture them */
    unsigned passed, failed;
};

static unsigned minus(unsigned a, unsigned b)
{
    return a > b ? a - b : 0;
}

static unsigned failures_in(const uint16_t fates[FATES])
{
    unsigned sum = 0;

    for (int f = FATE_PASSED + 1; f < FATES; f++)
        sum += fates[f];
    return sum;
}

static unsigned probes_seen(const struct node_evidence *n)
{
    const uint16_t *p = n->summary.probes;

    return failures_in(p) + p[FATE_PASSED] + p[FATE_UNKNOWN];
}

static struct probe_tally all_probes(const struct path_evidence *e)
{
    struct probe_tally sum = e->front;

    for (size_t i = 0; i < e->node_count; i++) {
        sum.passed += e->nodes[i].direct.passed;
        sum.failed += e->nodes[i].direct.failed;
    }
    return sum;
}

/* --- what counts --- */

static void count(struct counted *c, size_t node, enum fate fate, unsigned connections)
{
    c->fates[node][fate] = connections;
    *(fate == FATE_PASSED ? &c->passed : &c->failed) += connections;
}

/* A policy may block only the probes, and replies to other nodes may take a tunnel. So beside
 * evidence of success, a failure counts only if clients would meet it too. */
static bool counts_for_probes(const struct path_evidence *e, const struct node_evidence *n,
                              enum fate fate)
{
    const struct capture_summary *s = &n->summary;

    if (n->is_prober || (e->is_bgp && !s->is_next_hop))
        return false;
    if (fate == FATE_PASSED)
        return true;
    if (e->front.failed + n->direct.failed == 0 || (s->has_dsr && !path_is_balanced(e)))
        return false;
    if (s->probes[FATE_PASSED] > 0)
        return true;
    if (s->clients[FATE_PASSED] > failures_in(s->clients))
        return false;
    return (fate != FATE_REPLY_DROPPED && fate != FATE_REPLY_LOST) || all_probes(e).passed == 0;
}

/* Counts the failed probes that no node saw. They were lost in the network if all nodes could see
 * all probes. Otherwise they count only if some capture rules out direct server return. */
static void count_unseen(struct counted *c, const struct path_evidence *e)
{
    unsigned seen = 0;
    bool has_dsr = false;

    c->lost = e->front.failed;
    for (size_t i = 0; i < e->node_count; i++) {
        const struct node_evidence *n = &e->nodes[i];

        c->is_unplaced |= !n->has_summary || n->summary.is_partial;
        has_dsr |= n->summary.has_dsr;
        seen += n->is_prober ? 0 : probes_seen(n);
        c->lost = minus(c->lost, minus(probes_seen(n) - n->summary.probes[FATE_PASSED],
                                       n->is_prober ? e->front.returned : n->direct.failed));
    }
    c->is_unplaced |= e->node_count == 0 || e->has_more_nodes || seen < all_probes(e).passed;
    if (c->is_unplaced && (seen == 0 || has_dsr))
        c->lost = 0;
    if (c->is_unplaced && e->may_refuse)
        c->lost = minus(c->lost, e->front.refused);
    c->failed = c->lost;
}

static struct counted count_probes(const struct path_evidence *e)
{
    struct counted c = {0};

    count_unseen(&c, e);
    for (size_t i = 0; i < e->node_count; i++) {
        for (enum fate f = FATE_PASSED; (int)f < FATES; f++) {
            if (counts_for_probes(e, &e->nodes[i], f))
                count(&c, i, f, e->nodes[i].summary.probes[f]);
        }
    }
    return c;
}

static struct counted count_clients(const struct path_evidence *e)
{
    struct counted c = {.is_of_clients = true};
    bool drops_on_purpose = false;

    for (size_t i = 0; i < e->node_count; i++)
        drops_on_purpose |= e->is_restricted && e->nodes[i].summary.clients[FATE_PASSED] > 0;
    for (size_t i = 0; i < e->node_count; i++) {
        for (enum fate f = FATE_PASSED; (int)f < FATES; f++) {
            if (f != FATE_DROPPED || !drops_on_purpose)
                count(&c, i, f, e->nodes[i].summary.clients[f]);
        }
    }
    return c;
}

/* One client must have failed repeatedly, which SYNs with random forged sources do not. */
static bool do_clients_fail(const struct path_evidence *e, const struct counted *c)
{
    unsigned worst = 0;

    for (size_t i = 0; i < e->node_count; i++) {
        unsigned failures = 0;

        for (size_t k = 0; k < e->node_count; k++) {
            if (ip_eq(e->nodes[i].summary.client, e->nodes[k].summary.client))
                failures += e->nodes[k].summary.client_failures;
        }
        worst = failures > worst ? failures : worst;
    }
    return worst >= CLIENT_TRIES_MIN && c->failed > 0 &&
           c->failed * CLIENT_SHARE >= c->passed + c->failed;
}

/* --- the broken hop --- */

static bool is_unreached(const struct path_evidence *e, const struct node_evidence *n)
{
    return !e->is_bgp ||
           (n->summary.is_next_hop && probes_seen(n) <= n->direct.passed + n->direct.failed);
}

static struct broken_hop find_broken(const struct path_evidence *e, const struct counted *c)
{
    struct broken_hop hop = {.is_of_clients = c->is_of_clients, .is_unplaced = c->is_unplaced};
    unsigned most = c->lost;

    for (size_t i = 0; i < e->node_count; i++) {
        for (enum fate f = FATE_DROPPED; (int)f < FATES; f++) {
            if (c->fates[i][f] <= most)
                continue;
            most = c->fates[i][f];
            hop.node = &e->nodes[i];
            hop.fate = f;
        }
    }
    for (size_t i = 0; i < e->node_count; i++) {
        const struct node_evidence *n = &e->nodes[i];
        bool may_lose =
            c->is_unplaced ? !n->has_summary || n->summary.is_partial : is_unreached(e, n);

        if (hop.node == NULL ? may_lose : n != hop.node && c->fates[i][hop.fate] > 0)
            hop.others[hop.other_count++] = n->name;
    }
    return hop;
}

/* Would a client fail there too? With the policy Cluster, the Pod sees the same source IP. A node's
 * refusal is left to the routine probes, unless they excuse it. */
static bool is_independent_of_source(const struct path_evidence *e, const struct broken_hop *hop)
{
    return hop->node != NULL && ((hop->fate == FATE_UNTRANSLATED && !path_is_balanced(e)) ||
                                 hop->fate == FATE_ENDPOINT_REFUSED ||
                                 (hop->fate == FATE_NODE_REFUSED && e->may_refuse) ||
                                 (hop->fate == FATE_ENDPOINT_SILENT && !e->target.keeps_source));
}

/* --- the finding --- */

static size_t add_node_edges(struct path_edge *edges, const struct path_evidence *e, size_t node,
                             const struct counted *c)
{
    const struct node_evidence *n = &e->nodes[node];
    const unsigned *f = c->fates[node];
    const unsigned routed_away = path_is_balanced(e) ? 0 : f[FATE_UNTRANSLATED];
    unsigned arrived = 0, lost = is_unreached(e, n) && !c->is_unplaced ? c->lost : 0;
    size_t len = 0;

    for (int i = 0; i < FATES; i++)
        arrived += f[i];
    if (lost > 0 && e->is_bgp)
        edges[len++] = (struct path_edge){.hop = HOP_NETWORK, .node = n->name, .tried = lost};
    else if (arrived + lost > 0)
        edges[len++] = (struct path_edge){.hop = HOP_NETWORK,
                                          .node = n->name,
                                          .tried = arrived + lost,
                                          .passed = arrived - f[FATE_REPLY_LOST] - f[FATE_STALLED]};
    if (arrived == 0 && e->excused == 0)
        return len;
    if (arrived > 0)
        edges[len++] = (struct path_edge){.hop = HOP_PROXY,
                                          .node = n->name,
                                          .tried = arrived,
                                          .passed = arrived - f[FATE_DROPPED] - routed_away -
                                                    f[FATE_NODE_REFUSED] - f[FATE_REPLY_DROPPED]};
    for (size_t i = 0; i < n->summary.endpoint_count && i < EDGES_ENDPOINT / e->node_count; i++) {
        const struct endpoint_tally *t = &n->summary.endpoints[i];

        edges[len++] =
            (struct path_edge){HOP_ENDPOINT, n->name, t->ip, t->port, t->tried, t->passed};
    }
    return len;
}

static void add_edges(struct finding *f, const struct path_evidence *e, const struct counted *c,
                      struct arena *a)
{
    struct path_edge edges[2 * PATH_NODES_MAX + EDGES_ENDPOINT], *copy;

    f->edge_count = 0;
    for (size_t i = 0; i < e->node_count; i++)
        f->edge_count += add_node_edges(&edges[f->edge_count], e, i, c);
    f->edges = copy = arena_calloc(a, f->edge_count, sizeof(*copy));
    for (size_t i = 0; i < f->edge_count; i++) {
        copy[i] = edges[i];
        copy[i].node = arena_strdup(a, edges[i].node);
    }
}

static void add_target(struct text *t, const struct capture_target *target)
{
    text_add(t, ip_format(target->ip).s);
    if (target->port_count == 1)
        text_printf(t, " port %u", target->ports[0]);
}

static void add_problem(struct text *t, const struct problem *p, const struct broken_hop *hop)
{
    const struct capture_summary *s = hop->node != NULL ? &hop->node->summary : NULL;

    if (s != NULL && s->endpoints_passing > 0 && s->endpoints_passing < s->endpoints_seen)
        text_printf(t, ". %u of %u tested endpoints respond", s->endpoints_passing,
                    s->endpoints_seen);
    if (s != NULL && hop->node->has_overdue && p->code == PROBLEM_POD_REFUSES)
        text_printf(t, ". %s " PATH_UNREADY_ADVICE, p->cause);
    else
        text_printf(t, ". %s %.*s", p->cause, (int)strlen(p->next) - 1, p->next);
    if (s != NULL && hop->other_count > 0) {
        text_add(t, ". The same happens on ");
        text_add_names(t, hop->others, hop->other_count);
    }
}

static void describe(struct finding *f, const struct path_evidence *e, const struct counted *c,
                     struct arena *a)
{
    const struct broken_hop hop = find_broken(e, c);
    CLEANUP(text_done) struct text t = {0};
    bool passes = f->cause == CAUSE_ACCEPTED;

    f->passed = c->passed;
    f->tried = c->passed + c->failed;
    text_printf(&t, "%u of %u %s connections to ", passes ? c->passed : c->failed, f->tried,
                c->is_of_clients ? "client" : "test");
    add_target(&t, &e->target);
    text_add(&t, passes ? " succeeded" : " failed");
    if (!passes && c->is_of_clients && hop.node != NULL)
        text_printf(&t, ", for example from %s", ip_format(hop.node->summary.client).s);
    if (!passes) {
        f->problem = path_problem(e, &hop, a);
        add_problem(&t, f->problem, &hop);
    }
    f->text = arena_strdup(a, text_str(&t));
    add_edges(f, e, c, a);
}

static enum cause failure_of(const struct path_evidence *e, const struct counted *c)
{
    enum fate fate = find_broken(e, c).fate;

    if (c->passed > 0)
        return CAUSE_DEGRADED;
    return fate == FATE_ENDPOINT_REFUSED || fate == FATE_NODE_REFUSED ? CAUSE_REFUSED
                                                                      : CAUSE_SILENT;
}

/* Sets the cause, and returns the evidence for it, or NULL. */
static const struct counted *choose(enum cause *ret, const struct path_evidence *e,
                                    struct counted *probes, const struct counted *clients)
{
    bool is_cut = e->front.passed == 0 && e->front.failed > 0;
    bool clients_fail = do_clients_fail(e, clients);
    const struct broken_hop hop = find_broken(e, probes);
    bool probes_fail = probes->failed >= (e->was_degraded ? 1 : FAILURES_MIN);

    if (is_cut && hop.node == NULL)
        probes->passed = 0; /* the router may only refuse to send packets back to the nodes */
    /* A refusal by a Pod shows as well as a success that the probes are not blocked. */
    if (probes_fail && (probes->passed + e->excused > 0 || is_independent_of_source(e, &hop) ||
                        (clients_fail && find_broken(e, clients).fate == hop.fate))) {
        *ret = clients->passed > 0 ? CAUSE_DEGRADED : failure_of(e, probes);
        return probes;
    }
    if (clients_fail) {
        bool may_be_policy =
            probes->passed > 0 && find_broken(e, clients).fate < FATE_REPLY_DROPPED;

        *ret = may_be_policy ? CAUSE_DEGRADED : failure_of(e, clients);
        return clients;
    }
    if (is_cut) {
        *ret = clients->passed > 0 ? CAUSE_NEVER_ANSWERED : CAUSE_NOT_PROBED;
        return clients->passed == 0 && probes_fail ? probes : NULL;
    }
    /* A few lucky clients do not make up for probes that could not be sent. */
    if (e->target.prober.family != IP_NONE && all_probes(e).passed + e->front.returned == 0) {
        *ret = CAUSE_NOT_PROBED;
        return NULL;
    }
    *ret = probes->passed + clients->passed > 0 ? CAUSE_ACCEPTED : CAUSE_NOT_PROBED;
    if (*ret == CAUSE_NOT_PROBED)
        return NULL;
    return probes->passed > 0 ? probes : clients;
}

/* Without a capture, as beside MetalLB's speakers, the loss is known but its place is not. */
static void judge_without_capture(struct finding *f, const struct path_evidence *e, struct arena *a)
{
    for (size_t i = 0; i < e->node_count; i++) {
        if (probes_seen(&e->nodes[i]) > 0 && !e->nodes[i].is_prober)
            return;
    }
    if (e->front.passed == 0 || e->front.failed < FAILURES_MIN)
        return;
    f->cause = CAUSE_NEVER_ANSWERED; /* direct server return looks the same */
    f->problem =
        PROBLEM(a, NOT_CAPTURED, arena_printf(a, "%u", e->front.failed),
                arena_printf(a, "%u", e->front.passed + e->front.failed), ip_format(f->ip).s);
}

/* Many routers do not send packets back into the subnet that they came from, hence the control. A
 * router that serves clients may only filter the probes. */
static void judge_gateway(struct finding *f, const struct path_evidence *e,
                          const struct gateway_evidence *g, struct arena *a)
{
    struct path_edge *edge;

    if (f->cause != CAUSE_ACCEPTED || f->clients_served + f->clients_waiting > 0 ||
        g->control.passed == 0 || g->service.passed + g->service.returned > 0 ||
        g->service.failed < FAILURES_MIN || (e->may_refuse && g->service.refused > 0))
        return;
    edge = arena_calloc(a, 1, sizeof(*edge));
    *edge = (struct path_edge){
        .hop = HOP_NETWORK, .node = arena_strdup(a, e->nodes[0].name), .tried = g->service.failed};
    *f = (struct finding){.ip = f->ip,
                          .port = f->port,
                          .cause = CAUSE_DEGRADED,
                          .tried = f->tried + edge->tried,
                          .passed = f->passed,
                          .edges = edge,
                          .edge_count = 1};
    f->problem = PROBLEM(a, LOST_AT_GATEWAY, ip_format(f->ip).s, ip_format(g->ip).s, edge->node,
                         f->ip.family == IP_V4 ? "ARP" : "neighbor");
    f->text = f->problem->text;
}

/* No probe of this test reaches the prober's own share, so their success says nothing about it. */
static void judge_own_share(struct finding *f, const struct path_evidence *e, struct arena *a)
{
    for (size_t i = 0; i < e->target_count && f->cause == CAUSE_ACCEPTED; i++) {
        if (!e->targets[i].is_known_to_fail)
            continue;
        f->cause = CAUSE_DEGRADED;
        f->tried = (unsigned)e->target_count + 1; /* as if each node had got one connection */
        f->passed = f->tried - 1;
        f->problem = PROBLEM(a, PASSED_ON, e->nodes[0].name, e->targets[i].name);
        f->text = f->problem->text;
    }
}

/* The edges show which endpoints have refused. */
static void judge_starting(struct path_verdict *v, const struct path_evidence *e,
                           const struct counted *probes, struct arena *a)
{
    struct finding *f = &v->finding;
    const unsigned refused = e->excused > 0 ? e->excused : e->front.refused;

    if (cause_outcome(f->cause) == OUTCOME_FAILS || refused == 0 ||
        (e->excused == 0 && (!e->may_refuse || probes->failed > 0)))
        return;
    f->cause = CAUSE_STARTING;
    f->passed = probes->passed;
    f->tried = f->passed + refused;
    f->problem =
        PROBLEM(a, PORT_REFUSES, ip_format(f->ip).s, arena_printf(a, "%u", e->target.ports[0]));
    f->text = arena_printf(a, "%u of %u connections to %s were refused while a Pod is not ready",
                           refused, f->tried, ip_format(f->ip).s);
    add_edges(f, e, probes, a);
}

struct path_verdict path_judge(const struct path_evidence *e, struct arena *a)
{
    struct path_verdict v = {
        .finding = {.ip = e->target.ip,
                    .port = e->target.port_count == 1 ? e->target.ports[0] : 0,
                    .text = ""},
        .is_seen_by_probes = e->front.passed == 0 && e->front.failed > 0,
    };
    struct counted probes = count_probes(e), clients = count_clients(e);
    const struct counted *evidence = choose(&v.finding.cause, e, &probes, &clients);

    v.do_clients_fail = do_clients_fail(e, &clients);
    if (evidence != NULL)
        describe(&v.finding, e, evidence, a);
    else if (v.finding.cause == CAUSE_NEVER_ANSWERED)
        v.finding.problem = PROBLEM(a, PROBES_BLOCKED, ip_format(e->target.ip).s,
                                    arena_printf(a, "%u", clients.passed),
                                    arena_printf(a, "%u", clients.passed + clients.failed));
    else
        judge_without_capture(&v.finding, e, a);
    if (evidence == NULL && v.finding.problem != NULL)
        v.finding.text = v.finding.problem->text;
    if (v.finding.cause == CAUSE_DEGRADED && v.finding.passed == 0) {
        v.finding.passed = probes.passed + clients.passed; /* the other kind of connection */
        v.finding.tried += v.finding.passed;
    }
    for (size_t i = 0; i < e->node_count; i++) {
        v.finding.clients_served += e->nodes[i].summary.clients_served;
        v.finding.clients_waiting += e->nodes[i].summary.clients_waiting;
    }
    for (size_t i = 0; i < PATH_GATEWAYS; i++)
        judge_gateway(&v.finding, e, &e->gateways[i], a);
    judge_own_share(&v.finding, e, a);
    judge_starting(&v, e, &probes, a);
    return v;
}
