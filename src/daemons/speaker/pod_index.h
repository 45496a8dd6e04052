/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the node of a Pod by the Pod's IP, in the EndpointSlices of our Services. The index is
 * built for the first question. Later questions read only the Services that have changed.
 */
#pragma once

#include "base/map.h"
#include "model/object.h"

/* The EndpointSlices of the Service with that key. None if it is gone, or is not one of ours. */
typedef struct object_list (*pod_index_read_fn)(void *arg, const char *key, struct arena *a);

/* Start with zeros. */
struct pod_index {
    struct map pods;     /* struct ip_key -> the first struct listed_pod with that IP */
    struct map services; /* the key of a Service -> struct listed_service, owned */
    struct map outdated; /* a subset of `services` */
    bool is_built;
};

void pod_index_done(struct pod_index *x);

/* Returns true if the index was not in use. Then report all Services as changed. */
bool pod_index_begin(struct pod_index *x);
/* The Service with that key has changed, or one of its EndpointSlices has. */
void pod_index_on_change(struct pod_index *x, const char *key);
/* Returns NULL if no Service lists the IP, and "" for an endpoint without a node. The
 * name is valid until the next call. */
const char *pod_index_node_of(struct pod_index *x, pod_index_read_fn read, void *arg,
                              struct ip pod);
