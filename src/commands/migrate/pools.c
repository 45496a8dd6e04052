/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes IPAddressPools of the pools of another load balancer. SteelLB is stricter: pools do not
 * overlap, and all addresses of a Service are in one pool, which serves it. Addresses that do not
 * fit go to a pool of their own, from which nothing is assigned automatically.
 */
#include "migrate/move.h"

#include "kube/kube_api.h"

#include <stdlib.h>

enum { ANNOTATIONS_MAX = 256 * 1024 - 1024 }; /* the API server's limit, less room for others */

/* --- sets of addresses --- */

static int span_cmp(const void *a, const void *b)
{
    return ip_cmp(((const struct span *)a)->first, ((const struct span *)b)->first);
}

/* Sorts the spans, and joins those that overlap or touch. */
static void tidy(struct move_pool *p)
{
    size_t n = 0;

    if (p->count > 0)
        qsort(p->spans, p->count, sizeof(*p->spans), span_cmp);
    for (size_t i = 0; i < p->count; i++) {
        const struct span s = p->spans[i];
        struct ip next;

        if (n == 0 || (ip_cmp(s.first, p->spans[n - 1].last) > 0 &&
                       !(ip_next(&next, p->spans[n - 1].last) && ip_eq(next, s.first))))
            p->spans[n++] = s;
        else if (ip_cmp(s.last, p->spans[n - 1].last) > 0)
            p->spans[n - 1].last = s.last;
    }
    p->count = n;
}

/* Both are tidy. Returns true if they had an address in common. */
static bool subtract(struct move_pool *p, const struct move_pool *other)
{
    CLEANUP(xfreep) struct span *before = TAKE(p->spans);
    const size_t count = p->count;
    bool has_changed = false;
    size_t k = 0;

    p->count = p->cap = 0;
    for (size_t i = 0; i < count; i++) {
        struct span rest = before[i];
        bool has_rest = true;

        while (k < other->count && ip_cmp(other->spans[k].last, rest.first) < 0)
            k++;
        while (has_rest && k < other->count && ip_cmp(other->spans[k].first, rest.last) <= 0) {
            const struct span cut = other->spans[k];
            struct ip end;

            has_changed = true;
            if (ip_cmp(cut.first, rest.first) > 0 && ip_prev(&end, cut.first))
                move_add_span(p, (struct span){rest.first, end});
            has_rest = ip_cmp(cut.last, rest.last) < 0 && ip_next(&rest.first, cut.last);
            k += has_rest;
        }
        if (has_rest)
            move_add_span(p, rest);
    }
    return has_changed;
}

static bool same_spans(const struct move_pool *a, const struct move_pool *b)
{
    for (size_t i = 0; i < a->count && i < b->count; i++) {
        if (!ip_eq(a->spans[i].first, b->spans[i].first) ||
            !ip_eq(a->spans[i].last, b->spans[i].last))
            return false;
    }
    return a->count == b->count;
}

/* IP_NONE if it has both. The pool is tidy, and not empty. */
static enum ip_family family_of(const struct move_pool *p)
{
    const enum ip_family first = p->spans[0].first.family;

    return first == p->spans[p->count - 1].first.family ? first : IP_NONE;
}

/* --- pools that overlap, or belong together --- */

static bool is_by_namespaces(const json_t *scope)
{
    return scope == NULL || (json_object_size(scope) == 1 && json_at(scope, "namespaces") != NULL);
}

static bool join_families(struct move *m, struct move_pool *a, struct move_pool *b)
{
    if ((a->scope != b->scope && !json_equal(a->scope, b->scope)) || !a->is_auto || !b->is_auto ||
        family_of(a) == IP_NONE || family_of(b) == IP_NONE || family_of(a) == family_of(b))
        return false;
    for (size_t i = 0; i < b->count; i++)
        move_add_span(a, b->spans[i]);
    tidy(a);
    move_note(m, "%s is part of pool %s, since a dual-stack Service has one pool", b->origin,
              a->name);
    return true;
}

