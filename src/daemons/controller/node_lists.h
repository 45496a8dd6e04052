/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the Nodes, since their addresses are not assigned to Services automatically. MetalLB's
 * ClusterRole lets the controller list Nodes, not watch them, so they are read at startup and every
 * ten minutes. Assigning addresses does not wait for them.
 */
#pragma once

#include <event2/event.h>

#include "kube/kube_client.h"
#include "model/store.h"

struct node_lists;

/* The addresses of nodes have changed. */
typedef void (*node_lists_fn)(void *arg);

/* Writes the Nodes to `store`, which must have no other source of Nodes. All arguments must outlive
 * the object. */
struct node_lists *node_lists_new(struct event_base *base, struct kube_client *client,
                                  struct store *store, node_lists_fn changed, void *arg);
struct node_lists *node_lists_free(struct node_lists *l);
