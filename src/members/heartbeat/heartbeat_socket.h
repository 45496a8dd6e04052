/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The UDP port of heartbeats. While the session dozes, routine heartbeats do not wake the process.
 * They wait in the kernel until the next round, and net/arrivals.h knows when they came. News
 * (news_filter.h) go to a second socket on the same port, which always wakes it.
 */
#pragma once

#include <event2/event.h>

#include "base/err.h"
#include "base/timer.h"
#include "heartbeat/heartbeat_contact.h"

struct heartbeat_socket;
struct taps; /* net/tap.h */

struct heartbeat_socket_options {
    struct event_base *base;
    struct heartbeat_addr bind;
    struct taps *taps; /* NULL: it never dozes */
    timer_fn readable;
    /* Called by heartbeat_socket_read. `at` does not decrease. */
    void (*received)(void *arg, struct mono at, const uint8_t *bytes, size_t len);
    void *arg;
};

NODISCARD int heartbeat_socket_new(struct heartbeat_socket **ret,
                                   const struct heartbeat_socket_options *options, struct err *err);
struct heartbeat_socket *heartbeat_socket_free(struct heartbeat_socket *s);
DEFINE_CLEANUP(struct heartbeat_socket, heartbeat_socket_free);

NODISCARD int heartbeat_socket_send(const struct heartbeat_socket *s,
                                    const struct heartbeat_datagram *d); /* 0 or -errno */
bool heartbeat_socket_read(struct heartbeat_socket *s); /* false if there may be more */

/*
 * The caller will read at `until`; unset: each datagram wakes it. A datagram that arrives later has
 * waited for a stalled process, and counts as arriving when it is read.
 */
void heartbeat_socket_doze(struct heartbeat_socket *s, struct mono until);
/* Reads if it dozes. Call it before any other event, to keep the events in order. */
void heartbeat_socket_catch_up(struct heartbeat_socket *s);
