/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what tells the direct clients on an interface from those that come through its routers. */
#pragma once

#include <libmnl/libmnl.h>
#include <net/if.h>

#include "requests/return_wish.h"

enum { RETURN_SUBNETS_MAX = 8, RETURN_MACS_MAX = 8 };

/* Clients in further subnets, or behind further routers, get their replies directly. */
struct return_link {
    uint32_t ifindex; /* 0: this link is not used */
    char name[IF_NAMESIZE];
    struct prefix subnets[RETURN_SUBNETS_MAX];
    size_t subnet_count;
    uint8_t macs[RETURN_MACS_MAX][MAC_LEN]; /* of the routers that the kernel has resolved */
    size_t mac_count;
    /* Only for a gateway: */
    struct prefix direct[RETURN_SUBNETS_MAX]; /* see return_copies.h */
    size_t direct_count;
    bool is_near;      /* it is in one of the subnets, or has a link-local IPv6 address */
    bool checks_marks; /* see src_valid_mark in return_path.h */
};

/* `nl` is a NETLINK_ROUTE socket. A gateway needs no MAC address. */
struct return_link return_link_read(struct mnl_socket *nl, const struct return_way *way,
                                    enum ip_family family);
