/* SPDX-License-Identifier: Apache-2.0 */
/* Services that wait for an address, single verdicts, then passes over several Services. */
#include "controller/allocator.h"

#include "base/hash.h"
#include "base/map.h"
#include "base/text.h"
#include "ipam/ipam_nodes.h"
#include "ipam/ipam_outsiders.h"

#include <stdlib.h>
#include <string.h>

/* A Service that could gain when others release addresses, or whose last events were failures. */
struct waiter {
    uint64_t reported; /* hash of its last events */
    char key[];        /* "namespace/name" */
};

/* A pass reports its verdicts in the order of `rows`, over several turns of the loop. */
struct pass {
    struct arena *arena; /* NULL: none is under way */
    struct ipam_service *rows;
    size_t count, next;
    struct map untold; /* from `next` on: address of the object -> its row */
    bool is_over_all;
};

struct allocator {
    struct allocator_options options;
    struct ipam *ipam;
    struct map waiters;
    struct pass pass;
    bool has_snapshot, pass_due, wake_due;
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

/* True when it waits for an address, or for one of the second family, or follows the nodes. */
static bool could_gain(const struct object *o, const struct ipam_verdict *v)
{
    return v->state == IPAM_PENDING || v->nodes.count > 0 ||
           (v->addr_count == 1 && str_eq(o->service.ip_family_policy, "PreferDualStack"));
}

/* Records whether the Service is waiting. Returns whether its events differ from the last ones. */
static bool update_waiter(struct allocator *a, const struct object *o, const struct ipam_verdict *v)
{
    CLEANUP(xfreep) char *key = object_key(o);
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
 * The addresses in the status, or those of the decision that is being written. If the
 * status was emptied, the Service keeps those that are not reserved for others; in MetalLB it
 * releases them and gets new ones.
 */
static struct ipam_held held_by(const struct allocator *a, const struct object *o, struct arena *to)
{
    struct ipam_held held = {0};

    if (a->options.held(a->options.arg, o, to, &held))
        return held;
    held = ipam_held_from_status(&o->service, to);
    if (held.count > 0)
        return held;
    held = ipam_held_by(a->ipam, &o->meta, to);
    held.is_lost = true;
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
static bool is_ours(const struct allocator *a, const struct object *o, struct arena *scratch)
{
    if (ipam_class_is_ours(&o->service, a->options.lb_class))
        return a->options.skips == NULL || !a->options.skips(a->options.arg, o);
    return !str_eq(o->service.type, "LoadBalancer") &&
           (ipam_held_by(a->ipam, &o->meta, scratch).count > 0 ||
            ipam_uses_nodes(a->ipam, o->meta.namespace, o->meta.name));
}

static void decide(struct allocator *a, const struct object *o, bool is_own)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct ipam_verdict v;

    if (!is_ours(a, o, scratch))
        return;
    ipam_converge(a->ipam, o, held_by(a, o, scratch), scratch, &v);
    a->wake_due |= v.released;
    conclude(a, o, &v, !is_own);
}

/* --- reporting the verdicts of a pass --- */

/* Verdicts per call: their log lines, Events and writes take about a millisecond. */
enum { TOLD_AT_ONCE = 200 };

static void tell_some(struct allocator *a)
{
    struct pass *p = &a->pass;

    for (size_t i = 0; i < TOLD_AT_ONCE && p->next < p->count; i++) {
        const struct ipam_service *s = &p->rows[p->next++];

        if (map_del(&p->untold, &s->service, sizeof(s->service)) != NULL)
            conclude(a, s->service, &s->verdict, false);
    }
}

/* `old` is about to be freed. If the Service still exists, reports its pending verdict first. */
static void tell_before(struct allocator *a, const struct object *old, const struct object *new)
{
    const struct ipam_service *s = map_del(&a->pass.untold, &old, sizeof(old));

    if (s != NULL && new != NULL &&str_eq(old->meta.uid, new->meta.uid))
        conclude(a, s->service, &s->verdict, false);
}

/* --- inputs --- */

void allocator_set_snapshot(struct allocator *a, struct snapshot *cfg)
{
    while (a->pass.next < a->pass.count) /* the verdicts refer to the pools of the old one */
        tell_some(a);
    ipam_set_snapshot(a->ipam, cfg);
    a->has_snapshot = true;
    a->pass_due = true;
}

void allocator_postpone(struct allocator *a)
{
    a->pass_due = true;
}

void allocator_wake(struct allocator *a)
{
    a->wake_due = true;
}

static void on_gone(struct allocator *a, const struct object *o)
{
    CLEANUP(xfreep) char *key = object_key(o);

    waiter_del(a, key);
    if (ipam_release(a->ipam, o->meta.namespace, o->meta.name))
        a->wake_due = true;
    a->wake_due |= ipam_forget_outsider(a->ipam, o);
}

void allocator_on_service(struct allocator *a, const struct object *old, const struct object *new,
                          bool is_own)
{
    tell_before(a, old, new);
    /* A new Service with the same name does not inherit addresses. */
    if (old != NULL && (new == NULL || !str_eq(old->meta.uid, new->meta.uid)))
        on_gone(a, old);
    if (new != NULL)
        a->wake_due |= ipam_note_outsider(a->ipam, new, a->options.lb_class);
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

static void add_row(struct allocator *a, const struct object *o)
{
    struct pass *p = &a->pass;

    if (o != NULL && is_ours(a, o, p->arena))
        p->rows[p->count++] = (struct ipam_service){.service = o, .held = held_by(a, o, p->arena)};
}

static void collect_all(struct allocator *a)
{
    struct object_list all = store_list(a->options.store, OBJ_SERVICE);

    a->pass.rows = arena_calloc(a->pass.arena, all.count, sizeof(*a->pass.rows));
    for (size_t i = 0; i < all.count; i++)
        add_row(a, all.items[i]);
}

static void collect_waiting(struct allocator *a)
{
    a->pass.rows = arena_calloc(a->pass.arena, a->waiters.count, sizeof(*a->pass.rows));
    MAP_EACH (&a->waiters, e) {
        const struct waiter *w = e->value;

        add_row(a, find_waiter(a, w->key));
    }
}

static bool takes_away(const struct ipam_verdict *v, struct ipam_held held)
{
    for (size_t i = 0; i < held.count; i++) {
        if (!ips_have(v->addrs, v->addr_count, held.addrs[i]))
            return true;
    }
    return false;
}

static void begin_pass(struct allocator *a)
{
    CLEANUP(xfreep) struct ipam_held *before = NULL;
    struct pass *p = &a->pass;

    p->arena = arena_new();
    p->is_over_all = a->pass_due;
    if (a->pass_due)
        collect_all(a);
    else
        collect_waiting(a);
    a->pass_due = a->wake_due = false;
    before = xcalloc(p->count, sizeof(*before));
    for (size_t i = 0; i < p->count; i++)
        before[i] = p->rows[i].held;
    ipam_settle(a->ipam, p->rows, p->count, p->arena);
    for (size_t i = 0; i < p->count; i++) {
        struct ipam_service *s = &p->rows[i];

        if (takes_away(&s->verdict, before[i]))
            conclude(a, s->service, &s->verdict, false);
        else /* keys are unique */
            (void)map_put(&p->untold, &s->service, sizeof(s->service), s);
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
    if (a->pass.next < a->pass.count)
        return ALLOCATOR_WORKS;
    is_over_all = a->pass.is_over_all;
    pass_end(&a->pass);
    return is_over_all ? ALLOCATOR_PASSED : ALLOCATOR_WORKS;
}
