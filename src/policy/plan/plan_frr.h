/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what the FRRConfigurations of a user ask of frr-k8s. SteelLB does not follow them. */
#pragma once

#include "plan/plan.h"

/* Is it the FRRConfiguration that a speaker of MetalLB writes for its node? */
bool frr_configuration_is_generated(const struct object *o);

/* True for a Node that this FRRConfiguration does not select, because MetalLB looks for the name of
 * the node in a label. Accepts NULL. */
bool frr_misses_node(const struct object *node);
#define FRR_MISSES_NODE                                                                            \
    "its label kubernetes.io/hostname is not its name, so MetalLB has no BGP sessions there with frr-k8s"

/* Valid during the call. */
struct frr_loss {
    const struct object *configuration;
    const char *text; /* the field, what ends with frr-k8s, and what replaces it */
    bool is_replaced; /* the objects have that replacement */
    const struct object
        *receives_from; /* if the loss is of received routes: the BGPPeer, or NULL */
};

typedef void (*frr_loss_fn)(void *arg, const struct frr_loss *loss);
/* The losses of one object follow each other. */
void frr_each_loss(const struct plan *p, frr_loss_fn fn, void *arg);

/* What FRR calls a neighbor: its address in canonical form, or else its interface. */
const char *frr_neighbor_name(const char *address, const char *interface, struct arena *a);
