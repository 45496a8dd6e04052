/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input_workloads.h"

#include "base/map.h"
#include "base/mono.h"
#include "diagnose/own_pods.h"
#include "diagnose/plan_answers.h"
#include "diagnose/plan_backends.h"
#include "diagnose/plan_now.h"
#include "diagnose/plan_obstacles.h"
#include "manifest/manifest_hint.h"

#include <stdlib.h>
#include <string.h>

#define STALL_NS (5 * NS_PER_SEC)
enum {
    CONCURRENT = 8,
    STALE_LEASE_S = 60, /* it lasts 15 s; the rest allows for clocks that differ */
    DETAILED_MAX = 50,  /* Services whose Pods are read */
};

struct slot {
    struct workload_reading *reading;
    struct kube_fetch *fetch;
    const char *path;
};

struct workload_reading {
    struct arena *arena;
    struct kube_client *client;
    struct map known; /* the set of `paths` */
    const char **paths;
    const char *old_configs; /* the start of the paths of ConfigMaps */
    size_t count, cap, started, open, detailed;
    struct slot slots[CONCURRENT];
    json_t *lists;
    void (*done)(void *arg, json_t *lists_take);
    void *arg;
};

/* --- what to read --- */

static void want(struct workload_reading *r, enum workload_list list, const struct object *service)
{
    const char *path = workloads_path(list, service, r->arena);

    if (map_put_str(&r->known, path, r) != NULL)
        return;
    r->paths = array_grow(r->paths, &r->cap, r->count + 1, sizeof(*r->paths));
    r->paths[r->count++] = path;
}

static void want_service(struct workload_reading *r, const struct plan *p, size_t i)
{
    const struct decide_service *s = &p->services[i];
    const struct object *node = plan_node_without_speaker(p, s);
    bool is_ready = plan_has_ready_endpoint(s->slices);

    if (node != NULL)
        want(r, LIST_NODE, node);
    if (plan_foreign_address(p, i) != NULL)
        want(r, LIST_SERVICE, s->service);
    if (s->pool != NULL && s->pool->l2_count + s->pool->bgp_count == 0) {
        want(r, LIST_L2_ADVERTISEMENTS, NULL);
        want(r, LIST_BGP_ADVERTISEMENTS, NULL);
    }
    if (is_ready && plan_reporters(p, i, OBJ_SERVICE_L2_STATUS, r->arena).count == 0 &&
        plan_reporters(p, i, OBJ_SERVICE_BGP_STATUS, r->arena).count == 0)
        want(r, LIST_OWN_PODS, &(struct object){.meta.namespace = p->namespace});
    if (is_ready)
        want(r, LIST_PROXIES, s->service);
    if (s->service->service.selector.count == 0)
        return;
    if (!is_ready || endpoint_find(s->slices, endpoint_is_serving) == NULL) {
        want(r, LIST_DEPLOYMENTS, s->service);
        want(r, LIST_STATEFUL_SETS, s->service);
    }
    if (r->detailed++ >= DETAILED_MAX)
        return;
    want(r, LIST_PODS, s->service);
    json_object_set_new(r->lists, workloads_path(LIST_SLICE_VERSIONS, s->service, r->arena),
                        workloads_versions(s->slices));
    want(r, LIST_WARNINGS, s->service);
    if (is_ready) {
        want(r, LIST_SERVICE, s->service);
        want(r, LIST_POLICIES, s->service);
    } else {
        want(r, LIST_PODS_ANYWHERE, s->service);
    }
}

static bool want_named(struct workload_reading *r, const struct plan *p, const char *word)
{
    const char *slash = strrchr(word, '/');
    struct ip ip;
    bool is_ip = ip_parse(&ip, word), is_found = false;
    int exact = slash != NULL
                    ? plan_find(p, arena_strndup(r->arena, word, (size_t)(slash - word)), slash + 1)
                    : -1;

    if (exact >= 0) {
        want_service(r, p, (size_t)exact);
        return true;
    }
    for (size_t i = 0; i < p->count; i++) {
        const struct object *o = p->services[i].service;

        if (is_ip ? service_status_has(&o->service, ip)
                  : str_eq(o->meta.name, slash != NULL ? slash + 1 : word)) {
            want_service(r, p, i);
            is_found = true;
        }
    }
    return is_found;
}

static void want_for_pools(struct workload_reading *r, const struct plan *p)
{
    const struct object home = {.meta.namespace = p->namespace};

    r->old_configs = workloads_path(LIST_OLD_CONFIGS, &home, r->arena);
    if (p->cfg != NULL && p->cfg->pool_count == 0 && p->is_listed[OBJ_IP_ADDRESS_POOL]) {
        want(r, LIST_OLD_CONFIGS, &home);
        want(r, LIST_OLD_CONFIG, &home);
    }
    for (size_t i = 0; p->cfg != NULL && i < p->cfg->pool_count; i++) {
        const struct pool *pool = &p->cfg->pools[i];

        if (pool->l2_count + pool->bgp_count == 0 && pool->from_nodes == NULL) {
            want(r, LIST_CALICO_BGP, NULL);
            want(r, LIST_CALICO_V3_BGP, NULL);
        }
    }
}

