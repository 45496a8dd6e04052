/* SPDX-License-Identifier: Apache-2.0 */
/* BGP: which prefixes each node announces, and with which attributes. */
#include "base/map.h"
#include "decide/decide_int.h"
#include "decide/decide_sharing.h"

#include <stdlib.h>
#include <string.h>

/* --- prefixes of a Service --- */

bool decide_adv_allows_peer(const struct bgp_adv *adv, const struct peer *peer)
{
    return adv->peers.count == 0 || string_list_has(&adv->peers, peer->name);
}

static struct prefix aggregate(const struct bgp_adv *adv, struct ip addr)
{
    return prefix_of(addr,
                     addr.family == IP_V4 ? adv->aggregation_length : adv->aggregation_length_v6);
}

static int ad_cmp(const void *x, const void *y)
{
    const struct bgp_ad *a = x, *b = y;
    int c = prefix_cmp(a->prefix, b->prefix);

    return c != 0 ? c : strcmp(a->adv->name, b->adv->name);
}

/* The prefixes that the Service announces on any node, in the order of decide_bgp_ads. */
static struct bgp_ad *decide_service_ads(const struct decide_service *s, struct arena *a,
                                         size_t *ret_count)
{
    size_t adv_count, n = 0;
    const struct bgp_adv *const *advs = decide_bgp_covering(s, a, &adv_count);
    struct bgp_ad *ads = arena_calloc(a, adv_count * s->addr_count, sizeof(*ads));

    for (size_t i = 0; i < s->addr_count; i++) {
        for (size_t k = 0; k < adv_count; k++)
            ads[n++] = (struct bgp_ad){.prefix = aggregate(advs[k], s->addrs[i]), .adv = advs[k]};
    }
    if (n > 1)
        qsort(ads, n, sizeof(*ads), ad_cmp);
    *ret_count = 0;
    for (size_t i = 0; i < n; i++) {
        if (*ret_count == 0 || ad_cmp(&ads[*ret_count - 1], &ads[i]) != 0)
            ads[(*ret_count)++] = ads[i];
    }
    return ads;
}

static void ad_weigh(struct bgp_ad *ad, const struct bgp_node_verdict *v)
{
    ad->adds_up = ad->adv->by_endpoints && v->endpoints > 0;
    if (ad->adds_up)
        ad->weight = v->endpoints;
    else
        ad->weight = v->weight > 0 ? v->weight : ad->adv->by_endpoints;
}

struct bgp_ad *decide_bgp_ads(const struct decide_service *s, const struct bgp_node_verdict *v,
                              size_t node, struct arena *a, size_t *ret_count)
{
    struct bgp_ad *ads;
    size_t n = 0, all;

    *ret_count = 0;
    if (v->reason != BGP_OK)
        return NULL;
    ads = decide_service_ads(s, a, &all);
    for (size_t i = 0; i < all; i++) {
        if (!bitset_has(&ads[i].adv->nodes, node))
            continue;
        ads[n] = ads[i];
        ad_weigh(&ads[n++], v);
    }
    *ret_count = n;
    return ads;
}

/* --- attributes of several advertisements --- */

static const struct bgp_community *community_union(const struct bgp_wishes *w,
                                                   const struct bgp_adv *adv, struct arena *a,
                                                   size_t *ret_count)
{
    const struct bgp_community *x = w->communities, *y = adv->communities;
    const struct bgp_community *x_end = x + w->community_count, *y_end = y + adv->community_count;
    struct bgp_community *merged =
        arena_calloc(a, w->community_count + adv->community_count, sizeof(*merged));
    size_t n = 0;

    while (x < x_end && y < y_end) {
        int c = bgp_community_cmp(*x, *y);

        merged[n++] = c <= 0 ? *x : *y;
        x += c <= 0;
        y += c >= 0;
    }
    while (x < x_end)
        merged[n++] = *x++;
    while (y < y_end)
        merged[n++] = *y++;
    *ret_count = n;
    return merged;
}

