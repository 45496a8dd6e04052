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
    struct l2 *l2; /* an address that is lost is withdrawn there at once */
    const struct peering *peering;
    int64_t proxy_wait_ns;
    const bool *is_complete; /* all Services were evaluated once; borrowed */
    /* Put that Service again. Must not call back. */
    void (*again)(void *arg, struct announced *s);
    /* l2_may_begin, for an IP that no peer hands over. */
    bool (*may_begin)(void *arg, const struct node_verdict *verdict, struct ip ip);
    void *arg;
};

struct handover *handover_new(const struct handover_options *options);
struct handover *handover_free(struct handover *h); /* before the Services; accepts NULL */

/* One address of a Service. */
struct handover_address {
    struct ip ip;
    uint8_t route_len; /* BGP */
    struct handover_wish wish;
    bool is_announced; /* a result: a new address may follow the others later */
};

/* A Service, for one protocol. */
struct handover_service {
    struct announced *announced;
    const struct node_verdict *verdict; /* for may_begin */
    enum announce_protocol protocol;
    bool is_shared;
    uint64_t endpoints_hash; /* struct node_verdict */
    /* The grade of its Layer 2 election if that has preferred serving Pods, or else PODS_ANY. */
    enum pod_grade follows_probes;
    bool is_routed; /* struct handover_question */
    struct handover_address *addresses;
    size_t count;
    bool is_overdue; /* a result: it begins, though the proxy does not forward it */
};

/* Returns whether this node announces the Service from now on. */
bool handover_put(struct handover *h, struct handover_service *s);
void handover_forget(struct handover *h, struct announced *s); /* for both protocols */

/* Does this node announce the address by Layer 2, for any Service? */
bool handover_answers_for(const struct handover *h, struct ip ip);
/* Has another node replied that it announces the address by Layer 2? */
bool handover_has_other_owner(const struct handover *h, struct ip ip);
/* Has this node asked for all Layer 2 addresses of the Service, with no obstacle and no owner? */
bool handover_is_vacant(const struct announced *s);
/* Does this node announce the Service by BGP in place of a stale node? */
bool handover_routes_as_backup(const struct announced *s);
/* Does a router have our route? */
bool handover_has_sent(const struct handover *h, struct prefix route);
/* The other node that announces the Service by Layer 2 while this one wants to; NULL: none. */
const char *handover_peer_of(const struct handover *h, const struct announced *s);
/* The home for which this node stands in, as decide_announcer_hash; 0: none. */
uint32_t handover_instead_of(const struct announced *s);
bool handover_is_alive(const struct handover *h, uint32_t node);       /* true without gossip */
const char *handover_name_of(const struct handover *h, uint32_t node); /* NULL: not a live peer */
bool handover_has_messages(const struct handover *h);

void handover_on_members(struct handover *h);
void handover_on_rival(struct handover *h, struct ip ip); /* l2_options.rival */
/* l2_guard_options.wants and l2_guard_options.checked */
bool handover_wants(const struct handover *h, struct ip ip);
void handover_on_check(struct handover *h, struct ip ip, bool is_free);
/* A message of a member. Returns false if it is of another kind. */
bool handover_heard(struct handover *h, const uint8_t *bytes, size_t len);
/* From now on nothing changes: the process ends (shutdown.h). */
void handover_freeze(struct handover *h);
