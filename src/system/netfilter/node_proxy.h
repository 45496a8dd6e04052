/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies the Service proxy of this node. */
#pragma once

#include "net/interfaces.h"

struct mnl_socket;

struct node_proxy {
    /* The IPs of Services are bound to an interface for IPVS. That interface stays in effect after
     * kube-proxy has changed to another mode. */
    bool has_ipvs;
    const char *untracked; /* for users: why connections are not in conntrack; a constant or NULL */
    const struct interface *cilium_host; /* NULL: no Cilium; valid until the interfaces change */
};

struct node_proxy node_proxy_identify(const struct interfaces *interfaces);

/* Looks for the rules of kube-proxy, which needs NET_ADMIN. Returns 0 if they exist and keep their
 * connections in conntrack, -ENOENT if not, or another -errno. */
int node_proxy_find_rules(struct mnl_socket *nl, enum ip_family family, bool *ret_use_ipvs);
/* Whether that proxy has also written the rules of the Services. In iptables and IPVS mode, it
 * creates empty chains first. */
bool node_proxy_has_synced(struct mnl_socket *nl, enum ip_family family);