static void add_communities(struct bgp_wishes *w, const struct bgp_adv *adv, struct arena *a)
{
    if (adv->community_count == 0)
        return;
    if (w->community_count == 0) {
        w->communities = adv->communities;
        w->community_count = adv->community_count;
        return;
    }
    w->communities = community_union(w, adv, a, &w->community_count);
}

void bgp_wishes_add(struct bgp_wishes *w, const struct bgp_adv *adv, struct arena *a)
{
    if (!w->any) {
        w->any = true;
        w->first_local_pref = adv->local_pref;
        w->first_prepend = adv->as_path_prepend;
        w->med = adv->med;
    }
    w->local_prefs_differ |= adv->local_pref != w->first_local_pref;
    w->prepends_differ |= adv->as_path_prepend != w->first_prepend;
    if (adv->local_pref > w->local_pref)
        w->local_pref = adv->local_pref;
    if (adv->as_path_prepend > 0 && (w->prepend == 0 || adv->as_path_prepend < w->prepend))
        w->prepend = adv->as_path_prepend;
    if (adv->med < w->med)
        w->med = adv->med;
    add_communities(w, adv, a);
}

void bgp_wishes_weigh(struct bgp_wishes *w, uint32_t weight)
{
    if (weight > ROUTE_WEIGHT_MAX)
        weight = ROUTE_WEIGHT_MAX;
    if (weight > w->weight)
        w->weight = (uint16_t)weight;
}

/* --- routes of all Services --- */

/*
 * Several Services contribute to a prefix when they share an address or are aggregated. The
 * attributes of a route depend only on the advertisements for its prefix. The table therefore
 * keeps, for each prefix, its advertisements, and the nodes on which a Service uses each of them.
 * Routes are built on request, so the size of the table does not grow with the product of nodes,
 * peers and Services.
 */

/* A prefix as a map key, without padding. */
struct prefix_key {
    uint64_t hi, lo;
    uint32_t family, len;
};

/* The weights of Services on a node: the sum of those that add up, and the highest other one. */
struct prefix_weight {
    uint32_t sum, highest;
};

/* An advertisement of a prefix, and the nodes that use it. */
struct prefix_adv {
    struct prefix_adv *next;
    const struct bgp_adv *adv;
    struct bitset nodes;
    struct prefix_weight *weights; /* by node; NULL: none has a weight */
};

struct prefix_group {
    struct prefix_key key;
    struct prefix prefix;
    struct prefix_adv *advs; /* in any order */
};

/* A Service's use of an advertisement for a prefix. */
struct contribution {
    struct prefix_group *group;
    const struct bgp_adv *adv;
};

struct service_part {
    struct contribution *items; /* sorted by prefix, so that those of a group are adjacent */
    size_t count;
};

struct route_table {
    const struct decide_world *w;
    const struct bgp_verdict *verdicts;
    struct service_part *parts; /* by index of the Service */
};

static struct prefix_group *group_of(struct map *groups, struct prefix p, struct arena *a)
{
    struct prefix_key key = {p.addr.hi, p.addr.lo, p.addr.family, p.len};
    struct prefix_group *g = map_find(groups, &key, sizeof(key));

    if (g != NULL)
        return g;
    g = arena_alloc(a, sizeof(*g));
    g->key = key;
    g->prefix = p;
    (void)map_put(groups, &g->key, sizeof(g->key), g); /* returns NULL: the key is new */
    return g;
}

static struct prefix_adv *group_adv(struct prefix_group *g, const struct bgp_adv *adv,
                                    size_t node_count, struct arena *a)
{
    struct prefix_adv *pa = g->advs;

    while (pa != NULL && pa->adv != adv)
        pa = pa->next;
    if (pa != NULL)
        return pa;
    pa = arena_alloc(a, sizeof(*pa));
    *pa = (struct prefix_adv){.next = g->advs, .adv = adv, .nodes = bitset_new(a, node_count)};
    g->advs = pa;
    return pa;
}

