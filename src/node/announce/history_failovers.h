/* SPDX-License-Identifier: Apache-2.0 */
/* Sums up the failovers in a history. A report has room for only a few dozen changes, and one
 * failover can have hundreds. Pure. */
#pragma once

#include "announce/history.h"
#include "model/speaker_report.h"

enum { HISTORY_FAILOVERS_MAX = 12 };

/* Returns the number of parts. The newest ones of `own_node` come first, then those that other
 * nodes have handed over. The names are valid until the history is changed. */
size_t history_failovers(struct failover_part ret[HISTORY_FAILOVERS_MAX], const struct history *h,
                         const char *own_node);
