/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a cluster: its nodes, and what is wrong. */
#pragma once

#include "model/store.h"
#include "plan/plan.h"
#include "plan/plan_overview.h"

enum speaker_state { SPEAKER_NONE, SPEAKER_NOT_READY, SPEAKER_READY };

struct node_status {
    const char *name;
    enum speaker_state speaker;
    const char *image;            /* of the speaker; "" without one */
    int64_t since_ns;             /* start of that state, since 1970 UTC; 0: unknown */
    const char *configuration;    /* result of its ConfigurationState; "" without one */
    int64_t configured_ns;        /* time of that report, since 1970 UTC; 0: unknown */
    struct string_list addresses; /* announced by layer 2, sorted */
    struct string_list peers;     /* BGPPeers to which it announces, sorted */
    size_t bgp_services;          /* number of Services announced to them */
};

/* Borrows from the plan. */
struct cluster_status {
    struct arena *arena;
    struct node_status *nodes; /* by name */
    size_t node_count;
    bool has_bgp; /* there is a BGPPeer, or a node announces by BGP */
    struct overview overview;
    const char **problems; /* one sentence each; the array is owned */
    size_t problem_count, problem_cap;
    const char **notes; /* observations that may be intended; likewise */
    size_t note_count, note_cap;
};

/* Whether the problems include the Services that are not announced or do not answer. */
enum verdicts { WITH_VERDICTS, WITHOUT_VERDICTS };

/* `p` must be a plan of the cluster's own objects, without manifests laid over them. */
void cluster_status_fill(struct cluster_status *ret, const struct plan *p, enum verdicts verdicts);
void cluster_status_done(struct cluster_status *s); /* accepts a zeroed one */
