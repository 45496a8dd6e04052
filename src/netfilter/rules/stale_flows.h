/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deletes the conntrack entries that keep clients on an endpoint that is gone. NAT rules see only
 * the first packet of a flow, and an entry does not expire while its client keeps sending.
 *
 * That concerns UDP flows, and connection attempts that have had no answer. An established
 * connection is left alone, because its endpoint may return. The rules process does the work.
 */
#pragma once

#include <event2/event.h>

#include "requests/conntrack_wire.h"

struct stale_flows;

struct stale_flows *stale_flows_new(struct event_base *base);
struct stale_flows *stale_flows_free(struct stale_flows *s); /* accepts and returns NULL */

/* Call it when the rules have stopped or resumed using a path. The entries of a stale path are
 * deleted once, after a delay, unless it is in use again by then. */
void stale_flows_set(struct stale_flows *s, const struct flow_path *path, bool is_stale);
/* Call it when kube-proxy is about to stop using a path. Since that may take long, the entries are
 * deleted several times within a minute. */
void stale_flows_expect(struct stale_flows *s, const struct flow_path *path);
