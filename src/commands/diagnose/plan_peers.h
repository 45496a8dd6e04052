/* SPDX-License-Identifier: Apache-2.0 */
/* Describes BGPPeers whose addresses or AS number differ from node to node. */
#pragma once

#include "base/text.h"
#include "plan/plan.h"

/* "the IPv4 default gateway, source from eth1"; "" for a BGPPeer with fixed addresses. */
const char *plan_peer_rule(const struct peer *peer, struct arena *a);

/* What the speaker of the node has reported for the peer, or NULL. */
const struct resolved_peer *plan_peer_resolved(const struct plan *p, size_t node,
                                               const struct peer *peer);

/* The values of one node: "192.0.2.1, source 192.0.2.11, local AS 64512". Without a report, the
 * rule stands in for the addresses. "" if no annotation applies. */
const char *plan_peer_values(const struct plan *p, size_t node, const struct peer *peer,
                             struct arena *a);

/* If the node's speaker reports no values although an annotation applies, a sentence that says so;
 * else NULL. */
const char *plan_peer_unapplied(const struct plan *p, size_t node, const struct peer *peer);
