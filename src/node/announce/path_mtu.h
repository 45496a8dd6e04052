/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Path MTU discovery behind a router with several next hops. A router further on reports that a
 * packet of ours is too big, and the report has other addresses and ports than the connection: it
 * may reach another node that announces the address. That node passes it on to the others, which
 * inject it into their own network stacks. It takes effect only where connection tracking knows the
 * connection.
 */
#pragma once

#include "announce/announcer.h"

struct path_mtu;

struct path_mtu_options {
    struct event_base *base;
    const char *node; /* ours */
    const struct announce_feed *feed;
    struct membership *membership;
};

/* Needs NET_RAW, at the start only. */
NODISCARD int path_mtu_new(struct path_mtu **ret, const struct path_mtu_options *options,
                           struct err *err);
struct path_mtu *path_mtu_free(struct path_mtu *p); /* accepts and returns NULL */

/* Handles a member's message. Returns false if it is not a path MTU report. `p` may be NULL. */
bool path_mtu_heard(struct path_mtu *p, const uint8_t *bytes, size_t len);

struct path_mtu_counts {
    uint64_t passed; /* reports forwarded: each counts once, however many nodes get it */
    uint64_t taken;  /* reports accepted from other nodes */
};

struct path_mtu_counts path_mtu_counts(const struct path_mtu *p);