static void enter_weight(struct prefix_adv *pa, const struct bgp_node_verdict *v, size_t node,
                         struct arena *a)
{
    struct bgp_ad ad = {.adv = pa->adv};
    struct prefix_weight *w;

    ad_weigh(&ad, v);
    if (ad.weight == 0)
        return;
    if (pa->weights == NULL)
        pa->weights = arena_calloc(a, pa->nodes.size, sizeof(*pa->weights));
    w = &pa->weights[node];
    if (ad.adds_up)
        w->sum += ad.weight;
    else if (ad.weight > w->highest)
        w->highest = ad.weight;
}

static void enter_nodes(struct prefix_adv *pa, const struct bgp_verdict *v, struct arena *a)
{
    for (size_t i = 0; i < pa->nodes.size; i++) {
        if (v->nodes[i].reason != BGP_OK || !bitset_has(&pa->adv->nodes, i))
            continue;
        bitset_add(&pa->nodes, i);
        enter_weight(pa, &v->nodes[i], i, a);
    }
}

static struct service_part service_part_of(const struct decide_world *w,
                                           const struct decide_service *s,
                                           const struct bgp_verdict *v, struct map *groups,
                                           struct arena *a)
{
    struct service_part part = {0};
    struct bgp_ad *ads;

    if (v->nodes == NULL)
        return part;
    ads = decide_service_ads(s, a, &part.count);
    part.items = arena_calloc(a, part.count, sizeof(*part.items));
    for (size_t i = 0; i < part.count; i++) {
        struct prefix_group *g = group_of(groups, ads[i].prefix, a);

        enter_nodes(group_adv(g, ads[i].adv, w->cfg->nodes.count, a), v, a);
        part.items[i] = (struct contribution){g, ads[i].adv};
    }
    return part;
}

struct route_table *route_table_new(const struct decide_world *w,
                                    const struct decide_service *services,
                                    const struct bgp_verdict *verdicts, size_t count,
                                    struct arena *a)
{
    CLEANUP(map_done) struct map groups = {0}; /* needed only here; the parts point to the groups */
    struct route_table *t = arena_alloc(a, sizeof(*t));

    t->w = w;
    t->verdicts = verdicts;
    t->parts = arena_calloc(a, count, sizeof(*t->parts));
    for (size_t i = 0; i < count; i++)
        t->parts[i] = service_part_of(w, &services[i], &verdicts[i], &groups, a);
    return t;
}

/* --- one route --- */

static struct bgp_route make_route(const struct snapshot *cfg, const struct prefix_group *g,
                                   size_t node, const struct peer *peer, struct arena *a)
{
    const struct peer own = peer_on_node(cfg, peer, node);
    bool ibgp = peer_is_ibgp(&own);
    struct bgp_wishes w = {0};

    for (const struct prefix_adv *pa = g->advs; pa != NULL; pa = pa->next) {
        if (!bitset_has(&pa->nodes, node) || !decide_adv_allows_peer(pa->adv, peer))
            continue;
        bgp_wishes_add(&w, pa->adv, a);
        if (pa->weights != NULL) {
            bgp_wishes_weigh(&w, pa->weights[node].sum);
            bgp_wishes_weigh(&w, pa->weights[node].highest);
        }
    }
    /* LOCAL_PREF is not sent to external peers (RFC 4271 section 5.1.5). Prepending our own AS
     * towards internal peers would look like a loop. */
    return (struct bgp_route){
        .node = node,
        .peer = peer,
        .prefix = g->prefix,
        .local_pref = ibgp ? w.local_pref : 0,
        .as_path_prepend = ibgp ? 0 : w.prepend,
        .weight = w.weight,
        .communities = w.communities,
        .community_count = w.community_count,
        .local_pref_ignored = !ibgp && w.local_pref != 0,
        .as_path_prepend_ignored = ibgp && w.prepend != 0,
        .values_differ = ibgp ? w.local_prefs_differ : w.prepends_differ,
    };
}

/* --- the routes of one Service --- */

