/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "diagnose/plan_steps.h"

/* The steps for a Service that has IPs from a node pool. */
void plan_explain_nodes(struct plan_steps *h, const struct view *v);
