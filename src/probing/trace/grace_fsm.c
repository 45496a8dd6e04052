/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/grace_fsm.h"

#include "base/hash.h"
#include "base/map.h"

#include <stdlib.h>

#define START_NS (ENDPOINT_START_S * NS_PER_SEC)
#define LINGER_NS (10 * NS_PER_SEC) /* longer than a hop test */

struct excused {
    struct ip ip;  /* the first member, by which they are sorted */
    uint32_t node; /* hash_of its name */
    uint32_t pod;  /* identity_of */
    enum { PAST_NONE, PAST_UNKNOWN, PAST_SERVED } past;
    bool is_alone;  /* GRACE_ALL */
    bool is_denied; /* it has failed, or was healthy from the start */
    struct mono since;
    struct mono left; /* unset while it is only published */
};

struct grace {
    struct mono idle_since; /* no endpoint has served since; unset: one does */
    bool has_new_failure;
    size_t count;
    struct excused items[];
};

static uint32_t hash_of(const char *node)
{
    return (uint32_t)hash_text(HASH_START, node);
}

static uint32_t identity_of(const struct endpoint *e)
{
    const uint64_t hash = hash_text(HASH_START, e->uid != NULL ? e->uid : "");

    return (uint32_t)hash_text(hash, e->addresses.items[0]) | UINT32_C(1) << 31;
}

static const struct excused *find(const struct grace *g, struct ip ip)
{
    return g != NULL ? bsearch(&ip, g->items, g->count, sizeof(*g->items), ip_cmp_ptr) : NULL;
}

static bool has_lingered(const struct excused *e, struct mono now)
{
    return mono_is_set(e->left) && mono_sub(now, e->left) >= LINGER_NS;
}

static bool is_excused(const struct grace *g, const struct excused *e, struct mono now)
{
    return !e->is_denied && mono_sub(now, mono_earlier(e->since, g->idle_since)) < START_NS &&
           !has_lingered(e, now);
}

static struct endpoint_list list_of(struct object_list slices, endpoint_test_fn *test,
                                    struct arena *a)
{
    const struct endpoint_list v4 = endpoint_pods(slices, IP_V4, test, a),
                               v6 = endpoint_pods(slices, IP_V6, test, a);
    const struct endpoint_list all = {arena_calloc(a, v4.count + v6.count, sizeof(*all.items)),
                                      v4.count + v6.count};

    for (size_t i = 0; i < all.count; i++)
        all.items[i] = i < v4.count ? v4.items[i] : v6.items[i - v4.count];
    return all;
}

/* Continues the history of a Pod that is only published. Returns true if its state is new. */
static bool inherit(struct excused *e, const struct grace *old, bool is_terminating)
{
    const struct excused *was = find(old, e->ip);
    const bool is_same = was != NULL && was->pod == e->pod;

    if (!is_terminating)
        e->past = is_same ? was->past : old == NULL ? PAST_UNKNOWN : PAST_NONE;
    e->is_denied = e->past == PAST_SERVED;
    if (!is_same || mono_is_set(was->left))
        return true;
    e->since = was->since;
    return e->is_denied != was->is_denied;
}

/* Returns true if one of them is new. */
static bool add_current(struct grace *g, const struct grace *old, struct endpoint_list published,
                        struct endpoint_list healthy, const struct grace_endpoints *from,
                        struct mono now)
{
    CLEANUP(map_done) struct map nodes = {0};
    bool has_new = false;

    for (size_t i = 0; i < healthy.count; i++)
        (void)map_put_str(&nodes, healthy.items[i]->node, g); /* it is only a set */
    for (size_t i = 0; i < published.count; i++) {
        const char *node = published.items[i]->node;
        struct excused e = {
            .node = hash_of(node), .pod = identity_of(published.items[i]), .since = now};

        if (!endpoint_ip(&e.ip, published.items[i]))
            continue;
        if (inherit(&e, old, endpoint_is_terminating(published.items[i]))) {
            has_new = true;
            g->has_new_failure |= e.is_denied;
        }
        e.is_alone = from->has_affinity ||
                     (from->is_local ? map_find_str(&nodes, node) == NULL : healthy.count == 0);
        g->items[g->count++] = e;
    }
    qsort(g->items, g->count, sizeof(*g->items), ip_cmp_ptr);
    return has_new;
}

/* Returns true if one of them has left just now. */
static bool add_former(struct grace *g, const struct grace *old, struct mono now)
{
    size_t count = g->count;
    bool has_left = false;

    for (size_t i = 0; old != NULL && i < old->count; i++) {
        struct excused e = old->items[i];

        if (find(g, e.ip) != NULL || has_lingered(&e, now))
            continue;
        has_left |= !mono_is_set(e.left);
        e.left = mono_earlier(e.left, now);
        e.past = PAST_NONE;
        g->items[count++] = e;
    }
    g->count = count;
    qsort(g->items, g->count, sizeof(*g->items), ip_cmp_ptr);
    return has_left;
}

