/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Classifies MAC addresses. Nodes send theirs to all members (member_wire.h). Any other belongs to
 * a host that also uses one of our addresses (a "stranger"), or to a router with proxy ARP, which
 * is recognized because it also answers for an address that no Service has.
 */
#pragma once

#include <event2/event.h>
#include <linux/if_ether.h>

#include "membership/membership.h"
#include "model/snapshot.h"
#include "net/interfaces.h"
#include "net/routes.h"
#include "probe/probe.h"
#include "probe/probe_text.h"

/* The objects needed to send probes; all borrowed. */
struct asking_tools {
    struct event_base *base;
    const struct interfaces *interfaces;
    struct routes *routes;
    struct prober *prober;
};

enum station_kind {
    STATION_NODE,    /* one of our nodes */
    STATION_UNKNOWN, /* may be a node: some speaker does not report its MAC addresses */
    STATION_SUSPECT, /* another host, or a router with proxy ARP: a probe is pending */
    STATION_PROXY,
    STATION_STRANGER,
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
struct stations *
stations_free(struct stations *s); /* before the prober; accepts and returns NULL */

/* True if nodes can be distinguished from other hosts: all live nodes report their MACs. */
bool stations_tell_apart(const struct stations *s);
/* Sets whether this is the only node. If so, other hosts are strangers even without membership. */
void stations_set_alone(struct stations *s, bool is_alone);

/* `ip`: an address of ours that it claims. *ret_node: the name of a STATION_NODE, else NULL. */
enum station_kind stations_look(struct stations *s, const uint8_t mac[ETH_ALEN], struct ip ip,
                                const char **ret_node);

/*
 * Identifies the hosts that replied to a probe. Returns true if one is neither the node `expected`
 * nor a router with proxy ARP; false if `expected` is NULL.
 */
bool stations_name(struct stations *s, const char *expected, const struct probe_fsm *f,
                   struct probe_hosts *ret);
