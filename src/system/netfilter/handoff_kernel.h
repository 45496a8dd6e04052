/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a hand-off (relay/handoff_fsm.h) in the kernel. The rules process runs them. */
#pragma once

#include <net/if.h>

#include "base/ip_list.h"
#include "base/mono.h"
#include "netfilter/handoff_wire.h"

struct mnl_socket;
struct return_wish;

enum {
    HANDOFF_LIST_MAX = 100000, /* in one list; as many again that cannot be offered */
    HANDOFF_LINKS_MAX = 32,
};

struct handoff_request {
    enum handoff_step step;
    struct handoff_flow *flows; /* the step sets their results */
    size_t count;
    struct ip_list ips;                      /* sorted */
    struct mono deadline;                    /* of a release or a hold */
    uint8_t tag;                             /* of this speaker's shadows (tcp_entry_wire.h) */
    char links[HANDOFF_LINKS_MAX][IFNAMSIZ]; /* the interfaces with relay tables */
    size_t link_count;
    const struct return_wish *returns; /* the rules process sets it; may be NULL */
};

/* Removes the flows whose result passes the test from the sets of served connections. The relay
 * would otherwise drop their invalid packets, such as a lone FIN. */
void handoff_forget_served(struct mnl_socket *nl, const char *owner,
                           const struct handoff_request *q, bool (*test)(enum handoff_result r));

/* Appends the flows with their results to `reply`. `owner` is part of the names of the tables.
 * Returns 0 or -errno. */
int handoff_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                      struct wr *reply);
