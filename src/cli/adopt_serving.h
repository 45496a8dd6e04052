/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks whether replaced speakers announce what they should. SteelLB's speakers report each
 * Service, and fail when no further one follows within half a minute. MetalLB's do not always
 * report, so for --undo it suffices that no other node announces the Services.
 */
#pragma once

#include "base/mono.h"
#include "cli/adopt_change.h"

/* State between two checks. */
struct adopt_serving {
    const char *node;     /* the node to check; NULL: all with a current Pod */
    json_t *elected;      /* see adopt_elected_read; NULL: not read yet */
    struct mono read;     /* time of that */
    size_t count;         /* number of announcements expected */
    size_t missing;       /* those not reported yet */
    struct mono progress; /* time at which `missing` last decreased */
    struct mono quiet;    /* since then, no other node has reported any */
};

void adopt_serving_done(struct adopt_serving *s); /* accepts a zeroed one */

/* Like an adopt_wait_fn, for Pods that are ready. -ECANCELED with the reason when no further
 * reports follow. */
NODISCARD int adopt_serving_check(const struct adopt_change *c, struct adopt_serving *s,
                                  const json_t *daemon_set, const struct adopt_pods *pods,
                                  struct err *err);

/* Finds an outdated Pod that reports nothing of what it should announce, so that replacing it
 * interrupts nothing. NULL without one. */
NODISCARD int adopt_serving_find_silent(const struct adopt_pod **ret, const struct adopt_change *c,
                                        const struct adopt_pods *pods, struct err *err);
