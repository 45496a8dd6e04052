/* SPDX-License-Identifier: Apache-2.0 */
/* The announcing node's side of a hop test. It captures on request, and sends no probes. */
#pragma once

#include "net/routes.h"
#include "trace/trace_wire.h"

struct captures;

struct captures_options {
    struct event_base *base;
    struct routes *routes;
    enum capture_role (*role_of)(void *arg, struct ip ip);
    trace_send_fn send;
    void *arg;
};

struct captures *captures_new(const struct captures_options *options);
void captures_free(struct captures *all);
/* Handles TRACE_START and TRACE_FINISH. */
void captures_heard(struct captures *all, const struct trace_message *m);
