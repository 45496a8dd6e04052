/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/homes.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mono.h"
#include "base/text.h"
#include "config/config.h"
#include "decide/placement.h"
#include "net/loop.h"

#include <event2/event_struct.h>
#include <stdlib.h>
#include <string.h>

enum { ASKED_AT_ONCE = 50 }; /* Services per turn of the loop */

/*
 * A node that was cut off has announced every address, and its reports arrive when it is back. The
 * real owner deletes them at once. So a report counts only when it has been the only one this long.
 */
#define SETTLE_NS (2 * NS_PER_SEC)
#define SETTLE_CHECK_NS (250 * NS_PER_MS)

/* A Service whose address has a home, or waits for one. */
struct resident {
    char *home; /* owned; NULL: no node is eligible, or a speaker does not support homes */
    char service[];
};

/* A ServiceL2Status. */
struct report {
    struct report *next;
    char *name, *node; /* owned */
    char *instead_of;  /* the home that the node stands in for; owned; NULL: none */
};

/* The nodes that report that they announce a Service. */
struct reports {
    struct report *newest; /* owned */
    struct mono changed;
    bool is_settled; /* SETTLE_NS have passed since then */
    char service[];
};

struct homes {
    struct homes_options options;
    struct store *store; /* of the watch */
    struct kube_watch *watch;
    bool is_synced;

    /* Cached from the objects; NULL: must be rebuilt. */
    struct arena *arena;
    struct snapshot *cfg;
    struct decide_world world;
    struct placement placement;

    struct map residents; /* "namespace/name" -> struct resident, owned */
    struct map reports;   /* "namespace/name" -> struct reports, owned */
    struct map due;       /* Services to re-evaluate; owned keys */
    bool all_are_due;
    struct event work, settle;
};

/* --- Services to re-evaluate --- */

static void ask_again(struct homes *h, const char *key)
{
    char *copy;

    if (map_find_str(&h->due, key) != NULL)
        return;
    copy = xstrdup(key);
    (void)map_put_str(&h->due, copy, copy);
    event_active(&h->work, 0, 0);
}

static void ask_all(struct homes *h)
{
    struct object_list all = store_list(h->options.cluster->store, OBJ_SERVICE);

    for (size_t i = 0; i < all.count; i++) {
        CLEANUP(xfreep) char *key = NULL;

        if (!str_eq(all.items[i]->service.type, "LoadBalancer"))
            continue;
        key = xasprintf("%s/%s", all.items[i]->meta.namespace, all.items[i]->meta.name);
        ask_again(h, key);
    }
}

static void ask_homeless(struct homes *h)
{
    MAP_EACH (&h->residents, e) {
        const struct resident *r = e->value;

        if (r->home == NULL)
            ask_again(h, r->service);
    }
}

static const struct object *find_service(const struct homes *h, const char *key)
{
    const char *slash = strchr(key, '/');
    CLEANUP(xfreep) char *namespace = xstrndup(key, (size_t)(slash - key));

    return store_find(h->options.cluster->store, OBJ_SERVICE, namespace, slash + 1);
}

static void on_work(evutil_socket_t fd, short what, void *arg)
{
    struct homes *h = arg;
    int asked = 0;

    (void)fd;
    (void)what;
    if (h->all_are_due) {
        h->all_are_due = false;
        ask_all(h);
    }
    MAP_EACH (&h->due, e) {
        CLEANUP(xfreep) char *key = NULL;
        const struct object *o;

        if (++asked > ASKED_AT_ONCE) {
            event_active(&h->work, 0, 0);
            return;
        }
        key = e->value;
        map_del_str(&h->due, key);
        o = find_service(h, key);
        if (o != NULL)
            h->options.again(h->options.arg, o);
    }
}

/* --- residents --- */

static void set_home(struct homes *h, struct resident *r, const char *home)
{
    if (r->home != NULL && home != NULL && str_eq(r->home, home))
        return;
    if (r->home != NULL && h->cfg != NULL)
        placement_remove(&h->placement, r->home);
    free(r->home);
    r->home = home != NULL ? xstrdup(home) : NULL;
    if (home != NULL && h->cfg != NULL)
        placement_add(&h->placement, home);
}