struct route_list {
    const struct snapshot *cfg;
    struct bgp_route *items;
    size_t count, cap;
};

static void route_list_done(struct route_list *list)
{
    free(list->items);
}

/* Number of contributions, from that index on, in the same group. */
static size_t run_len(const struct service_part *part, size_t from)
{
    size_t n = 1;

    while (from + n < part->count && part->items[from + n].group == part->items[from].group)
        n++;
    return n;
}

static bool run_reaches(const struct contribution *run, size_t len, size_t node,
                        const struct peer *peer)
{
    for (size_t i = 0; i < len; i++) {
        if (bitset_has(&run[i].adv->nodes, node) && decide_adv_allows_peer(run[i].adv, peer))
            return true;
    }
    return false;
}

static void add_routes(struct route_list *list, const struct service_part *part, size_t node,
                       const struct peer *peer, struct arena *a)
{
    for (size_t i = 0, len; i < part->count; i += len) {
        const struct prefix_group *g = part->items[i].group;

        len = run_len(part, i);
        if (!peer_carries(peer, g->prefix.addr.family) ||
            !run_reaches(&part->items[i], len, node, peer))
            continue;
        list->items = array_grow(list->items, &list->cap, list->count + 1, sizeof(*list->items));
        list->items[list->count++] = make_route(list->cfg, g, node, peer, a);
    }
}

struct bgp_route *route_table_of(const struct route_table *t, size_t service, struct arena *a,
                                 size_t *ret_count)
{
    CLEANUP(route_list_done) struct route_list list = {.cfg = t->w->cfg};
    const struct service_part *part = &t->parts[service];
    const struct snapshot *cfg = t->w->cfg;

    /* Nodes, peers and contributions are sorted, and so is the result. */
    for (size_t n = 0; part->count > 0 && n < cfg->nodes.count; n++) {
        if (t->verdicts[service].nodes[n].reason != BGP_OK)
            continue;
        for (size_t p = 0; p < cfg->peer_count; p++) {
            if (bitset_has(&cfg->peers[p].nodes, n))
                add_routes(&list, part, n, &cfg->peers[p], a);
        }
    }
    *ret_count = list.count;
    return arena_memdup(a, list.items, list.count * sizeof(*list.items));
}

/* --- aggregates --- */

/* Routers use the longest prefix. */
static bool is_longest(const struct service_part *part, const struct contribution *c,
                       const struct peer *peer)
{
    for (const struct contribution *o = part->items; o < part->items + part->count; o++) {
        if (o->group->prefix.len > c->group->prefix.len &&
            prefix_overlaps(o->group->prefix, c->group->prefix) &&
            decide_adv_allows_peer(o->adv, peer))
            return false;
    }
    return decide_adv_allows_peer(c->adv, peer) && peer_carries(peer, c->group->prefix.addr.family);
}

/* A node that sends the prefix to the peer although it has no endpoint in `v`, or -1. */
static int stray_node(const struct prefix_group *g, const struct peer *peer,
                      const struct bgp_verdict *v)
{
    for (const struct prefix_adv *pa = g->advs; pa != NULL; pa = pa->next) {
        for (size_t n = 0; decide_adv_allows_peer(pa->adv, peer) && n < pa->nodes.size; n++) {
            if (bitset_has(&pa->nodes, n) && bitset_has(&peer->nodes, n) &&
                v->nodes[n].reason == BGP_NO_LOCAL_ENDPOINTS && !v->nodes[n].is_yielding)
                return (int)n;
        }
    }
    return -1;
}

bool route_table_finds_stray(struct bgp_route *ret, const struct route_table *t, size_t service)
{
    const struct service_part *part = &t->parts[service];
    const struct snapshot *cfg = t->w->cfg;

    for (size_t i = 0; i < part->count; i++) {
        const struct contribution *c = &part->items[i];
        const struct prefix p = c->group->prefix;

        for (size_t k = 0; p.len < ip_bits(p.addr.family) && k < cfg->peer_count; k++) {
            const struct peer *peer = &cfg->peers[k];
            int node =
                is_longest(part, c, peer) ? stray_node(c->group, peer, &t->verdicts[service]) : -1;

            if (node < 0)
                continue;
            *ret = (struct bgp_route){.node = (size_t)node, .peer = peer, .prefix = p};
            return true;
        }
    }
    return false;
}