static bool join_namespaces(struct move *m, struct move_pool *a, const struct move_pool *b)
{
    if (!same_spans(a, b) || !is_by_namespaces(a->scope) || !is_by_namespaces(b->scope))
        return false;
    if (b->scope == NULL)
        a->scope = NULL;
    if (a->scope != NULL)
        json_array_extend(json_at(a->scope, "namespaces"), json_at(b->scope, "namespaces"));
    move_note(m, "%s is part of pool %s, which has the same addresses", b->origin, a->name);
    return true;
}

static void separate(struct move *m, struct move_pool *a, struct move_pool *b)
{
    if (join_namespaces(m, a, b) || join_families(m, a, b)) {
        b->count = 0;
        return;
    }
    if (!subtract(b, a))
        return;
    if (b->count == 0)
        move_lose(m, "%s: pools cannot overlap, and %s has all its addresses: give it others",
                  b->origin, a->origin);
    else
        move_note(m, "%s: pools cannot overlap, so it lacks the addresses of %s", b->origin,
                  a->origin);
}

static void separate_all(struct move *m)
{
    MAP_EACH (&m->pools, e)
        tidy(e->value);
    MAP_EACH (&m->pools, e) {
        struct move_pool *a = e->value;

        for (struct map_entry *f = e; a->count > 0 && (f = map_next(&m->pools, f)) != NULL;) {
            struct move_pool *b = f->value;

            if (b->count > 0)
                separate(m, a, b);
        }
    }
}

static void withhold(struct move *m)
{
    struct move_pool withheld = {0};
    struct ip ip;

    for (size_t i = 0; i < json_array_size(m->withheld); i++) {
        if (ip_parse(&ip, json_string_value(json_array_get(m->withheld, i))))
            move_add_span(&withheld, (struct span){ip, ip});
    }
    tidy(&withheld);
    MAP_EACH (&m->pools, e)
        (void)subtract(e->value, &withheld); /* the reader has said why */
    free(withheld.spans);
}

/* --- objects --- */

static json_t *span_json(struct move *m, struct span s)
{
    for (uint8_t len = ip_bits(s.first.family); len > 0; len--) {
        const struct prefix p = prefix_of(s.first, len);

        if (!ip_eq(prefix_first(p), s.first))
            break;
        if (ip_eq(prefix_last(p), s.last))
            return json_string(prefix_format(p).s);
    }
    return json_string(arena_printf(m->arena, "%s-%s", ip_format(s.first).s, ip_format(s.last).s));
}

/* The pools that have addresses, by "kind/name". */
static json_t *pool_objects(struct move *m)
{
    json_t *objects = move_keep(m, json_object());

    MAP_EACH (&m->pools, e) {
        const struct move_pool *p = e->value;
        json_t *addresses;

        if (p->count == 0)
            continue;
        addresses = json_array();
        for (size_t i = 0; i < p->count; i++)
            json_array_append_new(addresses, span_json(m, p->spans[i]));
        json_object_set_new(
            objects, arena_printf(m->arena, "IPAddressPool/%s", p->name),
            json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:o, s:b, s:o*, s:O*}}", "apiVersion",
                      kube_api_version(OBJ_IP_ADDRESS_POOL), "kind", "IPAddressPool", "metadata",
                      "name", p->name, "namespace", m->in->namespace, "spec", "addresses",
                      addresses, "autoAssign", p->is_auto, "avoidBuggyIPs",
                      p->avoids_buggy_ips ? json_true() : NULL, "serviceAllocation", p->scope));
    }
    return objects;
}

/* --- addresses that fit into no pool --- */

static bool fits(const struct move *m, const struct snapshot *cfg, const struct move_service *s)
{
    const struct pool *p = snapshot_pool_of(cfg, s->ips, s->count);

    if (p != NULL && pool_serves(p, &s->object->meta))
        return true;
    /* A pool that the cluster has already is not ours to change. */
    for (size_t i = 0; i < s->count; i++) {
        p = snapshot_pool_of(cfg, &s->ips[i], 1);
        if (p != NULL && map_find_str(&m->pools, p->name) == NULL)
            return true;
    }
    return false;
}

