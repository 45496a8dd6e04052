/* SPDX-License-Identifier: Apache-2.0 */
/* Services that wait for an address, single verdicts, then passes over several Services. */
#include "controller/allocator.h"

#include "base/hash.h"
#include "base/map.h"
#include "base/text.h"

#include <stdlib.h>
#include <string.h>

/* A Service that could gain when others release addresses, or whose last events were failures. */
struct waiter {
    uint64_t reported; /* hash of its last events */
    char key[];        /* "namespace/name" */
};

/* A batch of decisions: a row for each Service, or for each part of it. */
struct rows {
    struct ipam_service *items;
    const struct object **services; /* parallel to `items`; NULL: next part of the same Service */
    size_t count;
};

/* A pass reports its verdicts in row order, over several turns of the loop. */
struct pass {
    struct arena *arena; /* NULL: none is under way */
    struct rows rows;
    size_t next;
    struct map untold; /* from `next` on: address of the object -> its place in rows.services */
    bool is_over_all;
};

struct allocator {
    struct allocator_options options;
    struct ipam *ipam;
    struct map waiters;
    struct pass pass;
    bool has_snapshot, pass_due, wake_due;
    bool has_parts; /* a Service has, or had, several addresses */
};

struct allocator *allocator_new(const struct allocator_options *options)
{
    struct allocator *a = xcalloc(1, sizeof(*a));

    a->options = *options;
    a->ipam = ipam_new();
    return a;
}

static void pass_end(struct pass *p)
{
    map_done(&p->untold);
    arena_free(p->arena);
    *p = (struct pass){0};
}

struct allocator *allocator_free(struct allocator *a)
{
    if (a == NULL)
        return NULL;
    MAP_EACH (&a->waiters, e)
        free(e->value);
    map_done(&a->waiters);
    pass_end(&a->pass);
    ipam_free(a->ipam);
    free(a);
    return NULL;
}

struct ipam *allocator_ipam(const struct allocator *a)
{
    return a->ipam;
}

/* --- waiting Services --- */

static struct waiter *waiter_get(struct allocator *a, const char *key)
{
    struct waiter *w = map_find_str(&a->waiters, key);
    size_t size = strlen(key) + 1;

    if (w == NULL) {
        w = xcalloc(1, sizeof(*w) + size);
        memcpy(w->key, key, size);
        map_put_str(&a->waiters, w->key, w);
    }
    return w;
}

static void waiter_del(struct allocator *a, const char *key)
{
    free(map_del_str(&a->waiters, key));
}

static bool is_failure(enum ipam_event_kind kind)
{
    return kind != IPAM_EVENT_ALLOCATED && kind != IPAM_EVENT_ADDITIONAL_ALLOCATED &&
           kind != IPAM_EVENT_RENUMBERED;
}

static size_t count_failures(const struct ipam_verdict *v)
{
    size_t count = 0;

    for (size_t i = 0; i < v->event_count; i++)
        count += is_failure(v->events[i].kind);
    return count;
}

static uint64_t hash_of_events(const struct ipam_verdict *v)
{
    CLEANUP(text_done) struct text t = {0};

    for (size_t i = 0; i < v->event_count; i++) {
        text_printf(&t, "%d ", v->events[i].kind);
        ipam_event_text(&t, &v->events[i]);
    }
    return hash_text(HASH_START, text_str(&t));
}

/* True when it waits for an address, or for one of the second family. */
static bool could_gain(const struct object *o, const struct ipam_verdict *v)
{
    return v->state == IPAM_PENDING ||
           (v->addr_count == 1 && str_eq(o->service.ip_family_policy, "PreferDualStack"));
}

/* Records whether the Service is waiting. Returns whether its events differ from the last ones. */
static bool update_waiter(struct allocator *a, const struct object *o, const struct ipam_verdict *v)
{
    CLEANUP(xfreep) char *key = xasprintf("%s/%s", o->meta.namespace, o->meta.name);
    size_t failures = count_failures(v);
    struct waiter *w;
    uint64_t reported;
    bool is_news;

    if (!could_gain(o, v) && failures == 0) {
        waiter_del(a, key);
        return true;
    }
    w = waiter_get(a, key);
    reported = hash_of_events(v);
    is_news = w->reported != reported || failures < v->event_count;
    w->reported = reported;
    return is_news;
}

/* --- one verdict --- */

/*
 * `o`: the Service, or a part of it.
 *
 * The addresses in the status, or those of the allocator while a decision is being written. If the
 * status was emptied, the Service keeps its addresses; in MetalLB it releases them and gets new
 * ones.
 */
static struct ipam_held held_by(const struct allocator *a, const struct object *service,
                                const struct object *o, struct arena *to)
{
    struct ip ips[IPAM_MAX_ADDRS];
    struct ipam_held held = {0};
    const struct pool *pool;

    if (!a->options.is_under_way(a->options.arg, service))
        held = ipam_held_from_status(&o->service, to);
    if (held.count == 0) {
        held.count = ipam_holding(a->ipam, o->meta.namespace, o->meta.name, ips, &pool);
        held.addrs = arena_memdup(to, ips, held.count * sizeof(*ips));
    }
    return held;
}

