/* SPDX-License-Identifier: Apache-2.0 */
/* Node pools (model/node_pool.h) in a plan: their input and their warnings. */
#pragma once

#include "ipam/ipam_nodes.h"
#include "plan/plan.h"

struct ipam_nodes plan_nodes_of(const struct plan *p);

/* Whether the IPs in its status are from a node pool. It needs no valid configuration. */
bool plan_had_node_ips(const struct plan *p, const struct object *service);

/* Adds a fault for each node pool, for a plan without a cluster. */
void plan_nodes_refuse(struct plan *p, struct object_list pools);
/* Warns about Services that want a port that nodes or other Services use. */
void plan_nodes_warn(struct plan *p);

const char *plan_node_pool_text(const struct pool *p, struct arena *a); /* "the IPs of all nodes" */
const char *plan_listed_nodes(const struct view *v, struct arena *a);   /* "elm, oak" */
