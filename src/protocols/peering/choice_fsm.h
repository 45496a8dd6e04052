/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when a peer with ANNOTATION_PEER_FROM or ANNOTATION_SOURCE_FROM changes its addresses.
 * Pure.
 *
 * A DHCP client may remove the default route or an address, and add it again. Meanwhile the node
 * has none, or only a backup. So an established session keeps its addresses while there are no
 * others, and moves to others only after CHOICE_HOLD_NS. Without a session, changes apply at once.
 */
#pragma once

#include "base/ip.h"
#include "base/mono.h"

#define CHOICE_HOLD_NS (5 * NS_PER_SEC)

struct choice {
    struct ip gateway;   /* IP_NONE: not wanted, or not found */
    uint32_t ifindex;    /* the interface to the gateway */
    struct ip source;    /* IP_NONE: not wanted, or not found */
    const char *missing; /* a constant that says why there can be no session; or NULL */
};

struct choice_fsm {
    struct choice in_use;
    struct mono due; /* when to take the next step; unset: only after a change */
};

/* `found`: what the host's routes and addresses yield now. */
void choice_fsm_step(struct choice_fsm *f, const struct choice *found, bool is_established,
                     struct mono now);
