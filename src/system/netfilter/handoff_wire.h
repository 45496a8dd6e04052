/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A TCP connection that its entry node hands to the node of its Pod. Pure.
 *
 * Speakers and their rules processes exchange it in this format:
 *
 *     family 1 (4 or 6) | client, service, pod and source, each: address 4 or 16, port 2 |
 *     via 4 or 16 | attempt 4 | result 1
 */
#pragma once

#include "base/ip.h"
#include "base/wire.h"

/* Why a connection stays on its entry node. The values are sent to other nodes: only append. */
enum handoff_result {
    HANDOFF_OK,
    HANDOFF_KNOWN, /* like HANDOFF_OK, but the Pod's node already had it */
    HANDOFF_LOCAL_POD,
    HANDOFF_ANNOUNCED,
    HANDOFF_MARKED,
    HANDOFF_OTHER_PROXY,
    HANDOFF_NO_KEY,
    HANDOFF_NO_ENDPOINT,
    HANDOFF_NO_PEER,
    HANDOFF_NO_ROUTE,
    HANDOFF_NOT_DRAINED,
    HANDOFF_BOTH_DRAINED,
    HANDOFF_UNTRACKED,
    HANDOFF_KERNEL,
    HANDOFF_NO_ANSWER,
    HANDOFF_NO_TIME,
};
enum { HANDOFF_RESULTS = HANDOFF_NO_TIME + 1 };

const char *handoff_result_text(enum handoff_result r); /* "their Pods run on this node" */

struct flow_end {
    struct ip ip;
    uint16_t port;
};

static inline bool flow_end_eq(struct flow_end a, struct flow_end b)
{
    return ip_eq(a.ip, b.ip) && a.port == b.port;
}

struct handoff_flow {
    struct flow_end client, service, pod;
    struct flow_end source; /* the entry node has masqueraded the client as this */
    struct ip via;          /* its next hop towards the client; earlier releases compare it */
    uint32_t attempt;
    enum handoff_result result;
};

enum { HANDOFF_FLOW_MIN = 34, HANDOFF_FLOW_MAX = 94 }; /* bytes */

void handoff_flow_write(struct wr *w, const struct handoff_flow *f);
/* Marks the reader as bad if the bytes are invalid. */
struct handoff_flow handoff_flow_read(struct rd *r);
