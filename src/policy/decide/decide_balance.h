/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services whose TCP connections are spread over all nodes with Pods (ANNOTATION_BALANCE). The node
 * that announces the IP in Layer 2 steers them (tables/relay_balancing.h). The election does not
 * depend on this. Pure.
 */
#pragma once

#include "decide/decide.h"

/* In the whole cluster. Each change of a Service's Pods rewrites the buckets of all ports. */
enum { BALANCE_PORTS_MAX = 64 };

/* Sets `is_balanced` and `unbalanced` in each Service. It needs all ports and the creation times,
 * but no slices. Older Services come first. `may_steer` is false for `steellb run`. The texts are
 * in the arena. */
void decide_balancing(const struct decide_world *w, struct decide_service *services, size_t count,
                      bool may_steer, struct arena *a);

/* The nodes that may announce a balanced Service and have ready Pods, sorted by name. */
struct balance_targets {
    struct string_list nodes; /* the names belong to the snapshot */
    uint32_t *pods;
    bool *is_fit; /* it could announce the IP as well as the elected node; others get nothing */
};

struct balance_targets decide_balance_targets(const struct decide_world *w,
                                              const struct decide_service *s,
                                              const struct l2_verdict *l2, enum ip_family family,
                                              struct arena *a);

/* The message for a node that cannot steer to `target`, or to any node if that is NULL. */
const char *decide_unbalanced_text(const char *node, const char *target, const char *obstacle,
                                   struct arena *a);
