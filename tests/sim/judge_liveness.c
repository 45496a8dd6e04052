/* SPDX-License-Identifier: Apache-2.0 */
/* The rules L1 to L4 of bounds.h: limits that hold while other rules have an excuse. */
#include "judge_holds.h"
#include "judge_int.h"

#include "base/text.h"
#include "cluster.h"
#include "faults.h"
#include "proxy.h"
#include "router.h"
#include "verdict.h"

#include <openssl/sha.h>
#include <string.h>

struct watched {
    unsigned cached;     /* the node in the client's cache at the last look */
    unsigned keeper;     /* the same at the last step */
    int64_t answered_at; /* the last time that `cached` announced it */
    int64_t stale_since[PROTOCOLS], stuck_since[PROTOCOLS], isolated_since, dead_best_since;
};

static struct {
    struct watched all[ADDRESSES_MAX];
    int64_t step_at;
    unsigned keepers;  /* nodes that must keep their IPs until the next step */
    unsigned primary;  /* a node that must not lose one to a node without a serving Pod */
    unsigned replaced; /* nodes whose speakers have used some of the time for restarts */
} state;

static void fail(const char *rule, const struct address *a, unsigned nodes, const char *what)
{
    verdict_fail(rule, "%s: %s %s", ip_format(a->ip).s, nodes_format(nodes).s, what);
}

static int64_t calm_for(void)
{
    return clock_now() - later_of(state.step_at, faults_end());
}

static unsigned all_nodes(void)
{
    return NODE_BIT(cluster_shape()->nodes) - 1;
}

static unsigned cached_node(const struct address *a)
{
    return a->neighbour >= 0 ? NODE_BIT(a->neighbour) : 0;
}

/* --- L1: a single fault moves only what it must --- */

static unsigned keepers_in(const struct step *s)
{
    int node = s->target[0] == 'n' ? index_of_name(s->target, cluster_shape()->nodes) : -1;
    const char *how = step_text(s, "how");
    bool is_stop = str_eq(s->verb, "stop");
    bool is_full_cut = str_eq(s->verb, "cut") && step_nodes(s, "from") == 0 &&
                       step_choice(s, "way", "both|out|in") == 0;
    bool is_stall = is_stop && (str_eq(how, "pause") || str_eq(how, "kill"));
    bool is_silence = str_eq(how, "freeze") || (str_eq(s->verb, "unplug") && str_eq(how, "silent"));

    if (node < 0 || cluster_shape()->fast == FAST_FIXED)
        return 0;
    if ((is_stall || (is_silence && cluster_shape()->no_forwarding)) &&
        MS(step_number(s, "for", 1000)) <= STALL_NS)
        return all_nodes();
    return is_stop || is_full_cut || str_eq(s->verb, "unplug") ? all_nodes() & ~NODE_BIT(node) : 0;
}

void liveness_on_step(const struct circumstances *c, const struct step *s)
{
    bool is_quiet = calm_for() >= QUIET_NS && c->healthy == all_nodes() && c->is_configured &&
                    (c->doubted | c->bad_proxies) == 0 && c->busy_at < clock_now() - CAUSE_NS;

    state.keepers = is_quiet ? keepers_in(s) : 0;
    state.primary = 0;
    if (str_eq(s->verb, "stop") && s->target[0] == 'n' &&
        step_choice(s, "how", "term|kill|pause|crash|freeze") == 0) {
        const unsigned node = NODE_BIT(index_of_name(s->target, cluster_shape()->nodes));

        if (is_quiet && (state.replaced & node) == 0 &&
            MS(step_number(s, "for", 1000)) <= RESTART_NS - START_NS)
            state.primary = node;
        state.replaced |= node;
    }
    state.step_at = clock_now();
    for (size_t i = 0; i < wire_count(); i++)
        state.all[i].keeper = state.all[i].cached;
}

/* --- L2: the node with the IP forwards --- */

