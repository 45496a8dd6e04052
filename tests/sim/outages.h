/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether clients reach each Service, judged by who answers for its IPs and who has sent routes.
 * A node forwards as client.h defines it.
 *
 * A Service is down if it has no IP, or if one of its IPs leads no new client to a node that
 * forwards. It is served if each of its IPs leads only to such nodes, by every protocol that
 * advertises its pool. While a speaker restarts, the clients that know its MAC address are served
 * for up to CACHE_NS. A Service may be neither down nor served, or both.
 */
#pragma once

#include "facts.h"

#define CACHE_NS SECONDS(30)

struct outage {
    int64_t down_for, served_for; /* without a break; -1: it is not */
    int64_t unannounced_for;      /* no node has answered for `ip`, or had a route to it */
    int64_t unsteered_for; /* the same nodes have announced `ip` without a Pod; -1: they have one */
    int64_t moved_ago;     /* since the announcing nodes of one of its IPs changed */
    unsigned nodes;        /* that announce one of its IPs */
    bool lacks_ip;
    bool has_answered;   /* that IP has ever worked for some seconds, where probes see it */
    struct ip ip;        /* one that is down */
    struct ip served_ip; /* one that is served */
};

void outages_look(void); /* after each change on the wire, and periodically */
struct outage outage_of(int service);

/* Whether the proxy of the node would pass a connection on to a Pod that replies. */
bool outages_has_path(int node, struct ip ip, uint16_t port);
