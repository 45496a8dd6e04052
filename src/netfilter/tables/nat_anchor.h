/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps open connections translated through `nft flush ruleset`, which nftables.service runs early
 * in a shutdown. The kernel applies conntrack and NAT only while some table uses them. Without
 * them, it would reset the Pods' packets before another node can take the connections.
 *
 * A flush spares a table that has an owner (Linux 5.12). This one has no rule that a packet meets.
 */
#pragma once

#include "base/ip.h"

struct mnl_socket;

/* Start with zeros. */
struct nat_anchor {
    bool is_settled[2]; /* for IPv4 and IPv6: the table exists, or the kernel cannot have it */
};

/* Adds the table, unless it exists or the kernel cannot have it. It lasts until `nl` is closed.
 * Call this only for a family in which kube-proxy has rules, because it would otherwise turn
 * conntrack on. */
void nat_anchor_hold(struct nat_anchor *a, struct mnl_socket *nl, const char *owner,
                     enum ip_family family);