static struct resident *resident_get(struct homes *h, const char *key)
{
    struct resident *r = map_find_str(&h->residents, key);
    size_t size = strlen(key) + 1;

    if (r != NULL)
        return r;
    r = xcalloc(1, sizeof(*r) + size);
    memcpy(r->service, key, size);
    (void)map_put_str(&h->residents, r->service, r);
    return r;
}

static void resident_del(struct homes *h, const char *key)
{
    struct resident *r = map_del_str(&h->residents, key);

    if (r != NULL)
        set_home(h, r, NULL);
    free(r);
}

void homes_on_gone(struct homes *h, const struct object *service)
{
    CLEANUP(xfreep) char *key = NULL;

    if (h->residents.count == 0)
        return;
    key = xasprintf("%s/%s", service->meta.namespace, service->meta.name);
    resident_del(h, key);
}

/* --- cached configuration and nodes --- */

static void world_forget(struct homes *h)
{
    h->cfg = snapshot_unref(h->cfg);
    arena_free(h->arena);
    h->arena = NULL;
}

/* False while the configuration is invalid. */
static bool world_read(struct homes *h)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0}, warnings = {0};
    const char *namespace = h->options.cluster->namespace;

    if (h->cfg != NULL)
        return true;
    if (config_build_from_store(&h->cfg, h->store, namespace, &faults, &warnings) < 0) {
        h->cfg = NULL;
        return false;
    }
    h->arena = arena_new();
    h->world = decide_world_from(h->store, h->cfg, namespace, h->arena);
    h->placement = placement_new(&h->world, h->arena);
    MAP_EACH (&h->residents, e) {
        const struct resident *r = e->value;

        if (r->home != NULL)
            placement_add(&h->placement, r->home);
    }
    return true;
}

/* --- nodes that announce --- */

static char *key_of_status(const struct meta *m)
{
    const char *name = label_find(&m->labels, "metallb.io/service-name");
    const char *namespace = label_find(&m->labels, "metallb.io/service-namespace");

    return name != NULL && namespace != NULL ? xasprintf("%s/%s", namespace, name) : NULL;
}

static void report_del(struct report **at)
{
    struct report *r = *at;

    *at = r->next;
    free(r->name);
    free(r->node);
    free(r->instead_of);
    free(r);
}

static void reports_del(struct homes *h, struct reports *all)
{
    (void)map_del_str(&h->reports, all->service); /* which is `all` */
    while (all->newest != NULL)
        report_del(&all->newest);
    free(all);
}

static struct reports *reports_get(struct homes *h, const char *key)
{
    struct reports *all = map_find_str(&h->reports, key);
    size_t size = strlen(key) + 1;

    if (all != NULL)
        return all;
    all = xcalloc(1, sizeof(*all) + size);
    memcpy(all->service, key, size);
    (void)map_put_str(&h->reports, all->service, all);
    return all;
}

static void settle_later(struct homes *h)
{
    const struct timeval delay = delay_from_ns(SETTLE_CHECK_NS);

    if (!evtimer_pending(&h->settle, NULL))
        (void)event_add(&h->settle, &delay); /* fails only without memory */
}

static void on_settle(evutil_socket_t fd, short what, void *arg)
{
    struct homes *h = arg;
    struct mono now = mono_now();

    (void)fd;
    (void)what;
    MAP_EACH (&h->reports, e) {
        struct reports *all = e->value;

        if (all->is_settled)
            continue;
        all->is_settled = mono_sub(now, all->changed) >= SETTLE_NS;
        if (!all->is_settled)
            settle_later(h);
        else if (map_find_str(&h->residents, all->service) != NULL)
            ask_again(h, all->service);
    }
}

