/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a cluster: its nodes, and what is wrong. */
#pragma once

#include "base/map.h"
#include "diagnose/last_failover.h"
#include "diagnose/plan_overview.h"
#include "diagnose/plan_verdict.h"
#include "model/store.h"
#include "plan/plan.h"

enum speaker_state { SPEAKER_NONE, SPEAKER_NOT_READY, SPEAKER_READY };

struct node_status {
    const char *name;
    enum speaker_state speaker;
    bool is_lost;                 /* the other speakers cannot reach it */
    bool is_down;                 /* the node is lost, and its kubelet does not report */
    bool is_in_maintenance;       /* it is drained or cordoned, and switched off */
    const char *image;            /* of the speaker; "" without one */
    int64_t since_ns;             /* start of that state, since 1970 UTC; 0: unknown */
    const char *configuration;    /* result of its ConfigurationState; "" without one */
    int64_t configured_ns;        /* time of that report, since 1970 UTC; 0: unknown */
    struct string_list addresses; /* announced by layer 2, sorted */
    struct string_list peers;     /* BGPPeers to which it announces, sorted */
    size_t bgp_services;          /* number of Services announced to them */
    size_t bgp_sessions;          /* established, with or without routes */
    bool are_sessions_untold;     /* so `bgp_sessions` is only the number of `peers` */
};

struct service_summary {
    const char *name; /* "namespace/name" */
    enum service_state state;
    const char *verdict, *summary; /* as in struct service_verdict */
    struct service_summary *next;  /* with the same root cause */
};

struct root_cause {
    const struct problem *problem;
    /* If it is inferred from its Services, and all have the same cause: that one says more. */
    const struct problem *common;
    struct service_summary *first, *last;
    size_t service_count;
};

/* Borrows from the plan. */
struct cluster_status {
    struct arena *arena;
    struct node_status *nodes; /* by name */
    size_t node_count;
    bool has_bgp; /* there is a BGPPeer, or a node announces by BGP */
    struct overview overview;
    struct failover failover;
    const char **problems; /* one sentence each; the array is owned */
    size_t problem_count, problem_cap;
    const char **notes;  /* observations that may be intended; likewise */
    const char **briefs; /* each of the notes in a few words; likewise */
    size_t note_count, note_cap;
    struct root_cause **causes; /* the problems, grouped; the array is owned */
    size_t cause_count, cause_cap;
    struct map causes_by_text;
    struct service_summary *services; /* only WITH_VERDICTS */
    size_t service_count;
    size_t doubtful_count;    /* untested Services for which there is a sign of a failure */
    bool was_probed;          /* the verdict of some Service rests on a probe */
    bool awaits_service;      /* `is_awaited` of struct service_verdict holds for one */
    enum service_state state; /* broken if a Service is, degraded with any other problem */
};

/* Whether the problems include the Services that are not announced or do not answer. */
enum verdicts { WITH_VERDICTS, WITHOUT_VERDICTS };

/* `p` must be a plan of the cluster's own objects, without manifests laid over them. */
void cluster_status_fill(struct cluster_status *ret, const struct plan *p, enum verdicts verdicts);
void cluster_status_done(struct cluster_status *s); /* accepts a zeroed one */

struct plan_steps;
/* The cause by which a failing Service is grouped with others, or NULL. It lives as long as `h`. */
const struct problem *cluster_root_cause(const struct plan *p, const struct plan_steps *h);
