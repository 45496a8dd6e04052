/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts what the EndpointSlice controller of Kubernetes writes after a change.
 *
 * The controller owns the slices that have its name in the label `managed-by`, and works only for
 * Services with a selector. It lists each selected Pod that has an IP of the slice's family and has
 * not ended. Ports never decide whether a Pod is listed, but a Pod that lacks a named targetPort is
 * listed without that port.
 */
#pragma once

#include "base/err.h"
#include "model/fault.h"
#include "model/store.h"

/* Reads Pods that are not in a store. That of a cluster has only those of the load balancer. */
struct pod_source {
    /* Adds at least the Pods that the Service selects. */
    int (*read)(void *arg, const struct object *service, struct store *into, struct err *err);
    void *arg;
};

/*
 * Rewrites the slices of the load balancers in `now`, which was `old` before the change. `cluster`
 * is NULL for files. Then the Pods are those of the stores, and `old` may get missing slices, too.
 * `workloads` has the Pods that the input would create, and `old_workloads` at least those that it
 * replaces. That source is not read for a cluster. The result is the number of Services whose
 * existing Pods are known and do not serve, and which are assumed to get those.
 *
 * If a Service could lose endpoints and that cannot be predicted, `warnings` gets one with
 * is_doubt.
 */
size_t slices_rewrite(struct store *now, struct store *old, const struct pod_source *cluster,
                      const struct pod_source *workloads, const struct pod_source *old_workloads,
                      struct fault_list *warnings);
