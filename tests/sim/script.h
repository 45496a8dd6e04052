/* SPDX-License-Identifier: Apache-2.0 */
/* The script of a history: the shape of a cluster, and steps. It always has the same result. */
#pragma once

#include "cluster.h"
#include "step.h"
#include "verdict.h"

#include <stdio.h>

enum { STEPS_MAX = 1000 };

struct script {
    struct arena *arena; /* of the steps */
    struct cluster_shape shape;
    struct step *steps;
    size_t count;
};

struct script script_new(void); /* with room for STEPS_MAX */
void script_done(struct script *h);

NODISCARD int script_read(struct script *h, const char *path, struct err *err);
void script_print(const struct script *h, FILE *to);

struct run_options {
    const char *checks; /* as in verdict_start */
    enum trace_level level;
    bool is_quiet;   /* discards what a crash prints */
    bool never_asks; /* runs no command of the diagnosis, whatever `checks` says */
    int64_t until;   /* not 0: the history ends at that time, if it has not before */
};

/* Runs it in a child process. */
struct verdict script_run(const struct script *h, const struct run_options *options);

/*
 * Runs the first `count` steps, or those of them that it has not yet, in this process. From then on
 * script_run continues from there, and takes only scripts with that beginning.
 */
void script_advance(const struct script *h, size_t count, const struct run_options *options);