static void conclude(struct allocator *a, const struct object *o, const struct ipam_verdict *v,
                     bool is_change)
{
    bool is_news = update_waiter(a, o, v);

    a->options.decided(a->options.arg, o, v, is_news || is_change);
}

/*
 * True for Services with our load balancer class. A Service that changes to another type loses its
 * class at the same time; it is still ours while it holds addresses, so that they are released.
 * MetalLB never releases them.
 */
static bool is_ours(const struct allocator *a, const struct object *o)
{
    struct ip ips[IPAM_MAX_ADDRS];
    const struct pool *pool;

    if (ipam_class_is_ours(&o->service, a->options.lb_class))
        return true;
    return !str_eq(o->service.type, "LoadBalancer") &&
           ipam_holding(a->ipam, o->meta.namespace, o->meta.name, ips, &pool) > 0;
}

/* --- Services with several addresses --- */

/* Releases the addresses of the parts from index `from` on, which the Service no longer has. */
static void release_parts(struct allocator *a, const struct object *o, size_t from)
{
    CLEANUP(arena_freep) struct arena *scratch = NULL;

    if (!a->has_parts)
        return;
    scratch = arena_new();
    for (size_t i = from > 0 ? from : 1; i < SERVICE_PARTS_MAX; i++)
        a->wake_due |=
            ipam_release(a->ipam, o->meta.namespace, several_name(o->meta.name, i, scratch));
}

/* Removing an address from the status shifts the later ones to other parts: release those. */
static void release_moved(const struct allocator *a, const struct ipam_service *parts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct meta *m = &parts[i].service->meta;
        struct ip ips[IPAM_MAX_ADDRS];
        const struct pool *pool;
        bool has_moved = false;

        if (ipam_holding(a->ipam, m->namespace, m->name, ips, &pool) == 0)
            continue;
        for (size_t k = 0; k < count; k++)
            has_moved |= k != i && parts[k].held.count > 0 && ip_eq(parts[k].held.addrs[0], ips[0]);
        if (has_moved)
            (void)ipam_release(a->ipam, m->namespace, m->name);
    }
}

static void rows_add(struct allocator *a, struct rows *r, const struct object *o, struct arena *to)
{
    size_t count = several_count(o);
    struct ipam_service *items = &r->items[r->count];
    struct object **parts;

    release_parts(a, o, count);
    r->services[r->count] = o;
    if (count == 0) {
        *items = (struct ipam_service){.service = o, .held = held_by(a, o, o, to)};
        r->count++;
        return;
    }
    a->has_parts = true;
    parts = several_parts(o, count, to);
    for (size_t i = 0; i < count; i++)
        items[i] = (struct ipam_service){.service = parts[i], .held = held_by(a, o, parts[i], to)};
    release_moved(a, items, count);
    r->count += count;
}

static struct rows rows_new(size_t room, struct arena *a)
{
    return (struct rows){.items = arena_calloc(a, room, sizeof(struct ipam_service)),
                         .services = arena_calloc(a, room, sizeof(struct object *))};
}

static size_t room_for(const struct object *o)
{
    size_t count = several_count(o);

    return count > 0 ? count : 1;
}

static void add_part(struct ipam_verdict *all, const struct ipam_verdict *v)
{
    for (size_t i = 0; i < v->addr_count; i++)
        all->addrs[all->addr_count++] = v->addrs[i];
    if (all->state == IPAM_PENDING && v->state == IPAM_ASSIGNED) {
        all->state = v->state;
        all->pool = v->pool;
    }
    all->released |= v->released;
}

/* Merges the verdicts of all parts of the Service that starts at row `first`. */
static struct ipam_verdict verdict_of(const struct rows *r, size_t first, struct arena *a)
{
    struct ipam_verdict all = r->items[first].verdict;
    size_t end = first + 1, room = all.event_count;
    struct ipam_event *events;

    while (end < r->count && r->services[end] == NULL)
        room += r->items[end++].verdict.event_count;
    if (end == first + 1)
        return all;
    events = arena_calloc(a, room, sizeof(*events));
    all.event_count = 0;
    for (size_t i = first; i < end; i++) {
        const struct ipam_verdict *v = &r->items[i].verdict;

        for (size_t k = 0; k < v->event_count; k++)
            events[all.event_count++] = v->events[k];
        if (i > first)
            add_part(&all, v);
    }
    all.events = events;
    return all;
}

static void decide(struct allocator *a, const struct object *o, bool is_own)
{
    CLEANUP(arena_freep) struct arena *scratch = NULL;
    struct ipam_verdict v;
    struct rows rows;

    if (!is_ours(a, o))
        return;
    scratch = arena_new();
    rows = rows_new(room_for(o), scratch);
    rows_add(a, &rows, o, scratch);
    for (size_t i = 0; i < rows.count; i++)
        ipam_converge(a->ipam, rows.items[i].service, rows.items[i].held, scratch,
                      &rows.items[i].verdict);
    v = verdict_of(&rows, 0, scratch);
    a->wake_due |= v.released;
    conclude(a, o, &v, !is_own);
}

