/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Metrics of the announcing core: MetalLB's families for Layer 2, BGP and BFD, and those of the
 * membership.
 */
#pragma once

#include "announce/announcer.h"
#include "base/metrics.h"

enum { ANNOUNCER_METRICS_MAX = 7 };

/* Returns the number of groups. */
size_t announcer_metrics(const struct announcer *a, struct metric_group ret[ANNOUNCER_METRICS_MAX]);
