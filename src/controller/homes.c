/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/homes.h"

#include "base/log.h"
#include "base/map.h"
#include "base/text.h"
#include "config/config.h"
#include "decide/placement.h"
#include "net/loop.h"

#include <event2/event_struct.h>
#include <stdlib.h>
#include <string.h>

enum { ASKED_AT_ONCE = 50 }; /* Services per turn of the loop */

/* A Service whose address has a home, or waits for one. */
struct resident {
    char *home; /* owned; NULL: no node is eligible, or a speaker does not support homes */
    char service[];
};

/* The node that announces a Service. */
struct announcer {
    const char *node;
    const char *instead_of; /* the home that it stands in for, or ""; both stored after the key */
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

    struct map residents;  /* "namespace/name" -> struct resident, owned */
    struct map announcers; /* "namespace/name" -> struct announcer, owned */
    struct map due;        /* Services to re-evaluate; owned keys */
    bool all_are_due;
    struct event work;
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

static char *key_of_status(const struct object *o)
{
    const char *name = label_find(&o->meta.labels, "metallb.io/service-name");
    const char *namespace = label_find(&o->meta.labels, "metallb.io/service-namespace");

    return name != NULL && namespace != NULL ? xasprintf("%s/%s", namespace, name) : NULL;
}

static void announcer_del(struct homes *h, const char *key)
{
    free(map_del_str(&h->announcers, key));
}

static void announcer_put(struct homes *h, const char *key, const char *node,
                          const char *instead_of)
{
    size_t key_size = strlen(key) + 1, node_size = strlen(node) + 1;
    struct announcer *a = xcalloc(1, sizeof(*a) + key_size + node_size + strlen(instead_of) + 1);

    announcer_del(h, key);
    memcpy(a->service, key, key_size);
    a->node = memcpy(a->service + key_size, node, node_size);
    a->instead_of = memcpy(a->service + key_size + node_size, instead_of, strlen(instead_of) + 1);
    (void)map_put_str(&h->announcers, a->service, a);
}

/* Ignores updates: the annotation of a status does not change after its creation. */
static void on_status(struct homes *h, const struct kube_change *c)
{
    const struct object *o = c->new != NULL ? c->new : c->old;
    CLEANUP(xfreep) char *key = key_of_status(o);
    const char *node = label_find(&o->meta.labels, "metallb.io/node");
    const char *instead_of = label_find(&o->meta.annotations, ANNOTATION_INSTEAD_OF);
    const struct announcer *known = key != NULL ? map_find_str(&h->announcers, key) : NULL;

    if (key == NULL || node == NULL || (c->old != NULL && c->new != NULL))
        return;
    if (c->new != NULL) {
        announcer_put(h, key, node, instead_of != NULL ? instead_of : "");
        if (instead_of != NULL)
            ask_again(h, key);
    } else if (known != NULL && str_eq(known->node, node)) {
        announcer_del(h, key);
    }
}

/* --- the home of a Service --- */

/* The current home: the annotation, or the node that serves the address in its place. An address
 * that was in use before it got a home stays where it is. */
static const char *home_now(struct homes *h, const struct object *service, const char *key)
{
    const char *home = label_find(&service->meta.annotations, ANNOTATION_HOME);
    struct announcer *a = map_find_str(&h->announcers, key);

    if (a == NULL)
        return home;
    if (home == NULL || str_eq(a->instead_of, home))
        return a->node;
    if (str_eq(a->node, home))
        a->instead_of = ""; /* it has become the home */
    return home;
}

static bool is_node(const struct homes *h, const char *name)
{
    return name != NULL && snapshot_node_index(h->cfg, name) >= 0;
}

static void find_home(struct homes *h, struct resident *r, const struct decide_service *s,
                      struct arena *a)
{
    const char *home = home_now(h, s->service, r->service);
    int chosen;

    if (is_node(h, home)) {
        set_home(h, r, home);
        return;
    }
    if (is_node(h, r->home))
        return; /* it is being written */
    set_home(h, r, NULL);
    chosen = placement_choose(&h->placement, s, a);
    if (chosen >= 0)
        set_home(h, r, h->cfg->nodes.items[chosen]);
}

const char *homes_of(struct homes *h, const struct object *service, const struct ipam_verdict *v)
{
    CLEANUP(arena_freep) struct arena *a = NULL;
    CLEANUP(xfreep) char *key = NULL;
    struct decide_service s = {.service = service, .addrs = v->addrs, .addr_count = v->addr_count};
    struct resident *r;

    if (!h->is_synced || v->state != IPAM_ASSIGNED || !world_read(h))
        return NULL;
    a = arena_new();
    key = xasprintf("%s/%s", service->meta.namespace, service->meta.name);
    s.pool = snapshot_pool_of(h->cfg, v->addrs, v->addr_count);
    s.slices = store_slices(h->store, service->meta.namespace, service->meta.name);
    if (several_count(service) > 0 || !placement_is_wanted(&s, a)) {
        resident_del(h, key);
        return NULL;
    }
    r = resident_get(h, key);
    if (placement_is_possible(&h->placement))
        find_home(h, r, &s, a);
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
    MAP_EACH (&h->announcers, e)
        announcer_del(h, ((const struct announcer *)e->value)->service);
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
    else if (!any && h->watch != NULL)
        watch_stop(h);
}

/* --- start and end --- */

struct homes *homes_new(const struct homes_options *options)
{
    struct homes *h = xcalloc(1, sizeof(*h));

    h->options = *options;
    event_assign(&h->work, options->cluster->base, -1, 0, on_work, h);
    event_priority_set(&h->work, LOOP_PRIORITY_WORK);
    return h;
}

struct homes *homes_free(struct homes *h)
{
    if (h == NULL)
        return NULL;
    event_del(&h->work);
    if (h->watch != NULL)
        watch_stop(h);
    MAP_EACH (&h->due, e)
        free(e->value);
    map_done(&h->due);
    map_done(&h->residents);
    map_done(&h->announcers);
    free(h);
    return NULL;
}
