/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out whether the Pod at the end of a conntrack entry still exists. An idle connection keeps
 * its entry for days after the Pod's node has crashed. The EndpointSlices cannot tell, because a
 * Pod that has left its Service keeps its connections, too.
 */
#pragma once

#include <event2/event.h>

#include "base/ip.h"

struct gone_pods;

/* A Pod that does not answer can be probed again after `pause_ns`, and any other after a second. */
struct gone_pods *gone_pods_new(struct event_base *base, int64_t pause_ns);
struct gone_pods *gone_pods_free(struct gone_pods *g); /* accepts and returns NULL */

/* Sends a SYN to the Pod, unless it has just had one. A reset counts as an answer. The SYNs go to
 * `port` only if port 9 does not answer. If a policy drops that port, or a sidecar accepts it, the
 * Pod gets about one full connection per second from each node that probes it. */
void gone_pods_probe(struct gone_pods *g, struct ip pod, uint16_t port);
/* Forgets the Pods that were not passed to gone_pods_probe since the last call. */
void gone_pods_sweep(struct gone_pods *g);
/* The number of probes in a row that have had no answer. The last one may be under way. */
unsigned gone_pods_silence(const struct gone_pods *g, struct ip pod);
