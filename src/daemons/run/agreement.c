/* SPDX-License-Identifier: Apache-2.0 */
#include "run/agreement.h"

#include "base/map.h"
#include "base/text.h"
#include "run/absent.h"

#include <stdlib.h>

/* The lowest stamp that is still above that of a late host. */
enum { EARLY_STAMP = 1 };

/* A holding that one or more hosts have. */
struct bid {
    struct holding h;
    uint32_t revision; /* the highest of those hosts */
    bool is_in_force;  /* on some host */
    /* It keeps other Services from its IPs, but its own Service gets another bid. */
    bool is_refused;
    enum { BID_LOST, BID_CONTESTED, BID_WON } outcome;
};

struct bids {
    struct bid *items;
    size_t count;
};

static int by_stamp(const struct bid *x, const struct bid *y)
{
    return (x->h.stamp < y->h.stamp) - (x->h.stamp > y->h.stamp);
}

/* The order of agreement.h. */
static int by_rank(const void *a, const void *b)
{
    const struct bid *x = *(const struct bid *const *)a, *y = *(const struct bid *const *)b;

    if (x->h.is_announced != y->h.is_announced)
        return x->h.is_announced ? -1 : 1;
    return x->h.stamp != y->h.stamp ? by_stamp(x, y) : holding_cmp(&x->h, &y->h);
}

/* The order of hosts that start together. All their first IPs have the same stamp. */
static int by_state(const void *a, const void *b)
{
    const struct bid *x = *(const struct bid *const *)a, *y = *(const struct bid *const *)b;

    if (x->h.stamp != y->h.stamp)
        return by_stamp(x, y);
    if (x->h.is_announced == y->h.is_announced && x->revision != y->revision)
        return x->revision > y->revision ? -1 : 1;
    return by_rank(a, b);
}

static int by_holding(const void *x, const void *y)
{
    return holding_cmp(&((const struct bid *)x)->h, &((const struct bid *)y)->h);
}

/* The own holdings follow those of the peers. */
static const struct host_holdings *host_at(const struct agreement_question *q, size_t i)
{
    return i < q->peer_count ? &q->peers[i] : &q->own;
}

static bool is_late(const struct host_holdings *host, const struct agreement *reached)
{
    return reached->age_ns - host->age_ns > AGREEMENT_TOGETHER_NS;
}

/* --- collecting the bids --- */

static void add_bids(struct bids *all, const struct agreement_question *q,
                     const struct agreement *reached, const struct host_holdings *host,
                     const struct holdings *list)
{
    const bool is_own = host == &q->own;

    for (size_t i = 0; i < list->count; i++) {
        struct bid b = {.h = list->items[i],
                        .revision = host->revision,
                        .is_in_force = list == &host->assigned && (q->is_running || !is_own)};

        if (is_late(host, reached))
            b.h.stamp = 0;
        /* A late peer soon sends what remains of its holdings after it has heard of ours. */
        if (!is_own && is_late(host, reached) && !b.h.is_announced)
            continue;
        b.is_refused = !is_own && holdings_find(&q->refused, b.h.service) != NULL;
        all->items[all->count++] = b;
    }
}

/* Equal holdings of several hosts become one bid, with the best of their ranks. */
static void combine_bids(struct bids *all)
{
    size_t count = 0;

    qsort(all->items, all->count, sizeof(*all->items), by_holding);
    for (const struct bid *b = all->items; b < all->items + all->count; b++) {
        struct bid *same = count > 0 ? &all->items[count - 1] : NULL;

        if (same == NULL || holding_cmp(&same->h, &b->h) != 0) {
            all->items[count++] = *b;
            continue;
        }
        same->h.stamp = b->h.stamp > same->h.stamp ? b->h.stamp : same->h.stamp;
        same->revision = b->revision > same->revision ? b->revision : same->revision;
        same->h.is_announced |= b->h.is_announced;
        same->h.is_fixed |= b->h.is_fixed;
        same->is_in_force |= b->is_in_force;
        same->is_refused &= b->is_refused;
    }
    all->count = count;
}

/* Sorted by holding_cmp. */
static struct bids bids_of(const struct agreement_question *q, const struct agreement *reached,
                           struct arena *a)
{
    struct bids all = {0};
    size_t room = 0;

