/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shutdown without an outage: the speaker sends a leave message to the members, and answers for
 * each address until its next owner announces it, for at most a second. Meanwhile BGP peers are
 * told to prefer other nodes or, with graceful restart, to keep the routes until it is back.
 */
#pragma once

#include <event2/event_struct.h>

#include "announce/history.h"
#include "l2/l2.h"
#include "membership/membership.h"
#include "peering/peering.h"

struct handover_parts {
    struct l2 *l2;
    struct membership *membership; /* NULL: no other node takes over */
    struct peering *peering;
    enum bgp_shutdown routes;
    const struct history *history; /* its newest entries are sent to other members */
};

struct handover {
    struct event_base *base; /* its loop ends when everything is handed over */
    struct l2 *l2;
    bool is_leaving; /* the handover has begun: no new announcements */
    bool addresses_given, routes_given;
    struct event bound;
};

/* All parts are borrowed. A second call ends the loop at once. */
void handover_begin(struct handover *h, struct event_base *base,
                    const struct handover_parts *parts);
void handover_on_rival(struct handover *h, struct ip ip); /* l2_options.rival */
void handover_done(struct handover *h);                   /* also when it never began */
