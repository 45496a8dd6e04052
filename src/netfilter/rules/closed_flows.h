/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deletes the conntrack entries of closed connections to IPs that have moved. The kernel keeps them
 * for two minutes. If a client reused the port through another node meanwhile, this node would take
 * the packets of that connection for its own after the next move.
 *
 * The same sweep (held_sweep.h) tells a watcher which Pods the open connections lead to.
 */
#pragma once

#include "base/ip_list.h"
#include "base/timer.h"
#include "requests/rules_wire.h"

struct held_watcher {
    /* Fills in the links, and the orphans as of now. It keeps the ownership of that array. */
    void (*prepare)(void *arg, struct held_request *q);
    /* All paths that remain for the swept IPs. Both lists are sorted. */
    void (*listed)(void *arg, const struct ip_list *ips, const struct held_paths *paths);
    void *arg;
};

/* It must not move after closed_flows_init. */
struct closed_flows {
    struct ip_list waiting;
    struct ip_list again; /* of the last sweep, which has spared their newest entries */
    struct ip_list swept; /* of the sweep that is under way */
    struct timer pause;
    struct mono began;    /* that sweep; unset: there is none */
    struct mono ready_at; /* the earliest start of a hurried one */
    bool is_hurried, do_clients_wait;
    struct held_watcher watcher; /* zeros: none */
};

void closed_flows_init(struct closed_flows *c, struct event_base *base);
void closed_flows_done(struct closed_flows *c);

/* The first of two sweeps follows in about a second. */
void closed_flows_add(struct closed_flows *c, const struct ip *ips, size_t count);
/* Starts it after a short rest. If clients wait for it, it follows the previous one at once. */
void closed_flows_hurry(struct closed_flows *c, bool do_clients_wait);
/* Starts it now, and blocks until it has ended, but not beyond `end`. */
void closed_flows_flush(struct closed_flows *c, struct mono end);
