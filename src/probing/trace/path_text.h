/* SPDX-License-Identifier: Apache-2.0 */
/* The sentences that name a broken hop, and say what to check there. Pure. */
#pragma once

#include "base/text.h"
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

void path_text_add(struct text *t, const struct path_evidence *e, const struct broken_hop *hop);
