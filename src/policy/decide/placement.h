/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Assigns nodes to addresses that an L2Advertisement keeps in place (steellb.io/placement: steady).
 *
 * The controller gives each address a home, the eligible node with the fewest addresses, and writes
 * it into the annotation steellb.io/home of the Service. Speakers elect that node while it is
 * eligible, and otherwise by the usual rules (decide_l2). A node that has the address keeps it
 * until the annotation names another one (announce/handover_fsm.h). It reports in its
 * ServiceL2Status for which home it stands in, and becomes the new home.
 */
#pragma once

#include "decide/decide.h"

/* The number of addresses placed on each node of the snapshot. */
struct placement {
    const struct decide_world *world;
    uint32_t *counts; /* in the arena */
};

struct placement placement_new(const struct decide_world *w, struct arena *a);

/* Should the address stay on one node? `s` must have its address. */
bool placement_is_wanted(const struct decide_service *s, struct arena *a);
/* Does every live speaker support steady placement? */
bool placement_is_possible(const struct placement *p);
/* True if steady placement is both wanted and possible. */
bool placement_applies(const struct placement *p, const struct decide_service *s, struct arena *a);

void placement_add(struct placement *p, const char *home);    /* no effect for unknown nodes */
void placement_remove(struct placement *p, const char *home); /* undoes placement_add */

/* The home for an address that has none, or -1 while no node is eligible. Whether a Service with
 * policy Cluster has endpoints does not matter. */
int placement_choose(const struct placement *p, const struct decide_service *s, struct arena *a);

/* A Service for placement_even: `home` is its node, and is updated. */
struct placed {
    const struct decide_service *service;
    int home;
};

/* One move. */
struct placement_move {
    size_t service; /* index */
    int from, to;
};

/*
 * Finds the fewest moves after which no address could move to an eligible node that has at least
 * two addresses fewer than its home. Updates `placed` and the counts. Returns the moves, in the
 * arena.
 */
struct placement_move *placement_even(struct placement *p, struct placed *placed, size_t count,
                                      struct arena *a, size_t *ret_count);