    for (size_t i = 0; i <= q->peer_count; i++)
        room += host_at(q, i)->assigned.count + host_at(q, i)->absent.count;
    all.items = arena_calloc(a, room, sizeof(*all.items));
    for (size_t i = 0; i <= q->peer_count; i++) {
        add_bids(&all, q, reached, host_at(q, i), &host_at(q, i)->assigned);
        add_bids(&all, q, reached, host_at(q, i), &host_at(q, i)->absent);
    }
    if (all.count > 1)
        combine_bids(&all);
    return all;
}

/* --- awarding the IPs --- */

static bool host_has(const struct host_holdings *host, const struct bid *b)
{
    return holdings_match(&host->assigned, &b->h) != NULL ||
           (!b->is_in_force && holdings_match(&host->absent, &b->h) != NULL);
}

/* Two Services on one IP are no conflict if one host has both, because they then share the IP. */
static bool are_rivals(const struct agreement_question *q, const struct bid *x, const struct bid *y)
{
    if (str_eq(x->h.service, y->h.service))
        return false;
    for (size_t i = 0; i <= q->peer_count; i++) {
        if (host_has(host_at(q, i), x) && host_has(host_at(q, i), y))
            return false;
    }
    return true;
}

/* If a request or a pin is involved, the files that this host lacks may remove one of the rivals,
 * as when a Service is renamed. The loser then keeps its IP until a plan has both Services. */
static void judge_bid(struct bid *b, const struct map *winners, const struct agreement_question *q)
{
    b->outcome = BID_WON;
    for (size_t k = 0; k < b->h.count && b->outcome != BID_LOST; k++) {
        const struct ip_key key = ip_key(b->h.addrs[k]);
        const struct bid *winner = map_find(winners, &key, sizeof(key));

        if (winner != NULL && are_rivals(q, winner, b))
            b->outcome = b->h.is_fixed || winner->h.is_fixed ? BID_CONTESTED : BID_LOST;
    }
}

static void award(struct bids *all, const struct agreement_question *q, bool are_starting,
                  struct arena *a)
{
    CLEANUP(map_done) struct map served = {0}, winners = {0}; /* by Service, and by IP */
    struct bid **ordered = arena_calloc(a, all->count, sizeof(struct bid *));

    for (size_t i = 0; i < all->count; i++)
        ordered[i] = &all->items[i];
    if (all->count > 1)
        qsort(ordered, all->count, sizeof(struct bid *), are_starting ? by_state : by_rank);
    for (size_t i = 0; i < all->count; i++) {
        struct bid *b = ordered[i];

        if (map_find_str(&served, b->h.service) != NULL) {
            if (!b->is_in_force)
                continue;
            /* A host that cannot follow the Service goes on using these IPs. */
            b->is_refused = true;
        }
        judge_bid(b, &winners, q);
        if (b->outcome != BID_LOST && !b->is_refused)
            (void)map_put_str(&served, b->h.service, b); /* it is new */
        for (size_t k = 0; k < b->h.count && b->outcome == BID_WON; k++) {
            const struct ip_key key = ip_key(b->h.addrs[k]);

            if (map_find(&winners, &key, sizeof(key)) == NULL)
                (void)map_put(&winners, arena_memdup(a, &key, sizeof(key)), sizeof(key), b);
        }
    }
}

static void take_winners(struct agreement *reached, const struct bids *all, struct arena *a)
{
    struct holding *best = arena_calloc(a, all->count, sizeof(*best));
    struct holding *in_force = arena_calloc(a, all->count, sizeof(*in_force));

    for (const struct bid *b = all->items; b < all->items + all->count; b++) {
        if (b->outcome == BID_LOST || b->is_refused)
            continue;
        best[reached->best.count++] = b->h;
        if (b->outcome == BID_WON && b->is_in_force)
            in_force[reached->in_force.count++] = b->h;
    }
    reached->best.items = best;
    reached->in_force.items = in_force;
}

