/* SPDX-License-Identifier: Apache-2.0 */
/* The part of return_path.h that runs in the rules process. All functions wait for the kernel. */
#pragma once

#include "base/ip.h"

enum { RETURN_INTERFACES_MAX = 3 };

/*
 * Replies to requests that arrive on the interface go through this router. If there are several,
 * the kernel distributes the connections.
 */
struct return_route {
    uint32_t ifindex;
    enum ip_family family; /* of the replies */
    struct ip router;      /* IPv4 replies may have an IPv6 router */
};

struct return_wish {
    const struct return_route *routes;
    size_t route_count;
    const struct prefix *addresses;
    size_t address_count;
};

struct return_state {
    uint32_t ifindexes[RETURN_INTERFACES_MAX]; /* of the marks; 0: free */
    int error;         /* -errno of the last change, unless it is transient */
    bool is_mark_used; /* by an ip rule of another program */
};

struct return_routes;

/* Removes the state left by a killed process. 0 or -errno. */
NODISCARD int return_routes_new(struct return_routes **ret);
/* Removes all routes, rules and marks. Accepts and returns NULL. */
struct return_routes *return_routes_free(struct return_routes *p);
DEFINE_CLEANUP(struct return_routes, return_routes_free);

/* Writes what has changed, and restores the routes and rules that other programs have removed. */
struct return_state return_routes_set(struct return_routes *p, const struct return_wish *wish);
