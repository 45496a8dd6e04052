/* SPDX-License-Identifier: Apache-2.0 */
/* Combines the result of a single probe with that of a hop test (trace/path_verdict.h). */
#pragma once

#include "base/mem.h"
#include "model/finding.h"

struct finding finding_merge(const struct finding *probe, const struct finding *hops,
                             struct arena *a);
