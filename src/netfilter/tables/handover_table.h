/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When an address moves to this node because another one shuts down gracefully, clients still send
 * the packets of open connections here. They are passed on to that node, which answers the clients
 * itself until those connections have ended.
 */
#pragma once

#include "tables/dnat_table.h"

/*
 * Replaces a table. Packets of TCP connections to these addresses that did not
 * begin here go to `to`; a family in which it has no address gets no rules. `nl` is a socket
 * for NETLINK_NETFILTER. 0 or -errno.
 */
int handover_table_write(struct mnl_socket *nl, const char *table, const struct dnat_rule *all,
                         size_t count, struct handover_target to);
