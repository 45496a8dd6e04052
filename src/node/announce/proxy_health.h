/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks whether the proxy of this node (kube-proxy, or a network plugin in its place) forwards a
 * Service yet. With externalTrafficPolicy Local it reports this at the Service's
 * healthCheckNodePort: 200 when its rules lead to an endpoint here, 503 before. It may lag behind
 * the EndpointSlices by seconds. How long to wait for it is decided in handover_fsm.h.
 */
#pragma once

#include <event2/event.h>

#include "base/ip.h"
#include "model/object.h"

struct proxy_health;

enum proxy_state {
    PROXY_ASKED,   /* no answer yet */
    PROXY_SILENT,  /* the port is closed, or does not answer within a second */
    PROXY_REFUSES, /* any status but 200 */
    PROXY_SERVES,  /* final */
};

struct proxy_health_options {
    struct event_base *base;
    void (*changed)(void *arg, const void *holder); /* its state */
    void *arg;
};

struct proxy_health *proxy_health_new(const struct proxy_health_options *options);
struct proxy_health *proxy_health_free(struct proxy_health *p); /* accepts and returns NULL */

/*
 * The address of the node at which its proxy reports a Service with these addresses. kube-proxy
 * listens only in the families of the Service, and in nftables mode only at the node's primary
 * addresses: its InternalIPs, or else its ExternalIPs.
 */
struct ip proxy_health_address(const struct node *node, const struct ip *ips, size_t count);

/*
 * The first call for a holder (a Service), or one with other addresses or another port, starts
 * polling. kube-proxy writes the rules of each IP family separately, so once `node` has returned
 * 200, the speaker polls `second` too, if that is set. No response from `second` counts as
 * PROXY_SERVES, because a proxy may listen in only one family.
 */
enum proxy_state proxy_health_look(struct proxy_health *p, const void *holder, struct ip node,
                                   struct ip second, uint16_t port);
void proxy_health_forget(struct proxy_health *p, const void *holder);
/* Holders that wait, for `steellb status`. */
void proxy_health_each(const struct proxy_health *p, void (*fn)(void *arg, const void *holder),
                       void *arg);
