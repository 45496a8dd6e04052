/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the hop tests of a speaker: one at a time for IPs whose probes are lost, and a few more that
 * users request. It also captures for the tests of other speakers.
 */
#pragma once

#include "trace/captures.h"
#include "trace/grace_fsm.h"
#include "trace/hop_test.h"
#include "trace/retest_fsm.h"

struct tracer;
struct traced;      /* the state for one IP, from its first lost probe on */
struct trace_query; /* a requested test */

/* A subject is the caller's record of an IP. */
struct tracer_options {
    struct captures_options captures;
    struct prober *prober;
    const char *node; /* ours */
    int64_t interval_ns;
    /* Sets `evidence`, `path` and `next_hops` for a port, or for all ports if it is 0. */
    void (*prepare)(void *arg, void *subject, uint16_t port, struct hop_test_options *test);
    bool (*do_probes_fail)(const void *subject);
    const struct grace *(*grace_of)(const void *subject); /* may return NULL */
    void (*changed)(void *arg, void *subject); /* traced_finding has changed after a test */
    void *arg;
};

struct tracer *tracer_new(const struct tracer_options *options);
void tracer_free(struct tracer *t); /* also frees each struct traced */
void tracer_heard(struct tracer *t, const struct trace_message *m);

struct traced *tracer_add(struct tracer *t, void *subject);
struct traced *traced_free(struct traced *s); /* accepts and returns NULL */
void traced_hint(struct traced *s, enum retest_hint hint, uint16_t port);
/* For finding_merge; valid until the next turn of the event loop. Accepts NULL. */
struct finding traced_finding(const struct traced *s);

/* Starts a prepared test, whose result also counts for `s` unless that is NULL. Returns NULL if too
 * many tests are running. The query may outlive the tracer. */
struct trace_query *tracer_query(struct tracer *t, struct traced *s,
                                 const struct hop_test_options *test);
const struct finding *trace_query_result(const struct trace_query *q); /* NULL until it ends */
void trace_query_free(struct trace_query *q);
