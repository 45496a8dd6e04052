/* SPDX-License-Identifier: Apache-2.0 */
/* What an announcing node is asked to capture, and the summary of what it saw. */
#pragma once

#include "base/ip.h"

enum { CAPTURE_PORTS_MAX = 64, SUMMARY_ENDPOINTS_MAX = 16 };

/* What this node has to do with an IP. */
enum capture_role {
    CAPTURE_FOREIGN, /* it is in no pool, and is never captured */
    CAPTURE_IN_POOL,
    CAPTURE_NEXT_HOP, /* this node answers for it, or has a BGP session for its pool */
};

struct capture_target {
    struct ip ip;
    struct ip prober; /* the source IP of the probes; IP_NONE: there are none */
    uint8_t burst;    /* probe_question.burst of the probes */
    uint16_t ports[CAPTURE_PORTS_MAX];
    size_t port_count;
    bool keeps_source; /* the policy is Local */
    bool is_requested; /* by a user, whose own connections count too (FINDING_OWN_TTL) */
};

/* How far a connection got, in the order of the path. The values are sent to other speakers. */
enum fate {
    FATE_UNKNOWN,
    FATE_PASSED,
    FATE_DROPPED,      /* the node neither forwarded nor answered the SYN */
    FATE_UNTRANSLATED, /* the SYN left the node, still addressed to the Service IP */
    FATE_NODE_REFUSED,
    FATE_ENDPOINT_SILENT,
    FATE_ENDPOINT_REFUSED,
    FATE_REPLY_DROPPED, /* the endpoint replied, but the reply did not leave the node */
    FATE_REPLY_LOST,    /* the reply left the node, but did not reach the client */
    FATE_STALLED,       /* after the handshake, data was lost and not recovered */
    FATE_NO_RESPONSE,   /* the connection ended before an HTTP or TLS request got a response */
};
enum { FATES = FATE_NO_RESPONSE + 1 };

static inline bool fate_is_failure(enum fate fate)
{
    return fate > FATE_PASSED;
}

static inline bool fate_is_at_endpoint(enum fate fate)
{
    return fate == FATE_ENDPOINT_SILENT || fate == FATE_ENDPOINT_REFUSED ||
           fate == FATE_NO_RESPONSE;
}

struct endpoint_tally {
    struct ip ip;
    uint16_t port, tried, passed;
};

struct capture_summary {
    uint16_t probes[FATES], clients[FATES];   /* connections */
    struct ip client;                         /* the client with the most failures, or IP_NONE */
    uint16_t client_failures;                 /* its failed connections and retransmitted SYNs */
    uint16_t clients_served, clients_waiting; /* as in struct finding */
    uint16_t endpoints_seen, endpoints_passing;
    struct endpoint_tally endpoints[SUMMARY_ENDPOINTS_MAX]; /* most failures first */
    size_t endpoint_count;
    bool is_partial;      /* connections may be missing, because there was too much traffic */
    bool has_dsr;         /* replies reached their client without passing this node */
    bool is_next_hop;     /* CAPTURE_NEXT_HOP */
    bool cannot_forward;  /* the sysctl for IP forwarding is off */
    bool lacks_route;     /* to `client` */
    bool is_filtered;     /* rp_filter drops the packets of `client` */
    bool filters_probes;  /* likewise, those of the prober */
    bool is_asymmetric;   /* the replies to `client` leave on another link than `client_link` */
    uint32_t client_link; /* the ifindex on which its packets arrive; not sent to other nodes */
    uint32_t probe_link;  /* likewise, of a probe that was dropped; or 0 */
};
