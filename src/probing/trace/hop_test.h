/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The probing node's side of a hop test. It asks the announcing nodes to capture, sends a burst of
 * probes to the Service IP, and collects the summaries. It takes at least three seconds.
 */
#pragma once

#include "probe/probe.h"
#include "trace/path_verdict.h"
#include "trace/trace_wire.h"

struct hop_test;

struct hop_test_options {
    struct event_base *base;
    struct prober *prober;
    const char *node;              /* ours */
    uint32_t id;                   /* random; the nodes get this number and the following ones */
    struct path_evidence evidence; /* without results; the names of the nodes are copied */
    struct probe_path path;        /* towards the IP; zeroed: send no probes */
    struct ip next_hops[PATH_NODES_MAX]; /* the IPs of the nodes on that link, or IP_NONE */
    struct ip targets[PATH_TARGETS_MAX]; /* likewise, of evidence.targets */
    struct ip control; /* the IP of any other node there, to test evidence.gateways */
    bool is_slow;      /* send 10 probes per second instead of 25 */
    trace_send_fn send;
    void (*done)(void *arg, const struct path_evidence *e); /* may free the test */
    void *arg;
};

struct hop_test *hop_test_new(const struct hop_test_options *options);
struct hop_test *hop_test_free(struct hop_test *t); /* accepts and returns NULL */
/* Handles TRACE_STARTED and TRACE_SUMMARY, and ignores those of other tests. */
void hop_test_heard(struct hop_test *t, const struct trace_message *m);
