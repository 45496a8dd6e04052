/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of `explain` that compare the plan with what the speakers report to announce. */
#pragma once

#include "diagnose/plan_steps.h"

/* Adds the steps, and corrects the verdict where the reports differ from the plan. */
void plan_explain_now(struct plan_steps *h, const struct view *v);

/* An IP or host name in the status of the Service that the plan does not give it, or NULL. */
const char *plan_foreign_address(const struct plan *p, size_t service);
