/* SPDX-License-Identifier: Apache-2.0 */
/* L2Advertisements and BGPAdvertisements, and the pools that they select. */
#include "base/similar.h"
#include "config/config_int.h"
#include "model/selector.h"

#include <inttypes.h>
#include <stdckdint.h>

/* --- pools that an advertisement reaches --- */

static void reach(struct builder *b, struct bitset *set, size_t i)
{
    b->pools[i].is_covered = true;
    if (b->pools[i].pool->from_nodes == NULL) /* the IPs of nodes are not announced */
        bitset_add(set, i);
}

static void warn_unknown_pool(struct subject *s, const char *name)
{
    struct nearest near = {.to = name};

    if (unrendered_has_pool(s->b->in.unrendered, name))
        return; /* it was skipped, with a warning */
    for (size_t i = 0; i < s->b->pool_count; i++)
        nearest_consider(&near, s->b->pools[i].o->meta.name);
    if (near.name != NULL)
        subject_warn(
            s, "ipAddressPools names %s, and there is no such IPAddressPool: did you mean %s?",
            config_quote(s->b, name), near.name);
    else
        subject_warn(s,
                     "ipAddressPools names %s, and there is no such IPAddressPool: create it, or "
                     "correct the name",
                     config_quote(s->b, name));
}

static void reach_by_name(struct subject *s, struct bitset *set, const char *name)
{
    bool found = false;

    for (size_t i = 0; i < s->b->pool_count; i++) {
        if (str_eq(s->b->pools[i].o->meta.name, name)) {
            reach(s->b, set, i);
            found = true;
        }
    }
    if (!found)
        warn_unknown_pool(s, name);
}

static void reach_by_selector(struct subject *s, struct bitset *set, const struct selector *sel)
{
    CLEANUP(text_done) struct text t = {0};
    bool found = false;

    for (size_t i = 0; i < s->b->pool_count; i++) {
        if (selector_matches(sel, &s->b->pools[i].o->meta.labels)) {
            reach(s->b, set, i);
            found = true;
        }
    }
    if (found)
        return;
    selector_print_short(&t, sel);
    subject_warn(s,
                 "the ipAddressPoolSelectors entry %s matches no IPAddressPool: correct it, or "
                 "label the pools",
                 text_str(&t));
}

/*
 * The pools that an advertisement reaches, by index: all pools when it has neither names nor
 * selectors, otherwise the union of both. Warns about names and selectors without a pool, and marks
 * the pools as covered.
 */
static struct bitset pools_reached(struct subject *s, const struct string_list *names,
                                   const struct selector_list *selectors)
{
    struct bitset set = bitset_new(s->b->scratch, s->b->pool_count);
    const bool awaits_pool = s->b->in.advs_await_pools && s->b->pool_count == 0;

    if (names->count == 0 && selectors->count == 0) {
        for (size_t i = 0; i < s->b->pool_count; i++)
            reach(s->b, &set, i);
    }
    for (size_t i = 0; i < names->count && !awaits_pool; i++)
        reach_by_name(s, &set, names->items[i]);
    for (size_t i = 0; i < selectors->count; i++) {
        if (!config_check_selector(s, SELECTS_ADV_POOLS, &selectors->items[i]))
            s->b->is_reach_unknown = true;
        else if (!awaits_pool)
            reach_by_selector(s, &set, &selectors->items[i]);
    }
    if (bitset_is_empty(&set) && !s->b->is_reach_unknown && !awaits_pool)
        subject_warn(s, "this advertisement reaches no IPAddressPool and announces nothing: %s",
                     s->b->pool_count == 0
                         ? "create a pool"
                         : "name a pool that exists, or remove ipAddressPools and "
                           "ipAddressPoolSelectors to reach all pools");
    return set;
}

static void warn_uncovered(struct builder *b)
{
    if (b->is_reach_unknown || b->in.pools_await_advs)
        return;
    for (size_t i = 0; i < b->pool_count; i++) {
        struct subject s = {.b = b, .o = b->pools[i].o, .wrapper = ""};

        if (!b->pools[i].is_covered)
            subject_warn(&s, "no L2Advertisement or BGPAdvertisement reaches this pool, so its "
                             "addresses will not be announced: create one");
    }
}

