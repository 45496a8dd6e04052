/* SPDX-License-Identifier: Apache-2.0 */
#include "judge_holds.h"

#include "base/text.h"
#include "cluster.h"
#include "forwarding.h"
#include "router.h"
#include "strangers.h"
#include "verdict.h"

struct record {
    unsigned services;
    unsigned seen[PROTOCOLS]; /* the nodes that announced it at the last look */
    int64_t unassigned_at;    /* the last time that no Service had it */
    int64_t given_at;         /* the last time that a Service got it */
    int64_t answered_at;      /* the last time that a node did */
    int64_t unchecked_at;     /* the last time that its pool asked for no hold */
    int64_t unable_at;        /* the last time that no node could answer for it */
    int64_t old_at;           /* the last time that a Service had it, and it was not new */
    int64_t silent_at;        /* the last time that no healthy node answered for it */
    int64_t disturbed_at;     /* the last time that the nodes may have disagreed */
    int64_t known_at;         /* the last time that all nodes must have known of its announcement */
    int64_t deaf_at;          /* the last time that any node was */
    int64_t delayed_until;
    bool is_known, may_give_way;
};

static struct record records[ADDRESSES_MAX];

static unsigned services_with(struct ip ip)
{
    unsigned services = 0;

    for (int i = 0; i < SERVICES; i++)
        services |= service_has(&facts()->services[i], ip) ? 1U << i : 0;
    return services;
}

static bool is_checked(struct ip ip)
{
    const int pool = pool_of_address(ip);
    const char *in_use =
        pool >= 0 ? json_annotation(facts()->pools[pool].object->json, ANNOTATION_IN_USE) : "";

    return in_use == NULL || str_eq(in_use, "hold");
}

static int64_t oldest_view(const struct circumstances *c)
{
    int64_t from = clock_now();

    for (int n = 0; n < cluster_shape()->nodes; n++)
        from = earlier_of(from, c->nodes[n].view_from);
    return from;
}

/* Such a node keeps a hold, and takes each host that answers for a node. */
static bool may_be_isolated(const struct circumstances *c)
{
    return 2 * __builtin_popcount(c->healthy) <= cluster_shape()->nodes ||
           clock_now() < c->split_until + AFTER_SPLIT_NS;
}

/* --- H1 --- */

static void check_answers(const struct address *a, const struct record *r)
{
    const unsigned nodes = a->nodes[LAYER2] & ~r->seen[LAYER2] & ~network_topology()->remote;

    if (nodes != 0)
        verdict_fail("H1-taken", "%s: %s answers, and another host has it", ip_format(a->ip).s,
                     nodes_format(nodes).s);
}

static void check_routes(const struct circumstances *c, const struct address *a,
                         const struct record *r)
{
    const bool is_late = clock_now() > r->unable_at + UNROUTE_NS && c->behind == 0 &&
                         r->disturbed_at < clock_now() - UNROUTE_NS;
    const unsigned routes =
        a->nodes[BGP] & c->running & ~router_late_nodes() & (is_late ? ~0U : ~r->seen[BGP]);

    if (routes != 0 && r->unable_at <= r->unassigned_at ? r->disturbed_at < r->unassigned_at
                                                        : routes != 0 && is_late)
        verdict_fail("H1-routed", "%s: %s has sent a route, and another host has it",
                     ip_format(a->ip).s, nodes_format(routes).s);
}

static bool is_guarded(const struct circumstances *c, const struct record *r,
                       struct stranger_claim claim)
{
    /* A node in another subnet may have announced it, which no client sees. */
    if (network_topology()->remote != 0 &&
        later_of(r->unable_at, r->disturbed_at) >= r->unassigned_at)
        return false;
    return r->services != 0 && claim.owned_since <= r->unassigned_at &&
           later_of(later_of(r->answered_at, r->unchecked_at), r->deaf_at) < r->unassigned_at &&
           r->old_at < oldest_view(c);
}

/* --- the past of an IP --- */

/* Whether the node hears no host, and cannot tell that from the absence of the other nodes. */
static bool is_deaf(int node, const struct record *r)
{
    const struct host *h = network_host(node);
    const bool notices = cluster_shape()->fast != FAST_OFF &&
                         !forwarding_was_off(clock_now() - SPREAD_NS) &&
                         clock_now() > r->unable_at + KNOWN_NS;

    return h->frames_lost > 0 || (h->unplugged > 0 && !notices);
}

static void note(const struct circumstances *c, struct record *r, struct ip ip, unsigned allowed)
{
    const unsigned services = services_with(ip);
    const int64_t now = clock_now();

    r->unassigned_at = services == 0 || r->services == 0 ? now : r->unassigned_at;
    r->given_at = (services & ~r->services) != 0 ? now : r->given_at;
    r->old_at = r->services != 0 && r->answered_at >= r->given_at ? now : r->old_at;
    r->unchecked_at = is_checked(ip) && c->is_configured ? r->unchecked_at : now;
    r->unable_at = (allowed & c->healthy) == 0 ? now : r->unable_at;
    r->disturbed_at =
        may_be_isolated(c) || (c->unnoticed | c->starting | c->leaving | c->behind) != 0
            ? now
            : r->disturbed_at;
    r->services = services;
    for (int n = 0; n < cluster_shape()->nodes; n++)
        r->deaf_at = is_deaf(n, r) ? now : r->deaf_at;
}

void holds_look(const struct circumstances *c, const struct address *a, unsigned allowed)
{
    const struct stranger_claim claim = strangers_claim(a->ip);
    const int64_t now = clock_now();
    struct record *r = &records[a->index];
    bool may_be_new;

    if (!r->is_known)
        *r = (struct record){.is_known = true,
                             .answered_at = LONG_AGO,
                             .unchecked_at = LONG_AGO,
                             .old_at = LONG_AGO};
    note(c, r, a->ip, allowed);
    if (is_guarded(c, r, claim)) {
        verdict_get()->looks_held++;
        check_answers(a, r);
        check_routes(c, a, r);
    }
    r->answered_at = (a->nodes[LAYER2] | r->seen[LAYER2]) != 0 ? now : r->answered_at;
    r->silent_at = (a->nodes[LAYER2] & c->healthy) == 0 ? now : r->silent_at;
    if (now > later_of(later_of(r->silent_at, r->disturbed_at), r->given_at) + KNOWN_NS)
        r->known_at = now;
    may_be_new = r->known_at < r->given_at;
    if (may_be_isolated(c) && may_be_new && claim.answered_at >= r->given_at)
        r->delayed_until = now + HOLD_END_NS;
    if (may_be_new || may_be_isolated(c))
        r->delayed_until = later_of(r->delayed_until, claim.answered_at + HOLD_END_NS);
    if (may_be_new && strangers_proxy_changes(r->given_at, r->given_at + CHECK_NS))
        r->delayed_until = later_of(r->delayed_until, r->given_at + RETEST_NS + HOLD_END_NS);
    if (may_be_isolated(c))
        r->delayed_until = later_of(r->delayed_until, claim.routed_at + HOLD_END_NS);
    r->may_give_way = now < r->delayed_until || (claim.is_proxied && may_be_isolated(c));
    r->seen[LAYER2] = a->nodes[LAYER2];
    r->seen[BGP] = a->nodes[BGP];
}

bool holds_may_delay(const struct address *a)
{
    return clock_now() < records[a->index].delayed_until;
}

bool holds_may_end(const struct address *a)
{
    return records[a->index].may_give_way;
}
