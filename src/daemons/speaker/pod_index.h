/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the node of a Pod by the Pod's IP, in the EndpointSlices of our Services. The index is
 * built for the first question. Later questions read only the Services that have changed.
 */
#pragma once

#include "base/ip.h"
#include "base/map.h"

struct service_table;

/* Start with zeros. */
struct pod_index {
    struct map pods;     /* struct ip_key -> the first struct listed_pod with that IP */
    struct map services; /* the key of a Service -> struct listed_service, owned */
    struct map outdated; /* a subset of `services` */
    bool is_built;
};

void pod_index_done(struct pod_index *x);

/* The Service with that key has changed, or one of its EndpointSlices has. */
void pod_index_on_change(struct pod_index *x, const char *key);
/* Returns NULL if no Service of the class lists the IP, and "" for an endpoint without a node. The
 * name is valid until the next call. */
const char *pod_index_node_of(struct pod_index *x, const struct service_table *t,
                              const char *lb_class, struct ip pod);
