/* SPDX-License-Identifier: Apache-2.0 */
/* The commands that one run of `steellb explain` starts in the speakers' Pods. `kubectl exec` waits
 * for a dead node until its timeout, so a node that has timed out is not asked again. */
#pragma once

#include "base/map.h"
#include "cli/pod_exec.h"

struct explain_exec {
    const struct cluster_access *access;
    struct map late; /* a set of node names; starts with zeros, and needs map_done */
};

struct explain_run {
    struct pod_exec exec; /* `out` is -1 if the command is skipped */
    const char *node;
    bool is_skipped;
};

/* As pod_exec_begin and pod_exec_end. The Pod must outlive `x`. */
void explain_exec_begin(struct explain_run *ret, const struct explain_exec *x,
                        const struct object *pod, const char *const *words, size_t count);
NODISCARD int explain_exec_end(struct explain_exec *x, struct explain_run *run, struct text *ret,
                               struct err *err);
