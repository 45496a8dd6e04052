/* SPDX-License-Identifier: Apache-2.0 */
/* What the kernel knows about a router on a link. `nl` is a NETLINK_ROUTE socket. */
#pragma once

#include <libmnl/libmnl.h>

#include "base/ip.h"

struct return_neighbor {
    bool has_mac;
    bool is_confirmed; /* it has answered recently, or its entry is static */
    uint8_t mac[MAC_LEN];
};

struct return_neighbor return_neighbor_read(struct mnl_socket *nl, uint32_t ifindex, struct ip ip);

/* Makes the kernel ask for the MAC address, as a packet would. That ends a static entry, so do not
 * call it for a confirmed neighbor. Returns 0 or -errno. */
int return_neighbor_resolve(struct mnl_socket *nl, uint32_t ifindex, struct ip ip);
