/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Allocation from node pools (model/node_pool.h). Unlike other pools, these depend on the state of
 * the cluster, which the caller provides with ipam_set_nodes.
 */
#pragma once

#include "ipam/ipam.h"
#include "model/speaker_report.h"
#include "model/store.h"

enum { NODE_NAME_SIZE = 254 }; /* a DNS name */

/* Zeroed: the Nodes are not known yet, so the Services of node pools keep their status. */
struct ipam_nodes {
    struct store *store; /* borrowed; has the Nodes and EndpointSlices */
    bool is_refused;     /* without a store: the controller may not watch them */
    /* IPAM_OK, or why the speakers' reports do not permit node IPs. */
    enum ipam_code obstacle;
    char obstacle_node[NODE_NAME_SIZE]; /* "" with IPAM_PROXY_UNKNOWN */
};

/* Reads the speakers' reports from the ConfigurationStates of a cluster. */
struct ipam_nodes ipam_nodes_of_cluster(struct store *store);
/* What the speaker with this ConfigurationState reports about kube-proxy. */
enum proxy_mode ipam_reported_proxy(const struct object *state);

void ipam_set_nodes(struct ipam *m, struct ipam_nodes nodes);

/* Does the Service hold ports in a node pool? It may do so while it lists no IP. */
bool ipam_uses_nodes(const struct ipam *m, const char *namespace, const char *name);
