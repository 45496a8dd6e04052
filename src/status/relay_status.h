/* SPDX-License-Identifier: Apache-2.0 */
/* Connection forwarding in `steellb status` and in the metrics. */
#pragma once

#include <jansson.h>

#include "announce/announcer.h"
#include "base/metrics.h"

/* A drained node counts its connections for the status. If this returns true, wait for the call of
 * `done` before calling relay_status. */
bool relay_status_prepare(const struct announcer *a, void (*done)(void *arg), void *arg);
json_t *relay_status(const struct announcer *a);
struct metric_group relay_metrics_group(const struct relay *r);
