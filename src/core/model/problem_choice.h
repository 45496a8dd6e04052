/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The one rule by which a cause is chosen: what was observed outranks a guess. Another problem may
 * replace an observed one only if it answers a question that the observation has left open.
 */
#pragma once

#include "model/problem.h"

/* Whether `closer` is a possible reason for `seen`, and says more than it. */
bool problem_is_narrowed_by(const struct problem *seen, const struct problem *closer);
/* `closer` in that case, and otherwise `seen`. `closer` may be NULL. */
const struct problem *problem_choose(const struct problem *seen, const struct problem *closer);
