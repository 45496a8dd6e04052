/* SPDX-License-Identifier: Apache-2.0 */
/* What a cluster uses that the MetalLB of `steellb adopt --undo` does not have. */
#pragma once

#include <jansson.h>

#include "plan/plan.h"

/* Prints on stderr what would make an address move or stop answering, and what would only lose its
 * effect. False for the former, unless `is_forced`. `speaker`: the DaemonSet. */
bool adopt_undo_may_begin(const struct plan *p, const json_t *speaker, bool is_forced);
