/* SPDX-License-Identifier: Apache-2.0 */
/* Feeds capture_fsm.h with TCP headers from all interfaces of this node. Requires NET_RAW. */
#pragma once

#include <event2/event.h>

#include "net/routes.h"
#include "net/worker.h"
#include "trace/summary.h"

struct capture;

/* NULL if the socket cannot be opened. */
struct capture *capture_begin(struct event_base *base, struct routes *routes,
                              const struct capture_target *target);
bool capture_needs_time(const struct capture *c); /* for at most 8 s after its start */
/* Frees the capture. Closing a packet socket blocks for many milliseconds, so `closer` does it,
 * unless it is NULL. */
struct capture_summary capture_end(struct capture *c, struct worker *closer);
