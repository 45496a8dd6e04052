/* SPDX-License-Identifier: Apache-2.0 */
#include "model/unreachable.h"

#include "model/problem.h"

bool unreachable_eq(const struct unreachable *a, const struct unreachable *b)
{
    return prefix_eq(a->prefix, b->prefix) && a->port == b->port;
}

const struct problem *unreachable_problem(const char *node, const struct unreachable *u,
                                          struct arena *a)
{
    if (u->port != 0)
        return PROBLEM(a, PORT_UNREACHABLE, node, ip_format(u->prefix.addr).s,
                       arena_printf(a, "%u", u->port));
    return PROBLEM(a, LINK_UNREACHABLE, node,
                   u->prefix.addr.family == IP_V4 ? "ARP" : "Neighbor Discovery",
                   prefix_format(u->prefix).s);
}

void unreachable_add_text(struct text *t, const char *node, const struct unreachable *u)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    text_add(t, unreachable_problem(node, u, a)->text);
}
