/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Classifies MAC addresses. Nodes send theirs to all members (member_wire.h), and those of a node
 * that gossip loses are remembered. Any other belongs to a host that also uses one of our addresses
 * (a "stranger"), or to a router with proxy ARP, which is recognized because it also answers for an
 * address that no Service has.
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

struct stations;

struct stations_options {
    const struct asking_tools *tools;
    const char *node;                                       /* ours */
    struct membership *membership;                          /* NULL: off */
    const struct pool *(*pool_of)(void *arg, struct ip ip); /* NULL: none */
    /* Every address that a Service has. */
    void (*each_address)(void *arg, void (*fn)(void *fn_arg, struct ip ip), void *fn_arg);
    void (*found_out)(void *arg); /* some pending suspects have been classified */
    void *arg;
};

struct stations *stations_new(const struct stations_options *options);
/* Before the prober; accepts and returns NULL. */
struct stations *stations_free(struct stations *s);

/* True if nodes can be distinguished from other hosts: all live nodes report their MACs. */
bool stations_tell_apart(const struct stations *s);
/* Sets whether this is the only node. If so, other hosts are strangers even without membership. */
void stations_set_alone(struct stations *s, bool is_alone);
void stations_on_members(struct stations *s); /* after each change of the membership */

/* The routers with proxy ARP that were found. */
struct string_list stations_proxies(const struct stations *s, struct arena *a);

/* How a host has shown that it has an address of ours. Some routers answer only requests with a
 * source address by proxy, and some only the others. */
enum sighting { SEEN_BY_PROBE, SEEN_BY_CONFLICT_PROBE };

/* `ip`: the address that it has. The name of a node is valid during the current callback. */
struct station stations_look(struct stations *s, const uint8_t mac[ETH_ALEN], struct ip ip,
                             enum sighting sighting);
