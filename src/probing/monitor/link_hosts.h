/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the hosts in the network of an address by which a node can test its link there. */
#pragma once

#include "monitor/mac_owners.h"
#include "monitor/reachability_fsm.h"

struct link_question {
    const struct asking_tools *tools;
    const struct membership *membership;
    const char *node; /* ours */
    struct ip ip;
    const char *standby;   /* the first witness, if it can be one; may be NULL */
    bool takes_neighbours; /* where there is no router */
    uint64_t choice;       /* random: selects among equal witnesses */
};

struct link_hosts {
    struct prefix network;
    struct ip own; /* the address of this node there */
    uint8_t
        mac[MAC_LEN]; /* of that interface; zeroed on a node with a bond, which may use others */
    uint32_t ifindex;
    /* The gateway of the default route on that link. Else the hosts of the neighbour table that are
     * no nodes, and have answered last. The rest is IP_NONE. */
    struct ip clients[TARGET_HOSTS_MAX];
    /* Live nodes with an address in the network. Valid during the current callback. */
    const char *witnesses[WITNESSES_MAX];
    struct ip witness_ips[WITNESSES_MAX]; /* their addresses there; the rest is IP_NONE */
    size_t count;
    bool are_all_lost; /* there are witnesses, and each reports that it has lost the network */
};

/* False if this node has no address in the network. */
bool link_hosts_find(struct link_hosts *ret, const struct link_question *q);
bool link_hosts_is_node(const struct membership *m, struct ip ip); /* a member's own address */
struct ip link_address_in(const struct member_report *r, struct prefix network); /* or IP_NONE */

enum { LINK_SUBNETS_MAX = 8 };

/* The subnets of one family on an interface, except the link-local one. */
struct link_subnets {
    uint32_t ifindex;
    enum ip_family family;
    struct prefix items[LINK_SUBNETS_MAX];
    size_t count;
    bool has_more; /* than fit into `items` */
};

struct link_subnets link_subnets_of(const struct interfaces *interfaces, uint32_t ifindex,
                                    enum ip_family family);
bool link_subnets_has(const struct link_subnets *s, struct prefix subnet);
