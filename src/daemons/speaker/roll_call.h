/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Proves that some nodes receive this node's packets right now, with one probe for each
 * (membership/kernel_probes.h). Heartbeats cannot prove that, because a node that receives nothing
 * still sends them. Gossip notices such a node only after a time that has no upper bound.
 */
#pragma once

#include <event2/event.h>

#include "base/ip.h"
#include "base/mono.h"

struct roll_call;

enum roll_call_state { ROLL_CALL_OPEN, ROLL_CALL_COMPLETE, ROLL_CALL_FAILED };

struct roll_call *roll_call_new(struct event_base *base);
struct roll_call *roll_call_free(struct roll_call *r); /* accepts and returns NULL */

/* Call it before the first step, once for each node. A node without an IP never answers. */
void roll_call_add(struct roll_call *r, const char *node, struct ip ip, uint16_t port);
/* Asks the next nodes. Call it four times a second while the roll call is open. */
enum roll_call_state roll_call_step(struct roll_call *r, struct mono now);
const char *roll_call_absentee(const struct roll_call *r); /* any one; NULL: none */
