/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits how often the same log line is written. Lines are the same if their messages and all their
 * fields are equal. A warning reports the number of dropped lines. Debug lines are never dropped.
 */
#pragma once

#include "base/lru.h"
#include "base/timer.h"

#define LOG_REPEATS_PERIOD_NS (10 * NS_PER_SEC)
enum { LOG_REPEATS_MAX = 20, LOG_REPEATS_INFO_MAX = 100 }; /* in one period */

struct log_repeats {
    struct lru warnings, infos; /* recent lines; errors count as warnings */
    struct timer report;
    uint64_t dropped;
    char *first; /* owned; the message of the first dropped line */
};

void log_repeats_start(struct log_repeats *r, struct event_base *base);
void log_repeats_stop(struct log_repeats *r);