static size_t count_members(const struct bitset *set)
{
    size_t count = 0;

    for (size_t i = 0; i < set->size; i++)
        count += bitset_has(set, i);
    return count;
}

/* --- L2Advertisements --- */

static int64_t add_saturated(int64_t a, int64_t b)
{
    int64_t sum;

    if (!ckd_add(&sum, a, b))
        return sum;
    return a < 0 ? INT64_MIN : INT64_MAX;
}

static int64_t score_of(const struct l2_advertisement *in, const struct label_set *labels)
{
    int64_t score = 0;

    for (size_t i = 0; i < in->preferred_count; i++) {
        if (selector_matches(&in->preferred[i].preference, labels))
            score = add_saturated(score, in->preferred[i].weight);
    }
    return score;
}

static bool check_preferences(struct subject *s)
{
    const struct l2_advertisement *in = &s->o->l2_adv;
    bool good = true;

    for (size_t i = 0; i < in->preferred_count; i++)
        good =
            config_check_selector(s, SELECTS_PREFERRED_NODES, &in->preferred[i].preference) && good;
    return good;
}

/* Sums the weights of the preferences for each eligible node. NULL when none matches. */
static const int64_t *scores_of(struct subject *s, const struct bitset *eligible)
{
    const struct object_list *nodes = &s->b->nodes;
    int64_t *scores = arena_calloc(s->b->arena, nodes->count, sizeof(*scores));
    bool any = false;

    for (size_t i = 0; i < nodes->count; i++) {
        if (bitset_has(eligible, i))
            scores[i] = score_of(&s->o->l2_adv, &nodes->items[i]->meta.labels);
        any = any || scores[i] != 0;
    }
    return any ? scores : NULL;
}

static bool is_steady(struct subject *s)
{
    const char *value = subject_annotation(s, ANNOTATION_PLACEMENT);

    if (value != NULL && !str_eq(value, "steady"))
        subject_warn(s, "annotation " ANNOTATION_PLACEMENT " is %s, and has no effect; use steady",
                     config_quote(s->b, value));
    return str_eq(value, "steady");
}

static void add_l2_adv(struct builder *b, size_t index, struct l2_adv *adv)
{
    struct subject s = {.b = b, .o = b->in.l2_advs.items[index], .wrapper = ""};
    const struct l2_advertisement *in = &s.o->l2_adv;
    struct bitset pools;

    config_check_names(&s, "ipAddressPools", &in->pools);
    config_check_duplicates(&s, "ipAddressPoolSelectors", &in->pool_selectors);
    config_check_duplicates(&s, "nodeSelectors", &in->node_selectors);
    config_check_duplicates(&s, "serviceSelectors", &in->service_selectors);
    adv->name = arena_strdup(b->arena, s.o->meta.name);
    adv->is_steady = is_steady(&s);
    adv->interfaces = config_copy_names(b, &in->interfaces);
    adv->service_selectors = config_selectors(&s, SELECTS_ADV_SERVICES, &in->service_selectors);
    if (config_node_set(&adv->nodes, &s, SELECTS_ADV_NODES, &in->node_selectors) &&
        check_preferences(&s))
        adv->scores = scores_of(&s, &adv->nodes);
    pools = pools_reached(&s, &in->pools, &in->pool_selectors);
    for (size_t i = 0; i < b->pool_count; i++) {
        if (bitset_has(&pools, i))
            bitset_add(&b->pools[i].l2, index);
    }
}

static bool names_equal(const struct string_list *a, const struct string_list *b)
{
    if (a->count != b->count)
        return false;
    for (size_t i = 0; i < a->count; i++) {
        if (!str_eq(a->items[i], b->items[i]))
            return false;
    }
    return true;
}

