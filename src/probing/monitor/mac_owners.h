/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Classifies MAC addresses. The membership knows those of nodes (peer_states.h). Any other belongs
 * to a host that also uses one of our addresses (a "stranger"), or to a router with proxy ARP,
 * which is recognized because it also answers for an address that no Service has.
 *
 * A host with several addresses can pass that test. This suits owner checks, because a proxy that
 * is taken for a node leaves an IP without an owner. Holds use the stricter test of known_hosts.h.
 */
#pragma once

#include <event2/event.h>
#include <linux/if_ether.h>

#include "membership/membership.h"
#include "model/snapshot.h"
#include "net/interfaces.h"
#include "net/routes.h"
#include "probe/diagnosis.h"
#include "probe/probe.h"

/* The objects needed to send probes; all borrowed. */
struct asking_tools {
    struct event_base *base;
    const struct interfaces *interfaces;
    struct routes *routes;
    struct prober *prober;
};

struct mac_owners;

struct mac_owners_options {
    const struct asking_tools *tools;
    const char *node;              /* the name of this node */
    struct membership *membership; /* NULL without gossip */
    /* Returns the pool that contains the IP, or NULL. */
    const struct pool *(*pool_of)(void *arg, struct ip ip);
    /* Calls `fn` for every address that a Service has. */
    void (*each_address)(void *arg, void (*fn)(void *fn_arg, struct ip ip), void *fn_arg);
    void (*found_out)(void *arg); /* some pending suspects have been classified */
    void *arg;
};

struct mac_owners *mac_owners_new(const struct mac_owners_options *options);
/* Call it before the prober is freed. Accepts and returns NULL. */
struct mac_owners *mac_owners_free(struct mac_owners *m);

/* True if nodes can be distinguished from other hosts: all live nodes report their MACs. */
bool mac_owners_tell_apart(const struct mac_owners *m);
/* Sets whether this is the only node. If so, other hosts are strangers even without membership. */
void mac_owners_set_alone(struct mac_owners *m, bool is_alone);

/* The routers with proxy ARP that were found. */
struct string_list mac_owners_proxies(const struct mac_owners *m, struct arena *a);
bool mac_owners_is_proxy(const struct mac_owners *m, const uint8_t mac[ETH_ALEN]);
/* Tests a host that has answered an owner check or a conflict probe on that interface, with the
 * same kind of request. `found_out` follows. */
void mac_owners_test(struct mac_owners *m, const uint8_t mac[ETH_ALEN], struct ip ip,
                     uint32_t ifindex, bool is_conflict_probe);

/* Tells nodes from other hosts, and counts a proxy as a stranger. The name of a node in the result
 * is valid during the current callback. */
struct station mac_owners_identify(const struct mac_owners *m, const uint8_t mac[ETH_ALEN]);
/* The same for a host that has answered a probe of `ip`, but it also tests for a proxy. */
struct station mac_owners_look(struct mac_owners *m, const uint8_t mac[ETH_ALEN], struct ip ip);
