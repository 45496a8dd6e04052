/* SPDX-License-Identifier: Apache-2.0 */
/* Combines the result of a single probe with that of a hop test (trace/path_verdict.h). */
#pragma once

#include "base/mem.h"
#include "model/finding.h"

/* In the text of a probe, this separates the symptom from its possible causes. */
#define FINDING_GUESS ": see "

struct finding finding_merge(const struct finding *probe, const struct finding *hops,
                             struct arena *a);