static bool selectors_equal(const struct selector_list *a, const struct selector_list *b)
{
    if (a->count != b->count)
        return false;
    for (size_t i = 0; i < a->count; i++) {
        CLEANUP(text_done) struct text x = {0};
        CLEANUP(text_done) struct text y = {0};

        selector_print(&x, &a->items[i]);
        selector_print(&y, &b->items[i]);
        if (!str_eq(text_str(&x), text_str(&y)))
            return false;
    }
    return true;
}

/* Advertisements with scores are never equal, because the election adds up the scores of all. */
static bool advs_equal(const struct l2_adv *a, const struct l2_adv *b)
{
    return a->is_steady == b->is_steady && a->scores == NULL && b->scores == NULL &&
           ip_eq(a->gateways[0], b->gateways[0]) && ip_eq(a->gateways[1], b->gateways[1]) &&
           a->gateway_fault == b->gateway_fault && bitset_eq(&a->nodes, &b->nodes) &&
           names_equal(&a->interfaces, &b->interfaces) &&
           selectors_equal(&a->service_selectors, &b->service_selectors);
}

/* For each advertisement the index of the first one equal to it, which may be itself. */
static const size_t *classes_of(struct builder *b, const struct l2_adv *advs, size_t count)
{
    size_t *classes = arena_calloc(b->scratch, count, sizeof(*classes));

    for (size_t i = 0; i < count; i++) {
        while (classes[i] < i &&
               !(classes[classes[i]] == classes[i] && advs_equal(&advs[classes[i]], &advs[i])))
            classes[i]++;
    }
    return classes;
}

static bool has_equal_before(const struct bitset *set, const size_t *classes, size_t index)
{
    for (size_t i = classes[index]; i < index; i++) {
        if (bitset_has(set, i) && classes[i] == classes[index])
            return true;
    }
    return false;
}

/* The names of all advertisements in the set that equal `first`, sorted as they are. */
static struct string_list class_names(struct builder *b, const struct bitset *set,
                                      const struct l2_adv *advs, const size_t *classes,
                                      size_t first)
{
    CLEANUP(xfreep) const char **names = xcalloc(set->size - first, sizeof(*names));
    size_t count = 0;

    for (size_t i = first; i < set->size; i++) {
        if (bitset_has(set, i) && classes[i] == classes[first] &&
            (count == 0 || !str_eq(names[count - 1], advs[i].name)))
            names[count++] = advs[i].name;
    }
    return (struct string_list){.items = arena_memdup(b->arena, names, count * sizeof(*names)),
                                .count = count};
}

static void attach_l2(struct builder *b, struct pool_draft *d, const struct l2_adv *advs,
                      const size_t *classes)
{
    struct l2_attachment *list = arena_calloc(b->arena, count_members(&d->l2), sizeof(*list));
    size_t count = 0;

    for (size_t i = 0; i < b->in.l2_advs.count; i++) {
        if (!bitset_has(&d->l2, i) || has_equal_before(&d->l2, classes, i))
            continue;
        list[count++] = (struct l2_attachment){
            .adv = &advs[i],
            .names = class_names(b, &d->l2, advs, classes, i),
        };
    }
    d->pool->l2 = list;
    d->pool->l2_count = count;
}

static void add_l2_advs(struct builder *b)
{
    const struct object_list *all = &b->in.l2_advs;
    struct l2_adv *advs = arena_calloc(b->arena, all->count, sizeof(*advs));
    const size_t *classes;

    for (size_t i = 0; i < all->count; i++)
        add_l2_adv(b, i, &advs[i]);
    config_add_l2_gateways(b, advs);
    classes = classes_of(b, advs, all->count);
    for (size_t i = 0; i < b->pool_count; i++)
        attach_l2(b, &b->pools[i], advs, classes);
}

/* --- BGPAdvertisements --- */

/* An advertisement while it is being attached to pools. */
struct adv_draft {
    struct subject subject;
    struct bgp_adv *adv;
    bool lengths_known, nodes_known;
    const struct bgp_adv *reported; /* the last one reported to conflict with this one */
};

/* --- equal BGPAdvertisements --- */

static void print_strings(struct text *t, const char *key, const struct string_list *list)
{
    text_add(t, key);
    for (size_t i = 0; i < list->count; i++)
        text_quote(t, list->items[i]);
}

