/* SPDX-License-Identifier: Apache-2.0 */
/* Mistakes of a new installation that no Service shows yet. Each note is one line, or NULL. */
#pragma once

#include "model/problem.h"
#include "plan/plan.h"

/* The pools whose advertisements select only nodes with the exclusion label. */
const char *pool_note_excluded(const struct plan *p, struct arena *a);
/* The pools that no advertisement covers, unless something else is known to announce them. */
const char *pool_note_unadvertised(const struct plan *p, struct arena *a);
/* That there is no pool, but the ConfigMap of an old MetalLB. */
const char *pool_note_old_config(const struct plan *p, struct arena *a);

/* For a Service, in a namespace without pools. It names that ConfigMap, too. */
const struct problem *pool_problem_none(const struct plan *p, struct arena *a);
