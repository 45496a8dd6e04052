/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the EndpointSlices of a Service with its Pods, which kube-controller-manager should keep
 * in step. */
#pragma once

#include "model/problem.h"
#include "plan/plan.h"

/* Each member is NULL if it does not apply, or if the Pods were not read. */
struct stale_slices {
    const struct problem *missing; /* a Pod has long been ready, but gets no connections */
    const struct problem *unready; /* a Pod has long been unready, but still gets them */
    /* An endpoint belongs to no Pod. No time shows for how long, so this may only explain a
     * failure. */
    const struct problem *gone;
};

struct stale_slices stale_slices_find(const struct view *v, struct arena *a);
