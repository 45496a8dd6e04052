/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The path of connections to one IP of a Service, as a graph that is small enough to draw:
 * client network or router, announcing node, its Service proxy, endpoint and port. Pure.
 */
#pragma once

#include "diagnose/plan_steps.h"

enum path_tier { TIER_SOURCE, TIER_NODE, TIER_PROXY, TIER_ENDPOINT };
enum { PATH_TIERS = TIER_ENDPOINT + 1 };

/* If a tier has more members, those that fail come first, and the last box stands for the rest. */
enum { TIER_SOURCES_MAX = 4, TIER_NODES_MAX = 4, TIER_BOXES_MAX = 6 };

/* In ascending order of interest. */
enum path_state {
    PATH_ABSENT, /* the boxes are not connected */
    PATH_UNUSED, /* no traffic is sent this way, and that is not the problem */
    PATH_UNTESTED,
    PATH_PASSED,
    PATH_DEGRADED,
    PATH_BROKEN,
};

struct path_link {
    enum path_state state;
    const char *text;       /* a few words; NULL if the state and the counts say it all */
    unsigned tried, passed; /* connections */
};

struct path_box {
    const char *title, *detail;
    size_t members;                      /* 0: a placeholder for something that is missing */
    size_t ready;                        /* the members that are ready endpoints */
    size_t published;                    /* and those that get connections without being ready */
    const char *share;                   /* of a balanced Service's connections: "25%"; or NULL */
    struct path_link in[TIER_BOXES_MAX]; /* from each box of the previous tier */
};

struct path_graph {
    struct path_box boxes[PATH_TIERS][TIER_BOXES_MAX];
    size_t counts[PATH_TIERS]; /* at least 1 */
    struct path_link whole;    /* the probe of the IP itself */
};

/* What is observed, or for manifests predicted. */
struct path_input {
    struct finding finding;         /* its `ip` selects the path; IP_NONE: the Service has no IP */
    struct string_list layer2, bgp; /* the announcing nodes */
    bool (*is_session_down)(const void *arg, const char *node, const char *peer);
    const void *arg;
};

/* The graph is in the arena of `h`, and borrows from the plan and the evidence. */
const struct path_graph *plan_path(const struct plan *p, const struct plan_steps *h,
                                   const struct path_input *seen);
