/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how long a node that has just booted waits until it can forward connections. Pure. */
#pragma once

#include "base/mono.h"

/* Whether the node could forward. With several links, the highest value counts. */
enum relay_readiness {
    RELAY_READY,       /* it could, or waiting would not help */
    RELAY_UNSURE,      /* it could not, but perhaps no node can */
    RELAY_TESTING,     /* a peer has not passed its test yet */
    RELAY_LACKS_PROXY, /* kube-proxy has rules on another node, and none here */
};

enum proxy_rules_state {
    PROXY_RULES_UNDECIDED,
    PROXY_RULES_MISSING, /* they were, and the node cannot forward yet */
    PROXY_RULES_OVERDUE, /* final */
    PROXY_RULES_DONE,    /* final */
};

/* Zeroed, except for the times. */
struct proxy_rules_fsm {
    enum proxy_rules_state state;
    struct mono deadline;
    struct mono since; /* the node has been able to greet its peers */
};

/* `is_joining`: the other speakers have not been heard yet. Returns the time of the next check;
 * unset: none. */
struct mono proxy_rules_fsm_on_check(struct proxy_rules_fsm *f, struct mono now,
                                     enum relay_readiness readiness, bool is_joining);
