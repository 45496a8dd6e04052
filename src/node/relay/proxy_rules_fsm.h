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
    /* The rules were missing, and the node cannot forward yet. */
    PROXY_RULES_MISSING,
    PROXY_RULES_OVERDUE, /* the wait has run out; final */
    PROXY_RULES_DONE,    /* the wait has ended in time; final */
};

/* Zeroed, except for the times. */
struct proxy_rules_fsm {
    enum proxy_rules_state state;
    struct mono deadline;
    struct mono since; /* since when the node has been able to greet its peers */
};

/* Updates the state, and returns the time of the next check, which is unset when the wait is over.
 * `is_joining` says that the other speakers have not been heard yet. */
struct mono proxy_rules_fsm_on_check(struct proxy_rules_fsm *f, struct mono now,
                                     enum relay_readiness readiness, bool is_joining);
