/* SPDX-License-Identifier: Apache-2.0 */
/* The path from this node to an address, as another host on the network would choose it. */
#pragma once

#include <net/if.h>

#include "net/interfaces.h"
#include "net/routes.h"
#include "probe/probe_wire.h"

struct probe_path {
    char interface[IFNAMSIZ];
    uint32_t ifindex;
    struct probe_source source;
    struct ip via; /* the address itself when it is on the link, else a router */
};

/*
 * False when this node has no interface towards the address, or no address of its family there.
 *
 * An interface in the network of the address comes first: a kube-proxy in IPVS mode gives every
 * node the addresses of all Services, and the routing table then leads to the node itself.
 */
bool probe_path_find(struct probe_path *ret, const struct interfaces *interfaces,
                     struct routes *routes, struct ip to);
/* The path over one link, on which this node needs no address. For IPv4, it serves only conflict
 * probes. */
bool probe_path_on_link(struct probe_path *ret, const struct interfaces *interfaces,
                        uint32_t ifindex, struct ip to);
