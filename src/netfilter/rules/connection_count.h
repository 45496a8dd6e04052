/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the rules process for the flows that lead to some IPs (flow_groups.h). */
#pragma once

#include "base/ip.h"
#include "base/timer.h"
#include "requests/conntrack_wire.h"

/* It must not move after connection_count_init. */
struct connection_count {
    int result; /* of the latest count: 0, -ESRCH without kube-proxy, or another -errno */
    struct flow_group *groups; /* owned */
    size_t count, cap;
    struct timer patience;
    void (*done)(void *arg); /* NULL: nobody waits */
    void *arg;
};

void connection_count_init(struct connection_count *c, struct event_base *base);
void connection_count_done(struct connection_count *c);

/* Counts the connections to these IPs, unless a count is under way. `done` is called from the loop
 * with the result, which is -ETIMEDOUT after 8 s without a reply. It replaces an earlier
 * function. */
void connection_count_ask(struct connection_count *c, const struct ip *ips, size_t count,
                          void (*done)(void *arg), void *arg);
