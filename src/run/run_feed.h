/* SPDX-License-Identifier: Apache-2.0 */
/* How nodes without pins agree on addresses; run_feed.c says how. */
#pragma once

#include "plan/holdings_wire.h"

struct run;
struct plan;
/* membership_options.shared; `arg` is the run. */
void holdings_heard(void *arg, const uint8_t *bytes, size_t len, int64_t age_ns);
void holdings_done(struct run *run);