struct agreement agreement_reach(const struct agreement_question *q, struct arena *a)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct agreement reached = {0};
    struct bids all;

    for (size_t i = 0; i <= q->peer_count; i++) {
        const struct host_holdings *host = host_at(q, i);

        reached.age_ns = host->age_ns > reached.age_ns ? host->age_ns : reached.age_ns;
        reached.revision = host->revision > reached.revision ? host->revision : reached.revision;
    }
    all = bids_of(q, &reached, scratch);
    award(&all, q, reached.age_ns < AGREEMENT_TOGETHER_NS, scratch);
    take_winners(&reached, &all, a);
    return reached;
}

/* --- after the plan --- */

static bool refuse_unmet(struct agreement_question *q, const struct agreement *reached,
                         const struct holdings *planned, struct arena *a)
{
    const struct holdings *own = &q->own.assigned;
    struct holding *items = arena_calloc(a, own->count, sizeof(*items));
    struct holdings more = {.items = items};

    for (size_t i = 0; i < own->count; i++) {
        const struct holding *best = holdings_find(&reached->best, own->items[i].service);

        if (best != NULL && holding_cmp(best, &own->items[i]) != 0 &&
            holdings_match(planned, best) == NULL)
            items[more.count++] = own->items[i];
    }
    q->refused = holdings_union(&q->refused, &more, a);
    return more.count > 0;
}

/* The IPs of the peers' holdings that the plan lacks. Sorted. */
static struct ip_list ips_elsewhere(const struct agreement_question *q,
                                    const struct agreement *reached, const struct holdings *planned)
{
    struct ip_list all = {0};

    for (const struct host_holdings *p = q->peers; p < q->peers + q->peer_count; p++) {
        for (size_t i = 0; i < p->assigned.count && !is_late(p, reached); i++) {
            const struct holding *h = &p->assigned.items[i];

            for (size_t k = 0; k < h->count && holdings_match(planned, h) == NULL; k++)
                ip_list_add(&all, h->addrs[k]);
        }
    }
    ip_list_sort(&all);
    return all;
}

static bool withhold_taken(struct agreement_question *q, const struct agreement *reached,
                           const struct holdings *planned)
{
    CLEANUP(ip_list_done)
    struct ip_list elsewhere = ips_elsewhere(q, reached, planned), wanted = {0};
    bool is_taken = false;

    for (const struct holding *h = planned->items; h < planned->items + planned->count; h++) {
        for (size_t k = 0; k < h->count; k++) {
            if (!ip_list_has(&elsewhere, h->addrs[k]))
                continue;
            if (h->is_fixed)
                ip_list_add(&wanted, h->addrs[k]);
            else
                is_taken = true;
        }
    }
    ip_list_sort(&wanted);
    for (size_t i = 0; i < elsewhere.count && is_taken; i++) {
        if (!ip_list_has(&wanted, elsewhere.items[i]))
            ip_list_add(&q->withheld, elsewhere.items[i]);
    }
    return q->withheld.count > 0;
}

bool agreement_correct(struct agreement_question *q, const struct agreement *reached,
                       const struct holdings *planned, struct arena *a)
{
    return refuse_unmet(q, reached, planned, a) ||
           (q->withheld.count == 0 && withhold_taken(q, reached, planned));
}

static const struct holding *own_holding(const struct agreement_question *q, const char *service)
{
    const struct holding *h = holdings_find(&q->own.assigned, service);

    return h != NULL ? h : holdings_find(&q->own.absent, service);
}

/* Returns whether the plan has made a new holding, which gets the stamp `next`. */
static bool set_rank(struct holding *h, const struct agreement_question *q,
                     const struct agreement *reached, uint32_t next)
{
    const struct holding *best = holdings_find(&reached->best, h->service);
    const struct holding *before = own_holding(q, h->service);

    if (best != NULL && holding_cmp(best, h) == 0) {
        /* A holding that no peer contradicts must come before those of the next late host. */
        const bool is_accepted = holdings_find(&q->refused, h->service) == NULL;

        h->stamp = best->stamp == 0 && is_accepted ? EARLY_STAMP : best->stamp;
        h->is_announced = best->is_announced;
        return false;
    }
    /* A holding that has lost gets no stamp. Neither do IPs from files that contradict the
     * peers from the start, because such files may be outdated. */
    if (before != NULL && holding_cmp(before, h) == 0) {
        h->is_announced = before->is_announced;
        return false;
    }
    if (best != NULL && (before == NULL || holding_cmp(before, best) != 0))
        return false;
    /* A Service that the files have moved must come before its own earlier holding. */
    h->is_announced = best != NULL && best->is_announced;
    /* A free choice must not displace a saved state that is about to arrive. */
    const bool is_wanted = best != NULL || (q->is_running && h->is_fixed);

    h->stamp = is_wanted || reached->age_ns >= AGREEMENT_TOGETHER_NS ? next : EARLY_STAMP;
    return true;
}

