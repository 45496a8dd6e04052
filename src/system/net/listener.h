/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when a listening socket accepts a connection. All servers of a role use it.
 *
 * A connection that is not accepted stays in the kernel's queue, and the socket stays readable.
 * The listener therefore pauses while the process has no free descriptor, while the server is
 * full, and after a batch of connections. Otherwise, events of a lower priority would never run.
 */
#pragma once

#include <stddef.h>

#include "base/timer.h"

#define LISTENER_RETRY_NS NS_PER_SEC /* the pause after an error */

struct listener_options {
    struct event_base *base;
    enum loop_priority priority;
    int fd;           /* borrowed */
    const char *what; /* a constant for the log, such as "gossip" */
    /* Accepts one connection. Returns 0, -EAGAIN if none is waiting, or another -errno. */
    int (*accept)(void *arg, int fd);

    /* The limit of open connections. It is 0 if `accept` decides by the client's identity. */
    size_t max;
    size_t (*count)(void *arg);
    /* Closes the least useful connection, if there is one. It may count for a while longer. */
    void (*evict)(void *arg);
    void *arg;
};

/* It must not move after listener_start. */
struct listener {
    struct listener_options options;
    struct event readable;
    struct timer resume;
};

void listener_start(struct listener *l, const struct listener_options *options);
void listener_stop(struct listener *l); /* accepts a zeroed listener */

/* Accepts nothing for this long. It replaces an earlier pause. */
void listener_pause(struct listener *l, int64_t ns);

/* For a server that learns of an error only after `accept` has returned. `error` is an errno. */
void listener_log_error(const char *what, int error);