static void add_healthy(struct grace *g, struct endpoint_list healthy, struct mono now)
{
    size_t count = g->count;

    for (size_t i = 0; i < healthy.count; i++) {
        struct excused *e;
        struct ip ip;

        if (!endpoint_ip(&ip, healthy.items[i]))
            continue;
        e = bsearch(&ip, g->items, g->count, sizeof(*g->items), ip_cmp_ptr);
        if (e == NULL) {
            e = &g->items[count++];
            *e = (struct excused){.ip = ip, .is_denied = true, .left = now};
        }
        if (mono_is_set(e->left)) {
            e->pod = identity_of(healthy.items[i]);
            e->past = PAST_SERVED;
        }
    }
    g->count = count;
    qsort(g->items, g->count, sizeof(*g->items), ip_cmp_ptr);
}

static bool is_in_use(const struct grace *g, struct mono now)
{
    for (size_t i = 0; g != NULL && i < g->count; i++) {
        if (!has_lingered(&g->items[i], now))
            return true;
    }
    return false;
}

static bool replace(struct grace **at, const struct grace_endpoints *from, struct mono now)
{
    CLEANUP(xfreep) struct grace *old = TAKE(*at);
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct endpoint_list published = list_of(from->slices, endpoint_is_only_published, a);
    const struct endpoint_list healthy = list_of(from->slices, endpoint_is_healthy, a);
    const size_t room = published.count + healthy.count + (old != NULL ? old->count : 0);
    CLEANUP(xfreep) struct grace *g = xcalloc(1, sizeof(*g) + room * sizeof(*g->items));
    bool differs = add_current(g, old, published, healthy, from, now);

    differs |= add_former(g, old, now);
    if (from->publishes_unready)
        add_healthy(g, healthy, now);
    if (endpoint_find(from->slices, endpoint_is_serving) == NULL)
        g->idle_since = is_in_use(old, now) ? mono_earlier(old->idle_since, now) : now;
    if (g->count > 0 || from->publishes_unready)
        *at = TAKE(g);
    return differs;
}

bool grace_update(struct grace **g, const struct grace_endpoints *from, struct mono now)
{
    return (*g != NULL || from->publishes_unready ||
            endpoint_find(from->slices, endpoint_is_only_published) != NULL) &&
           replace(g, from, now);
}

bool grace_has_new_failure(const struct grace *g)
{
    return g != NULL && g->has_new_failure;
}

void grace_each_failed(const struct grace *g, void (*fn)(void *arg, uint32_t pod), void *arg)
{
    for (size_t i = 0; g != NULL && i < g->count; i++) {
        if (g->items[i].is_denied && !mono_is_set(g->items[i].left))
            fn(arg, g->items[i].pod);
    }
}

bool grace_recall(struct grace *g, bool (*has_failed)(void *arg, uint32_t pod), void *arg)
{
    bool is_found = false;

    for (size_t i = 0; g != NULL && i < g->count; i++) {
        struct excused *e = &g->items[i];

        if (e->past == PAST_UNKNOWN && has_failed(arg, e->pod)) {
            e->past = PAST_SERVED;
            e->is_denied = is_found = true;
        }
    }
    return is_found;
}

bool grace_is_running(const struct grace *g, struct mono now)
{
    for (size_t i = 0; g != NULL && i < g->count; i++) {
        if (!mono_is_set(g->items[i].left) && is_excused(g, &g->items[i], now))
            return true;
    }
    return false;
}

bool grace_has_expired(const struct grace *g, const struct ip *endpoint, struct mono now)
{
    for (size_t i = 0; g != NULL && i < g->count; i++) {
        const struct excused *e = &g->items[i];

        if ((endpoint == NULL || ip_eq(e->ip, *endpoint)) && !mono_is_set(e->left) &&
            !is_excused(g, e, now))
            return true;
    }
    return false;
}

bool grace_has_endpoint(const struct grace *g, struct ip endpoint, struct mono now)
{
    const struct excused *e = find(g, endpoint);

    return e != NULL && is_excused(g, e, now);
}

/* An endpoint without a nodeName may be on any node. */
enum grace_share grace_on_node(const struct grace *g, const char *node, struct mono now)
{
    const uint32_t hash = hash_of(node), nameless = hash_of("");
    enum grace_share share = GRACE_NONE;

    for (size_t i = 0; g != NULL && i < g->count && share != GRACE_ALL; i++) {
        const struct excused *e = &g->items[i];

        if ((e->node == hash || e->node == nameless) && is_excused(g, e, now))
            share = e->is_alone ? GRACE_ALL : GRACE_SOME;
    }
    return share;
}
