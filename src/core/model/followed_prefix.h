/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pools that follow an IPv6 prefix which the provider may change.
 *
 * With the annotation steellb.io/prefix-from, an IPAddressPool has host parts instead of addresses,
 * such as ::f000:0-::f000:ff. Speakers report the prefix of the interface that the annotation
 * names. The controller writes it into steellb.io/prefix, followed for an hour by the previous
 * prefix:
 *
 *     2001:db8:2::/64 2001:db8:1::/64@2026-12-22T20:00:00Z
 */
#pragma once

#include "base/ip.h"
#include "model/object.h"

struct followed_prefix {
    const char *interface;     /* "": the pool follows none */
    struct prefix now, former; /* len 0: `now` is unknown, or there is no `former` */
    int64_t until_ns;          /* `former` is announced until then, since 1970 UTC */
};

/* Parses both annotations. Invalid values count as absent. */
struct followed_prefix followed_prefix_of(const struct object *pool);

/* Combines the prefix with the host part (the last 64 bits) of `host`. */
struct ip followed_prefix_apply(struct prefix p, struct ip host);
