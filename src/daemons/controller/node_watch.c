/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/node_watch.h"

#include "ipam/ipam_nodes.h"
#include "model/node_drain.h"

#include <stdlib.h>

struct node_watch {
    struct node_watch_options options;
    struct store *store;      /* of the watch */
    struct kube_watch *watch; /* NULL: there is no node pool */
    bool is_complete;
};

static const enum object_kind needed[] = {OBJ_NODE, OBJ_ENDPOINT_SLICE, OBJ_CONFIGURATION_STATE};

bool node_watch_is_refused(const struct node_watch *w)
{
    for (size_t i = 0; w->watch != NULL && i < ARRAY_SIZE(needed); i++) {
        if (kube_watch_is_refused(w->watch, needed[i]))
            return true;
    }
    return false;
}

static void tell(struct node_watch *w)
{
    ipam_set_nodes(w->options.ipam,
                   w->is_complete ? ipam_nodes_of_cluster(w->store)
                                  : (struct ipam_nodes){.is_refused = node_watch_is_refused(w)});
    w->options.changed(w->options.arg);
}

static bool same_node(const struct object *x, const struct object *y)
{
    const struct node *a = &x->node, *b = &y->node;

    return a->is_unready == b->is_unready && a->network_unavailable == b->network_unavailable &&
           a->drain == b->drain && a->is_cordoned == b->is_cordoned &&
           ip_eq(a->internal_v4, b->internal_v4) && ip_eq(a->internal_v6, b->internal_v6) &&
           ip_eq(a->external_v4, b->external_v4) && ip_eq(a->external_v6, b->external_v6) &&
           label_set_eq(&x->meta.labels, &y->meta.labels);
}

static bool same_state(const struct object *x, const struct object *y)
{
    return label_set_eq(&x->meta.labels, &y->meta.labels) &&
           ipam_reported_proxy(x) == ipam_reported_proxy(y) &&
           state_drains_on_cordon(x) == state_drains_on_cordon(y);
}

static bool is_used(const struct node_watch *w, const struct object *slice)
{
    return slice != NULL &&
           ipam_uses_nodes(w->options.ipam, slice->meta.namespace, slice->slice.service);
}

static void on_change(void *arg, const struct kube_change *c)
{
    struct node_watch *w = arg;

    if (!w->is_complete)
        return;
    if (c->kind == OBJ_ENDPOINT_SLICE) {
        if (is_used(w, c->before) || is_used(w, c->after))
            w->options.changed(w->options.arg);
    } else if (c->before == NULL || c->after == NULL ||
               !(c->kind == OBJ_NODE ? same_node : same_state)(c->before, c->after)) {
        tell(w);
    }
}

/* Once complete, the store stays in use, even if a permission is revoked. */
static void on_progress(void *arg)
{
    struct node_watch *w = arg;
    size_t complete = 0;

    for (size_t i = 0; w->watch != NULL && i < ARRAY_SIZE(needed); i++)
        complete += kube_watch_has_all(w->watch, needed[i]);
    w->is_complete |= complete == ARRAY_SIZE(needed);
    tell(w);
    w->options.rights(w->options.arg);
}

static void on_completed(void *arg, enum object_kind)
{
    on_progress(arg);
}

static void watch_start(struct node_watch *w)
{
    const struct cluster *cluster = w->options.cluster;
    const struct kube_selection selections[] = {
        {.kind = OBJ_NODE, .namespace = "", .as_protobuf = true, .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_ENDPOINT_SLICE,
         .namespace = "",
         .as_protobuf = true,
         .label_selector = "!service.kubernetes.io/headless",
         .need = KUBE_NEEDED_IF_ANY},
        {.kind = OBJ_CONFIGURATION_STATE,
         .namespace = cluster->namespace,
         .need = KUBE_NEEDED_IF_ANY},
    };

    w->store = store_new();
    w->watch = kube_watch_new(&(struct kube_watch_options){
        .base = cluster->base,
        .client = cluster->client,
        .store = w->store,
        .selections = selections,
        .selection_count = ARRAY_SIZE(selections),
        .changed = on_change,
        .synced = on_progress,
        .completed = on_completed,
        .refused = on_progress,
        .arg = w,
    });
}

static void watch_stop(struct node_watch *w)
{
    ipam_set_nodes(w->options.ipam, (struct ipam_nodes){0});
    w->watch = kube_watch_free(w->watch);
    w->store = store_free(w->store);
    w->is_complete = false;
}

void node_watch_on_snapshot(struct node_watch *w, const struct snapshot *cfg)
{
    if (cfg->has_node_pools && w->watch == NULL)
        watch_start(w);
    else if (!cfg->has_node_pools && w->watch != NULL)
        watch_stop(w);
}

struct node_watch *node_watch_new(const struct node_watch_options *options)
{
    struct node_watch *w = xcalloc(1, sizeof(*w));

    w->options = *options;
    return w;
}

struct node_watch *node_watch_free(struct node_watch *w)
{
    if (w != NULL && w->watch != NULL)
        watch_stop(w);
    free(w);
    return NULL;
}