/* Ignores updates: the labels and the annotation of a status do not change after its creation. */
static void on_status(struct homes *h, const struct kube_change *c)
{
    const struct meta *m = c->new != NULL ? &c->new->meta : &c->old->meta;
    CLEANUP(xfreep) char *key = key_of_status(m);
    const char *node = label_find(&m->labels, "metallb.io/node");
    const char *instead_of = label_find(&m->annotations, ANNOTATION_INSTEAD_OF);
    struct reports *all;
    struct report **at;

    if (key == NULL || node == NULL || (c->new != NULL && c->old != NULL))
        return;
    all = reports_get(h, key);
    all->changed = mono_now();
    all->is_settled = false;
    settle_later(h);
    if (c->new != NULL) {
        struct report *r = xcalloc(1, sizeof(*r));

        *r = (struct report){all->newest, xstrdup(m->name), xstrdup(node),
                             instead_of != NULL ? xstrdup(instead_of) : NULL};
        all->newest = r;
        return;
    }
    for (at = &all->newest; *at != NULL && !str_eq((*at)->name, m->name);)
        at = &(*at)->next;
    if (*at != NULL)
        report_del(at);
    if (all->newest == NULL)
        reports_del(h, all);
}

/* --- the home of a Service --- */

static bool is_node(const struct homes *h, const char *name)
{
    return name != NULL && snapshot_node_index(h->cfg, name) >= 0;
}

/* The home after `home`: the node that stands in for it, once that is certain. */
static const char *home_after(const struct homes *h, struct reports *all, const char *home)
{
    struct report *only = all != NULL && all->newest->next == NULL ? all->newest : NULL;

    if (only == NULL || !is_node(h, only->node))
        return home;
    if (str_eq(only->node, home))
        free(TAKE(only->instead_of)); /* it has become the home, and may be sent back by an edit */
    return all->is_settled && (!is_node(h, home) || str_eq(only->instead_of, home)) ? only->node
                                                                                    : home;
}

/*
 * Speakers take a change of the annotation for the wish to move the address. So an address that is
 * in use gets the node that has it, also after the annotation was removed, and only a new address
 * gets the node with the fewest.
 */
static void find_home(struct homes *h, struct resident *r, const struct decide_service *s,
                      bool is_outdated, struct arena *a)
{
    const char *home = label_find(&s->service->meta.annotations, ANNOTATION_HOME);
    struct reports *all = map_find_str(&h->reports, r->service);
    int chosen;

    if ((home == NULL || is_outdated) && is_node(h, r->home))
        home = r->home; /* it is being written, or was removed */
    if (home == NULL && all != NULL)
        home = all->newest->node;
    if (home != NULL) {
        home = home_after(h, all, home);
        set_home(h, r, is_node(h, home) ? home : NULL);
        return;
    }
    set_home(h, r, NULL);
    chosen = placement_choose(&h->placement, s, a);
    if (chosen >= 0)
        set_home(h, r, h->cfg->nodes.items[chosen]);
}

const char *homes_of(struct homes *h, const struct object *service, const struct ipam_verdict *v,
                     bool is_outdated)
{
    CLEANUP(arena_freep) struct arena *a = NULL;
    CLEANUP(xfreep) char *key = NULL;
    struct decide_service s = {.service = service, .addrs = v->addrs, .addr_count = v->addr_count};
    struct resident *r;

    if (h->watch == NULL)
        return "";
    if (!h->is_synced || v->state != IPAM_ASSIGNED || !world_read(h))
        return NULL;
    a = arena_new();
    key = xasprintf("%s/%s", service->meta.namespace, service->meta.name);
    s.pool = snapshot_pool_of(h->cfg, v->addrs, v->addr_count);
    s.slices = store_slices(h->store, service->meta.namespace, service->meta.name);
    if (several_count(service) > 0 || !placement_is_wanted(&s, a)) {
        resident_del(h, key);
        return "";
    }
    r = resident_get(h, key);
    if (placement_is_possible(&h->placement))
        find_home(h, r, &s, is_outdated, a);
    else
        set_home(h, r, NULL); /* until every speaker reports support for homes */
    return r->home;
}

/* --- the watch --- */

static void on_slice(struct homes *h, const struct kube_change *c)
{
    const struct object *o = c->new != NULL ? c->new : c->old;
    CLEANUP(xfreep) char *key = xasprintf("%s/%s", o->meta.namespace, o->slice.service);
    const struct resident *r = map_find_str(&h->residents, key);

    if (r != NULL && r->home == NULL)
        ask_again(h, key);
}