static void print_selectors(struct text *t, const char *key, const struct selector_list *list)
{
    text_add(t, key);
    for (size_t i = 0; i < list->count; i++)
        selector_print(t, &list->items[i]);
}

static void print_opt(struct text *t, const char *key, const struct opt_int *v)
{
    text_printf(t, "%s%d:%" PRId64, key, v->set, v->v);
}

static void print_spec(struct text *t, const struct bgp_advertisement *in)
{
    print_opt(t, "length ", &in->aggregation_length);
    print_opt(t, "length6 ", &in->aggregation_length_v6);
    text_printf(t, "pref %" PRIu32 " med %" PRIu32 " prepend %u", in->local_pref, in->med,
                in->as_path_prepend);
    print_strings(t, "communities ", &in->communities);
    print_strings(t, "pools ", &in->pools);
    print_strings(t, "peers ", &in->peers);
    print_selectors(t, "pools ", &in->pool_selectors);
    print_selectors(t, "nodes ", &in->node_selectors);
    print_selectors(t, "services ", &in->service_selectors);
}

static bool objects_equal(const struct object *a, const struct object *b)
{
    CLEANUP(text_done) struct text x = {0};
    CLEANUP(text_done) struct text y = {0};

    if (!str_eq(a->meta.name, b->meta.name) || !str_eq(a->meta.namespace, b->meta.namespace))
        return false;
    print_spec(&x, &a->bgp_adv);
    print_spec(&y, &b->bgp_adv);
    return str_eq(text_str(&x), text_str(&y));
}

/* Objects with the same name are adjacent. */
static void check_equal_objects(struct builder *b)
{
    for (size_t i = 1; i < b->in.bgp_advs.count; i++) {
        struct subject s = {.b = b, .o = b->in.bgp_advs.items[i], .wrapper = ""};

        if (objects_equal(b->in.bgp_advs.items[i - 1], s.o))
            subject_fault(&s,
                          "duplicate definition of bgpadvertisements. advertisement %zu and %zu "
                          "are equal",
                          i, i + 1);
    }
}

/* --- a single BGPAdvertisement --- */

static bool add_length(struct subject *s, uint8_t *ret, const struct opt_int *given,
                       enum ip_family family)
{
    uint8_t bits = ip_bits(family);
    int64_t len = given->set ? given->v : bits;

    if (len < 0 || len > bits) {
        subject_fault(s, "invalid aggregation length %" PRId64 " for IPv%d", len, (int)family);
        return false;
    }
    *ret = (uint8_t)len;
    return true;
}

static void add_lengths(struct adv_draft *d)
{
    struct subject *s = &d->subject;
    const struct bgp_advertisement *in = &s->o->bgp_adv;
    const struct opt_int *v4 = &in->aggregation_length, *v6 = &in->aggregation_length_v6;
    bool good;

    if (in->service_selectors.count > 0 && v4->set && v4->v != 32)
        subject_fault(s,
                      "serviceSelectors and aggregationLength are mutually exclusive, both cannot "
                      "be set in %s",
                      s->o->meta.name);
    if (in->service_selectors.count > 0 && v6->set && v6->v != 128)
        subject_fault(s,
                      "serviceSelectors and aggregationLengthV6 are mutually exclusive, both "
                      "cannot be set in %s",
                      s->o->meta.name);
    good = add_length(s, &d->adv->aggregation_length, v4, IP_V4);
    d->lengths_known = add_length(s, &d->adv->aggregation_length_v6, v6, IP_V6) && good;
}

static bool has_peer(const struct builder *b, const char *name)
{
    for (size_t i = 0; i < b->peer_count; i++) {
        if (str_eq(b->peers[i].peer->name, name))
            return true;
    }
    return false;
}

static void add_peer_names(struct adv_draft *d)
{
    struct subject *s = &d->subject;
    const struct string_list *names = &s->o->bgp_adv.peers;

    config_check_names(s, "peers", names);
    d->adv->peers = config_copy_names(s->b, names);
    for (size_t i = 0; i < d->adv->peers.count; i++) {
        const char *name = d->adv->peers.items[i];

        if (!has_peer(s->b, name))
            subject_warn(s,
                         "peers names %s, and there is no such BGPPeer: create it, or correct the "
                         "name (it is the name of the object, not an address)",
                         config_quote(s->b, name));
    }
}