/* A peer that sends no ranks takes over our holdings only if our revision is higher than its own.
 */
static bool must_overrule(const struct agreement_question *q, const struct agreement *reached)
{
    for (const struct host_holdings *p = q->peers; p < q->peers + q->peer_count; p++) {
        if (p->node != NULL || p->revision < reached->revision)
            continue;
        for (size_t i = 0; i < p->assigned.count; i++) {
            if (holdings_match(&reached->best, &p->assigned.items[i]) == NULL)
                return true;
        }
    }
    return false;
}

/* A late host takes the reservations of its peers, because they may have ended some of its own. */
static struct holdings awaited(const struct agreement_question *q, const struct agreement *reached,
                               struct arena *a)
{
    struct holding *items = arena_calloc(a, reached->best.count, sizeof(*items));
    size_t count = 0;

    for (size_t i = 0; i < reached->best.count; i++) {
        if (reached->best.items[i].stamp > 0 || !is_late(&q->own, reached))
            items[count++] = reached->best.items[i];
    }
    return (struct holdings){items, count};
}

struct host_holdings agreement_conclude(const struct agreement_question *q,
                                        const struct agreement *reached,
                                        const struct holdings *planned, struct arena *a)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct holdings others = awaited(q, reached, scratch);
    struct holding *made = arena_calloc(scratch, planned->count, sizeof(*made));
    const uint32_t revision =
        reached->revision < UINT32_MAX - 2 ? reached->revision : UINT32_MAX - 2;
    struct holding *items = arena_calloc(a, planned->count, sizeof(*items));
    struct host_holdings after = {.node = q->own.node, .age_ns = reached->age_ns};
    size_t known = 0, made_count = 0;

    for (size_t i = 0; i < planned->count; i++) {
        items[i] = planned->items[i];
        items[i].service = arena_strdup(a, items[i].service);
        if (set_rank(&items[i], q, reached, revision + 1))
            made[made_count++] = items[i];
    }
    /* A reservation ends when another Service is given its IP. */
    others = absent_untaken(&others, &(struct holdings){made, made_count}, scratch);
    for (size_t i = 0; i <= q->peer_count; i++) {
        const size_t count = host_at(q, i)->assigned.count + host_at(q, i)->absent.count;

        known = count > known ? count : known;
    }
    /* Saved holdings get the revision as their stamp, so it must be above all stamps so far. */
    after.revision = made_count > 0 || must_overrule(q, reached) ? revision + 2 : revision;
    after.assigned = (struct holdings){items, planned->count};
    after.absent = absent_after(&others, planned, known, a);
    return after;
}

/* --- messages --- */

bool agreement_is_affected(const struct host_holdings *own, const struct host_holdings *peer)
{
    return !holdings_same(&own->assigned, &peer->assigned) ||
           !holdings_same(&own->absent, &peer->absent) || peer->revision > own->revision ||
           peer->age_ns - own->age_ns > AGREEMENT_TOGETHER_NS;
}

/* Nothing shows how recent the holdings of a running host are. */
static void guess_ranks(struct holdings *list, const struct host_holdings *peer, struct arena *a)
{
    const bool is_starting = peer->age_ns < AGREEMENT_TOGETHER_NS;
    struct holding *items = arena_calloc(a, list->count, sizeof(*items));

    for (size_t i = 0; i < list->count; i++) {
        items[i] = list->items[i];
        items[i].stamp = is_starting ? peer->revision : EARLY_STAMP;
        items[i].is_announced = !is_starting && list == &peer->assigned &&
                                holdings_find(&peer->new_ips, items[i].service) == NULL;
    }
    list->items = items;
}

void agreement_guess_ranks(struct host_holdings *peer, struct arena *a)
{
    guess_ranks(&peer->assigned, peer, a);
    guess_ranks(&peer->absent, peer, a);
}