/* --- the verdict about each node --- */

/* Two advertisements of the Service with different values for the same route. */
struct adv_clash {
    const struct bgp_adv *a, *b;
    enum adv_conflict kind;
};

/* Data about the Service that is the same for all nodes. */
struct bgp_question {
    const struct decide_world *w;
    const struct pool *pool;
    const struct bgp_adv *const *advs; /* whose serviceSelectors match */
    size_t adv_count;
    const struct adv_clash *clashes; /* in the order of the advertisements' names */
    size_t clash_count;
    struct endpoint_sum endpoints;
    struct bitset serving; /* nodes with an endpoint that counts, those that yield included */
    bool local;
    bool any_weight; /* at least one Node has a weight */
};

const struct bgp_adv *const *decide_bgp_covering(const struct decide_service *s, struct arena *a,
                                                 size_t *ret_count)
{
    const struct pool *p = s->pool;
    const struct bgp_adv **advs = arena_calloc(a, p->bgp_count, sizeof(*advs));
    size_t n = 0;

    for (size_t i = 0; i < p->bgp_count; i++) {
        if (service_selected(&p->bgp[i]->service_selectors, &s->service->meta.labels))
            advs[n++] = p->bgp[i];
    }
    *ret_count = n;
    return advs;
}

/* Computed once for a Service instead of for each node. Usually there are none. */
static void find_clashes(struct bgp_question *q, struct arena *a)
{
    CLEANUP(xfreep) struct adv_clash *found = NULL;
    size_t count = 0, cap = 0;

    for (size_t i = 0; i < q->adv_count; i++) {
        for (size_t k = i + 1; k < q->adv_count; k++) {
            enum adv_conflict kind = bgp_adv_conflict(q->pool, q->advs[i], q->advs[k]);

            if (kind == ADV_CONFLICT_NONE)
                continue;
            found = array_grow(found, &cap, count + 1, sizeof(*found));
            found[count++] = (struct adv_clash){q->advs[i], q->advs[k], kind};
        }
    }
    q->clashes = arena_memdup(a, found, count * sizeof(*found));
    q->clash_count = count;
}

static bool any_selects(const struct bgp_adv *const *advs, size_t count, size_t node)
{
    for (size_t i = 0; i < count; i++) {
        if (bitset_has(&advs[i]->nodes, node))
            return true;
    }
    return false;
}

static const struct adv_clash *clash_on(const struct bgp_question *q, size_t node)
{
    for (size_t i = 0; i < q->clash_count; i++) {
        const struct adv_clash *c = &q->clashes[i];

        if (bitset_has(&c->a->nodes, node) && bitset_has(&c->b->nodes, node))
            return c;
    }
    return NULL;
}

static enum bgp_reason node_state(const struct bgp_question *q, size_t node)
{
    if (q->w->nodes[node].network_unavailable)
        return BGP_NETWORK_UNAVAILABLE;
    if (decide_is_excluded(q->w, node))
        return BGP_EXCLUDED;
    if (q->local && !bitset_has(&q->endpoints.nodes, node))
        return BGP_NO_LOCAL_ENDPOINTS;
    return q->endpoints.any ? BGP_OK : BGP_NO_ENDPOINTS;
}

static struct bgp_node_verdict node_verdict(const struct bgp_question *q, size_t node)
{
    const struct adv_clash *clash;
    enum bgp_reason reason;

