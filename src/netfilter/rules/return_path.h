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
 *     nftables, other chains     a reply: copy the mark of the connection to the packet
 *     rule 1789 for the mark     to a subnet of the interface: the table of the interface
 *     rule 1790 for the mark     table main without its default routes: specific routes come first
 *     rule 1791 for the mark     the table of the interface: the routers there
 *
 * A client in a subnet of the interface may reach the node through the router, or directly. Its
 * connection has the mark only while the requests come from the MAC of a router.
 *
 * That describes the routers of BGP. The gateway of a Layer 2 pool gets all replies except those to
 * which the node has a specific route on that link (returns/return_copies.h). Rule 1789 leads to
 * the table main, and there is no rule 1790.
 *
 * With src_valid_mark, rp_filter looks up the Pod with the mark of its reply, as if for a packet
 * from the gateway's link. So another rule 1789 sends those lookups to the table main. Replies that
 * really come from that link get the mark without the gateway's bit, and a rule 1791 of their own.
 * Released speakers remove only rules with these priorities, marks and tables.
 *
 * The mark is in the bits 0x3000; the others stay as they are. kube-proxy has 0x4000 and 0x8000,
 * Calico 0xffff0000, and Cilium 0xffff0fff. Two other uses of our bits are harmless. Cilium keeps
 * the number of a key in 0xf000 of packets to be encrypted, for which it has a rule with a higher
 * priority. The CNI plugin portmap has 0x2000, but looks at it only in the first packet of a
 * connection, which is never a reply.
 *
 * The rules outlive a speaker, and its successor gives each way the same mark again.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "requests/return_wish.h"

enum return_use {
    RETURN_CERTAIN,  /* a gateway, or a router with a session */
    RETURN_DOUBTFUL, /* no router on the interface has a session */
    RETURN_SPARE,    /* it gets no replies from this node, but may get those of another */
};

/* Routers on one interface share a way, and must have the same addresses. So do equal gateways. */
struct return_route {
    uint32_t ifindex;
    enum ip_family family; /* of the replies */
    struct ip router;
    enum return_use use;            /* list the spare ones last */
    const struct prefix *addresses; /* those of the other family are skipped */
    size_t address_count;
};

enum return_source { RETURN_ROUTERS, RETURN_GATEWAYS };
enum { RETURN_SOURCES = RETURN_GATEWAYS + 1 };

enum return_obstacle {
    RETURN_WORKS,
    RETURN_TOO_MANY,   /* all marks are taken */
    RETURN_BUSY,       /* another SteelLB process on this node has the rules */
    RETURN_REFUSED,    /* by the kernel */
    RETURN_SILENT,     /* the gateway does not answer */
    RETURN_STRICT,     /* rp_filter */
    RETURN_NO_ADDRESS, /* likewise */
    RETURN_MARK_USED,
};

struct return_path;

/* The rules process must have the job. `changed` is called from the loop whenever it has checked
 * the kernel. Returns 0 or -errno, which is -EPERM without the capability NET_ADMIN. */
NODISCARD int return_path_new(struct return_path **ret, struct event_base *base,
                              void (*changed)(void *arg), void *arg, struct err *err);
struct return_path *return_path_free(struct return_path *p); /* accepts and returns NULL */

/*
 * Replaces the routes of the source with a copy. The kernel is changed once both sources have been
 * set. It restores what other programs have removed, so call it after changes of routes and rules.
 * `awaits_more`: sessions are missing, so the rules of the previous process may be better.
 */
void return_path_set(struct return_path *p, enum return_source source,
                     const struct return_route *routes, size_t count, bool awaits_more);

/* Why requests that come by a route's interface may get no answer. */
enum return_obstacle return_path_obstacle(const struct return_path *p, enum return_source source,
                                          const struct return_route *route);
const char *return_obstacle_text(enum return_obstacle o); /* NULL for RETURN_WORKS */
/* The -errno behind RETURN_REFUSED. */
int return_path_error(const struct return_path *p, enum return_source source,
                      const struct return_route *route);

/*
 * For `changed`: the IPv4 way at that place if its gateway needs an ARP probe now, or NULL. Many
 * routers ignore the kernel's requests from another subnet, but it learns from any answer.
 */
const struct return_way *return_path_to_probe(const struct return_path *p, size_t place);

/* Valid until the next return_path_set. Accepts and then returns NULL. */
const struct return_wish *return_path_wish(const struct return_path *p);
