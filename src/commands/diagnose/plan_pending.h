/* SPDX-License-Identifier: Apache-2.0 */
/* Puts the allocator's reason for a refusal into plain words. Events have MetalLB's text instead.
 */
#pragma once

#include "model/problem.h"
#include "plan/plan.h"

/* Why the Service has no address. The configuration must be valid. */
const struct problem *plan_why_pending(const struct view *v, struct arena *a);