    if (q->w->nodes[node].liveness == NODE_NO_SPEAKER)
        return (struct bgp_node_verdict){.reason = BGP_NO_SPEAKER};
    if (!any_selects(q->pool->bgp, q->pool->bgp_count, node))
        return (struct bgp_node_verdict){.reason = BGP_NOT_OWNER};
    if (!any_selects(q->advs, q->adv_count, node))
        return (struct bgp_node_verdict){.reason = BGP_NO_MATCHING_ADVERTISEMENT};
    clash = clash_on(q, node);
    if (clash != NULL)
        return (struct bgp_node_verdict){.reason = BGP_CONFLICTING_ADVERTISEMENTS,
                                         .conflict_a = clash->a,
                                         .conflict_b = clash->b,
                                         .conflict = clash->kind};
    reason = node_state(q, node);
    return (struct bgp_node_verdict){.reason = reason,
                                     .is_yielding = reason == BGP_NO_LOCAL_ENDPOINTS &&
                                                    bitset_has(&q->serving, node)};
}

/* --- weights --- */

static void count_ready(uint16_t *counts, const struct decide_world *w,
                        const struct decide_service *s, enum ip_family family, struct arena *a)
{
    const struct endpoint_list pods = endpoint_pods(s->slices, family, endpoint_is_staying, a);

    for (size_t i = 0; i < pods.count; i++) {
        const int node = snapshot_node_index(w->cfg, pods.items[i]->node);

        if (node >= 0 && counts[node] < UINT16_MAX)
            counts[node]++;
    }
}

/* The ready endpoints by node. A dual-stack Service has slices of both families with the same Pods,
 * so the larger number counts. */
static const uint16_t *ready_counts(const struct decide_world *w, const struct decide_service *s,
                                    struct arena *a)
{
    size_t nodes = w->cfg->nodes.count;
    uint16_t *v4 = arena_calloc(a, 2 * nodes, sizeof(*v4)), *v6 = v4 + nodes;

    count_ready(v4, w, s, IP_V4, a);
    count_ready(v6, w, s, IP_V6, a);
    for (size_t i = 0; i < nodes; i++) {
        if (v6[i] > v4[i])
            v4[i] = v6[i];
    }
    return v4;
}

static bool any_by_endpoints(const struct bgp_question *q)
{
    for (size_t i = 0; i < q->adv_count; i++) {
        if (q->advs[i]->by_endpoints)
            return true;
    }
    return false;
}

/* Sets the endpoint count and the Node's weight. `ready`: from ready_counts, or NULL. */
static void weigh_node(struct bgp_node_verdict *v, const struct bgp_question *q, size_t node,
                       const uint16_t *ready)
{
    if (q->any_weight)
        v->weight = q->w->nodes[node].weight > 0 ? q->w->nodes[node].weight : 1;
    if (ready != NULL)
        v->endpoints = ready[node] > 0 ? ready[node] : 1;
}

static const uint16_t *weights_of(const struct bgp_question *q, const struct decide_service *s,
                                  struct arena *a)
{
    return decide_is_local(s) && any_by_endpoints(q) ? ready_counts(q->w, s, a) : NULL;
}

/* --- the complete verdict --- */

static void add_other(struct bgp_others *others, const struct bgp_node_verdict *v, size_t node)
{
    if (!others->any && (v->reason == BGP_OK || v->is_yielding))
        *others = (struct bgp_others){v->reason == BGP_OK, v->is_yielding, node, others->returning};
}

/* Looks at the nodes other than `but`, until one may announce and is not drained by force. */
static struct bgp_others others_of(const struct bgp_question *q, int but)
{
    struct bgp_others others = {0};
    size_t i = q->local ? bitset_next(&q->serving, 0) : 0;

    for (; i < q->w->cfg->nodes.count && !others.any;
         i = q->local ? bitset_next(&q->serving, i + 1) : i + 1) {
        struct bgp_node_verdict v = node_verdict(q, i);

        if ((int)i == but || q->w->nodes[i].drain == NODE_DRAIN_FORCE)
            continue;
        add_other(&others, &v, i);
        others.returning = others.returning || q->w->nodes[i].is_returning;
    }
    return others;
}

