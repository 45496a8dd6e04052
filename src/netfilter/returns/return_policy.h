/* SPDX-License-Identifier: Apache-2.0 */
/* The routing rules and tables of return_path.h. `nl` is a NETLINK_ROUTE socket. */
#pragma once

#include "net/route_wire.h"
#include "returns/return_link.h"

/* Writes the route of a way. Unless it `replaces` one, an existing route stays, and there is no
 * event. Returns 0 or -errno. */
int return_route_put(struct mnl_socket *nl, const struct return_way *way, size_t place,
                     enum ip_family family, bool replaces);
/* These change the table of a place too, and return 0 or -errno. A missing route is no error. */
int return_route_copy(struct mnl_socket *nl, const struct route_entry *e, size_t place);
int return_route_remove(struct mnl_socket *nl, size_t place, struct prefix to);

/*
 * Adds the missing rules of a family's ways, and removes our other ones. Sets *is_mark_used if a
 * rule of another program selects packets by one of our marks. Returns 0 or -errno.
 */
int return_rules_put(struct mnl_socket *nl, const struct return_way ways[RETURN_WAYS_MAX],
                     const struct return_link links[RETURN_WAYS_MAX], enum ip_family family,
                     bool *is_mark_used);
