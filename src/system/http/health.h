/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Endpoints for the kubelet's probes, as in MetalLB: plain HTTP, /healthz and /readyz, answered
 * with "ok". /healthz succeeds whenever the process answers; /readyz also requires one check.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/macro.h"

struct health;

/* `address` "": all addresses. Port 0: no server, *ret is NULL. */
NODISCARD int health_new(struct health **ret, struct event_base *base, const char *address,
                         uint16_t port, struct err *err);
/* The check that /readyz requires; /readyz/NAME returns its result alone. */
struct health_check {
    const char *name;
    const char *(*fault)(void *arg); /* the error, borrowed until the next call; NULL: none */
    void *arg;
};
/* Sets the check, replacing an earlier one. `check` is copied. `h` NULL: no server, no effect. */
void health_require(struct health *h, const struct health_check *check);

struct health *health_free(struct health *h);
DEFINE_CLEANUP(struct health, health_free);
