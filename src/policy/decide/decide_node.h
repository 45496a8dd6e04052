/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What one speaker announces of a Service. Pure.
 *
 * A node that is being drained (annotation steellb.io/drain, `steellb drain`) gives up its BGP
 * routes in two steps. First it announces them with the lowest preference (RFC 8326), then it
 * withdraws them. A route that no other node announces stays, unless the drain is forced. In Layer
 * 2 it ranks last, so it keeps only the IPs that no other node can serve.
 */
#pragma once

#include "decide/decide.h"
#include "decide/decide_asker.h"

enum drain_step {
    DRAIN_NOT,      /* announce normally */
    DRAIN_DELAY,    /* announce with the lowest preference */
    DRAIN_WITHDRAW, /* withdraw */
};

struct drain_question {
    const struct decide_world *world;
    const struct decide_service *service;
    const struct bgp_verdict *verdict; /* about that Service; NULL: not known yet */
    size_t node;                       /* ours */
    bool drain_delay_over;             /* DRAIN_DELAY has lasted long enough for routers */
    bool others_unknown;               /* advertisements for other nodes may be missing */
};

enum drain_step drain_decide(const struct drain_question *q, struct arena *a);

/* --- announcing --- */

/* In the order of processing, which is MetalLB's. */
enum announce_protocol { ANNOUNCE_BGP, ANNOUNCE_LAYER2 };
enum { ANNOUNCE_PROTOCOLS = ANNOUNCE_LAYER2 + 1 };

const char *announce_protocol_name(enum announce_protocol p); /* "bgp", "layer2" */

struct announce_question {
    const struct decide_world *world; /* NULL: no valid configuration yet */
    const char *node;                 /* ours */
    const char *lb_class;             /* --lb-class */
    const struct object *service;     /* NULL: deleted */
    struct object_list slices;
    const struct sharing *sharing;         /* as in struct decide_service */
    bool is_balanced;                      /* likewise */
    bool drain_delay_over, others_unknown; /* see struct drain_question */
    bool are_asked;                        /* addresses are probed: --probe-interval is not 0 */
};

enum announce_action {
    ANNOUNCE_LATER,    /* not known yet: change nothing */
    ANNOUNCE_WITHDRAW, /* withdraw from all protocols */
    ANNOUNCE,          /* announce by each protocol without a refusal */
};

struct node_verdict {
    enum announce_action action;
    const char *reason;      /* ANNOUNCE_WITHDRAW: MetalLB's reason, "notLoadBalancer" */
    const char *bad_address; /* with the reason "invalidIP" */

    /* Set once the addresses are known to be in one pool; they live in the arena. */
    const struct ip *ips;
    size_t ip_count;
    const struct pool *pool;

    /* ANNOUNCE */
    const char
        *refusals[ANNOUNCE_PROTOCOLS]; /* MetalLB's reason for not announcing; NULL: announced */

    int node;                /* our index in the configuration, or -1 */
    bool is_shared;          /* the Service has ANNOTATION_SHARING */
    uint64_t endpoints_hash; /* then, with policy Local: of the nodes with endpoints */

    /* BGP */
    bool may_keep_routes; /* it is refused only in favour of other nodes; `ads` are valid */
    struct bgp_others bgp_others;
    const struct bgp_ad *ads;
    size_t ad_count;
    bool draining;               /* announce with the lowest preference */
    struct bgp_node_verdict bgp; /* our node's verdict, with the conflict */

    /* Layer 2 */
    bool is_elsewhere;                /* another node is elected */
    struct l2_verdict l2;             /* in the arena */
    const struct decide_world *world; /* input for decide_l2_reason, with `service` */
    struct decide_service service;
    bool is_steady;   /* steady placement is in effect */
    const char *home; /* then the value of ANNOTATION_HOME, or NULL */
    bool all_interfaces;
    struct string_list interfaces; /* sorted */

    bool asks; /* this node is one of `askers` and probes the addresses */
    struct decide_askers askers;

    /* With policy Local, the health check port of the node's proxy for the Service; 0: none. */
    uint16_t health_port;
    bool is_ready_here;    /* it may announce, and has a ready endpoint */
    bool has_v6_endpoints; /* on any node; without one, kube-proxy always returns 503 for IPv6 */

    /* Why no node announces the Service or one of its IPs, or NULL. */
    const char *missing;
    struct ip missing_ip;      /* IP_NONE: all of them */
    bool is_reporter;          /* this node reports `missing` for all */
    bool lacks_only_endpoints; /* with `is_reporter`: the configuration is not at fault */
};

void announce_decide(const struct announce_question *q, struct arena *a, struct node_verdict *ret);

/* Verdicts about one Service from a plan of all Services. */
struct announce_verdicts {
    const struct decide_service *service;
    const struct l2_verdict *l2;
    const struct bgp_verdict *bgp;
    const struct decide_world *alive; /* the world with our node alive, see decide_world_alive */
};

/* Like announce_decide, but with existing verdicts, and without `missing`. Ignores the Service, its
 * slices and the class in `q`. */
void announce_decided(const struct announce_question *q, const struct announce_verdicts *v,
                      struct arena *a, struct node_verdict *ret);

/* The same addresses, in any order. */
bool announce_same_ips(const struct ip *a, size_t a_count, const struct ip *b, size_t b_count);
