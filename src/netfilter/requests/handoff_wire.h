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
    /* The others occur only with shadows (relay/shadows.h). */
    HANDOFF_UNCONFIRMED,
    HANDOFF_FULL,
    HANDOFF_RETURNED,      /* the Pod's node has given it back */
    HANDOFF_RETURNED_IDLE, /* the same, and no packet has bypassed the entry node */
};
enum { HANDOFF_RESULTS = HANDOFF_RETURNED_IDLE + 1 };

static inline bool handoff_is_returned(enum handoff_result r)
{
    return r == HANDOFF_RETURNED || r == HANDOFF_RETURNED_IDLE;
}

const char *handoff_result_text(enum handoff_result r); /* "their Pods run on this node" */

/* What the rules process can do with connections (handoff_kernel.h). */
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

    /* The steps of relay/shadows.h. The first one runs on any node. */
    SHADOW_HOLD, /* until `deadline`, the relay tables drop the packets that no node knows */
    /* On the entry node. */
    SHADOW_LIST, /* lists the open connections to `ips`, and changes nothing */
    /* Sets `pod` and `source`. HANDOFF_UNTRACKED: it is not open. It also turns the window checks
     * (tcp_windows.h) off for a flow that comes with HANDOFF_KNOWN, and on again for one that comes
     * as returned or with HANDOFF_OK. */
    SHADOW_LOOK_UP,
    /* On the Pod's node. HANDOFF_OK means that the entry is open and has the tag. */
    /* HANDOFF_UNCONFIRMED: it has got the tag now. HANDOFF_KNOWN: it was adopted. A flow that comes
     * with that result is given back if possible (give_back.h). */
    SHADOW_TAG,
    SHADOW_VERIFY,
    /* Like HANDOFF_TAKE, but the entry node may keep its entry. With HANDOFF_KERNEL, it sets
     * `attempt` to the errno. */
    SHADOW_ADOPT,
    SHADOW_THAW,
    /* Keeps an adopted entry from expiring. HANDOFF_OK: it is still there. The flow comes with
     * HANDOFF_KNOWN if its entry node has had time for a claim. */
    SHADOW_RENEW,
};
enum { HANDOFF_STEPS = SHADOW_RENEW + 1 };

enum { SHADOWS_MAX = 131072 }; /* in each of a node's two roles */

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
    struct ip via;          /* its next hop towards the client; see return_marks.h */
    uint32_t attempt;
    enum handoff_result result;
};

enum { HANDOFF_FLOW_MIN = 34, HANDOFF_FLOW_MAX = 94 }; /* bytes */

/* Only the client's two ends are known so far. */
struct handoff_flow handoff_flow_of(struct flow_end client, struct flow_end service);
bool handoff_flow_is_same(const struct handoff_flow *a,
                          const struct handoff_flow *b); /* the ends */

void handoff_flow_write(struct wr *w, const struct handoff_flow *f);
/* Marks the reader as bad if the bytes are invalid. */
struct handoff_flow handoff_flow_read(struct rd *r);
