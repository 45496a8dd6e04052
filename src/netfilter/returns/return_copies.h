/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a gateway from taking the clients to which the node has a route of its own on that link,
 * such as those behind a second router. `nl` is a NETLINK_ROUTE socket.
 */
#pragma once

#include "returns/return_link.h"

/*
 * Finds the link's routes in all tables, except default routes. The main table's routes without a
 * router usually become link->direct. The table of the place gets copies of the others, and loses
 * its outdated ones. For an unused link, that removes all copies. Returns 0 or -errno.
 */
int return_copies_put(struct mnl_socket *nl, struct return_link *link, size_t place,
                      enum ip_family family);