/* Failing Services come first, because the number of requests is limited. */
static void want_unhealthy(struct workload_reading *r, const struct plan *p)
{
    bool *is_untested = arena_calloc(r->arena, p->count, sizeof(*is_untested));

    for (size_t i = 0; i < p->count; i++) {
        CLEANUP(plan_steps_done) struct plan_steps h = {0};

        plan_explain_verdict(&h, p, p->services[i].service);
        plan_explain_answers(&h, p, &(struct answer_sources){0});
        if (plan_steps_fail(&h) || plan_foreign_address(p, i) != NULL)
            want_service(r, p, i);
        else
            is_untested[i] = h.state != SERVICE_HEALTHY || h.evidence.other_protocol != NULL ||
                             h.evidence.starting != NULL || h.is_unreported;
    }
    for (size_t i = 0; i < p->count; i++) {
        if (is_untested[i])
            want_service(r, p, i);
    }
}

/* --- the requests --- */

static void on_reply(void *arg, const struct kube_reply *reply);

static void start_next(struct slot *s)
{
    struct workload_reading *r = s->reading;

    if (r->started == r->count)
        return;
    s->path = r->paths[r->started++];
    r->open++;
    s->fetch = kube_fetch_start(
        r->client, &(struct kube_request){.method = "GET", .path = s->path, .stall_ns = STALL_NS},
        on_reply, s);
}

/* The Service itself shows whether its conflict goes on. */
static void want_contested(struct workload_reading *r, const json_t *events)
{
    for (size_t i = 0; i < json_array_size(events) && i < DETAILED_MAX; i++) {
        const json_t *about = workload_at(json_array_get(events, i), "involvedObject");
        const struct object service = {.meta = {.namespace = workload_text(about, "namespace"),
                                                .name = workload_text(about, "name")}};

        want(r, LIST_SERVICE, &service);
    }
}

/* Only the name is kept, because the data may contain passwords. The items of a list have no kind.
 */
static void add_old_config(json_t *names, json_t *config_map)
{
    json_object_set_new(config_map, "kind", json_string("ConfigMap"));
    if (hint_is_old_config(config_map))
        json_array_append_new(names, json_string(workload_text(config_map, "metadata.name")));
}

/* `reply` is a list of ConfigMaps, one of them, or NULL. */
static json_t *old_configs_in(json_t *reply)
{
    json_t *names = json_array(), *items = json_object_get(reply, "items");

    if (items == NULL)
        add_old_config(names, reply);
    for (size_t i = 0; i < json_array_size(items); i++)
        add_old_config(names, json_array_get(items, i));
    return names;
}

static void on_reply(void *arg, const struct kube_reply *reply)
{
    struct slot *s = arg;
    struct workload_reading *r = s->reading;
    json_t *list = reply->code == 0 && reply->status / 100 == 2
                       ? json_loadb(reply->bytes, reply->len, 0, NULL)
                       : NULL;
    json_t *items = json_object_get(list, "items");

    if (strncmp(s->path, r->old_configs, strlen(r->old_configs)) == 0)
        json_object_set_new(r->lists, s->path, old_configs_in(list));
    /* The renewals of the Lease must not look like changes to the web UI. */
    else if (json_is_array(items) &&
             (s->path != r->paths[0] ||
              workload_age(json_array_get(items, 0), "spec.renewTime") > STALE_LEASE_S))
        json_object_set(r->lists, s->path, items);
    if (str_eq(s->path, workloads_path(LIST_CONFLICTS, NULL, r->arena)))
        want_contested(r, items);
    json_decref(list);
    s->fetch = NULL;
    r->open--;
    if (reply->code == 0) /* otherwise the server is not reachable */
        start_next(s);
    if (r->open == 0)
        r->done(r->arg, TAKE(r->lists));
}

struct workload_reading *workload_reading_new(struct kube_client *client, const struct plan *p,
                                              const char *word,
                                              void (*done)(void *arg, json_t *lists_take),
                                              void *arg)
{
    struct workload_reading *r = xcalloc(1, sizeof(*r));

    *r = (struct workload_reading){
        .arena = arena_new(), .client = client, .lists = json_object(), .done = done, .arg = arg};
    want(r, LIST_LEASE, &(struct object){.meta.namespace = p->namespace}); /* as paths[0] */
    want(r, LIST_CONFLICTS, NULL);
    if (own_pods_need_details(p)) {
        if (store_list(p->store, OBJ_POD).count > 0)
            want(r, LIST_OWN_PODS, &(struct object){.meta.namespace = p->namespace});
        want(r, LIST_REFUSALS, &(struct object){.meta.namespace = p->namespace});
    }
    want_for_pools(r, p);
    if (!want_named(r, p, word))
        want_unhealthy(r, p);
    for (size_t i = 0; i < CONCURRENT; i++) {
        r->slots[i].reading = r;
        start_next(&r->slots[i]);
    }
    return r;
}

struct workload_reading *workload_reading_free(struct workload_reading *r)
{
    if (r == NULL)
        return NULL;
    for (size_t i = 0; i < CONCURRENT; i++) {
        if (r->slots[i].fetch != NULL)
            kube_fetch_cancel(r->slots[i].fetch);
    }
    json_decref(r->lists);
    map_done(&r->known);
    free(r->paths);
    arena_free(r->arena);
    free(r);
    return NULL;
}
