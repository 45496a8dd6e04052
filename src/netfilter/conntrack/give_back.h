/* SPDX-License-Identifier: Apache-2.0 */
/* Undoes adoptions (relay/shadows.h) on the Pod's node. The rules process runs this. */
#pragma once

#include "conntrack/handoff_kernel.h"
#include "conntrack/tcp_windows.h"

/* Handles the flows whose result is HANDOFF_KNOWN. Their result becomes HANDOFF_RETURNED,
 * HANDOFF_RETURNED_IDLE or HANDOFF_KERNEL. It stays if a flow is closed, or has no bypass. */
void give_back_all(struct tcp_windows *w, const struct handoff_request *q);
