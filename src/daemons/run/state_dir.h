/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where `steellb run` keeps its state: STATE_DIRECTORY/HASH-NODE/ips.json. The hash stands for the
 * path of the manifests and the load balancer class, so the processes of a machine share no file.
 * Each has a subdirectory because they can also run as different users. All functions block.
 */
#pragma once

#include "net/privileges.h"
#include "run/run_options.h"
#include "run/state_format.h"

/* The subdirectory of one process. */
struct state_dir {
    int fd;                                  /* owned; -1 if it could not be opened */
    const char *path, *manifests, *lb_class; /* in the arena of state_dir_open */
};

/* Finds or creates the subdirectory. Call it before the process drops its privileges, with the user
 * to which it will change, or NULL. Sets *ret also on failure. */
NODISCARD int state_dir_open(struct state_dir *ret, const struct run_options *o,
                             const struct caps_user *user, struct arena *a, struct err *err);

/* The result lives in `a`. Returns -ENOENT if nothing was saved. */
NODISCARD int state_dir_read(struct saved_state *ret, const struct state_dir *d, struct arena *a,
                             struct err *err);
NODISCARD int state_dir_write(const struct state_dir *d, const struct saved_state *s,
                              struct err *err);

/* Reads what any process on this machine has saved for the manifests of `o`, and changes nothing.
 * Returns -ENOENT if there is no such state, and another error if it exists but cannot be read. */
NODISCARD int state_dir_find(struct remembered *ret, const struct run_options *o, struct arena *a,
                             struct err *err);

/* Whether both paths exist, and lead to the same directory. */
bool is_same_directory(const char *x, const char *y);
