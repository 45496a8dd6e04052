/* SPDX-License-Identifier: Apache-2.0 */
/* Summarizes conntrack for a drain. It can block, so the rules process runs it. */
#pragma once

#include "base/ip_list.h"
#include "base/wire.h"

/* Writes a struct flow_group (conntrack_wire.h) for the flows that lead to one of the sorted IPs,
 * before or after NAT. It omits those that this host has opened. UDP flows and closed connections
 * count for CONNTRACK_SILENT_S after their last packet. Returns 0 or -errno. */
int flow_groups_list(const struct ip_list *ips, struct wr *reply);
