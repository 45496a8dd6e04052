/* SPDX-License-Identifier: Apache-2.0 */
/* Connection forwarding in `steellb status` and in the metrics. */
#pragma once

#include <jansson.h>

#include "announce/announcer.h"
#include "base/metrics.h"

/* On a drained node it counts connections, which blocks: call it in the status child process. */
json_t *relay_status(const struct announcer *a);
struct metric_group relay_metrics_group(const struct relay *r);
