/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the addresses of pools that Services use without an allocation (ipam/ipam_outsiders.h). */
#pragma once

#include "plan/plan.h"

/* Valid during the call. */
struct external {
    const struct object *service;
    struct ip ip;
    const char *text; /* about `service`, with the remedy */
};

typedef void (*external_fn)(void *arg, const struct external *x);
void external_each(const struct plan *p, external_fn fn, void *arg);
