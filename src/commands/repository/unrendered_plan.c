/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/unrendered_plan.h"

#include "base/map.h"
#include "plan/gateway_loss.h"

#include <string.h>

const struct unrendered_list *unrendered_of(const struct plan *p)
{
    return p->unrendered != NULL
               ? container_of((uintptr_t)p->unrendered, struct unrendered_list, summary)
               : NULL;
}

/* --- one request --- */

struct requested {
    struct ip ips[SERVICE_MAX_ADDRS];
    size_t count; /* 0: a pool, or text that is no list of addresses */
};

static struct requested requested_by(const struct value_request *r)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    char *rest = arena_strdup(scratch, r->text), *word;
    struct requested all = {0};

    while (!r->is_pool && (word = strsep(&rest, ",")) != NULL) {
        if (all.count == ARRAY_SIZE(all.ips) ||
            !ip_parse(&all.ips[all.count++], arena_trimmed(scratch, word, strlen(word))))
            return (struct requested){0};
    }
    return all;
}

static bool has_placeholder(const struct value_request *r)
{
    return strpbrk(r->text, "${<[") != NULL;
}

static const struct pool *pool_with(const struct plan *p, struct ip ip)
{
    return ipam_pool_of(p->ipam, ip);
}

void unrendered_each_ip(const struct plan *p,
                        void (*fn)(void *arg, const char *source, struct ip ip), void *arg)
{
    const struct unrendered_list *list = unrendered_of(p);

    for (size_t i = 0; list != NULL && i < list->count; i++) {
        for (size_t k = 0; k < list->items[i].request_count; k++) {
            const struct requested all = requested_by(&list->items[i].requests[k]);

            for (size_t n = 0; n < all.count; n++)
                fn(arg, list->items[i].name, all.ips[n]);
        }
    }
}

/* --- warnings --- */

/* Unlike a request of the Service itself, that of a Gateway falls back to any address. */
static bool is_of_gateway(const struct value_request *r)
{
    return str_eq(r->path, "spec.addresses");
}

static void warn_request(struct plan *p, const struct unrendered *u, const struct value_request *r)
{
    struct requested all = requested_by(r);

    if (has_placeholder(r))
        fault_add(&p->warnings, NULL, "%s: %s is %s, which was not checked: it has a placeholder",
                  u->name, r->path, r->text);
    else if (r->is_pool && snapshot_pool_find(p->cfg, r->text) == NULL &&
             !unrendered_has_pool(p->unrendered, r->text))
        fault_add(&p->warnings, NULL,
                  "%s: %s names \"%s\", and there is no such IPAddressPool: its Service would get "
                  "no address",
                  u->name, r->path, r->text);
    else if (!r->is_pool && all.count == 0)
        fault_add(&p->warnings, NULL,
                  "%s: %s is \"%s\", which is no list of addresses: its Service would get %s",
                  u->name, r->path, r->text, is_of_gateway(r) ? "a different one" : "none");
    for (size_t i = 0; i < all.count; i++) {
        if (pool_with(p, all.ips[i]) == NULL && !unrendered_has_pool(p->unrendered, NULL))
            fault_add(&p->warnings, NULL,
                      "%s: %s requests %s, which is in no IPAddressPool: its Service would get %s "
                      "address",
                      u->name, r->path, ip_format(all.ips[i]).s,
                      is_of_gateway(r) ? "a different" : "no");
    }
}

/* `requesters`: address as text -> the first struct unrendered that requests it. */
static void warn_twice(struct plan *p, struct map *requesters, const struct unrendered *u,
                       const struct value_request *r)
{
    struct requested all = requested_by(r);

    for (size_t i = 0; i < all.count; i++) {
        const char *address = arena_strdup(p->arena, ip_format(all.ips[i]).s);
        const struct unrendered *first = map_find_str(requesters, address);

        if (first == NULL)
            (void)map_put_str(requesters, address, (void *)(uintptr_t)u);
        else if (first != u && !(first->may_share && u->may_share))
            fault_add(
                &p->warnings, NULL,
                "%s: %s requests %s, and so does %s: in one cluster, one of them %s without the annotation " ANNOTATION_SHARING,
                u->name, r->path, address, first->name,
                is_of_gateway(r) ? "does not get it" : "gets no address");
    }
}

