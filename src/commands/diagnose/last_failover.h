/* SPDX-License-Identifier: Apache-2.0 */
/* The latest failure of a node. Each speaker reports its own part: the IPs that it took over, and
 * the connections to its Pods that it adopted. */
#pragma once

#include <jansson.h>

#include "plan/plan_reports.h"

/* Conntrack also lists a connection whose client has disappeared, so clients may count fewer. */
#define KEPT_COUNT_SOURCE " (by conntrack's count)"

struct failover {
    struct failover_part sum; /* without `by` */
    /* "elm stopped responding: 2 IPs moved in 0.4 s, and 98 connections were kept". NULL if there
     * was none in the last day. */
    const char *text;
};

/* `now_ms` counts from 1970 UTC. */
struct failover last_failover(const struct node_reports *reports, int64_t now_ms, struct arena *a);
json_t *failover_json(const struct failover *f); /* JSON null if there was none */
