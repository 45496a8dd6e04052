/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the most specific reason why no node announces a Service. */
#pragma once

#include "model/problem.h"
#include "plan/plan.h"

const struct problem *plan_why_unannounced(const struct view *v, struct arena *a);

/* With externalTrafficPolicy Local, the Node of a ready Pod if it has no speaker Pod; else NULL. */
const struct object *plan_node_without_speaker(const struct plan *p,
                                               const struct decide_service *s);
