/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the interfaces on which the clients of LoadBalancer IPs reach this node. */
#pragma once

#include "announce/pool_links.h"
#include "peering/peering.h"
#include "relay/relay.h"

struct client_links_question {
    const struct snapshot *cfg;
    const struct l2 *l2;
    const struct interfaces *interfaces;
    const struct pool_links *pool_links;
    const struct peering *peering;
    const struct ip *ips; /* sorted */
    size_t count;
};

/* Calls `fn` at least once for each link, pool and family, with an IP whose clients arrive there.
 */
void client_links_each(const struct client_links_question *q, relay_link_fn fn, void *arg);
