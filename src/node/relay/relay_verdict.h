/* SPDX-License-Identifier: Apache-2.0 */
/* What follows from all that one link knows about a peer. Nothing else judges a peer. Pure. */
#pragma once

#include "relay/relay_fsm.h"

#define RELAY_UNTESTED_NS (10 * NS_PER_SEC) /* an adoption needs no test, nor does its end */

/* For the connections that have entered through it. Among several links, the last value wins. */
enum shadow_health {
    SHADOW_PEER_ALIVE,   /* it gets them back */
    SHADOW_PEER_UNSURE,  /* they stay where they are */
    SHADOW_PEER_DEAD,    /* they are adopted */
    SHADOW_PEER_FOREIGN, /* they stay, because its speaker would never claim them */
};

/* A drained node that falls silent was probably switched off, and has handed its connections to
 * other nodes. So nothing waits for its return. */
enum relay_rank { RELAY_ASKED_FIRST, RELAY_ASKED_LAST, RELAY_NOT_AWAITED, RELAY_NOT_ASKED };

struct relay_verdict {
    enum shadow_health health;
    enum relay_rank rank;
    int64_t patience_ns;  /* how long its tests may fail before its connections are reset */
    bool hears_shadows;   /* even if its tests fail, because it may have adopted connections */
    bool is_suspect;      /* it is verified, but has missed a test */
    bool is_gone;         /* dead or shutting down; packets are held while others adopt from it */
    bool is_off;          /* dead after its speaker has left, so it will return without entries */
    bool only_seems_dead; /* relay_is_answering */
    bool is_lost;         /* packets must not follow the flows that were learned at it */
    bool keeps_udp;
};

struct relay_verdict relay_judge(const struct relay_peer *p, struct mono now);
