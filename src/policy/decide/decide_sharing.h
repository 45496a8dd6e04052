/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services that share an IP although their Pods or traffic policies differ (ANNOTATION_SHARE).
 *
 * They all get the same election. It prefers nodes with endpoints of all Local Services, and
 * otherwise those of the older ones. A node without an endpoint of a Local Service steers that
 * Service's packets to a node that has one (tables/relay_steering.h). With BGP, the other
 * nodes announce too if they can steer. Pure.
 */
#pragma once

#include "decide/decide.h"

/* The same for all Services that common IPs connect. */
struct sharing {
    struct bitset nodes; /* on which one of them can be served */
    uint64_t *fitness;   /* by node; the higher value wins */
    /* The same for Layer 2, where only serving Pods count if a Service has any. NULL: `fitness`
     * applies, because a Service yields late or a speaker is too old. */
    uint64_t *serving_fitness;
    /* The nodes that are known to steer all that they do not serve. The caller of decide_sharing
     * adds them. A speaker knows that only of its own node. */
    struct bitset *steering;
};

/* Sets `sharing` in each Service, and leaves it NULL where the ordinary election applies. The
 * result does not point into the Services. */
void decide_sharing(const struct decide_world *w, struct decide_service *services, size_t count,
                    struct arena *a);

/* The Service as it is announced if no node can steer. All speakers agree on that. */
struct decide_service decide_without_steering(const struct decide_service *s, struct arena *a);

/* The nodes to which `node` steers the Service's new connections, best first. The list is empty if
 * the node serves them itself. The names belong to the snapshot. */
struct string_list decide_steering(const struct decide_world *w, const struct decide_service *s,
                                   size_t node, struct arena *a);

/* Whether the node has an endpoint of the Local Service that counts. */
bool decide_has_endpoint(const struct decide_world *w, const struct decide_service *s,
                         const char *node, struct arena *a);

/* A node that may announce the Service's IP, and the node that probably gets its connections. */
struct detour {
    int from, to; /* both -1 if the announcing nodes serve the Service themselves */
};

struct detour decide_detour(const struct decide_world *w, const struct decide_service *s,
                            const struct l2_verdict *l2);

/* Why the speakers cannot agree on one node for the Service's IP, or NULL. */
const struct problem *decide_sharing_obstacle(const struct decide_world *w,
                                              const struct decide_service *s, struct arena *a);

/* Names the ports that get no traffic, because `node` cannot steer them. */
const struct problem *decide_unsteered_text(const struct service *s, const char *node,
                                            const char *obstacle, struct arena *a);
