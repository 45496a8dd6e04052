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
    const char *standby;  /* the first witness, if it can be one; may be NULL */
    bool takes_neighbour; /* in place of a router, where there is only one witness */
    uint64_t choice;      /* random: selects among equal hosts */
};

struct link_hosts {
    struct prefix network;
    struct ip own;     /* the address of this node there */
    struct ip standby; /* that of the first witness; IP_NONE: none */
    struct ip router;  /* the gateway of the default route on that link; IP_NONE: none */
    /* Live nodes with an address in the network. Valid during the current callback. */
    const char *witnesses[WITNESSES_MAX];
    size_t count;
};

/* False if this node has no address in the network. */
bool link_hosts_find(struct link_hosts *ret, const struct link_question *q);
