/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the flows that would break if this node were switched off. */
#pragma once

#include "base/ip.h"

struct drain_flows;
struct speaker;
struct speaker_service;

/* Needs connection forwarding. `counted` is called from the loop after drain_flows_count. */
struct drain_flows *drain_flows_new(struct speaker *sp, void (*counted)(void *arg), void *arg);
struct drain_flows *drain_flows_free(struct drain_flows *d); /* accepts and returns NULL */

/* Call it before the EndpointSlices of a Service change, because a Pod that leaves them keeps its
 * connections. Both arguments may be NULL. */
void drain_flows_remember(struct drain_flows *d, const struct speaker_service *s);

/* Returns false if no count can begin. */
bool drain_flows_count(struct drain_flows *d);
/* Why there is no current count, or NULL. */
const char *drain_flows_obstacle(const struct drain_flows *d);

/* No result includes the flows of clients on this node, or those to Pods that are gone. */

/* The open TCP connections that have entered the cluster through this node. */
size_t drain_flows_entered(const struct drain_flows *d);
/* Whether other open or recent flows reach a Pod on this node. The port 0 stands for all ports. */
bool drain_flows_reach(const struct drain_flows *d, struct ip pod, uint16_t port);
/* The same for the Pods of drain_flows_remember. */
bool drain_flows_reach_former(const struct drain_flows *d, const struct speaker_service *s);
