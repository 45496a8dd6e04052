/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the conntrack table. That can take seconds, so the event loop must not call it. */
#pragma once

#include "net/netlink_socket.h"

/* Calls `fn` with each entry, for flow_decode. Needs NET_ADMIN. Returns 0 or -errno. */
int conntrack_list(netlink_fn fn, void *arg);

/* Whether conntrack treats an ACK of an unknown TCP connection as new, rather than as invalid. */
bool conntrack_adopts_connections(void);
