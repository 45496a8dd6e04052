/* SPDX-License-Identifier: Apache-2.0 */
/* The conntrack table. Listing it needs NET_ADMIN, and can take seconds. */
#pragma once

#include "net/netlink_socket.h"
#include "netfilter/conntrack_wire.h"

enum { CONNTRACK_SILENT_S = 3 };

/* Calls `fn` with the message of each entry. Returns 0 or -errno. */
int conntrack_each(netlink_fn fn, void *arg);
/* Deletes the UDP flows and the unanswered connection attempts on these paths. Sorts the array.
 * Returns 0 or -errno. */
int conntrack_delete_stale(struct flow_key *paths, size_t count);
/* Deletes the closed TCP connections to these IPs that have been silent for CONNTRACK_SILENT_S,
 * and their entries with neither NAT nor a reply. Sorts the array. Returns 0 or -errno. */
int conntrack_delete_closed(struct ip *ips, size_t count);

/* Whether conntrack treats an ACK of an unknown TCP connection as new, rather than as invalid. */
bool conntrack_adopts_connections(void);
