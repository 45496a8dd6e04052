/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/plan_obstacles.h"

#include "base/similar.h"
#include "diagnose/own_pods.h"
#include "diagnose/workloads.h"

#include <string.h>

/* Whether a name is that of another pool, or a misspelling of it. */
static bool means_other_pool(const struct view *v, const char *name)
{
    struct nearest n = {.to = name};

    for (size_t i = 0; i < v->plan->cfg->pool_count; i++)
        nearest_consider(&n, v->plan->cfg->pools[i].name);
    return n.name != NULL && !str_eq(n.name, v->pool);
}

/* An advertisement that was copied from elsewhere still names the pool that it had there. */
static const struct problem *unknown_pool(const struct view *v, enum object_kind kind,
                                          struct arena *a)
{
    const struct object_list all = store_list(v->plan->store, kind);

    for (size_t i = 0; i < all.count; i++) {
        const struct object *o = all.items[i];
        const struct string_list *names =
            kind == OBJ_L2_ADVERTISEMENT ? &o->l2_adv.pools : &o->bgp_adv.pools;

        for (size_t k = 0; str_eq(o->meta.namespace, v->plan->namespace) && k < names->count; k++) {
            if (store_find(v->plan->store, OBJ_IP_ADDRESS_POOL, v->plan->namespace,
                           names->items[k]) == NULL &&
                !means_other_pool(v, names->items[k]))
                return PROBLEM(a, UNKNOWN_POOL, v->pool, object_kind_name(kind), o->meta.name,
                               names->items[k]);
        }
    }
    return NULL;
}

/* An advertisement that would cover the pool if it were in our namespace. */
static const struct problem *stray_advertisement(const struct view *v, struct arena *a)
{
    for (enum workload_list list = LIST_L2_ADVERTISEMENTS; list <= LIST_BGP_ADVERTISEMENTS;
         list++) {
        const json_t *all = workloads_list(v->plan, list, NULL, a);

        for (size_t i = 0; i < json_array_size(all); i++) {
            const json_t *o = json_array_get(all, i),
                         *pools = workload_at(o, "spec.ipAddressPools");
            const char *namespace = workload_text(o, "metadata.namespace");

            if (!str_eq(namespace, v->plan->namespace) &&
                (json_array_size(pools) == 0 || workload_array_has(pools, v->pool)))
                return PROBLEM(a, POOL_ELSEWHERE, workload_text(o, "metadata.name"), namespace,
                               v->plan->namespace, workload_text(o, "kind"));
        }
    }
    return NULL;
}

const struct object *plan_node_without_speaker(const struct plan *p, const struct decide_service *s)
{
    ENDPOINT_EACH (s->slices, e) {
        const int at =
            p->cfg != NULL && decide_is_local(s) ? snapshot_node_index(p->cfg, e->node) : -1;

        if (at >= 0 && endpoint_counts(e) && p->world.nodes[at].liveness != NODE_ALIVE &&
            node_reports_pod(&p->reports, e->node) == NULL)
            return store_find(p->store, OBJ_NODE, "", e->node);
    }
    return NULL;
}

/* With externalTrafficPolicy Local, the node of an endpoint if no endpoint is on a known Node. */
static const char *unknown_pod_node(const struct plan *p, const struct decide_service *s)
{
    const char *found = NULL;

    ENDPOINT_EACH (s->slices, e) {
        if (!p->is_listed[OBJ_NODE] || !decide_is_local(s) || !endpoint_counts(e) ||
            *e->node == '\0')
            continue;
        if (snapshot_node_index(p->cfg, e->node) >= 0)
            return NULL;
        found = e->node;
    }
    return found;
}

/* What is known about a node that has a Pod of a Local Service, and whose speaker is not alive. */
static const struct problem *trouble_of_pod_node(const struct plan *p,
                                                 const struct decide_service *s, struct arena *a)
{
    ENDPOINT_EACH (s->slices, e) {
        const int at = decide_is_local(s) ? snapshot_node_index(p->cfg, e->node) : -1;
        const struct object *pod = node_reports_pod(&p->reports, e->node);
        const struct problem *trouble;

        if (at < 0 || !endpoint_counts(e) || p->world.nodes[at].liveness == NODE_ALIVE)
            continue;
        trouble = own_pods_trouble(p, e->node, a);
        return trouble == NULL && pod != NULL && pod->pod.ready == TRI_FALSE
                   ? PROBLEM(a, SPEAKER_NOT_READY, e->node, pod->meta.namespace, pod->meta.name)
                   : trouble;
    }
    return NULL;
}

