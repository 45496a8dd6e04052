/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether this node's service proxy is still starting, as after a reboot. Pure.
 *
 * A closed health port alone means nothing, because some proxies have none. It counts only while a
 * live peer reports that its own port is open.
 */
#pragma once

#include "base/mono.h"

#define PROXY_STARTUP_MAX_NS (120 * NS_PER_SEC) /* after that, the node announces anyway */
/* kube-proxy reports that it is healthy before it has written its first rules. */
#define PROXY_STARTUP_SYNC_NS (5 * NS_PER_SEC)

enum proxy_startup_state {
    PROXY_STARTUP_UNKNOWN, /* the port has not answered, and there may be none */
    PROXY_STARTUP_MISSING, /* it is closed, and that of a peer is open */
    PROXY_STARTUP_SYNCING, /* it was missing, and has just opened */
    PROXY_STARTUP_OVERDUE, /* it was missing for too long */
    PROXY_STARTUP_RUNNING, /* final */
};

/* Zeroed, with `since` set to the start of the process. */
struct proxy_startup_fsm {
    enum proxy_startup_state state;
    struct mono since; /* start of the state */
};

/* Takes the result of a check of the port. Returns the time of the next check; unset: none. */
struct mono proxy_startup_fsm_on_check(struct proxy_startup_fsm *f, struct mono now, bool is_open,
                                       bool peer_has_port);
