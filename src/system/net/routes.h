/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Queries the kernel's routing and neighbour tables by rtnetlink, and reports when routes may have
 * changed. Queries do not block.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/ip.h"
#include "base/macro.h"

struct routes;

/* A route, rule or next hop has changed. Called from the loop, at most ten times a second: with a
 * full routing table, changes are constant. */
typedef void (*routes_fn)(void *arg);

/* `fn` NULL: queries only, without change notifications. */
NODISCARD int routes_new(struct routes **ret, struct event_base *base, routes_fn fn, void *arg,
                         struct err *err);
struct routes *routes_free(struct routes *r);
DEFINE_CLEANUP(struct routes, routes_free);

struct route_question {
    struct ip to;
    struct ip from;  /* an address of this host; IP_NONE: the kernel chooses */
    uint32_t device; /* ifindex of a VRF or an interface; 0: any */
    uint32_t mark;   /* of the packet */
};

struct route_reply {
    uint32_t ifindex;  /* outgoing interface */
    struct ip source;  /* IP_NONE: not reported */
    struct ip gateway; /* IP_NONE: none, or of another family than the destination */
    uint32_t table;    /* reported only for a question with a mark */
    bool on_link;      /* the destination is on the link: no gateway */
    bool local;        /* the destination is an address of this host */
};

/* Nothing is sent to these addresses. No host has them (RFC 7600, RFC 5180), so only a default
 * route leads there. */
static inline struct ip routes_far_address(enum ip_family family)
{
    return family == IP_V4 ? ip_v4(0xc0000008)
                           : (struct ip){UINT64_C(0x2001000200000000), 1, IP_V6};
}

/* False when there is no route. */
bool routes_ask(struct routes *r, const struct route_question *q, struct route_reply *ret);

/* An entry of the kernel's neighbour table, whether it answers or not. `age`: clock ticks since it
 * last did. */
typedef void (*neighbour_fn)(void *arg, struct ip ip, uint32_t age);
void routes_each_neighbour(struct routes *r, uint32_t ifindex, enum ip_family family,
                           neighbour_fn fn, void *arg);
/* The IPs for which the kernel awaits an ARP reply. By default, it asks once a second. */
void routes_each_unresolved(struct routes *r, uint32_t ifindex, neighbour_fn fn, void *arg);

/* The next hops of the default routes in all tables, in use or not, with repetitions. Reads only
 * the first 15,000 routes or so. */
typedef void (*gateway_fn)(void *arg, struct ip gateway);
void routes_each_gateway(enum ip_family family, gateway_fn fn, void *arg);
