/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/homes.h"

#include "base/map.h"
#include "base/text.h"
#include "base/timer.h"
#include "config/config_upgrade.h"
#include "controller/l2_reports.h"
#include "decide/placement.h"
#include "kube/kube_api.h"

#include <stdlib.h>
#include <string.h>

enum { ASKED_AT_ONCE = 50 }; /* Services per turn of the loop */

/* A Service whose address has a home, or waits for one. */
struct resident {
    char *home; /* owned; NULL: no node is eligible, or a speaker does not support homes */
    char service[];
};

struct homes {
    struct homes_options options;
    struct kube_watch *watch;
    struct store *store;        /* of the watch */
    struct l2_reports *reports; /* likewise */
    bool is_synced;

    /* Cached from the objects; NULL: must be rebuilt. */
    struct arena *arena;
    struct snapshot *cfg;
    struct decide_world world;
    struct placement placement;

    struct map residents; /* "namespace/name" -> struct resident, owned */
    struct map due;       /* Services to re-evaluate; owned keys */
    bool all_are_due;
    struct timer work;
};

/* --- Services to re-evaluate --- */

static void ask_again(struct homes *h, const char *key)
{
    char *copy;

    if (map_find_str(&h->due, key) != NULL)
        return;
    copy = xstrdup(key);
    (void)map_put_str(&h->due, copy, copy);
    timer_soon(&h->work);
}

