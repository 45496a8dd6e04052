/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Periodically probes whether an endpoint of this node is ready, by TCP, HTTP or HTTPS. The
 * server's certificate is not verified. A status of 2xx means ready; 401
 * does too, since a server that rejects anonymous clients says no more about itself.
 *
 * A refused connection, or no answer within the time limit, means at once that the endpoint is not
 * ready; another status must come twice in a row. An endpoint that has failed is ready again after
 * three good answers.
 */
#pragma once

#include <event2/event.h>
#include <openssl/types.h>

#include "base/ip.h"
#include "base/macro.h"
#include "model/readiness.h"

struct endpoint_probe;

enum probed_state {
    PROBED_FAILS,
    PROBED_FORBIDS, /* 403, as from an API server that has not loaded its RBAC rules */
    PROBED_READY,
};

struct endpoint_probe_options {
    struct event_base *base;
    struct ip ip;
    struct readiness_probe probe; /* the path is copied; `credentials` is not used */
    /*
     * Called after the first result and on every change. `why`: the reason for not being ready, or
     * NULL. Must not free the probe.
     */
    void (*changed)(void *arg, enum probed_state state, const char *why);
    /*
     * Returns a new context with a client certificate, or NULL to keep the
     * present one. Called before the first probe, and after each that got no 2xx: certificates
     * appear late, and are renewed.
     */
    SSL_CTX *(*credentials)(void *arg);
    /* The server answers with 401 repeatedly, so its readiness is unknown. Called once for each
     * such period. */
    void (*unauthorized)(void *arg);
    void *arg;
};

struct endpoint_probe *endpoint_probe_new(const struct endpoint_probe_options *options);
struct endpoint_probe *endpoint_probe_free(struct endpoint_probe *p); /* accepts NULL */
