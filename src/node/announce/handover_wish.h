/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the decision about a Service into the input of its handover (handover_fsm.h). */
#pragma once

#include "announce/handover.h"
#include "decide/decide_node.h"

struct handover_question {
    const struct handover *handover;
    const struct announced *announced;
    const struct node_verdict *verdict;
    int64_t proxy_wait_ns; /* 0: no node waits for its proxy */
    bool is_start;         /* this process has just started */
    /* This node announces the Service by BGP, or did a moment ago. */
    bool is_routed;
    bool is_unsure;      /* membership_is_unsure */
    bool has_controller; /* there is a controller, which writes ANNOTATION_HOME */
};

/* Returns the wish for every address of the Service. The caller adds the obstacles. */
struct handover_wish handover_wish_of(const struct handover_question *q,
                                      enum announce_protocol protocol);

/* The length of the most specific of our routes to the address. */
uint8_t handover_route_len(const struct node_verdict *verdict, struct ip ip);

/* Does this node announce an address of the Service by Layer 2, perhaps for another Service? */
bool handover_holds_any(const struct handover *h, const struct node_verdict *verdict);

/* Whether the elections of the other Services on this IP decide where it goes. With a sharing key,
 * the election ignores the second IP family, so the elected node may be unable to answer for it. */
bool handover_is_left_to_others(const struct node_verdict *verdict, struct ip ip);
