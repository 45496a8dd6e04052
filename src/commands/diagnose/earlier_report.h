/* SPDX-License-Identifier: Apache-2.0 */
/* Speakers of earlier releases report only texts, which have to be taken apart. */
#pragma once

#include "model/problem.h"
#include "plan/plan_reports.h"

/* The remedy begins with the first sentence or clause that is an instruction. */
const struct problem *earlier_report_split(const char *node, const char *text, struct arena *a);

/* Whether an obstacle to connection forwarding reads "IPv4 on eth0: NODE ...". */
bool earlier_report_blames_a_node(const struct node_reports *reports, const char *reason);
