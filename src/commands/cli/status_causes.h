/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `status` that lists each root cause once, with the Services that it affects. */
#pragma once

#include "cli/print.h"
#include "diagnose/plan_cluster.h"

void status_causes_print(const struct term *t, const struct cluster_status *s, bool is_verbose);
void status_causes_put(json_t *o, const struct cluster_status *s); /* state, causes, services */
