/* SPDX-License-Identifier: Apache-2.0 */
/* Ends or undoes adoptions (relay/shadows.h) on the Pod's node. The rules process runs this. */
#pragma once

#include "conntrack/handoff_kernel.h"
#include "conntrack/tcp_entry.h"

struct adoption {
    struct tcp_entry taken, bypass;
};

/*
 * Reads both entries, exchanges the FINs with the flow, and removes what is over.
 *
 *   HANDOFF_KNOWN      The connection is open, and has its bypass.
 *   HANDOFF_CLOSED     It has closed. The bypass stays, as the proof for its entry node.
 *   HANDOFF_NO_BYPASS  The bypass is gone, as after a hand-off, or the entry is in a flowtable.
 *   HANDOFF_UNTRACKED  Neither entry exists.
 */
enum handoff_result adoption_inspect(struct mnl_socket *nl, struct handoff_flow *f,
                                     struct adoption *ret);
/* The same for a caller that has just looked up the entry from the source to the Pod. `found` is
 * NULL if that has failed. */
enum handoff_result adoption_inspect_with(struct mnl_socket *nl, struct handoff_flow *f,
                                          const struct tcp_entry *found, struct adoption *ret);

/* The results become HANDOFF_RETURNED, HANDOFF_KERNEL, or one of the above. */
void give_back_all(struct mnl_socket *nl, const char *owner, const struct handoff_request *q);

/* Freezes single flows, which give_back_all also does. Returns 0 or -errno. The thaw must follow.
 */
int adoption_freeze(struct mnl_socket *nl, const char *owner, const struct handoff_request *q);
void adoption_thaw(struct mnl_socket *nl, const char *owner);
