/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the hosts with which a node can test its link to the subnet of an address. */
#pragma once

#include "monitor/mac_owners.h"
#include "monitor/reachability_fsm.h"

struct link_question {
    const struct asking_tools *tools;
    const struct membership *membership;
    const char *node; /* the name of this node */
    struct ip ip;
    /* The node to rank first among the witnesses, if it can be one. May be NULL. */
    const char *standby;
    /* Use hosts of the neighbour table as `clients` if the link has no router. */
    bool takes_neighbours;
    uint64_t choice; /* random: selects among equal witnesses */
};

struct link_hosts {
    struct prefix network;
    struct ip own; /* the address of this node there */
    /* The MAC address of that interface. It is zeroed on a node with a bond, which may use
     * others. */
    uint8_t mac[MAC_LEN];
    uint32_t ifindex;
    /* The hosts that stand for the clients. That is the gateway of the default route on the link,
     * or else those hosts of the neighbour table that are no nodes and have answered most recently.
     * Unused entries are IP_NONE. */
    struct ip clients[TARGET_HOSTS_MAX];
    /* Live nodes with an address in the network. Valid during the current callback. */
    const char *witnesses[WITNESSES_MAX];
    struct ip witness_ips[WITNESSES_MAX]; /* their addresses there; the rest is IP_NONE */
    size_t count;
    bool are_all_lost; /* there are witnesses, and each reports that it has lost the network */
};

/* False if this node has no address in the network. */
bool link_hosts_find(struct link_hosts *ret, const struct link_question *q);
/* Whether `ip` is the address of a member's own interface. */
bool link_hosts_is_node(const struct membership *m, struct ip ip);
/* Returns the address that the reporting node has in `network`, or IP_NONE. */
struct ip link_address_in(const struct member_report *r, struct prefix network);

enum { LINK_SUBNETS_MAX = 8 };

/* The subnets of one family on an interface, except the link-local one. */
struct link_subnets {
    uint32_t ifindex;
    enum ip_family family;
    struct prefix items[LINK_SUBNETS_MAX];
    size_t count;
    bool has_more; /* there are more subnets than fit into `items` */
};

struct link_subnets link_subnets_of(const struct interfaces *interfaces, uint32_t ifindex,
                                    enum ip_family family);
bool link_subnets_has(const struct link_subnets *s, struct prefix subnet);
