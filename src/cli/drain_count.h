/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the speaker of a drained node how many connections still enter through it. */
#pragma once

#include <stdio.h>

#include "cli/sync_api.h"

struct drain_count_options {
    struct sync_api *api;
    const struct cluster_access *access;
    const char *node;
    int64_t wait_ns; /* keeps asking for this long while there are connections */
    FILE *progress;  /* gets a line for each new count */
};

/* Returns the last count or -errno. -ENOTSUP: found no speaker there that forwards connections. */
NODISCARD int drain_count(const struct drain_count_options *o, struct err *err);
