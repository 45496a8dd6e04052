/* SPDX-License-Identifier: Apache-2.0 */
/* What the EndpointSlices of a Service say about a Pod to which this node holds connections. Pure.
 */
#pragma once

#include "base/ip_list.h"
#include "model/object.h"

struct held_path;

enum pod_fate {
    POD_PRESENT, /* or it may return, or no other Pod could answer its clients */
    POD_MOVED,   /* its IP serves on another node, so its replies no longer pass through this one */
    /* With the following ones, the Pod is gone if it does not answer. */
    POD_REPLACED, /* it was on this node, is unlisted, and only other nodes serve now */
    POD_LEFT_HERE,
    POD_LEFT_ANYWHERE,
};

/* The addresses of a Service's endpoints, each sorted. */
struct pod_census {
    struct ip_list serving_here, serving_elsewhere;
    struct ip_list unready_here; /* and not terminating */
    struct ip_list listed;
    bool is_local; /* the traffic policy */
};

/* The slices must have their addresses. */
struct pod_census pod_census_take(struct object_list slices, const char *node, bool is_local);
void pod_census_done(struct pod_census *c);

enum pod_fate pod_fate_of(const struct pod_census *c, const struct held_path *p);
