/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of `explain` that compare the plan with what the speakers report to announce. */
#pragma once

#include "diagnose/plan_steps.h"

/* Adds the steps, and corrects the verdict where the reports differ from the plan. */
void plan_explain_now(struct plan_steps *h, const struct view *v);
