/* SPDX-License-Identifier: Apache-2.0 */
/* Names a broken hop, and what to check there. Pure. */
#pragma once

#include "model/problem.h"
#include "trace/path_verdict.h"

/* The most frequent failure of a hop test. */
struct broken_hop {
    const struct node_evidence *node; /* where it is most frequent; NULL: before the nodes */
    enum fate fate;
    bool is_unplaced;                   /* without `node`: the captures of `others` are missing */
    bool is_of_clients;                 /* only the connections of clients fail so */
    const char *others[PATH_NODES_MAX]; /* nodes with the same failure; without `node`, unreached */
    size_t other_count;
};

const struct problem *path_problem(const struct path_evidence *e, const struct broken_hop *hop,
                                   struct arena *a);
