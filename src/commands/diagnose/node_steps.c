/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/node_steps.h"

#include "model/node_drain.h"
#include "model/selector.h"
#include "plan/plan_nodes.h"

static void explain_node(struct plan_steps *h, const struct view *v, const struct object *o)
{
    const bool is_down = o->node.is_unready || o->node.network_unavailable;
    const char *name = o->meta.name;

    if (!string_list_has(&v->verdict->nodes, name)) {
        if (is_down || node_drain_in(v->plan->store, o) != NODE_DRAIN_NO)
            plan_step_add(h, "node", MARK_ATTENTION, "%s is not listed, because it is %s", name,
                          is_down ? "not ready" : "drained");
    } else if (is_down) {
        h->evidence.doubt = plan_step_problem(h, "node", MARK_ATTENTION,
                                              PROBLEM(h->arena, LISTED_NODE_NOT_READY, name));
    }
}

void plan_explain_nodes(struct plan_steps *h, const struct view *v)
{
    const struct object_list nodes = store_list(v->plan->store, OBJ_NODE);
    const struct pool *pool = v->verdict->pool;

    h->evidence.has_node_ips = true;
    h->evidence.planned = plan_listed_nodes(v, h->arena);
    for (size_t i = 0; i < nodes.count; i++) {
        if (selector_matches(&pool->node_selector, &nodes.items[i]->meta.labels))
            explain_node(h, v, nodes.items[i]);
    }
    plan_step_add(h, "announcer", MARK_OK,
                  "none is needed: pool %s has %s, and kube-proxy serves it on %s", pool->name,
                  plan_node_pool_text(pool, h->arena), h->evidence.planned);
}
