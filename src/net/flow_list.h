/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the conntrack table. That can take seconds, so the event loop must not call it. */
#pragma once

#include "net/netlink_socket.h"

/* Calls `fn` with each entry, for flow_decode. Needs NET_ADMIN. Returns 0 or -errno. */
int flow_list(netlink_fn fn, void *arg);
