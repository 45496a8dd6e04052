/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a hand-off (relay/handoff_fsm.h) in the kernel. The rules process runs them. */
#pragma once

#include "requests/rules_wire.h"

/* Removes the flows whose result passes the test from the sets of served connections. The relay
 * would otherwise drop their invalid packets, such as a lone FIN. */
void handoff_forget_served(struct mnl_socket *nl, const char *owner,
                           const struct handoff_request *q, bool (*test)(enum handoff_result r));

/* Appends the flows with their results to `reply`. `owner` is part of the names of the tables.
 * Returns 0 or -errno. */
int handoff_kernel_do(struct mnl_socket *nl, const char *owner, const struct handoff_request *q,
                      struct wr *reply);