static const struct move_service *group_of(const struct move_service *s)
{
    while (s->shares_with != NULL)
        s = s->shares_with;
    return s;
}

/* Services that share an address go together. */
static void add_fixed_pool(struct move *m, const struct snapshot *cfg)
{
    CLEANUP(json_decrefp) json_t *groups = json_object();
    struct move_pool *fixed;

    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        if (s->count > 0 && !fits(m, cfg, s))
            json_object_set_new(groups, group_of(s)->name, json_true());
    }
    fixed = move_add_pool(m, "-fixed", "");
    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        for (size_t i = 0; json_object_get(groups, group_of(s)->name) != NULL && i < s->count; i++)
            move_add_span(fixed, (struct span){s->ips[i], s->ips[i]});
    }
    tidy(fixed);
    MAP_EACH (&m->pools, e) {
        struct move_pool *p = e->value;

        if (p != fixed && subtract(p, fixed))
            move_note(m,
                      "%s: some addresses are in pool %s instead, since their Service also has one "
                      "of another pool, or is not among those that this one serves",
                      p->origin, fixed->name);
    }
}

/* --- reservations --- */

static void add_reservations(struct move *m, json_t *pools, const struct snapshot *cfg)
{
    CLEANUP(json_decrefp) json_t *lines = json_object();
    const char *name;
    json_t *list;

    MAP_EACH (&m->services, e) {
        const struct move_service *s = e->value;

        for (size_t i = 0; i < s->count; i++) {
            const struct pool *p = snapshot_pool_of(cfg, &s->ips[i], 1);

            if (p == NULL || map_find_str(&m->pools, p->name) == NULL)
                continue;
            if (json_object_get(lines, p->name) == NULL)
                json_object_set_new(lines, p->name, json_array());
            json_array_append_new(json_object_get(lines, p->name),
                                  json_sprintf("%s=%s", ip_format(s->ips[i]).s, s->name));
        }
    }
    json_object_foreach(lines, name, list)
    {
        CLEANUP(text_done) struct text t = {0};
        json_t *pool = json_object_get(pools, arena_printf(m->arena, "IPAddressPool/%s", name));

        for (size_t i = 0; i < json_array_size(list); i++)
            text_printf(&t, "%s%s", i > 0 ? "\n" : "", json_string_value(json_array_get(list, i)));
        if (t.len > ANNOTATIONS_MAX)
            move_lose(m, "pool %s: its %zu reservations do not fit into an annotation: split it",
                      name, json_array_size(list));
        else
            json_object_set_new(json_at(pool, "metadata"), "annotations",
                                json_pack("{s:s}", ANNOTATION_RESERVE, text_str(&t)));
    }
}

/* Advertisements name their pools, so that they leave others of the cluster alone. */
static void add_others(struct move *m, json_t *objects)
{
    json_t *names = move_keep(m, json_array()), *o;
    const char *key;

    MAP_EACH (&m->pools, e) {
        const struct move_pool *p = e->value;

        if (p->count > 0 && !p->is_silent)
            json_array_append_new(names, json_string(p->name));
    }
    json_object_foreach(m->objects, key, o)
    {
        const char *kind = json_text_at(o, "kind");

        if (str_eq(kind, "L2Advertisement") || str_eq(kind, "BGPAdvertisement")) {
            if (json_array_size(names) == 0)
                continue;
            json_object_set(json_at(o, "spec"), "ipAddressPools", names);
        }
        json_object_set(objects, key, o);
    }
}

void move_fit_pools(struct move *m)
{
    CLEANUP(move_trial_done) struct move_trial first = {0}, second = {0};
    json_t *pools;

    separate_all(m);
    withhold(m);
    move_try(&first, m, pool_objects(m));
    if (first.plan->cfg != NULL)
        add_fixed_pool(m, first.plan->cfg);
    pools = pool_objects(m);
    move_try(&second, m, pools);
    if (second.plan->cfg != NULL)
        add_reservations(m, pools, second.plan->cfg);
    add_others(m, pools);
    m->objects = pools;
}
