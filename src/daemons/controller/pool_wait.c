/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/pool_wait.h"

#include "base/log.h"
#include "base/map.h"
#include "base/text.h"
#include "base/timer.h"
#include "model/annotations.h"

#include <jansson.h>
#include <stdlib.h>
#include <time.h>

#define NEXT_POOL_NS (30 * NS_PER_SEC)
#define POOL_CRD "ipaddresspools.metallb.io"

struct pool_wait {
    struct cluster *cluster;
    void (*again)(void *arg);
    void *arg;
    struct map services;      /* the uid of a waiting Service -> the same, owned */
    struct timer end;         /* runs only while there are pools */
    struct kube_fetch *fetch; /* of the CRD; NULL: none is running */
};

/* The pool from which the Service has its IPs, or NULL. */
static const char *pool_name_of(const struct object *o)
{
    if (!str_eq(o->service.type, "LoadBalancer") || o->service.ingress_count == 0)
        return NULL;
    return annotation_find(&o->meta, ANNOTATION_FROM_POOL);
}

static void forget_services(struct pool_wait *w)
{
    MAP_EACH (&w->services, e)
        free(e->value);
    map_done(&w->services);
}

/* Starts the wait for each Service that has IPs and was created before `before_ns`. */
static void begin(struct pool_wait *w, int64_t before_ns)
{
    struct object_list all = store_list(w->cluster->store, OBJ_SERVICE);

    for (size_t i = 0; i < all.count; i++) {
        const struct object *o = all.items[i];

        if (o->meta.created_ns < before_ns && pool_name_of(o) != NULL &&
            map_find_str(&w->services, o->meta.uid) == NULL) {
            char *uid = xstrdup(o->meta.uid);

            (void)map_put_str(&w->services, uid, uid); /* it is new */
        }
    }
    if (w->services.count > 0)
        log_info("Services keep their IPs until the IPAddressPools are applied again",
                 F_S("event", "waitingForPools"), F_U("services", w->services.count));
}

static void on_end(void *arg)
{
    struct pool_wait *w = arg;

    if (w->services.count == 0)
        return;
    forget_services(w);
    w->again(w->arg);
}

struct pool_wait *pool_wait_new(struct cluster *cluster, void (*again)(void *arg), void *arg)
{
    struct pool_wait *w = xcalloc(1, sizeof(*w));

    *w = (struct pool_wait){.cluster = cluster, .again = again, .arg = arg};
    timer_init(&w->end, cluster->base, LOOP_PRIORITY_USUAL, on_end, w);
    return w;
}

void pool_wait_free(struct pool_wait *w)
{
    if (w == NULL)
        return;
    if (w->fetch != NULL)
        kube_fetch_cancel(w->fetch);
    timer_stop(&w->end);
    forget_services(w);
    free(w);
}

static const char *text_at(const json_t *document, const char *outer, const char *inner)
{
    return json_string_value(json_object_get(json_object_get(document, outer), inner));
}

/* After any error, the deletion of the pool counts as deliberate. */
static void on_crd(void *arg, const struct kube_reply *reply)
{
    struct pool_wait *w = arg;
    json_t *document = json_loadb(reply->bytes, reply->len, 0, NULL);

    w->fetch = NULL;
    if (text_at(document, "metadata", "deletionTimestamp") != NULL ||
        (reply->status == 404 && str_eq(text_at(document, "details", "name"), POOL_CRD)))
        begin(w, INT64_MAX);
    json_decref(document);
    w->again(w->arg);
}

void pool_wait_on_deletion(struct pool_wait *w)
{
    const struct kube_request get = {
        .method = "GET",
        .path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/" POOL_CRD,
        .stall_ns = 2 * NS_PER_SEC,
    };

    if (w->fetch == NULL)
        w->fetch = kube_fetch_start(w->cluster->client, &get, on_crd, w);
}

bool pool_wait_is_asking(const struct pool_wait *w)
{
    return w->fetch != NULL;
}

/* The first pools of a reinstallation can arrive before the controller has the Lease. */
static void begin_with_pools(struct pool_wait *w)
{
    struct object_list pools = store_list(w->cluster->store, OBJ_IP_ADDRESS_POOL);
    int64_t oldest_ns = INT64_MAX, newest_ns = 0, age_ns;

    for (size_t i = 0; i < pools.count; i++) {
        const int64_t ns = pools.items[i]->meta.created_ns;

        oldest_ns = ns < oldest_ns ? ns : oldest_ns;
        newest_ns = ns > newest_ns ? ns : newest_ns;
    }
    age_ns = (int64_t)time(NULL) * NS_PER_SEC - newest_ns;
    if (age_ns >= NEXT_POOL_NS)
        return;
    begin(w, oldest_ns);
    timer_in(&w->end, NEXT_POOL_NS - (age_ns > 0 ? age_ns : 0));
}

void pool_wait_on_snapshot(struct pool_wait *w, const struct snapshot *before,
                           const struct snapshot *cfg)
{
    if (before == NULL && cfg->pool_count == 0)
        begin(w, INT64_MAX);
    else if (before == NULL)
        begin_with_pools(w);
    if (cfg->pool_count == 0 || w->services.count == 0)
        timer_stop(&w->end);
    else if (before == NULL ? !timer_is_pending(&w->end) : cfg->pool_count != before->pool_count)
        timer_in(&w->end, NEXT_POOL_NS);
}

/* The pool may return under another name. One that follows a prefix learns it a little later. */
static bool lacks_pool(const struct snapshot *cfg, const struct object *o)
{
    const char *name = pool_name_of(o);
    const struct pool *p;
    struct ip ip;

    if (name == NULL)
        return false;
    for (size_t i = 0; i < o->service.ingress_count; i++) {
        if (ip_parse(&ip, o->service.ingress[i].ip) && snapshot_pool_of(cfg, &ip, 1) != NULL)
            return false;
    }
    p = snapshot_pool_find(cfg, name);
    return p == NULL || (!str_empty(p->follows.interface) && p->follows.now.len == 0);
}

bool pool_wait_keeps(struct pool_wait *w, const struct snapshot *cfg, const struct object *service)
{
    if (w->services.count == 0 || map_find_str(&w->services, service->meta.uid) == NULL)
        return false;
    if (lacks_pool(cfg, service))
        return true;
    free(map_del_str(&w->services, service->meta.uid));
    return false;
}
