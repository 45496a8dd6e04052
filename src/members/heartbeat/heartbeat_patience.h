/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How long a node may be silent with --fast-detect=auto: three times the longest recent delay of a
 * heartbeat, in addition to the interval. Pure.
 *
 * Only `steellb run` uses this. It has a short timeout and no connection forwarding, so each
 * needless move breaks connections.
 *
 * A delay counts half after 30 s, a quarter after 60 s, and so on. If delays recur at longer
 * distances, as from a periodic job, that distance is the half-life, up to 10 minutes.
 */
#pragma once

#include "base/mono.h"

#define PATIENCE_MAX_NS (5 * NS_PER_SEC) /* gossip takes about as long */

/* Zeroed: no delay is known. */
struct patience {
    int64_t delay_ns; /* the longest recent one */
    struct mono at;   /* when it was measured */
    int64_t half_life_ns;
};

/* A heartbeat was sent or received that much too late. Ignores delays that the shortest timeout
 * covers, and those so long that they were an outage. */
void patience_note(struct patience *p, struct mono now, int64_t delay_ns);

/* From 3.5 intervals to PATIENCE_MAX_NS. */
int64_t patience_ns(const struct patience *p, struct mono now);
