/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/plan_nodes.h"

#include "model/selector.h"

/* Files say nothing about kube-proxy, so it is assumed to work. */
struct ipam_nodes plan_nodes_of(const struct plan *p)
{
    if (p->is_listed[OBJ_CONFIGURATION_STATE])
        return ipam_nodes_of_cluster(p->store);
    return (struct ipam_nodes){.store = p->store};
}

bool plan_had_node_ips(const struct plan *p, const struct object *service)
{
    const char *name = annotation_find(&service->meta, ANNOTATION_FROM_POOL);
    const struct object *pool =
        name != NULL ? store_find(p->store, OBJ_IP_ADDRESS_POOL, p->namespace, name) : NULL;

    return pool != NULL && label_find(&pool->meta.annotations, ANNOTATION_FROM_NODES) != NULL;
}

void plan_nodes_refuse(struct plan *p, struct object_list pools)
{
    for (size_t i = 0; i < pools.count; i++) {
        if (label_find(&pools.items[i]->meta.annotations, ANNOTATION_FROM_NODES) != NULL)
            fault_add(&p->faults, pools.items[i],
                      "annotation " ANNOTATION_FROM_NODES " needs a cluster with kube-proxy; "
                      "remove it, and set spec.addresses");
    }
}

void plan_nodes_warn(struct plan *p)
{
    for (const struct ipam_service *s = p->allocations; s < p->allocations + p->count; s++) {
        for (size_t i = 0; i < s->verdict.event_count; i++) {
            const struct ipam_event *e = &s->verdict.events[i];
            CLEANUP(text_done) struct text t = {0};

            if (e->why.code != IPAM_HOST_PORT && e->why.code != IPAM_NODE_PORT_IN_USE)
                continue;
            ipam_event_text(&t, e);
            fault_add(&p->warnings, s->service, "%s; %s", text_str(&t), ipam_remedy(e->why.code));
        }
    }
}

const char *plan_node_pool_text(const struct pool *p, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    if (p->node_selector.expr_count == 0)
        return "the IPs of all nodes";
    text_add_one_line(&t, p->from_nodes);
    return arena_printf(a, "the IPs of the nodes with %s", text_str(&t));
}

const char *plan_listed_nodes(const struct view *v, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    text_add_names(&t, v->verdict->nodes.items, v->verdict->nodes.count);
    return arena_strdup(a, text_str(&t));
}
