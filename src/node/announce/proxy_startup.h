/* SPDX-License-Identifier: Apache-2.0 */
/* Checks kube-proxy's own health port and its rules until both are there, and runs
 * proxy_startup_fsm.h and relay/proxy_rules_fsm.h. */
#pragma once

#include "membership/membership.h"
#include "model/object.h"

struct proxy_startup;
struct relay;

struct proxy_startup_options {
    struct event_base *base;
    const struct membership *membership;
    const struct node *node;    /* ours; borrowed, and zeroed until it is known */
    void (*changed)(void *arg); /* the result of a query below */
    void *arg;
};

struct proxy_startup *proxy_startup_new(const struct proxy_startup_options *options);

/* All further functions accept NULL. */
struct proxy_startup *proxy_startup_free(struct proxy_startup *p);
void proxy_startup_on_members(struct proxy_startup *p);
/* Call it after relay_start; it may be repeated. The relay is borrowed, and may be NULL. */
void proxy_startup_watch_rules(struct proxy_startup *p, const struct relay *relay);

/* The proxy is starting, so the node ranks last in Layer 2 elections. */
bool proxy_startup_is_late(const struct proxy_startup *p);
/* The same, or the check that decides it is pending. The node takes no traffic from other nodes. */
bool proxy_startup_may_be_late(const struct proxy_startup *p);
bool proxy_startup_has_port(const struct proxy_startup *p);
