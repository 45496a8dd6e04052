/* SPDX-License-Identifier: Apache-2.0 */
/* Finds why steellb.io/gateway does not work for a Service. */
#pragma once

#include "model/problem.h"
#include "plan/plan.h"

/* From the objects, or else from a report: that of the announcing node comes first. Or NULL. */
const struct problem *plan_gateway_problem(const struct view *v, struct arena *a);
