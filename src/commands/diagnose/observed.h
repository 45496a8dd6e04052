/* SPDX-License-Identifier: Apache-2.0 */
/* What is the case for a Service, as opposed to what a plan predicts. The commands and the web UI
 * take these facts only from here. For files, nothing is observed, so they are the prediction.
 * `service` is an index in the plan, and the results are in the arena or borrowed from the plan. */
#pragma once

#include "plan/plan.h"

struct held_ips {
    const struct ip *items;
    size_t count;
};

/* The IPs that the Service holds. In a cluster, these are the ones in its status, even if the
 * controller would change them. They may therefore be in another pool than planned, or in none. */
struct held_ips observed_ips(const struct plan *p, size_t service, struct arena *a);

/* Whether those are the planned IPs. Otherwise, the plan's elections and routes are about IPs that
 * the Service does not have yet. */
bool observed_is_as_planned(const struct plan *p, size_t service, struct arena *a);
/* "192.0.2.1, 2001:db8::1", or NULL if the Service holds no IP. */
const char *observed_ips_text(const struct plan *p, size_t service, struct arena *a);

/* The nodes that announce the Service, sorted. A node announces by BGP unless it says that it has
 * no session with any of the Service's peers. Speakers do not report which part of a
 * Service they have by Layer 2, so the election says that. */
struct announcers observed_announcers(const struct plan *p, size_t service, struct arena *a);

/* The part of observed_announcers that judges a single ServiceL2Status or ServiceBGPStatus. For
 * the latter, *ret_peers gets the peers that have the route. */
bool observed_status_holds(struct string_list *ret_peers, const struct plan *p,
                           const struct object *status, struct arena *a);

/* A speaker reports that it does not announce this IP of the status's Service, because another host
 * answers for it. The Service's other IPs can be announced meanwhile. */
bool observed_is_withheld(const struct plan *p, const struct service_status *s, const char *ip,
                          struct arena *a);

/* The node's speaker is lost or has stopped, so its status objects show only the past. */
bool observed_is_gone(const struct plan *p, const char *node, struct arena *a);
