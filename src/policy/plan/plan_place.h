/* SPDX-License-Identifier: Apache-2.0 */
/* Assigns home nodes to addresses with steady placement, as the controller does
 * (decide/placement.h). */
#pragma once

#include "decide/placement.h"
#include "plan/plan.h"

/* Sets the home of each Service that has one, or gets one, before the plan decides which nodes
 * announce. The result has the counts per node, and lives in the plan's arena. */
struct placement plan_place(struct plan *p);
