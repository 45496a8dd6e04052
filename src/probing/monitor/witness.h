/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the probes of a REACHABILITY_REQUEST, and reports which of its targets have answered. */
#pragma once

#include "monitor/mac_owners.h"
#include "monitor/reachability_wire.h"

struct witness;

struct witness_options {
    const struct asking_tools *tools;
    const struct membership *membership;
    /* `request` has its answers now. May be called from witness_probe. */
    void (*done)(void *arg, const struct reachability_message *request);
    void *arg;
};

struct witness *witness_new(const struct witness_options *options);
struct witness *witness_free(struct witness *w); /* before the prober; accepts and returns NULL */

/* Copies the request. Without an address in the network of its address, or while too many requests
 * are under way, all answers are ANSWER_UNTOLD. */
void witness_probe(struct witness *w, const struct reachability_message *request);
