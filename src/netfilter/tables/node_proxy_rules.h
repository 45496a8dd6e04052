/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the rules of the Service proxy of this node. */
#pragma once

#include "base/ip.h"

struct mnl_socket;

/* Looks for the rules of kube-proxy, which needs NET_ADMIN. Returns 0 if they exist and keep their
 * connections in conntrack, -ENOENT if not, or another -errno. */
int node_proxy_find_rules(struct mnl_socket *nl, enum ip_family family, bool *ret_use_ipvs);
/* Whether that proxy has also written the rules of the Services. In iptables and IPVS mode, it
 * creates empty chains first. */
bool node_proxy_has_synced(struct mnl_socket *nl, enum ip_family family);
