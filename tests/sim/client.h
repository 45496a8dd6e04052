/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures what a client experiences. There are no excuses here, and no rules.
 *
 * A node forwards if clients reach it, its proxy has started, and it reaches the endpoints that the
 * traffic policy needs. Its speaker may be down. An IP is servable while a node that forwards may
 * announce it and has a running speaker. The client follows gratuitous frames, and asks again 30 s
 * after it last learned the owner. Pods do not die with their node, and proxy rules are never late.
 */
#pragma once

#include "wire.h"

enum client_state {
    CLIENT_SERVABLE,    /* by Layer 2 */
    CLIENT_UNREACHABLE, /* servable, but the client's cache has no node that forwards */
    CLIENT_TWO_OWNERS,  /* several nodes on the LAN answer */
    CLIENT_UNROUTED,    /* servable by BGP, but no route leads to a node that forwards */
};
enum { CLIENT_STATES = CLIENT_UNROUTED + 1 };

/* Sums over all IPs. */
struct client_result {
    int64_t times[CLIENT_STATES];
    unsigned moves; /* away from a node that forwards, may announce, and is not being drained */
};

/* What the objects say about an IP. The unsigned members are sets of nodes. */
struct client_objects {
    unsigned serving; /* have the endpoints that the traffic policy needs */
    unsigned ready;   /* the same without terminating endpoints, unless all terminate */
    unsigned allowed[PROTOCOLS];
    bool is_local;
};

void client_look_at_nodes(void); /* before client_look */
void client_look(const struct address *a, const struct client_objects *objects);
void client_on_claim(const struct address *a, int node);            /* a gratuitous frame */
void client_print(const char *name, const struct client_result *r); /* one line of JSON */
