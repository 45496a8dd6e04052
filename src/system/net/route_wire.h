/* SPDX-License-Identifier: Apache-2.0 */
/* Decodes the payloads of rtnetlink's messages about routes. */
#pragma once

#include "base/ip.h"
#include "base/wire.h"

/* Calls `fn` for each next hop, if the message describes a default route. */
void route_gateways_read(struct rd payload, void (*fn)(void *arg, struct ip gateway), void *arg);

struct route_entry {
    struct prefix to; /* all zero for a default route */
    struct ip router; /* IP_NONE: the destination is on the link. It may have the other family */
    uint32_t ifindex, table;
    uint32_t mtu; /* 0: that of the interface */
};

/* Calls `fn` for each next hop of a unicast route that is for all sources, and no cache entry. */
typedef void (*route_entry_fn)(void *arg, const struct route_entry *e);
void route_entries_read(struct rd payload, route_entry_fn fn, void *arg);
