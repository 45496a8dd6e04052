/* SPDX-License-Identifier: Apache-2.0 */
/* Runs `steellb` in the Pod of a speaker by `kubectl exec`, which has the credentials and the
 * protocol for it. */
#pragma once

#include <sys/types.h>

#include "base/err.h"
#include "base/text.h"
#include "cli/cli.h"
#include "model/store.h"

/* The speaker's Pod on the node, or NULL. During an update there may be several; a ready one is
 * preferred. */
const struct object *pod_exec_find(struct store *store, const char *node);

/* Builds the NULL-terminated command line; `words` are the arguments of steellb. */
char **pod_exec_argv(const struct object *pod, const struct cluster_access *access,
                     const char *const *words, size_t count, struct arena *a);

/* The same for any program in any container. */
struct pod_command {
    const char *container, *program;
    const char *const *words;
    size_t count;
};
char **pod_exec_argv_of(const struct object *pod, const struct cluster_access *access,
                        const struct pod_command *command, struct arena *a);

/* A running command. */
struct pod_exec {
    pid_t pid;
    int out, errors; /* its stdout and stderr */
    int failure;     /* -errno if it could not be started */
};

/* Several may run at a time; pod_exec_end must follow for each. */
void pod_exec_begin(struct pod_exec *ret, char **argv);

/* Waits for the command and collects its output. -errno when it cannot be started or takes longer
 * than 20 s; -EIO when it prints nothing, with its last error. */
NODISCARD int pod_exec_end(struct pod_exec *x, struct text *ret, struct err *err);
/* pod_exec_begin followed by pod_exec_end. */
NODISCARD int pod_exec_read(struct text *ret, char **argv, struct err *err);