/* Every DaemonSet tolerates the taints that Kubernetes sets. */
static const struct problem *without_speaker(const struct plan *p, const struct object *node,
                                             struct arena *a)
{
    static const char own[] = "node.kubernetes.io/";
    const json_t *taints = workload_at(workloads_object(p, LIST_NODE, node, a), "spec.taints");

    for (size_t i = 0; i < json_array_size(taints); i++) {
        const char *key = workload_text(json_array_get(taints, i), "key");

        if (strncmp(key, own, strlen(own)) != 0 &&
            !str_eq(workload_text(json_array_get(taints, i), "effect"), "PreferNoSchedule"))
            return PROBLEM(a, TAINTED_NODE, node->meta.name, key);
    }
    return PROBLEM(a, POD_WITHOUT_SPEAKER, node->meta.name);
}

/* With externalTrafficPolicy Local, an EndpointSlice if no ready endpoint at all names its node. */
static const struct object *slice_without_nodes(const struct decide_service *s)
{
    const struct object *found = NULL;

    ENDPOINT_EACH (s->slices, e) {
        if (endpoint_counts(e) && *e->node != '\0')
            return NULL;
    }
    for (size_t i = 0; decide_is_local(s) && i < s->slices.count; i++) {
        if (endpoint_find((struct object_list){&s->slices.items[i], 1}, endpoint_counts) != NULL)
            found = s->slices.items[i];
    }
    return found;
}

const struct problem *plan_why_unannounced(const struct view *v, struct arena *a)
{
    const struct problem *p = decide_missing_problem(
        &v->plan->world, v->decided, v->l2 != NULL ? v->l2 : &(struct l2_verdict){0}, v->bgp,
        v->route_count, a);
    const struct object *node = plan_node_without_speaker(v->plan, v->decided);
    const struct object *slice = slice_without_nodes(v->decided);
    const char *unknown = unknown_pod_node(v->plan, v->decided);
    const struct problem *closer = NULL;

    if (p != NULL && p->code == PROBLEM_NO_ELIGIBLE_NODE &&
        (closer = own_pods_all_speakers_fail(v->plan, a)) != NULL)
        return closer;
    if (p != NULL && p->code == PROBLEM_NO_ELIGIBLE_NODE && slice != NULL)
        return PROBLEM(a, ENDPOINT_WITHOUT_NODE, slice->meta.name);
    if (p != NULL && p->code == PROBLEM_NO_ELIGIBLE_NODE && unknown != NULL)
        return PROBLEM(
            a, NO_ELIGIBLE_NODE,
            arena_printf(
                a,
                "it has externalTrafficPolicy Local, but its endpoint is on %s, for which there is no Node",
                unknown),
            "if that node was deleted by mistake, restart its kubelet. Otherwise, run a Pod on another node");
    if (p != NULL && p->code == PROBLEM_NO_ELIGIBLE_NODE && node != NULL)
        return problem_with(without_speaker(v->plan, node, a), p->cause, a);
    if (p != NULL && p->code == PROBLEM_NO_ELIGIBLE_NODE &&
        (closer = trouble_of_pod_node(v->plan, v->decided, a)) != NULL)
        return problem_with(PROBLEM(a, NO_ELIGIBLE_NODE,
                                    arena_printf(a, "its Pod's node has no live speaker, as %s",
                                                 closer->clauses.cause),
                                    closer->clauses.next),
                            p->cause, a);
    if (p != NULL && p->code == PROBLEM_NO_ADVERTISEMENT &&
        (closer = stray_advertisement(v, a)) == NULL &&
        (closer = unknown_pool(v, OBJ_L2_ADVERTISEMENT, a)) == NULL)
        closer = unknown_pool(v, OBJ_BGP_ADVERTISEMENT, a);
    return closer != NULL ? closer : p;
}
