/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a speaker knows and no other object shows, for users who may only read the cluster. It is
 * the message of a condition of the speaker's ConfigurationState, in JSON:
 *
 *     {"pod": UID, "version": "0.1.0 (69b23d92c1a4)", "probeIntervalMs": 30000,
 *      "unreached": ["192.0.2.12"], "fastDetection": "", "noCarrier": ["192.0.2.0/24", "eth1"],
 *      "proxyArp": ["02:00:00:00:00:01"], "sessionsDown": [{"peer": "tor", "why": "..."}],
 *      "unreachable": [{"network": "192.0.2.240/32", "port": 80}], "keptOut": true,
 *      "lastResort": ["eth1"], "left": ["192.0.2.13"], "otherKey": true,
 *      "answersPing": true, "avoidsDeadNodes": true, "rulesObstacle": "...", "forwarding": "",
 *      "awaitsPeer": true, "protection": "", "slowTimeoutMs": 3000,
 *      "unprotected": ["dmz: ash, fir", "public: "],
 *      "failovers": [{"node": "elm", "by": "oak", "timeMs": 1797861727000, "silent": true,
 *                     "silentMs": 400, "addresses": 2, "connections": 48, "partial": false}],
 *      "diversionObstacle": "...", "avoided": ["fir"], "undiverted": ["default/media"],
 *      "unsteered": ["default/mail"], "steeringObstacle": "...",
 *      "gatewayFaults": ["dmz: CAUSE; REMEDY"],
 *      "refuseIPv4": [], "refuseIPv6": ["tor"], "withoutBFD": ["tor"], "ipvs": false,
 *      "resolved": [{"peer": "tor", "address": "192.0.2.1", "source": "192.0.2.11", "asn": 64512}],
 *      "findings": [{"service": "default/web", "address": "192.0.2.240", "port": 80,
 *                    "cause": "refused", "text": "...", "since": 1797861727}],
 *      "history": [as `status history -o json`]}
 *
 * The controller has the condition only while it lacks a permission: {"pod": UID, "lacks": [TEXT]}.
 * Readers skip keys and causes that they do not know.
 */
#pragma once

#include <jansson.h>

#include "base/mem.h"
#include "model/finding.h"
#include "model/object.h"
#include "model/unreachable.h"

#define SPEAKER_REPORT_CONDITION "steellb.io/Report"

enum {
    SPEAKER_REPORT_MAX = 32768,  /* the schema's limit for a message */
    SPEAKER_HISTORY_MAX = 11000, /* of those bytes */
};

/* A BGP session that is not established. */
struct session_down {
    const char *peer; /* the BGPPeer */
    const char *why;  /* the last error; may be "" */
};

/* How the node's Service proxy works. Releases without node pools do not report it. */
enum proxy_mode { PROXY_UNREPORTED, PROXY_IPVS, PROXY_OTHER };
/* The values on one node of a BGPPeer with ANNOTATION_PEER_FROM, ANNOTATION_SOURCE_FROM or
 * ANNOTATION_ASN. Releases without these annotations report none. */
struct resolved_peer {
    const char *peer;
    struct ip address, source; /* IP_NONE: not known */
    uint32_t asn;              /* the local one */
};

enum { FAILOVER_SPAN_MS = 30000 }; /* records of one failover are at most this far apart */

/* What the node `by` has taken over when it lost `node`. */
struct failover_part {
    const char *node, *by;
    int64_t at_ms;     /* since 1970 UTC */
    int64_t silent_ms; /* until the IPs had moved; -1: unknown */
    int64_t addresses, connections;
    bool is_silent;  /* `node` has failed, as opposed to shutting down */
    bool is_partial; /* the history was too short for all of it */
};

struct speaker_report {
    const char *pod_uid;       /* "": not known */
    const char *version;       /* "" or NULL: not known */
    int64_t probe_interval_ms; /* 0: it does not probe */
    bool has_gossip;
    enum proxy_mode proxy;
    struct string_list unreached;         /* addresses of the speakers that are no live members */
    struct string_list left;              /* addresses of the speakers that have shut down */
    bool hears_other_key;                 /* it receives gossip that it cannot decrypt */
    bool is_kept_out;                     /* by fast detection, after a failure */
    const char *fast_obstacle;            /* NULL: no fast detection; "": it is in effect */
    bool answers_ping, avoids_dead_nodes; /* it was started with these options */
    const char *rules_obstacle;           /* why they have no effect; NULL: they have */
    const char *diversion_obstacle;       /* why only --avoid-dead-nodes has none; or NULL */
    const char *forwarding_obstacle;      /* of --forward-connections; "": active; NULL: off */
    enum tri awaits_peer;                 /* another node causes that obstacle */
    /* Why connections would not survive a node's death; "": they would. NULL: forwarding is off, or
     * the release does not report it. */
    const char *protection_obstacle;
    /* "POOL: NODES": connections through this node to Pods there would not survive its death. NODES
     * is text, and is empty if that holds for all Pods. */
    struct string_list unprotected;
    int64_t slow_timeout_ms; /* this node's failure timeout; 0: it is the fast one */
    const struct failover_part *failovers;
    size_t failover_count;
    struct string_list avoided;    /* nodes whose endpoints get no new connections from it */
    struct string_list undiverted; /* "namespace/name": Services that are too large for that */
    struct string_list unsteered;  /* Services that it announces, but can neither serve nor steer */
    const char *steering_obstacle; /* the reason for one of them */
    /* Networks of pools, and interfaces that L2Advertisements name, whose link is down. */
    struct string_list no_carrier;
    struct string_list last_resort;        /* those of them where some clients may still reach it */
    const struct unreachable *unreachable; /* as far as it counts in elections */
    size_t unreachable_count;
    struct string_list gateway_faults; /* each begins with the name of the L2Advertisement */
    struct string_list proxies;        /* hardware addresses of routers with proxy ARP */
    struct string_list lacks; /* a sentence for each feature that a missing permission prevents */
    const struct session_down *sessions_down;
    size_t session_down_count;
    const struct resolved_peer *resolved;
    size_t resolved_count;
    /* The BGPPeers whose established session lacks a family that this node has offered. */
    struct string_list refuse_v4, refuse_v6;
    struct string_list without_bfd; /* those whose BFD session has not followed it within 30 s */
    const struct finding *findings;
    size_t finding_count;
    const char *history; /* a JSON array, oldest first; NULL: none */
};

/* Leaves out what does not fit; of a list, the last items. The caller frees it. */
char *speaker_report_encode(const struct speaker_report *r);
bool speaker_report_decode(struct speaker_report *ret, const char *text, struct arena *a);
/* Speakers of earlier releases only have the annotation steellb.io/silent, with a line
 * "NAMESPACE/NAME ADDRESS" for each address that does not answer. Other lines are skipped. */
struct speaker_report speaker_report_of_silent(const char *text, struct arena *a);
