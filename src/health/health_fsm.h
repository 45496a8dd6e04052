/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The health of this node and of its peers. Pure: it takes evidence and the time, and returns
 * states. docs/protocol.md describes what each state means for votes and announcements.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/mono.h"

/*
 * --- this node ---
 *
 * A node that stops hearing its peers must decide whether they have failed, or its own network has.
 *
 *   state      event                                                    next
 *   any        it has lost more than half of the nodes                  ISOLATED
 *   any        it has lost half of them, and its link has no carrier    ISOLATED
 *   ISOLATED   neither is true any more, and it hears a peer            JUST_BACK
 *   CONNECTED  self_health_resume                                       JUST_BACK
 *   JUST_BACK  SELF_JUST_BACK_NS have passed                            CONNECTED
 */

enum self_state { SELF_CONNECTED, SELF_ISOLATED, SELF_JUST_BACK };

/* After a failure of the whole network, all nodes are back within this time. */
#define SELF_JUST_BACK_NS (3 * NS_PER_SEC)

struct self_evidence {
    size_t heard;    /* peers that this node hears */
    size_t lost;     /* peers that are silent, and have not left gracefully */
    bool no_carrier; /* on the link to the peers */
};

struct self_health {
    enum self_state state;
    bool has_majority;    /* this node and those that it hears are more than half of all */
    bool is_alone;        /* it has lost its last peer; with two nodes that is no isolation */
    struct mono back;     /* when it last became JUST_BACK; unset: never */
    struct mono reunited; /* when is_alone last ended; unset: never */
};
#define SELF_HEALTH_INIT ((struct self_health){.has_majority = true})

/* Whether this node is a likelier cause of the silence than the lost peers. */
bool self_evidence_isolates(struct self_evidence e);

/* Returns whether `state` or `has_majority` has changed. Also call it at self_health_deadline. */
bool self_health_update(struct self_health *s, struct mono now, struct self_evidence e);
struct mono self_health_deadline(const struct self_health *s); /* unset: none */

/* An outage ended at that time, and was only noticed then. A stopped process is an example. */
void self_health_resume(struct self_health *s, struct mono at);

/* Whether this node is alone, or was less than SELF_JUST_BACK_NS ago. */
bool self_was_alone(const struct self_health *s, struct mono now);

/* Whether this node may vote that a silent peer is dead. `overlaps_outage`: this node has not heard
 * the peer since its own outage, so the peer may still be recovering from the same fault. */
bool self_may_vote(const struct self_health *s, bool overlaps_outage);

const char *self_state_name(enum self_state state); /* "just-back" */

/* --- a peer --- */

enum peer_state {
    PEER_HEALTHY,
    PEER_SPEAKER_DOWN, /* its speaker is silent or has left, but its kernel answers */
    PEER_UNREACHABLE,  /* its speaker runs, but clients cannot reach it in some subnet */
    PEER_DEAD,
};

struct peer_evidence {
    bool speaker_answers;
    bool kernel_answers;
    bool is_unreachable; /* it reports that probes of other nodes do not reach it */
};

enum peer_state peer_state_of(struct peer_evidence e);
const char *peer_state_name(enum peer_state state); /* "speaker-down" */
