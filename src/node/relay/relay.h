/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connection forwarding. A node that receives a packet of a TCP connection that it does not know
 * passes it to the node that does. The kernel does that on its own (relay_table.h). This file
 * keeps the list of IPs and links, schedules the rounds, and reports whether forwarding is active.
 */
#pragma once

#include "base/ip_list.h"
#include "membership/membership.h"
#include "relay/proxy_rules_fsm.h"
#include "relay/relay_link.h"

struct closed_flows;
struct handoff_report;
struct relay;
struct return_path;
struct shadows;

typedef void (*relay_ip_fn)(void *fn_arg, struct ip ip);
typedef void (*relay_link_fn)(void *fn_arg, const struct interface *link, struct ip ip);

/* All pointers are borrowed, and must outlive the object. */
struct relay_options {
    struct event_base *base;
    const char *node; /* the name of this node */
    bool forwards_udp;
    bool protects; /* connections get shadows (relay/shadows.h) */
    struct membership *membership;
    const struct interfaces *interfaces;
    const struct return_path *returns; /* may be NULL */
    /* Calls `fn` for each of our LoadBalancer IPs that is no node's own address. */
    void (*each_address)(void *arg, relay_ip_fn fn, void *fn_arg);
    /* Calls `fn` for each link on which clients of these IPs arrive, with an IP of each pool and
     * family. */
    void (*each_link)(void *arg, const struct ip_list *ips, relay_link_fn fn, void *fn_arg);
    /* False if none of the IPs can move between that node and ours: decide_is_co_announcer. */
    bool (*is_co_announcer)(void *arg, const char *node, const struct ip_list *ips);
    enum relay_drain (*drain_of)(void *arg, const char *node);
    /* Whether this node announces the IP by Layer 2. */
    bool (*announces)(void *arg, struct ip ip);
    /* Returns the node of the Pod with that IP. That is NULL if no EndpointSlice lists the IP, and
     * "" if its endpoint has no node. The name is valid until the next call. */
    const char *(*node_of_pod)(void *arg, struct ip pod);
    /* This node has adopted connections to the IP that had entered through `node`. May be NULL. */
    void (*adopted)(void *arg, const char *node, struct ip ip, size_t count);
    /* Whether other nodes may announce IPs, and this one may not. */
    bool (*stands_aside)(void *arg);
    /* Called when relay_obstacle, relay_is_advertised or the set of peers has changed. */
    void (*changed)(void *arg);
    void *arg;
};

struct relay *relay_new(const struct relay_options *options);

/* The functions up to relay_heard accept NULL. */

/* Leaves the tables in the kernel, where they work until their lease expires. */
struct relay *relay_free(struct relay *r);
/* Call it once all Services are known, and before this node attracts traffic. The first call waits
 * up to a second for the tables, and a little longer for the first conntrack sweep. */
void relay_start(struct relay *r);
void relay_on_addresses(struct relay *r); /* the IPs of the Services may have changed */
void relay_on_clients(struct relay *r);   /* a client has asked for an IP on a new link */
void relay_on_members(struct relay *r);
void relay_on_interfaces(struct relay *r);
void relay_on_withdrawn(struct relay *r, const struct ip *ips, size_t count);
/* Sets the Services to steer or balance. They are borrowed until the next call. */
void relay_set_shares(struct relay *r, struct relay_shares shares);
void relay_set_draining(struct relay *r, bool is_draining); /* relay/handoff.h */
/* Call it when the speaker begins to shut down. It will be killed at `deadline`. */
void relay_on_leave(struct relay *r, struct mono deadline);
/* While `may_shut_down`, connections are adopted instead of handed off
 * (handoff_prefer_adoption). */
void relay_guess_shutdown(struct relay *r, bool may_shut_down);
/* Handles a message from a speaker that has left the gossip. */
void relay_heard_parting(struct relay *r, const uint8_t *bytes, size_t len);
/* Handles a member's message. Returns false if it is of another kind. */
bool relay_heard(struct relay *r, const uint8_t *bytes, size_t len);

void relay_finish_handoff(struct relay *r, void (*done)(void *arg), void *arg); /* handoff_finish */
/* Tells the peers that this node shuts down, so that they stop relying on it. Call it after the
 * hand-off. */
void relay_tell_shutdown(const struct relay *r);

/*
 * NULL while this node forwards to the live co-announcers of each link. Otherwise the first reason
 * why it does not; it still forwards to verified peers. A reason must last a few seconds to replace
 * NULL, so a joining node does not cause one. A new link that cannot be used counts at once.
 */
const char *relay_obstacle(const struct relay *r);
/* Whether another node causes the obstacle. Accepts NULL. */
bool relay_awaits_peer(const struct relay *r);
enum relay_readiness relay_readiness(const struct relay *r); /* after relay_start */
/* Whether this speaker has the capability FEATURE_FORWARDING. A new speaker has it for its first
 * seconds, so that a restart does not change the timeouts and elections of the whole cluster. */
bool relay_is_advertised(const struct relay *r);
/* Whether the node has returned a test that was sent after the membership declared it dead. False
 * again once its tests fail. Only the link of the gossip counts, because it leads to the Pods.
 * Accepts NULL. */
bool relay_is_answering(const struct relay *r, const char *node);
/* Whether this node can steer the IP to one of the nodes, whichever link a router uses. */
bool relay_steers_on_all_links(const struct relay *r, struct ip ip,
                               const struct string_list *nodes);
/* Returns a constant text that says why this node cannot steer the IPs to any of the nodes, or NULL
 * if it can. */
const char *relay_steering_obstacle(const struct relay *r, const struct ip *ips, size_t count,
                                    const struct string_list *nodes);
/* Returns a constant text that says why this node cannot balance even where it can steer, or
 * NULL. */
const char *relay_balancing_obstacle(const struct relay *r);
/* The Service for which this node balances that TCP port, or NULL. Accepts NULL. */
const struct relay_share *relay_find_balanced(const struct relay *r, struct ip ip, uint16_t port);
const struct relay_link *relay_link_at(const struct relay *r, size_t i); /* NULL after the last */

const struct ip_list *relay_addresses(const struct relay *r); /* the forwarded IPs, sorted */
const char *relay_other_proxy(const struct relay *r);         /* other_proxy_find */
const struct handoff_report *relay_handoff(const struct relay *r);
const struct shadows *relay_shadows(const struct relay *r); /* NULL: they are off */
struct closed_flows *relay_closed_flows(struct relay *r);
