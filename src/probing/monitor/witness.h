/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the probes of a REACHABILITY_REQUEST, and reports which of its targets have answered. */
#pragma once

#include "monitor/mac_owners.h"
#include "monitor/reachability_wire.h"

struct witness;

struct witness_options {
    const struct asking_tools *tools;
    const struct membership *membership;
    /* Called when `request` has its answers. That may happen inside witness_probe. */
    void (*done)(void *arg, const struct reachability_message *request);
    void *arg;
};

struct witness *witness_new(const struct witness_options *options);
/* Call it before the prober is freed. Accepts and returns NULL. */
struct witness *witness_free(struct witness *w);

/* Starts the probes of a request, which it copies. All answers are ANSWER_UNTOLD if this node has
 * no address in the subnet of the request's IP, or while too many requests are under way. */
void witness_probe(struct witness *w, const struct reachability_message *request);
