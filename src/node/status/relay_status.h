/* SPDX-License-Identifier: Apache-2.0 */
/* Connection forwarding in `steellb status` and in the metrics. */
#pragma once

#include <jansson.h>

#include "announce/announcer.h"
#include "base/metrics.h"

json_t *relay_status(const struct announcer *a);
/* For a drained node that still has this many connections. */
json_t *relay_handoff_status(const struct relay *relay, json_int_t connections);
struct metric_group relay_metrics_group(const struct relay *r);