static bool is_by_endpoints(struct subject *s)
{
    const char *value = subject_annotation(s, ANNOTATION_WEIGHT);

    if (value == NULL || str_eq(value, WEIGHT_BY_ENDPOINTS))
        return value != NULL;
    subject_warn(s,
                 "annotation " ANNOTATION_WEIGHT
                 " is \"%s\", and has no effect; use " WEIGHT_BY_ENDPOINTS
                 ", or put a number on each Node",
                 value);
    return false;
}

static void add_bgp_adv(struct adv_draft *d)
{
    struct subject *s = &d->subject;
    const struct bgp_advertisement *in = &s->o->bgp_adv;
    struct bgp_adv *adv = d->adv;

    adv->name = arena_strdup(s->b->arena, s->o->meta.name);
    adv->local_pref = in->local_pref;
    adv->med = in->med;
    adv->as_path_prepend = in->as_path_prepend;
    adv->by_endpoints = is_by_endpoints(s);
    config_check_names(s, "ipAddressPools", &in->pools);
    config_check_names(s, "community", &in->communities);
    add_peer_names(d);
    config_check_duplicates(s, "ipAddressPoolSelectors", &in->pool_selectors);
    config_check_duplicates(s, "nodeSelectors", &in->node_selectors);
    config_check_duplicates(s, "serviceSelectors", &in->service_selectors);
    add_lengths(d);
    adv->communities = config_communities(s, &in->communities, &adv->community_count);
    d->nodes_known = config_node_set(&adv->nodes, s, SELECTS_ADV_NODES, &in->node_selectors);
    adv->service_selectors = config_selectors(s, SELECTS_ADV_SERVICES, &in->service_selectors);
}

/* --- a BGPAdvertisement and its pools --- */

/* As in MetalLB, it suffices when one prefix of a range is short enough. */
static void check_entry_length(struct adv_draft *d, const struct pool *p,
                               const struct pool_entry *e)
{
    uint8_t lowest = ip_bits(IP_V6), limit;

    if (e->prefix_count == 0)
        return;
    for (size_t i = 0; i < e->prefix_count; i++) {
        if (e->prefixes[i].len < lowest)
            lowest = e->prefixes[i].len;
    }
    limit = e->prefixes[0].addr.family == IP_V6 ? d->adv->aggregation_length_v6
                                                : d->adv->aggregation_length;
    if (limit < lowest)
        subject_fault(&d->subject,
                      "invalid aggregation length %u: prefix %u in this pool is more specific than "
                      "the aggregation length for addresses %s of pool \"%s\"",
                      limit, lowest, e->text, p->name);
}

static void report_conflict(struct adv_draft *d, const struct pool *p, const struct bgp_adv *old,
                            enum adv_conflict conflict)
{
    static const char where[] = "was already set for the same type of BGP update. Check existing "
                                "BGP advertisements with common pools and aggregation lengths";

    switch (conflict) {
    case ADV_CONFLICT_NONE:
        return;
    case ADV_CONFLICT_LOCAL_PREF:
        subject_fault(&d->subject,
                      "invalid local preference %" PRIu32 ": local preference %" PRIu32
                      " %s: BGPAdvertisement \"%s\" on pool \"%s\"",
                      d->adv->local_pref, old->local_pref, where, old->name, p->name);
        return;
    case ADV_CONFLICT_AS_PATH_PREPEND:
        subject_fault(&d->subject,
                      "invalid as path prepend %u: as path prepend %u %s: BGPAdvertisement \"%s\" "
                      "on pool \"%s\"",
                      d->adv->as_path_prepend, old->as_path_prepend, where, old->name, p->name);
        return;
    }
}

