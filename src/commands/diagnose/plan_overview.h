/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a cluster beside its nodes: the controller, gossip, fast detection, the pools. */
#pragma once

#include "plan/plan.h"
#include "plan/plan_reports.h"

struct overview_line {
    const char *part; /* "controller", "speakers", "gossip", "fast detection", "pool", "features" */
    const char *text;
    bool is_problem;
};

struct overview {
    struct overview_line *lines; /* in the arena */
    size_t count;
};

struct overview overview_of(const struct plan *p, struct arena *a);
/* The sentences about speakers with different gossip keys, or NULL. */
const char *overview_key_mismatch(const struct plan *p, struct arena *a);
/* The sentences about speakers that cannot reach each other, or NULL. */
const char *overview_gossip_failure(const struct plan *p, struct arena *a);
