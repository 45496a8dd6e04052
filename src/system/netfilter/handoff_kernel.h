/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a hand-off (relay/handoff_fsm.h) in the kernel. The rules process runs them. */
#pragma once

#include <net/if.h>

#include "base/ip_list.h"
#include "base/mono.h"
#include "netfilter/handoff_wire.h"

struct mnl_socket;

enum handoff_step {
    /* Lists the open connections to `ips`. Those that can be offered are HANDOFF_OK, and
     * conntrack stops checking their windows, because it may miss some of their packets. */
    HANDOFF_LIST,
    HANDOFF_TAKE,    /* on the Pod's node: freezes the flows, and replaces their entries */
    HANDOFF_UNDO,    /* there: restores the entries */
    HANDOFF_THAW,    /* there: deletes the tables of the freeze */
    HANDOFF_RELEASE, /* on the entry node: deletes the entries, unless `deadline` has passed */
    HANDOFF_CHECK,   /* there: the result is HANDOFF_OK if the entry is gone */
    HANDOFF_FIND,    /* on any node: the result is HANDOFF_OK if it is the Pod's node */
    HANDOFF_NUDGE,   /* on any node: makes the clients send a packet */
};
enum { HANDOFF_STEPS = HANDOFF_NUDGE + 1 };

enum {
    HANDOFF_LIST_MAX = 100000, /* in one list; as many again that cannot be offered */
    HANDOFF_LINKS_MAX = 32,
};

struct handoff_request {
    enum handoff_step step;
    struct handoff_flow *flows; /* the step sets their results */
    size_t count;
    struct ip_list ips;                      /* sorted */
    struct mono deadline;                    /* of a release */
    char links[HANDOFF_LINKS_MAX][IFNAMSIZ]; /* of a release: the interfaces with relay tables */
    size_t link_count;
};

/* Appends the flows with their results to `reply`. `owner` is part of the names of the tables.
 * Returns 0 or -errno. */
int handoff_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                      struct wr *reply);
