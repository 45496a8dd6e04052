/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the user about requests for an IP or a pool that the allocator refuses for good. */
#pragma once

#include "plan/plan.h"

/* The failed request of the Service that `row` of the plan belongs to, with its effect and the
 * remedy. NULL if there is none, or if the input lacks the pools that could meet it. */
const char *plan_failed_request(const struct plan *p, size_t row, struct arena *a);
void plan_requests_warn(struct plan *p);