static void warn_all(struct plan *p)
{
    const struct unrendered_list *list = unrendered_of(p);
    CLEANUP(map_done) struct map requesters = {0};

    /* Without any pool, the configuration is in another repository. */
    for (size_t i = 0; list != NULL && p->cfg->pool_count > 0 && i < list->count; i++) {
        for (size_t k = 0; k < list->items[i].request_count; k++) {
            warn_request(p, &list->items[i], &list->items[i].requests[k]);
            warn_twice(p, &requesters, &list->items[i], &list->items[i].requests[k]);
        }
    }
}

void unrendered_set_options(struct plan_options *options, const struct unrendered_list *list)
{
    options->unrendered = list != NULL ? &list->summary : NULL;
    options->warn_unrendered = warn_all;
}

/* --- changes --- */

/* One source, before and after the change. */
struct comparison {
    const struct plan *old, *new;
    const struct unrendered *before, *after; /* `before` may be NULL */
    struct unrendered_diff *diff;
    struct arena *arena; /* of the diff's lists */
};

static void add_change(const struct comparison *c, struct request_change change)
{
    struct unrendered_diff *d = c->diff;

    change.source = c->after->name;
    d->changes = array_grow(d->changes, &d->cap, d->count + 1, sizeof(*d->changes));
    d->changes[d->count++] = change;
    d->disturbs = d->disturbs || change.outcome != REQUEST_GETS;
}

static bool requests(const struct unrendered *u, struct ip ip)
{
    for (size_t i = 0; u != NULL && i < u->request_count; i++) {
        struct requested all = requested_by(&u->requests[i]);

        if (ips_have(all.ips, all.count, ip))
            return true;
    }
    return false;
}

/* The first address of the family that `u` requests at the path, and `other` nowhere. */
static struct ip only_in(const struct unrendered *u, const char *path, enum ip_family family,
                         const struct unrendered *other)
{
    for (size_t i = 0; u != NULL && i < u->request_count; i++) {
        struct requested all = requested_by(&u->requests[i]);

        for (size_t k = 0; k < all.count && str_eq(u->requests[i].path, path); k++) {
            if (all.ips[k].family == family && !requests(other, all.ips[k]))
                return all.ips[k];
        }
    }
    return (struct ip){0};
}

static bool is_advertised(const struct pool *p)
{
    return p->l2_count + p->bgp_count > 0;
}

/* `p` is of the new plan. If the old one has no BGPPeer either, the peers are defined elsewhere. */
static bool is_announced_afterwards(const struct comparison *c, const struct pool *p)
{
    const bool loses_all_peers = c->old->cfg->peer_count > 0 && c->new->cfg->peer_count == 0;

    return p->l2_count > 0 || (p->bgp_count > 0 && !loses_all_peers);
}

/* A Service keeps an address that it no longer requests, unless it requests one of a pool. */
static void compare_address(const struct comparison *c, const char *path, struct ip ip)
{
    const struct pool *before = pool_with(c->old, ip), *after = pool_with(c->new, ip);
    struct request_change change = {.path = path, .from = ip};

    if (before == NULL || !c->after->has_load_balancer)
        return;
    if (!requests(c->after, ip))
        change.to = only_in(c->after, path, ip.family, c->before);
    if (change.to.family != IP_NONE && pool_with(c->new, change.to) == NULL) {
        c->diff->failed_count += after != NULL && !unrendered_has_pool(c->new->unrendered, NULL);
        change.to = (struct ip){0};
    }
    if (change.to.family != IP_NONE)
        change.outcome = REQUEST_MOVES;
    else if (after == NULL)
        change.outcome = REQUEST_LOSES;
    else if (is_advertised(before) && !is_announced_afterwards(c, after))
        change.outcome = REQUEST_UNANNOUNCED;
    else if (gateway_loss(c->old, c->new, ip).family != IP_NONE)
        change.outcome = REQUEST_NO_GATEWAY;
    else
        return;
    add_change(c, change);
}

