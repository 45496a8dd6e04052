/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Probes the endpoints to which this node forwards, for a Service with a probe (model/readiness.h)
 * whose externalTrafficPolicy is not Local. They need not be nodes, so nothing is gossiped.
 */
#pragma once

#include <event2/event.h>

#include "model/object.h"
#include "requests/rules_wire.h"

struct run_servers;

/* `changed` is called when an endpoint has failed or recovered. */
struct run_servers *run_servers_new(struct event_base *base, void (*changed)(void *arg), void *arg);
struct run_servers *run_servers_free(struct run_servers *s); /* accepts NULL */

/* Moves the endpoints that have not failed to the front, and returns their number; `count` if all
 * have failed, since the probe itself may be wrong. Starts the probes that are missing. */
size_t run_servers_select(struct run_servers *s, const struct object *service,
                          struct dnat_endpoint *endpoints, size_t count);
/* Ends the probes that run_servers_select has not used since the last call. */
void run_servers_sweep(struct run_servers *s);
