/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes the Pods of frr-k8s off the nodes, one after the other, and puts them back.
 *
 * A speaker of MetalLB leaves its FRRConfiguration behind, so FRR goes on announcing without it.
 * Deleting that object would end the sessions, but bfdd would keep the ports of BFD. So the Pod has
 * to go: the node affinity of the DaemonSet gets the names of the nodes to avoid, while the
 * strategy OnDelete keeps the other Pods. The original fields are stored in ANNOTATION_ADOPTED.
 */
#pragma once

#include "adopt/adopt_change.h"

/* --- the DaemonSet; pure, and patches are as those of adopt/adopt_plan.h --- */

/* Finds it in a list, borrowed; NULL without. Of several, that in `namespace` is preferred. */
json_t *frr_k8s_find(const json_t *list, const char *namespace);

/* Does it read the FRRConfigurations of that namespace? Since 0.0.19, only those of its own. True
 * if its image does not tell the release. */
bool frr_k8s_reads(const json_t *daemon_set, const char *namespace);

/* The nodes that it avoids, as {node: null}; a new reference. */
json_t *frr_k8s_avoided(const json_t *daemon_set);
bool frr_k8s_is_stopped(const json_t *daemon_set); /* by frr_k8s_stop */

/* It runs where it did at first, except on `nodes`. NULL: that is so already. */
json_t *frr_k8s_avoid(const json_t *daemon_set, json_t *nodes);
/* It runs nowhere, not on new nodes either, until its manifest is applied again. */
json_t *frr_k8s_stop(const json_t *daemon_set);
/* After frr_k8s_avoid without nodes: restores the strategy, and removes the annotation. */
json_t *frr_k8s_release(const json_t *daemon_set);

/* --- steps of a change; they do nothing without c->frr_k8s --- */

/* Keeps frr-k8s off the nodes whose speaker is SteelLB's, and off `next` unless it is NULL. Waits
 * until its Pods there are ending. With --undo, it returns to all other nodes. */
NODISCARD int adopt_frr_k8s_place(const struct adopt_change *c, const struct adopt_pods *speakers,
                                  const char *next, struct err *err);

/* After the last speaker: stops it and deletes what MetalLB's speakers wrote for it; with --undo,
 * leaves it as it was found. */
NODISCARD int adopt_frr_k8s_finish(const struct adopt_change *c, struct err *err);

/* Reads its Pods. Needs c->frr_k8s. */
NODISCARD int adopt_frr_k8s_pods(struct adopt_pods *ret, const struct adopt_change *c,
                                 struct err *err);
