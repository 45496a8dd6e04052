/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a hand-off (relay/handoff_fsm.h) in the kernel. The rules process runs them. */
#pragma once

#include "requests/rules_wire.h"

struct tcp_entry;

/* The connection of an entry on its entry node. With HANDOFF_OK, another node can take it. */
struct handoff_flow handoff_describe(const struct tcp_entry *e, const struct return_wish *returns);
/* Freezes the flows with HANDOFF_OK or HANDOFF_KNOWN. `entries`: those of the Pod's node, one for
 * each flow. Returns 0 or -errno. */
int handoff_freeze(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                   const struct tcp_entry *entries);
/* Removes the flows with that result from the sets of served connections. The relay
 * would otherwise drop their invalid packets. */
void handoff_forget_served(struct mnl_socket *nl, const char *owner,
                           const struct handoff_request *q, enum handoff_result with);

/* Appends the flows with their results to `reply`. `owner` is part of the names of the tables.
 * Returns 0 or -errno. */
int handoff_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                      struct wr *reply);