static void on_change(void *arg, const struct kube_change *c)
{
    struct homes *h = arg;

    if (c->kind == OBJ_SERVICE_L2_STATUS) {
        on_status(h, c);
    } else if (c->kind == OBJ_ENDPOINT_SLICE) {
        on_slice(h, c);
    } else {
        world_forget(h);
        ask_homeless(h);
    }
    /* Services may have been evaluated while this watch still had the old object. */
    if (h->is_synced && (c->kind == OBJ_L2_ADVERTISEMENT || c->kind == OBJ_IP_ADDRESS_POOL)) {
        h->all_are_due = true;
        event_active(&h->work, 0, 0);
    }
}

/* If permissions or CRDs are missing, no homes are assigned; the log has the details. */
static void on_synced(void *arg)
{
    struct homes *h = arg;
    static const enum object_kind needed[] = {OBJ_L2_ADVERTISEMENT, OBJ_NODE, OBJ_POD,
                                              OBJ_ENDPOINT_SLICE, OBJ_SERVICE_L2_STATUS};

    for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
        if (!kube_watch_has_all(h->watch, needed[i]))
            return;
    }
    h->is_synced = true;
    ask_all(h);
}

static void on_completed(void *arg, enum object_kind kind)
{
    struct homes *h = arg;

    (void)kind;
    if (!h->is_synced && h->watch != NULL && kube_watch_is_synced(h->watch))
        on_synced(h);
}

static void watch_start(struct homes *h)
{
    const char *home = h->options.cluster->namespace;
    const struct kube_selection selections[] = {
        {.kind = OBJ_IP_ADDRESS_POOL, .namespace = home},
        {.kind = OBJ_L2_ADVERTISEMENT, .namespace = home, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_NAMESPACE, .namespace = "", .only_metadata = true, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_NODE, .namespace = "", .as_protobuf = true, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_POD, .namespace = home, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_CONFIGURATION_STATE, .namespace = home, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_ENDPOINT_SLICE,
         .namespace = "",
         .as_protobuf = true,
         .label_selector = "!service.kubernetes.io/headless",
         .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_SERVICE_L2_STATUS, .namespace = home, .need = KUBE_NEEDED_IF_ANY},
    };

    h->store = store_new();
    h->watch = kube_watch_new(&(struct kube_watch_options){
        .base = h->options.cluster->base,
        .client = h->options.cluster->client,
        .store = h->store,
        .selections = selections,
        .selection_count = ARRAY_SIZE(selections),
        .changed = on_change,
        .synced = on_synced,
        .completed = on_completed,
        .arg = h,
    });
}

static void watch_stop(struct homes *h)
{
    h->watch = kube_watch_free(h->watch);
    h->is_synced = false;
    world_forget(h);
    h->store = store_free(h->store);
    MAP_EACH (&h->residents, e)
        resident_del(h, ((const struct resident *)e->value)->service);
    MAP_EACH (&h->reports, e)
        reports_del(h, e->value);
}

void homes_on_advertisements(struct homes *h)
{
    struct object_list all = store_list(h->options.cluster->store, OBJ_L2_ADVERTISEMENT);
    bool any = false;

    for (size_t i = 0; i < all.count; i++)
        any = any ||
              str_eq(label_find(&all.items[i]->meta.annotations, ANNOTATION_PLACEMENT), "steady");
    if (any && h->watch == NULL)
        watch_start(h);
    if (any || h->watch == NULL)
        return;
    watch_stop(h);
    ask_all(h); /* their homes are removed */
}

/* --- start and end --- */

struct homes *homes_new(const struct homes_options *options)
{
    struct homes *h = xcalloc(1, sizeof(*h));

    h->options = *options;
    event_assign(&h->work, options->cluster->base, -1, 0, on_work, h);
    event_priority_set(&h->work, LOOP_PRIORITY_WORK);
    evtimer_assign(&h->settle, options->cluster->base, on_settle, h);
    return h;
}

struct homes *homes_free(struct homes *h)
{
    if (h == NULL)
        return NULL;
    event_del(&h->work);
    event_del(&h->settle);
    if (h->watch != NULL)
        watch_stop(h);
    MAP_EACH (&h->due, e)
        free(e->value);
    map_done(&h->due);
    map_done(&h->residents);
    map_done(&h->reports);
    free(h);
    return NULL;
}