bool decide_any_weight(const struct decide_world *w)
{
    if (w->facts != NULL)
        return w->facts->any_weight;
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        if (w->nodes[i].weight > 0)
            return true;
    }
    return false;
}

/* The nodes that may announce a shared IP, and have endpoints of the most important Services or can
 * steer. Without the latter, all Services could depend on the BGP session of one node. */
static struct bitset fittest_nodes(const struct bgp_question *q, const struct sharing *group,
                                   struct arena *a)
{
    struct bitset nodes = bitset_new(a, q->w->cfg->nodes.count);
    uint64_t best = 0;

    for (size_t i = 0; i < nodes.size; i++) {
        if (group->fitness[i] > best && node_verdict(q, i).reason == BGP_OK &&
            q->w->nodes[i].drain != NODE_DRAIN_FORCE)
            best = group->fitness[i];
    }
    for (size_t i = 0; i < nodes.size; i++) {
        if ((group->fitness[i] >= best || bitset_has(group->steering, i)) &&
            bitset_has(&group->nodes, i))
            bitset_add(&nodes, i);
    }
    return nodes;
}

static void ask(struct bgp_question *q, const struct decide_world *w,
                const struct decide_service *s, struct arena *a)
{
    *q = (struct bgp_question){
        .w = w,
        .pool = s->pool,
        .local = decide_is_local(s) || s->sharing != NULL,
        .any_weight = decide_any_weight(w),
    };
    q->advs = decide_bgp_covering(s, a, &q->adv_count);
    find_clashes(q, a);
    decide_endpoints(&q->endpoints, w, s, ENDPOINT_WITH_ADDRESS, a);
    decide_share_endpoints(&q->endpoints, s);
    q->serving = q->endpoints.nodes;
    if (s->sharing != NULL)
        q->endpoints.nodes = fittest_nodes(q, s->sharing, a);
    if (bitset_is_empty(&q->endpoints.graded[PODS_TAKE]))
        return;
    q->endpoints.nodes = q->endpoints.graded[PODS_TAKE];
    if (!others_of(q, -1).any) /* no node with ready endpoints may announce */
        q->endpoints.nodes = q->serving;
}

static bool is_covered(const struct decide_service *s)
{
    return decide_has_address(s) && s->pool->bgp_count > 0;
}

void decide_bgp(const struct decide_world *w, const struct decide_service *s, struct arena *a,
                struct bgp_verdict *ret)
{
    struct bgp_question q;
    struct bgp_node_verdict *nodes;
    const uint16_t *ready;

    *ret = (struct bgp_verdict){0};
    if (!is_covered(s))
        return;
    ask(&q, w, s, a);
    ready = weights_of(&q, s, a);
    nodes = arena_calloc(a, w->cfg->nodes.count, sizeof(*nodes));
    for (size_t i = 0; i < w->cfg->nodes.count; i++) {
        nodes[i] = node_verdict(&q, i);
        weigh_node(&nodes[i], &q, i, ready);
    }
    ret->nodes = nodes;
}

struct bgp_own decide_bgp_own(const struct decide_world *w, const struct decide_service *s,
                              int node, struct arena *a)
{
    struct bgp_own own = {.ours.reason = BGP_NOT_OWNER};
    struct bgp_question q;

    if (!is_covered(s))
        return own;
    ask(&q, w, s, a);
    own.others = others_of(&q, node);
    if (node < 0)
        return own;
    own.ours = node_verdict(&q, (size_t)node);
    weigh_node(&own.ours, &q, (size_t)node, weights_of(&q, s, a));
    return own;
}

struct bgp_own bgp_own_of(const struct bgp_verdict *v, size_t nodes, int node)
{
    struct bgp_own own = {.ours.reason = BGP_NOT_OWNER};

    for (size_t i = 0; v->nodes != NULL && i < nodes; i++) {
        if ((int)i == node)
            own.ours = v->nodes[i];
        else
            add_other(&own.others, &v->nodes[i], i);
    }
    return own;
}
