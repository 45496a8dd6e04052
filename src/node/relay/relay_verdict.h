/* SPDX-License-Identifier: Apache-2.0 */
/* What follows from all that one link knows about a peer. Nothing else judges a peer. Pure. */
#pragma once

#include "relay/relay_fsm.h"

/* How long a peer must be alive to get its connections back without a passed test. */
#define RELAY_UNTESTED_NS (10 * NS_PER_SEC)

/* What happens to the connections that have entered through a peer. If the links disagree, the
 * highest value counts. */
enum shadow_health {
    SHADOW_PEER_ALIVE,   /* it gets them back */
    SHADOW_PEER_UNSURE,  /* they stay where they are */
    SHADOW_PEER_DEAD,    /* they are adopted */
    SHADOW_PEER_FOREIGN, /* they stay, because its speaker would never claim them */
};

/* A peer's place in a search. RELAY_NOT_AWAITED is for a drained node that falls silent. It was
 * probably switched off, and has handed its connections to other nodes, so nothing waits for its
 * return. */
enum relay_rank { RELAY_ASKED_FIRST, RELAY_ASKED_LAST, RELAY_NOT_AWAITED, RELAY_NOT_ASKED };

struct relay_verdict {
    enum shadow_health health;
    enum relay_rank rank;
    int64_t patience_ns; /* how long its tests may fail before its connections are reset */
    /* It gets shadow messages. That holds even if its tests fail, because it may have adopted
     * connections. */
    bool hears_shadows;
    bool is_suspect;      /* it is verified, but has missed a test */
    bool is_gone;         /* dead or shutting down; packets are held while others adopt from it */
    bool is_off;          /* dead after its speaker has left, so it will return without entries */
    bool only_seems_dead; /* dead, but it returns tests (relay_is_answering) */
    bool is_lost;         /* packets must not follow the flows that were learned at it */
    bool keeps_udp;
};

struct relay_verdict relay_judge(const struct relay_peer *p, struct mono now);