/* Advertisements with service selectors are not compared here but for each Service. */
static void check_conflicts(struct adv_draft *d, const struct pool_draft *pd,
                            const struct adv_draft *all, size_t index)
{
    for (size_t i = 0; i < index; i++) {
        const struct adv_draft *old = &all[i];
        enum adv_conflict conflict;

        if (!bitset_has(&pd->bgp, i) || !old->lengths_known || !old->nodes_known ||
            old->subject.o->bgp_adv.service_selectors.count > 0)
            continue;
        conflict = bgp_adv_conflict(pd->pool, old->adv, d->adv);
        if (conflict == ADV_CONFLICT_NONE)
            continue;
        if (d->reported != old->adv)
            report_conflict(d, pd->pool, old->adv, conflict);
        d->reported = old->adv;
        return;
    }
}

static void attach_bgp(struct builder *b, struct adv_draft *all, size_t index)
{
    struct adv_draft *d = &all[index];
    const struct bgp_advertisement *in = &d->subject.o->bgp_adv;
    struct bitset pools = pools_reached(&d->subject, &in->pools, &in->pool_selectors);

    for (size_t i = 0; i < b->pool_count; i++) {
        struct pool_draft *pd = &b->pools[i];

        if (!bitset_has(&pools, i))
            continue;
        for (size_t k = 0; d->lengths_known && k < pd->pool->entry_count; k++)
            check_entry_length(d, pd->pool, &pd->pool->entries[k]);
        if (d->lengths_known && d->nodes_known && pd->has_all_prefixes &&
            in->service_selectors.count == 0)
            check_conflicts(d, pd, all, index);
        bitset_add(&pd->bgp, index);
    }
}

/* --- pools with their BGPAdvertisements and peers --- */

static bool has_ipv6(const struct pool *p)
{
    for (size_t i = 0; i < p->prefix_count; i++) {
        if (p->prefixes[i].addr.family == IP_V6)
            return true;
    }
    return false;
}

static bool covers_peer(const struct bgp_adv *adv, const struct peer *p)
{
    return adv->peers.count == 0 || string_list_has(&adv->peers, p->name);
}

static void check_echo(struct adv_draft *d, const struct pool *p)
{
    const struct builder *b = d->subject.b;

    for (size_t i = 0; i < b->peer_count; i++) {
        const struct peer *peer = b->peers[i].peer;

        if (peer->bfd != NULL && peer->bfd->values.echo_mode && covers_peer(d->adv, peer))
            subject_fault(&d->subject,
                          "pool %s has bgpadvertisement %s which references peer %s which has bfd "
                          "echo enabled, which is not possible",
                          p->name, d->adv->name, peer->name);
    }
}

static void finish_pool(struct builder *b, struct pool_draft *pd, struct adv_draft *all)
{
    const struct bgp_adv **list = arena_calloc(b->arena, count_members(&pd->bgp), sizeof(*list));
    size_t count = 0;
    bool v6 = has_ipv6(pd->pool);

    for (size_t i = 0; i < b->in.bgp_advs.count; i++) {
        if (!bitset_has(&pd->bgp, i))
            continue;
        list[count++] = all[i].adv;
        if (v6)
            check_echo(&all[i], pd->pool);
    }
    pd->pool->bgp = list;
    pd->pool->bgp_count = count;
}

static void add_bgp_advs(struct builder *b)
{
    struct bgp_adv *advs = arena_calloc(b->arena, b->in.bgp_advs.count, sizeof(*advs));
    struct adv_draft *drafts = arena_calloc(b->scratch, b->in.bgp_advs.count, sizeof(*drafts));

    check_equal_objects(b);
    for (size_t i = 0; i < b->in.bgp_advs.count; i++) {
        drafts[i] = (struct adv_draft){
            .subject = {.b = b, .o = b->in.bgp_advs.items[i], .wrapper = ""},
            .adv = &advs[i],
        };
        add_bgp_adv(&drafts[i]);
        attach_bgp(b, drafts, i);
    }
    for (size_t i = 0; i < b->pool_count; i++)
        finish_pool(b, &b->pools[i], drafts);
}

void config_add_advs(struct builder *b)
{
    add_l2_advs(b);
    add_bgp_advs(b);
    warn_uncovered(b);
}
