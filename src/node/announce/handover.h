/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the state machines of handover_fsm.h, one for each address and protocol, and says whether a
 * Service is announced by this node now.
 *
 * Services that share an address share its state machine, and so move together. The addresses of a
 * Service have the same election, but none ends because another one has. An address that is at rest
 * and not shared takes no memory here.
 */
#pragma once

#include "announce/announced.h"
#include "announce/handover_peers.h"
#include "l2/l2.h"
#include "peering/peering.h"

struct handover;
struct node_verdict;

struct handover_options {
    struct handover_peers_options peers;
    /* An address that this node loses is withdrawn from it at once. */
    struct l2 *l2;
    const struct peering *peering;
    int64_t proxy_wait_ns;
    /* Points to whether all Services have been evaluated once; borrowed. */
    const bool *is_complete;
    /* Asks for another handover_put of the Service. It must not call back into the handover. */
    void (*again)(void *arg, struct announced *s);
    /* Whether this node may start to announce an IP that no peer hands over (l2_may_begin). */
    bool (*may_begin)(void *arg, const struct node_verdict *verdict, struct ip ip);
    /* Another node has stated its stance on an IP, for Layer 2. It must not call back either. */
    void (*heard)(void *arg, const struct handover_statement *s);
    void *arg;
};

struct handover *handover_new(const struct handover_options *options);
/* Call it before the Services are freed. Accepts and returns NULL. */
struct handover *handover_free(struct handover *h);

/* One address of a Service. */
struct handover_address {
    struct ip ip;
    uint8_t route_len; /* for BGP, the prefix length of its route */
    bool is_withheld;  /* it gets no route, even if the other addresses do */
    struct handover_wish wish;
    /* Output: whether this node announces it. A new address may follow the others later. */
    bool is_announced;
};

/* A Service, for one protocol. */
struct handover_service {
    struct announced *announced;
    const struct node_verdict *verdict; /* for may_begin */
    enum announce_protocol protocol;
    bool is_shared;
    uint64_t endpoints_hash; /* as in struct node_verdict */
    /* The grade of its Layer 2 election if that has preferred serving Pods, or else PODS_ANY. */
    enum pod_grade follows_probes;
    bool is_routed; /* as in struct handover_question */
    struct handover_address *addresses;
    size_t count;
    /* Output: the announcement begins although the proxy does not forward the Service yet. */
    bool is_overdue;
};

/* Updates the state machines of the Service's addresses. Returns whether this node announces the
 * Service from now on. */
bool handover_put(struct handover *h, struct handover_service *s);
void handover_forget(struct handover *h, struct announced *s); /* for both protocols */

/* Does this node announce the address by Layer 2, for any Service? */
bool handover_answers_for(const struct handover *h, struct ip ip);
/* Has another node replied that it announces the address by Layer 2? */
bool handover_has_other_owner(const struct handover *h, struct ip ip);
/* Whether this node is ready to announce all Layer 2 addresses of the Service, with no obstacle and
 * no other owner. */
bool handover_is_vacant(const struct announced *s);
/* Whether this node announces the Service by BGP in place of a node whose view is out of date. */
bool handover_routes_as_backup(const struct announced *s);
/* Does a router have our route? */
bool handover_has_sent(const struct handover *h, struct prefix route);
/* Returns the other node that announces the Service by Layer 2 while this one wants to, or NULL. */
const char *handover_peer_of(const struct handover *h, const struct announced *s);
/* Returns the home for which this node stands in, as decide_announcer_hash, or 0. */
uint32_t handover_instead_of(const struct announced *s);
bool handover_is_alive(const struct handover *h, uint32_t node);       /* true without gossip */
const char *handover_name_of(const struct handover *h, uint32_t node); /* NULL: not a live peer */
bool handover_has_messages(const struct handover *h);

void handover_on_members(struct handover *h);
/* Call it when another host has sent a gratuitous frame for the IP (l2_options.rival). */
void handover_on_rival(struct handover *h, struct ip ip);
/* These two implement l2_guard_options.wants and l2_guard_options.checked. */
bool handover_wants(const struct handover *h, struct ip ip);
/* Whether this node is elected for the IP or steps in, and only waits for replies or an obstacle.
 */
bool handover_is_about_to_begin(const struct handover *h, struct ip ip);
/* Asks that node for its stance on the IP. Does nothing with more than HANDOVER_ASK_ALL_MAX peers.
 */
void handover_ask(struct handover *h, uint32_t node, struct ip ip);
void handover_on_check(struct handover *h, struct ip ip, bool is_free);
/* Handles a message of a member. Returns false if it is of another kind. */
bool handover_heard(struct handover *h, const uint8_t *bytes, size_t len);
/* Stops the timers and ignores further messages, because the process is about to end
 * (shutdown.h). */
void handover_freeze(struct handover *h);
