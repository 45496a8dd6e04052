/* SPDX-License-Identifier: Apache-2.0 */
/* The part of return_path.h that is in nftables. */
#pragma once

#include <libmnl/libmnl.h>

#include "netfilter/return_link.h"

#define RETURN_MARKS 0x3000u /* the bits of a mark that are ours */

/* The mark of packets and connections that belong to interface `i`, counted from 0. */
uint32_t return_mark(size_t i);

/*
 * Atomically replaces the table of the family; deletes it if no link is used. Only `nl`, a
 * NETLINK_NETFILTER socket, can change the table, and closing it deletes the table (Linux 5.12). 0
 * or -errno.
 */
int return_table_write(struct mnl_socket *nl, enum ip_family family,
                       const struct return_link links[RETURN_INTERFACES_MAX],
                       const struct prefix *addresses, size_t count);
