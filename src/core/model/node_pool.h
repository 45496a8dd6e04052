/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node pool is an IPAddressPool with ANNOTATION_FROM_NODES. It has no addresses of its own. Its
 * Services list the IPs of nodes, and kube-proxy serves them there, so speakers announce nothing.
 *
 * kube-proxy takes a Service's ports away from the host. The ports on which a cluster depends are
 * therefore reserved, unless the pool lists them in ANNOTATION_HOST_PORTS.
 */
#pragma once

#include "base/err.h"
#include "model/object.h"

struct port_range {
    uint16_t first, last;
};

struct port_ranges {
    struct port_range *items;
    size_t count;
};

/* Parses a selector as `kubectl get -l` takes it: "a=b,c!=d,e,!f,g in (h,i)". "" selects all nodes.
 * The result lives in `a`, and has passed selector_check. */
NODISCARD int node_selector_parse(struct selector *ret, const char *text, struct arena *a,
                                  struct err *err);

/* Parses "22, 30000-32767". The result lives in `a`. */
NODISCARD bool port_ranges_parse(struct port_ranges *ret, const char *text, struct arena *a);

/* What a node uses the port for, such as "SSH". NULL if it is not reserved, or is `allowed`. */
const char *host_port_use(const struct service_port *port, struct port_ranges allowed);

/* The ExternalIP and InternalIP of each family, in that order. Returns their number. */
enum { NODE_IPS_MAX = 4 };
size_t node_ips(struct ip ret[NODE_IPS_MAX], const struct node *n);
