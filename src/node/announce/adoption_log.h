/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adds adopted connections to the history. They come in many batches while a failover is under way,
 * so they are summed up for each IP, and recorded a moment later.
 */
#pragma once

#include "announce/announcer.h"
#include "announce/moves.h"
#include "base/timer.h"

struct adoption_log {
    struct moves *moves;              /* borrowed */
    const struct announce_feed *feed; /* borrowed */
    struct map sums;                  /* struct ip_key -> a list of struct adoption_sum, owned */
    struct timer timer;
};

void adoption_log_init(struct adoption_log *l, struct event_base *base, struct moves *moves,
                       const struct announce_feed *feed);
void adoption_log_done(struct adoption_log *l); /* accepts a zeroed one */

/* `node` is the one through which the connections had entered. */
void adoption_log_add(struct adoption_log *l, const char *node, struct ip ip, size_t count);