static void check_move(const struct circumstances *c, const struct address *a,
                       const struct served *s)
{
    unsigned from = state.all[a->index].cached, to = a->claimed & ~from;
    bool must_keep = (from & state.keepers & state.all[a->index].keeper) != 0;
    const int64_t answered_at = state.all[a->index].answered_at;

    state.all[a->index].answered_at =
        (cached_node(a) & a->nodes[LAYER2]) != 0 ? clock_now() : answered_at;
    state.all[a->index].cached =
        s->objects->serving != 0 && (from | a->claimed) != 0 ? cached_node(a) : 0;
    if (to == 0 || (from & s->objects->allowed[LAYER2] & s->objects->ready) == 0)
        return;
    if ((from & state.primary & state.all[a->index].keeper & s->grades.serving) != 0 &&
        (to & s->grades.serving) == 0)
        fail("L1-primary", a, to, "takes it without a serving Pod while a speaker restarts");
    if (must_keep && state.keepers == all_nodes())
        fail("L1-stall", a, from, "loses it because a speaker was down for a moment");
    else if (must_keep && !s->is_several)
        fail("L1-bystander", a, from, "loses it because of a fault of another node");
    if (!proxy_forwards(__builtin_ctz(to)) && proxy_is_healthy(__builtin_ctz(from)) &&
        (from & c->healthy & ~c->doubted & ~c->bad_proxies) != 0 && c->behind == 0 &&
        clock_now() > c->split_until + AFTER_SPLIT_NS && !s->is_unclear &&
        clock_now() < c->returned_at + STUCK_NS && clock_now() < answered_at + FAILOVER_NS)
        fail("L2-no-proxy", a, to, "takes it from a working node before its proxy has started");
}

/* The largest number of these nodes that one of them can talk to, including itself. */
static int largest_group(unsigned nodes)
{
    int largest = 0;

    for (int n = 0; n < cluster_shape()->nodes; n++) {
        int size = 0;

        for (int m = 0; (nodes & NODE_BIT(n)) != 0 && m < cluster_shape()->nodes; m++)
            size +=
                (nodes & NODE_BIT(m)) != 0 &&
                (m == n || (network_host(n)->cut_to[m] == 0 && network_host(m)->cut_to[n] == 0));
        largest = size > largest ? size : largest;
    }
    return largest;
}

static void check_isolated(const struct circumstances *c, const struct address *a,
                           const struct served *s)
{
    struct watched *w = &state.all[a->index];
    unsigned isolated = 0, connected = 0;

    for (int n = 0; network_topology()->is_separate && n < cluster_shape()->nodes; n++)
        *(network_is_in_cluster(n) ? &connected : &isolated) |=
            NODE_BIT(n) & c->running & ~c->filtered;
    /* Exactly half of the nodes are enough if they reach the API server. */
    if ((isolated & a->nodes[LAYER2]) == 0 || (connected & s->able[LAYER2] & ~c->behind) == 0 ||
        2 * largest_group(connected) + ((connected & c->behind) == 0) <= cluster_shape()->nodes ||
        s->is_unclear)
        w->isolated_since = clock_now();
    if (clock_now() - w->isolated_since > STUCK_NS)
        fail("L2-isolated", a, isolated & a->nodes[LAYER2],
             "still answers without the cluster network");
}

static void check_dead_best(const struct circumstances *c, const struct address *a)
{
    struct watched *w = &state.all[a->index];
    unsigned live = a->nodes[BGP] & c->attached & c->running & ~router_late_nodes();
    unsigned dead = a->nodes[BGP] & ~c->attached;

    /* Until its proxy has started, a node drops the traffic just as the dead one does. */
    for (int n = 0; n < cluster_shape()->nodes; n++)
        live &= proxy_forwards(n) ? ~0U : ~NODE_BIT(n);
    if (live == 0 || (live & ~a->with_med) != 0 || (dead & ~a->with_med) == 0)
        w->dead_best_since = clock_now();
    if (clock_now() - w->dead_best_since > DEAD_BEST_NS)
        fail("L2-dead-best", a, dead & ~a->with_med,
             "is dead, and has a better MED than every live node");
}

/* --- L3: no excuse for a gap lasts --- */

static void check_gap(const struct circumstances *c, const struct address *a,
                      const struct served *s, enum protocol p)
{
    struct watched *w = &state.all[a->index];
    unsigned informed = s->able[p] & ~c->behind & ~(p == BGP ? router_late_nodes() : 0);
    int64_t now = clock_now();

    if ((a->nodes[p] & c->attached) != 0 || informed == 0 || s->is_unclear)
        w->stuck_since[p] = w->stale_since[p] = now;
    if (now < c->split_until + AFTER_SPLIT_NS || c->unnoticed != 0)
        w->stale_since[p] = now;
    if (now - w->stale_since[p] > STALE_NS || now - w->stuck_since[p] > STUCK_NS)
        verdict_fail(now - w->stale_since[p] > STALE_NS ? "L3-stale" : "L3-stuck",
                     "%s by %s: %s could announce it, and no node does", ip_format(a->ip).s,
                     protocol_name(p), nodes_format(informed).s);
}

