/* SPDX-License-Identifier: Apache-2.0 */
/* The state of the announcing core, for `steellb status`. */
#pragma once

#include <jansson.h>

#include "announce/announcer.h"
#include "base/mono.h"
#include "status/control.h"

/* Returns the full status as a new reference; the caller adds the fields of its role. */
json_t *announcer_status(const struct announcer *a, struct mono started);

enum { BGP_REPORT_ROUTES = 1000 };

/* Returns a new array with the routes of the first prefixes, up to about BGP_REPORT_ROUTES. */
json_t *bgp_report_routes(const struct peering *peering);

/*
 * BGP requests on the control socket:
 *
 *     bgp                                       {"peers": [...], "prefixes": N}
 *     routes [within PREFIX] [peer NAME]        [ROUTE, ...], by prefix and peer, one per line
 *
 * PREFIX may be an address; the routes that overlap it are listed.
 */

/*
 * Returns NULL for an empty request, an error reply for an unknown one. The peering must outlive
 * the reply.
 */
struct control_reply *bgp_reply(const struct peering *peering, const char *request);

/*
 * Like bgp_reply, but also handles the request of history_reply.h, and "waiting": [SERVICE, ...],
 * the Services that this node will announce as soon as its proxy forwards them.
 */
struct control_reply *announcer_reply(const struct announcer *a, const char *request);
