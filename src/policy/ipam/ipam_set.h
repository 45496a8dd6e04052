/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A set of addresses, stored as a sorted array of runs. Adjacent runs are merged, so its size
 * depends on the number of gaps, and finding the lowest address outside the set is fast.
 */
#pragma once

#include "base/ip.h"

struct ip_run {
    struct ip first, last;
};

struct ip_set {
    struct ip_run *runs; /* ascending, not adjacent */
    size_t count, cap;
};

void ip_set_done(struct ip_set *s);
bool ip_set_has(const struct ip_set *s, struct ip a);
void ip_set_add(struct ip_set *s, struct ip a); /* no effect if present */
void ip_set_del(struct ip_set *s, struct ip a); /* no effect if absent */

/* The lowest address in from..last (one family) that is not, or that is, in the set. */
bool ip_set_next_absent(struct ip *ret, const struct ip_set *s, struct ip from, struct ip last);
bool ip_set_next_present(struct ip *ret, const struct ip_set *s, struct ip from, struct ip last);
