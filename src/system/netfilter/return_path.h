/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends replies back through the interface on which their requests arrived, where the node would
 * send them to the default route of another network.
 *
 * Only requests to given addresses count. A rule for the source address of a reply would miss most:
 * the kernel looks for the route before NAT gives the reply the Service's address, so it still
 * comes from the Pod or from an address of the node. Its connection is known by then. So requests
 * mark their connection with the interface, and replies of a Pod and of a local process take that
 * mark before they are routed:
 *
 *     nftables, chain requests   by the interface, to the addresses: mark the connection
 *     nftables, both chains      a reply: copy the mark of the connection to the packet
 *     rule 1789 for the mark     to a subnet of the interface: the table of the interface
 *     rule 1790 for the mark     table main without its default routes: specific routes come first
 *     rule 1791 for the mark     the table of the interface: the routers there
 *
 * A client in a subnet of the interface may reach the node through the router, or directly. Its
 * connection has the mark only while the requests come from the MAC of a router.
 *
 * The mark is in the bits 0x3000; the others stay as they are. kube-proxy has 0x4000 and 0x8000,
 * Calico 0xffff0000, and Cilium 0xffff0fff. Two other uses of our bits are harmless. Cilium keeps
 * the number of a key in 0xf000 of packets to be encrypted, for which it has a rule with a higher
 * priority. The CNI plugin portmap has 0x2000, but looks at it only in the first packet of a
 * connection, which is never a reply.
 */
#pragma once

#include "base/err.h"
#include "netfilter/return_routes.h"

struct return_path;

/* Removes the state left by a killed process. -EPERM without the capability NET_ADMIN. `changed`
 * is called from the loop when the rules process has applied a change. */
NODISCARD int return_path_new(struct return_path **ret, void (*changed)(void *arg), void *arg,
                              struct err *err);
/* Removes all routes, rules and marks. Accepts and returns NULL. */
struct return_path *return_path_free(struct return_path *p);

/*
 * Replaces all routes, and the addresses whose replies take them; copies both. Restores entries
 * that other programs have removed, so call it after changes of routes and rules. Returns at once,
 * and logs errors later.
 */
void return_path_set(struct return_path *p, const struct return_route *routes, size_t count,
                     const struct prefix *addresses, size_t address_count);

/* Why requests that come by the interface may get no answer, a constant; or NULL. */
const char *return_path_obstacle(const struct return_path *p, uint32_t ifindex);
