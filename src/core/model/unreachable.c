/* SPDX-License-Identifier: Apache-2.0 */
#include "model/unreachable.h"

bool unreachable_eq(const struct unreachable *a, const struct unreachable *b)
{
    return prefix_eq(a->prefix, b->prefix) && a->port == b->port;
}

void unreachable_add_text(struct text *t, const char *node, const struct unreachable *u)
{
    if (u->port == 0)
        text_printf(t,
                    "node %s does not answer other nodes by %s in %s; see its switch port, VLAN "
                    "and bridge, and nodeUnreachable in its log",
                    node, u->prefix.addr.family == IP_V4 ? "ARP" : "Neighbor Discovery",
                    prefix_format(u->prefix).s);
    else
        text_printf(t,
                    "node %s does not accept connections to %s port %u, though another node does; "
                    "see its proxy, firewall and Pods",
                    node, ip_format(u->prefix.addr).s, u->port);
}