/* --- reporting the verdicts of a pass --- */

/* Verdicts per call: their log lines, Events and writes take about a millisecond. */
enum { TOLD_AT_ONCE = 200 };

static void tell_one(struct allocator *a, const struct object **service)
{
    const struct rows *r = &a->pass.rows;
    struct ipam_verdict v = verdict_of(r, (size_t)(service - r->services), a->pass.arena);

    conclude(a, *service, &v, false);
}

static void tell_some(struct allocator *a)
{
    struct pass *p = &a->pass;

    for (size_t i = 0; i < TOLD_AT_ONCE && p->next < p->rows.count; i++) {
        const struct object **service = &p->rows.services[p->next++];

        if (*service != NULL && map_del(&p->untold, service, sizeof(*service)) != NULL)
            tell_one(a, service);
    }
}

/* `old` is about to be freed. If the Service still exists, reports its pending verdict first. */
static void tell_before(struct allocator *a, const struct object *old, const struct object *new)
{
    const struct object **service = map_del(&a->pass.untold, &old, sizeof(old));

    if (service != NULL && new != NULL && str_eq(old->meta.uid, new->meta.uid))
        tell_one(a, service);
}

/* --- inputs --- */

void allocator_set_snapshot(struct allocator *a, struct snapshot *cfg)
{
    while (a->pass.next < a->pass.rows.count) /* the verdicts refer to the pools of the old one */
        tell_some(a);
    ipam_set_snapshot(a->ipam, cfg);
    a->has_snapshot = true;
    a->pass_due = true;
}

static void on_gone(struct allocator *a, const struct object *o)
{
    CLEANUP(xfreep) char *key = xasprintf("%s/%s", o->meta.namespace, o->meta.name);

    waiter_del(a, key);
    if (ipam_release(a->ipam, o->meta.namespace, o->meta.name))
        a->wake_due = true;
    release_parts(a, o, 0);
}

void allocator_on_service(struct allocator *a, const struct object *old, const struct object *new,
                          bool is_own)
{
    tell_before(a, old, new);
    /* A new Service with the same name does not inherit addresses. */
    if (old != NULL && (new == NULL || !str_eq(old->meta.uid, new->meta.uid)))
        on_gone(a, old);
    if (new != NULL && a->has_snapshot && !a->pass_due)
        decide(a, new, is_own);
}

/* --- passes --- */

static const struct object *find_waiter(const struct allocator *a, const char *key)
{
    const char *slash = strchr(key, '/');
    CLEANUP(xfreep) char *namespace = xstrndup(key, (size_t)(slash - key));

    return store_find(a->options.store, OBJ_SERVICE, namespace, slash + 1);
}

static void collect_all(struct allocator *a, struct rows *ret, struct arena *scratch)
{
    struct object_list all = store_list(a->options.store, OBJ_SERVICE);
    size_t room = 0;

    for (size_t i = 0; i < all.count; i++)
        room += room_for(all.items[i]);
    *ret = rows_new(room, scratch);
    for (size_t i = 0; i < all.count; i++) {
        if (is_ours(a, all.items[i]))
            rows_add(a, ret, all.items[i], scratch);
    }
}

static void collect_waiting(struct allocator *a, struct rows *ret, struct arena *scratch)
{
    *ret = rows_new(a->waiters.count * SERVICE_PARTS_MAX, scratch);
    MAP_EACH (&a->waiters, e) {
        const struct waiter *w = e->value;
        const struct object *o = find_waiter(a, w->key);

        if (o != NULL && is_ours(a, o))
            rows_add(a, ret, o, scratch);
    }
}

static void begin_pass(struct allocator *a)
{
    struct pass *p = &a->pass;

    p->arena = arena_new();
    p->is_over_all = a->pass_due;
    if (a->pass_due)
        collect_all(a, &p->rows, p->arena);
    else
        collect_waiting(a, &p->rows, p->arena);
    a->pass_due = a->wake_due = false;
    ipam_settle(a->ipam, p->rows.items, p->rows.count, p->arena);
    for (size_t i = 0; i < p->rows.count; i++) {
        const struct object **service = &p->rows.services[i];

        if (*service != NULL) /* keys are unique */
            (void)map_put(&p->untold, service, sizeof(*service), service);
    }
}

enum allocator_step allocator_run(struct allocator *a)
{
    bool is_over_all;

    if (a->pass.arena == NULL) {
        if (!a->has_snapshot || (!a->pass_due && !a->wake_due))
            return ALLOCATOR_RESTS;
        begin_pass(a);
    }
    tell_some(a);
    if (a->pass.next < a->pass.rows.count)
        return ALLOCATOR_WORKS;
    is_over_all = a->pass.is_over_all;
    pass_end(&a->pass);
    return is_over_all ? ALLOCATOR_PASSED : ALLOCATOR_WORKS;
}
