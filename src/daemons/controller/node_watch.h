/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches what the Services of node pools depend on (ipam/ipam_nodes.h): Nodes, EndpointSlices and
 * the speakers' reports. The watch runs only while there is such a pool.
 */
#pragma once

#include "ipam/ipam.h"
#include "kube/kube_cluster.h"

struct node_watch;

struct node_watch_options {
    const struct cluster *cluster; /* all members are borrowed */
    struct ipam *ipam;
    void (*changed)(void *arg); /* the Services of node pools must be decided again */
    void (*rights)(void *arg);  /* node_watch_is_refused may have changed */
    void *arg;
};

struct node_watch *node_watch_new(const struct node_watch_options *options);
struct node_watch *node_watch_free(struct node_watch *w);

void node_watch_on_snapshot(struct node_watch *w, const struct snapshot *cfg);
bool node_watch_is_refused(const struct node_watch *w); /* a permission is missing */
