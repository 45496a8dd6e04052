/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A Service is absent if it has lost its IPs. Its file or its pool may be missing only for a while,
 * as during a checkout, so its IPs stay reserved for it. All functions are pure.
 */
#pragma once

#include "base/ip_list.h"
#include "plan/plan.h"

/* The IPs of the Services that `before` has, but `after` does not even list. Sorted. */
struct ip_list ips_of_removed(const struct plan *before, const struct plan *after);

/* The absent Services whose IPs no assigned Service has got. The result borrows their names. */
struct holdings absent_untaken(const struct holdings *absent, const struct holdings *assigned,
                               struct arena *a);

/* Copies those of `awaited` that are not assigned. `known` is the number of assigned and absent
 * Services so far. Beyond a limit, each Service that adds to it displaces an absent one. */
struct holdings absent_after(const struct holdings *awaited, const struct holdings *assigned,
                             size_t known, struct arena *a);