static void ask_all(struct homes *h)
{
    struct object_list all = store_list(h->options.cluster->store, OBJ_SERVICE);

    for (size_t i = 0; i < all.count; i++) {
        CLEANUP(xfreep) char *key = NULL;

        if (!str_eq(all.items[i]->service.type, "LoadBalancer"))
            continue;
        key = object_key(all.items[i]);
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

static void on_work(void *arg)
{
    struct homes *h = arg;
    int asked = 0;

    if (h->all_are_due) {
        h->all_are_due = false;
        ask_all(h);
    }
    MAP_EACH (&h->due, e) {
        CLEANUP(xfreep) char *key = NULL;
        const struct object *o;

        if (++asked > ASKED_AT_ONCE) {
            timer_soon(&h->work);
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
    key = object_key(service);
    resident_del(h, key);
}

/* --- cached configuration and nodes --- */

static void world_forget(struct homes *h)
{
    h->cfg = snapshot_unref(h->cfg);
    arena_free(h->arena);
    h->arena = NULL;
}

static struct config_input input_of(const struct homes *h, struct arena *a)
{
    const struct cluster *cluster = h->options.cluster;
    struct config_input in = config_input_from(h->store, cluster->namespace);
    const struct object *notice = config_upgrade_notice(store_list(cluster->store, OBJ_COMMUNITY));

    if (notice == NULL)
        return in;
    in.communities = (struct object_list){arena_memdup(a, &notice, sizeof(notice)), 1};
    (void)config_upgrade_complete(&in, 1u << OBJ_IP_ADDRESS_POOL | 1u << OBJ_L2_ADVERTISEMENT,
                                  store_list(cluster->store, OBJ_SERVICE), a);
    return in;
}

/* False while the configuration is invalid. */
static bool world_read(struct homes *h)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0}, warnings = {0};
    CLEANUP(arena_freep) struct arena *a = NULL;
    const char *namespace = h->options.cluster->namespace;
    struct config_input in;

    if (h->cfg != NULL)
        return true;
    a = arena_new();
    in = input_of(h, a);
    if (config_build(&h->cfg, &in, &faults, &warnings) < 0) {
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

/* --- the home of a Service --- */

static bool is_node(const struct homes *h, const char *name)
{
    return name != NULL && snapshot_node_index(h->cfg, name) >= 0;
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
    int chosen;

    if ((home == NULL || is_outdated) && is_node(h, r->home))
        home = r->home; /* it is being written, or was removed */
    if (home == NULL)
        home = l2_reports_newest(h->reports, r->service);
    if (home != NULL) {
        const char *stand_in = l2_reports_stand_in(h->reports, r->service, home, is_node(h, home));

        home = is_node(h, stand_in) ? stand_in : home;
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
    key = object_key(service);
    s.pool = snapshot_pool_of(h->cfg, v->addrs, v->addr_count);
    s.slices = store_slices(h->store, service->meta.namespace, service->meta.name);
    if (service_parts_count(service) > 0 || !placement_is_wanted(&s, a)) {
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
    const struct object *o = c->after != NULL ? c->after : c->before;
    CLEANUP(xfreep) char *key = xasprintf("%s/%s", o->meta.namespace, o->slice.service);
    const struct resident *r = map_find_str(&h->residents, key);

    if (r != NULL && r->home == NULL)
        ask_again(h, key);
}

static void on_settled(void *arg, const char *service)
{
    struct homes *h = arg;

    if (map_find_str(&h->residents, service) != NULL)
        ask_again(h, service);
}

static void on_change(void *arg, const struct kube_change *c)
{
    struct homes *h = arg;

    if (c->kind == OBJ_SERVICE_L2_STATUS) {
        l2_reports_on_change(h->reports, c);
    } else if (c->kind == OBJ_ENDPOINT_SLICE) {
        on_slice(h, c);
    } else {
        world_forget(h);
        ask_homeless(h);
    }
    /* Services may have been evaluated while this watch still had the old object. */
    if (h->is_synced && (c->kind == OBJ_L2_ADVERTISEMENT || c->kind == OBJ_IP_ADDRESS_POOL)) {
        h->all_are_due = true;
        timer_soon(&h->work);
    }
}

/* Without one of these, no homes are assigned. */
static const enum object_kind needed[] = {OBJ_L2_ADVERTISEMENT, OBJ_NODE, OBJ_POD,
                                          OBJ_ENDPOINT_SLICE, OBJ_SERVICE_L2_STATUS};

void homes_add_refused(struct text *t, const struct homes *h)
{
    for (size_t i = 0; h->watch != NULL && i < ARRAY_SIZE(needed); i++) {
        if (kube_watch_is_refused(h->watch, needed[i]))
            text_printf(t, "%s%s", t->len > 0 ? ", " : "", kube_plural(needed[i]));
    }
}

static void on_rights(void *arg)
{
    const struct homes *h = arg;

    h->options.rights(h->options.arg);
}

static void on_synced(void *arg)
{
    struct homes *h = arg;

    for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
        if (!kube_watch_has_all(h->watch, needed[i]))
            return;
    }
    h->is_synced = true;
    ask_all(h);
}

static void on_completed(void *arg, enum object_kind)
{
    struct homes *h = arg;

    on_rights(h);
    if (!h->is_synced && h->watch != NULL && kube_watch_is_synced(h->watch))
        on_synced(h);
}

static void watch_start(struct homes *h)
{
    const char *namespace = h->options.cluster->namespace;
    const struct kube_selection selections[] = {
        {.kind = OBJ_IP_ADDRESS_POOL, .namespace = namespace},
        {.kind = OBJ_L2_ADVERTISEMENT, .namespace = namespace, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_NAMESPACE, .namespace = "", .only_metadata = true, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_NODE, .namespace = "", .as_protobuf = true, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_POD, .namespace = namespace, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_CONFIGURATION_STATE, .namespace = namespace, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_ENDPOINT_SLICE,
         .namespace = "",
         .as_protobuf = true,
         .label_selector = "!service.kubernetes.io/headless",
         .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_SERVICE_L2_STATUS, .namespace = namespace, .need = KUBE_NEEDED_IF_ANY},
    };

    h->store = store_new();
    h->reports = l2_reports_new(&(struct l2_reports_options){h->options.cluster, on_settled, h});
    h->watch = kube_watch_new(&(struct kube_watch_options){
        .base = h->options.cluster->base,
        .client = h->options.cluster->client,
        .store = h->store,
        .selections = selections,
        .selection_count = ARRAY_SIZE(selections),
        .changed = on_change,
        .synced = on_synced,
        .completed = on_completed,
        .refused = on_rights,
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
    h->reports = l2_reports_free(h->reports);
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
    on_rights(h);
    ask_all(h); /* their homes are removed */
}

void homes_on_communities(struct homes *h)
{
    if (!h->is_synced)
        return;
    world_forget(h);
    h->all_are_due = true;
    timer_soon(&h->work);
}

/* --- start and end --- */

struct homes *homes_new(const struct homes_options *options)
{
    struct homes *h = xcalloc(1, sizeof(*h));

    h->options = *options;
    timer_init(&h->work, options->cluster->base, LOOP_PRIORITY_WORK, on_work, h);
    return h;
}

struct homes *homes_free(struct homes *h)
{
    if (h == NULL)
        return NULL;
    timer_stop(&h->work);
    if (h->watch != NULL)
        watch_stop(h);
    MAP_EACH (&h->due, e)
        free(e->value);
    map_done(&h->due);
    map_done(&h->residents);
    free(h);
    return NULL;
}
