/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shutdown without an outage: the speaker sends a leave message to the members, and answers for
 * each address until its next owner announces it, for at most a second. After 0.1 s, in which other
 * nodes can send their routes, it ends its BGP sessions. Peers with graceful restart keep the
 * routes until it is back. With such peers, it first waits to learn whether the node shuts down.
 *
 * Unless it only restarts, it also hands off its connections (relay/handoff.h). That ends after the
 * traffic has moved, so that it includes the last connections that have entered here.
 */
#pragma once

#include "announce/departure.h"
#include "announce/history.h"
#include "base/timer.h"
#include "l2/l2.h"
#include "membership/membership.h"
#include "peering/peering.h"

struct relay;

struct shutdown_parts {
    struct l2 *l2;
    struct membership *membership; /* NULL: no other node takes over */
    struct peering *peering;
    struct relay
        *relay; /* NULL: off. Otherwise, the loop ends only after shutdown_set_departure. */
    /* The process will be killed then. If that is in the future, a departure that is not a guess
     * must follow in time. */
    struct mono deadline;
    enum bgp_shutdown routes;
    const struct history *history; /* its newest entries are sent to other members */
};

struct shutdown {
    struct event_base *base; /* its loop ends when everything is handed over */
    struct shutdown_parts parts;
    bool is_leaving; /* the shutdown has begun: no new announcements */
    bool addresses_given, are_routes_ending, routes_given;
    struct departure departure;
    bool expects_departure, has_departure, is_finishing;
    struct timer bound, routes_due;
};

/* All parts are borrowed. A second call ends the loop at once, unless that would cut a hand-off
 * short. */
void shutdown_begin(struct shutdown *s, struct event_base *base,
                    const struct shutdown_parts *parts);
void shutdown_set_departure(struct shutdown *s, struct departure d); /* may be corrected later */
void shutdown_on_rival(struct shutdown *s, struct ip ip);            /* l2_options.rival */
void shutdown_done(struct shutdown *s);                              /* also when it never began */
