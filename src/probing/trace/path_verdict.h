/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the evidence of a hop test into a finding. Events, metrics, `status`, `explain` and the web
 * UI all show this result. Pure.
 */
#pragma once

#include "base/mem.h"
#include "model/finding.h"
#include "trace/summary.h"

enum { PATH_NODES_MAX = 8 }; /* a test samples so many BGP next hops */

enum { PATH_TARGETS_MAX = 16 }; /* likewise, of the nodes that a Service is balanced to */

#define PATH_UNREADY_ADVICE                                                                        \
    "Find out why a Pod is not ready. With publishNotReadyAddresses, it gets connections anyway"

/* Probes as their sender counts them. Those that came back to it are only in `returned`. */
struct probe_tally {
    unsigned passed, failed, returned;
    unsigned refused; /* of those that failed */
};

struct node_evidence {
    const char *name;
    bool is_prober;
    struct probe_tally direct; /* BGP: probes that were sent to this next hop, past the router */
    bool has_summary;
    struct capture_summary summary;
    bool has_overdue; /* from trace/path_excuse.h: its failing endpoints are unready for too long */
};

/* Clients in other subnets reach a Layer 2 IP through a router, which has its own ARP cache. */
struct gateway_evidence {
    struct ip ip;               /* IP_NONE: not tested */
    struct probe_tally service; /* probes of the Service IP through it */
    struct probe_tally control; /* of a node's own IP; its refusal counts as passed */
};
enum { PATH_GATEWAYS = 2 }; /* that of the default route, and a BGP peer */

/* A node to which the announcing one passes a share of the connections. */
struct target_evidence {
    const char *name;
    struct probe_tally direct;
    bool is_known_to_fail; /* it is the prober, and has failed the probes of the announcing node */
};

struct path_evidence {
    struct capture_target target;
    struct ip router;         /* of the probes; IP_NONE: the IP is in the prober's subnet */
    struct probe_tally front; /* probes that took the way of a client */
    struct node_evidence nodes[PATH_NODES_MAX]; /* that announce the IP */
    size_t node_count;
    struct gateway_evidence gateways[PATH_GATEWAYS];
    struct target_evidence targets[PATH_TARGETS_MAX]; /* without the announcing node */
    size_t target_count;
    bool has_more_targets;
    bool is_bgp;
    bool has_more_nodes;
    bool is_restricted; /* loadBalancerSourceRanges may drop some clients on purpose */
    bool was_degraded;  /* at the previous test */
    /* From trace/path_excuse.h. */
    bool may_refuse;  /* a Pod is starting */
    unsigned excused; /* connections that such Pods have refused */
};

/* Whether FATE_UNTRANSLATED means that the node has passed the connection to another one. */
static inline bool path_is_balanced(const struct path_evidence *e)
{
    return e->target_count > 0;
}

struct path_verdict {
    /*
     * The cause is one of these:
     *   CAUSE_ACCEPTED               connections pass
     *   CAUSE_DEGRADED               some pass, and some fail
     *   CAUSE_SILENT, CAUSE_REFUSED  all fail in a way that affects clients
     *   CAUSE_NEVER_ANSWERED         probes fail, but the connections of clients pass
     *   CAUSE_STARTING               only Pods that are starting refuse connections
     *   CAUSE_NOT_PROBED             no conclusion; a text says where the probes were lost
     */
    struct finding finding;
    bool do_clients_fail;
    bool is_seen_by_probes; /* no probe got through, so one that does shows the recovery */
};

/* The strings and edges of the result are in the arena. */
struct path_verdict path_judge(const struct path_evidence *e, struct arena *a);