/* --- L4: after a calm period, the cluster is as good as a new one --- */

/* MetalLB's election, computed without the code under test. */
static unsigned elected(unsigned candidates, struct ip ip)
{
    uint8_t best[SHA256_DIGEST_LENGTH] = {0}, hash[SHA256_DIGEST_LENGTH];
    unsigned winner = 0;

    for (; candidates != 0; candidates &= candidates - 1) {
        CLEANUP(xfreep)
        char *text = xasprintf("%s#%s", host_name(__builtin_ctz(candidates)), ip_format(ip).s);

        (void)SHA256((const uint8_t *)text, strlen(text), hash);
        if (winner == 0 || memcmp(hash, best, sizeof(best)) < 0) {
            memcpy(best, hash, sizeof(best));
            winner = candidates & -candidates;
        }
    }
    return winner;
}

static unsigned prefer(unsigned candidates, unsigned better)
{
    return (candidates & better) != 0 ? candidates & better : candidates;
}

/* Serving Pods come first, then a drain counts, and only then a starting neighbor. */
static void check_grades(const struct address *a, const struct served *s)
{
    const unsigned owners = a->nodes[LAYER2];
    const unsigned serving =
        prefer(s->objects->allowed[LAYER2] & s->grades.serving, s->grades.healthy);
    const unsigned undrained = prefer(serving, ~facts()->draining);
    const unsigned best = prefer(undrained, ~s->grades.mixed);

    if (serving == 0)
        return;
    if ((owners & best) == 0)
        fail((owners & serving) != 0 && (owners & undrained) == 0 ? "L4-drained" : "L4-unready", a,
             owners, "answers, and another allowed node is better");
    if (s->hashed.family != IP_NONE && owners != elected(best, s->hashed))
        fail("L4-misplaced", a, owners, "answers, and the hash prefers another serving Pod");
}

static void check_calm(const struct circumstances *c, const struct address *a,
                       const struct served *s)
{
    const struct client_objects *o = s->objects;
    unsigned owners = a->nodes[LAYER2], candidates = o->allowed[LAYER2];
    unsigned routers = o->allowed[BGP] & ~facts()->drained;
    unsigned preferred = candidates & ~facts()->draining;

    if (candidates != 0 && (__builtin_popcount(owners) != 1 || (owners & candidates) == 0))
        fail("L4-unserved", a, owners, "answers, instead of one allowed node");
    if (candidates != 0 && a->neighbour >= 0 && cached_node(a) != owners)
        fail("L4-misled", a, owners, "answers, and the client's cache has another node");
    if (routers != 0 && (a->nodes[BGP] & o->allowed[BGP]) == 0)
        fail("L4-unrouted", a, routers, "could send a route, and no node has");
    if (candidates != 0 && s->hashed.family != IP_NONE && o->ready == o->serving &&
        s->grades.mixed == 0 && c->doubted == 0 &&
        owners != elected(preferred != 0 ? preferred : candidates, s->hashed))
        fail("L4-misplaced", a, owners, "answers, and a new cluster would elect another node");
    if (c->doubted == 0)
        check_grades(a, s);
    sharing_check_calm(a, c->doubted == 0 ? preferred : 0);
}

void liveness_look(const struct circumstances *c, const struct address *a, const struct served *s)
{
    struct watched *w = &state.all[a->index];

    if (w->isolated_since == 0) {
        int64_t now = clock_now();

        *w = (struct watched){.stale_since = {now, now},
                              .stuck_since = {now, now},
                              .isolated_since = now,
                              .dead_best_since = now};
    }
    check_move(c, a, s);
    check_isolated(c, a, s);
    check_dead_best(c, a);
    check_gap(c, a, s, LAYER2);
    check_gap(c, a, s, BGP);
    if (calm_for() > CALM_NS && c->is_configured && !holds_may_delay(a))
        check_calm(c, a, s);
}