static void note_new_address(const struct comparison *c, const char *path, struct ip ip)
{
    struct ip replaced = only_in(c->before, path, ip.family, c->after);

    if (pool_with(c->new, ip) == NULL ||
        (requests(c->before, ip) && pool_with(c->old, ip) != NULL) ||
        (replaced.family != IP_NONE && pool_with(c->old, replaced) != NULL))
        return;
    add_change(c, (struct request_change){.outcome = REQUEST_GETS, .path = path, .to = ip});
}

static void each_address(const struct comparison *c, const struct unrendered *u,
                         void (*fn)(const struct comparison *c, const char *path, struct ip ip))
{
    for (size_t i = 0; u != NULL && i < u->request_count; i++) {
        struct requested all = requested_by(&u->requests[i]);

        for (size_t k = 0; k < all.count; k++)
            fn(c, u->requests[i].path, all.ips[k]);
    }
}

/* The backstop sees only changed text, but `valuesFrom` can name another existing ConfigMap. The
 * order counts, because the last of two values wins, and two items of a list can swap their IPs. */
static bool changes_its_requests(const struct unrendered *before, const struct unrendered *after)
{
    for (size_t i = 0; i < before->request_count && i < after->request_count; i++) {
        if (!str_eq(before->requests[i].text, after->requests[i].text))
            return true;
    }
    return before->request_count != after->request_count;
}

static void compare_requests(const struct comparison *c)
{
    size_t count = c->diff->count;

    each_address(c, c->before, compare_address);
    if (c->diff->count == count && c->before != NULL && changes_its_requests(c->before, c->after))
        c->diff->doubts.items[c->diff->doubts.count++] = arena_printf(
            c->arena, "%s has other requests than before, so its Service may get another IP.",
            c->after->name);
    each_address(c, c->after, note_new_address);
}

struct unrendered_diff unrendered_compare(const struct plan *old, const struct plan *new,
                                          struct arena *a)
{
    const struct unrendered_list *was = unrendered_of(old), *is = unrendered_of(new);
    size_t old_count = was != NULL ? was->count : 0;
    size_t new_count = is != NULL ? is->count : 0;
    struct unrendered_diff d = {
        .changed.items = arena_calloc(a, old_count + new_count, sizeof(const char *)),
        .same.items = arena_calloc(a, new_count, sizeof(const char *)),
        .doubts.items = arena_calloc(a, new_count, sizeof(const char *)),
    };

    for (size_t i = 0; i < new_count; i++) {
        const struct unrendered *after = &is->items[i];
        const struct comparison c = {old, new, unrendered_find(was, after->name), after, &d, a};
        struct string_list *list =
            c.before != NULL && c.before->digest == after->digest ? &d.same : &d.changed;

        if (after->is_unevaluated)
            continue;
        if (list == &d.changed || !after->is_indirect)
            list->items[list->count++] = after->name;
        /* Which Services of a cluster come from it is not known. */
        if (!old->is_cluster && old->cfg != NULL && new->cfg != NULL)
            compare_requests(&c);
    }
    for (size_t i = 0; i < old_count; i++) {
        if (!was->items[i].is_unevaluated && unrendered_find(is, was->items[i].name) == NULL)
            d.changed.items[d.changed.count++] = was->items[i].name;
    }
    return d;
}

struct string_list unrendered_unevaluated(const struct plan *old, const struct plan *new,
                                          bool has_other_changes, struct arena *a)
{
    const struct unrendered_list *was = unrendered_of(old), *is = unrendered_of(new);
    size_t old_count = was != NULL ? was->count : 0;
    size_t new_count = is != NULL ? is->count : 0;
    struct string_list all = {.items = arena_calloc(a, old_count + new_count, sizeof(*all.items))};

    for (size_t i = 0; i < new_count; i++) {
        const struct unrendered *after = &is->items[i];
        const struct unrendered *before = unrendered_find(was, after->name);
        bool differs = before != NULL
                           ? before->digest != after->digest || after->lack > before->lack
                           : !after->needs_both;

        if (after->is_unevaluated && (differs || (has_other_changes && !after->is_indirect)))
            all.items[all.count++] = after->name;
    }
    for (size_t i = 0; i < old_count; i++) {
        const struct unrendered *before = &was->items[i];

        if (before->is_unevaluated && !before->needs_both &&
            unrendered_find(is, before->name) == NULL)
            all.items[all.count++] = before->name;
    }
    return all;
}
