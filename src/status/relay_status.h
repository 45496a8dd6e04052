/* SPDX-License-Identifier: Apache-2.0 */
/* Connection forwarding in `steellb status` and in the metrics. */
#pragma once

#include <jansson.h>

#include "announce/announcer.h"
#include "base/metrics.h"

json_t *relay_status(const struct announcer *a);
struct metric_group relay_metrics_group(const struct relay *r);
