/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies the Service proxy of this node. */
#pragma once

#include "net/interfaces.h"

struct node_proxy {
    /* The IPs of Services are bound to an interface for IPVS. That interface stays in effect after
     * kube-proxy has changed to another mode. */
    bool has_ipvs;
    bool has_kube_router;
    const char *untracked; /* for users: why connections are not in conntrack; a constant or NULL */
    const struct interface *cilium_host; /* NULL: no Cilium; valid until the interfaces change */
};

struct node_proxy node_proxy_identify(const struct interfaces *interfaces);
