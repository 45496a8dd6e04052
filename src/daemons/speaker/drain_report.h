/* SPDX-License-Identifier: Apache-2.0 */
/* What depends on a drained node, and what the user can do about it. `steellb drain` prints it. */
#pragma once

#include <jansson.h>

struct speaker;

/* Adds the report to the speaker's status, after drain_flows_count. steellb-drain(1) has the
 * format. */
void drain_report_add(json_t *status, const struct speaker *sp);
