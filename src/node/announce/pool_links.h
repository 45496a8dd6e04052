/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The interfaces that lead to the clients of a pool, when this node has no address in the subnet of
 * that pool. They are learned from on-link routes and from the requests that the node answers. They
 * are remembered, because both end when the link goes down.
 */
#pragma once

#include "base/map.h"
#include "l2/l2.h"
#include "membership/member_wire.h"
#include "model/snapshot.h"
#include "net/routes.h"

struct pool_links {
    struct routes *routes; /* owned; set by the caller */
    struct map ranges;
};

void pool_links_done(struct pool_links *p);

/* Call it when the configuration or the interfaces have changed. `cfg` may be NULL. */
void pool_links_update(struct pool_links *p, const struct l2 *l2, const struct snapshot *cfg);

/* A request for the address has arrived on the interface. Returns true if that is a new link. */
bool pool_links_on_request(struct pool_links *p, struct ip ip, const char *interface);

/* The known links to the clients of the address. NULL if this node is in its subnet. */
const struct member_names *pool_links_of(const struct pool_links *p, struct ip ip);
bool pool_links_has(const struct pool_links *p, const char *interface);

/* Whether links to a prefix of a pool are known, and none of them has a carrier. */
bool pool_links_are_down(const struct pool_links *p, struct prefix prefix);
