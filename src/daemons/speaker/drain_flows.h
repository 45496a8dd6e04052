/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the flows that would break if this node were switched off. */
#pragma once

#include "base/ip.h"

struct drain_flows;
struct speaker;

/* Needs connection forwarding. `counted` is called from the loop after drain_flows_count. */
struct drain_flows *drain_flows_new(struct speaker *sp, void (*counted)(void *arg), void *arg);
struct drain_flows *drain_flows_free(struct drain_flows *d); /* accepts and returns NULL */

/* Returns false if no count can begin. */
bool drain_flows_count(struct drain_flows *d);
/* Why there is no current count, or NULL. */
const char *drain_flows_obstacle(const struct drain_flows *d);

/* Neither result includes the flows of clients on this node, or those to Pods that are gone. */

/* The open TCP connections that have entered the cluster through this node. */
size_t drain_flows_entered(const struct drain_flows *d);
/* Whether other open or recent flows reach a Pod on this node. The port 0 stands for all ports. */
bool drain_flows_reach(const struct drain_flows *d, struct ip pod, uint16_t port);
