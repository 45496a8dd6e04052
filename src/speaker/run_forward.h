/* SPDX-License-Identifier: Apache-2.0 */
/* Derives from a plan the rules (net/forward_rules.h) with which this node forwards connections to
 * endpoints, as kube-proxy does in a cluster. */
#pragma once

#include "net/forward_rules.h"
#include "plan/plan.h"

enum forward_mode {
    FORWARD_NO,
    FORWARD_LOCAL, /* to endpoints on this node */
    FORWARD_ALL,   /* to those of all nodes */
};

/* The result is in the arena; *ret_count is its length. */
struct forward *run_forward_of(const struct plan *p, const char *node, enum forward_mode mode,
                               struct arena *a, size_t *ret_count);
