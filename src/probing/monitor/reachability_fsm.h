/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether this node is reachable in one network, or at one port of an address. Pure: it takes the
 * answers that witnesses have got, round by round, and the time.
 *
 *   state        event                                        next         next round
 *   (none)       a standby complains                          DOUBTED      at once
 *   (none)       as the standby, it misses an owner           DOUBTED      at once
 *   DOUBTED      a round shows that only this node fails      DOUBTED      at once
 *   DOUBTED      two such rounds in a row; at a port, eight   UNREACHABLE  after 10 s
 *   DOUBTED      a witness has not replied, up to two times   DOUBTED      at once
 *   DOUBTED      any other round                              REACHABLE
 *   (none)       the previous process was unreachable         UNREACHABLE  after 1 s
 *   UNREACHABLE  any round                                    UNREACHABLE  after 10 s
 *   UNREACHABLE  all rounds of 30 s show that it answers      REACHABLE
 *   REACHABLE    a standby complains                          DOUBTED      at once
 *
 * The 30 s double, up to 8 minutes, each time that the node becomes unreachable again within
 * REACHABILITY_MEMORY_NS.
 *
 * If a Service IP is silent but the link is not shown to be broken, the switch port may filter ARP
 * or NDP for Service IPs. The node then stays DOUBTED with `is_filter`, and is UNREACHABLE after
 * FILTER_ROUNDS rounds that show the filter. In these rounds, TARGET_OWNER is a Service IP of this
 * node, TARGET_STANDBY is its own IP, and TARGET_HOSTS are Service IPs of other nodes. Only replies
 * for a Service IP of this node end that state.
 */
#pragma once

#include "base/mono.h"
#include "monitor/reachability_wire.h"

#define REACHABILITY_MEMORY_NS (600 * NS_PER_SEC)

enum { WITNESSES_MAX = 3, FILTER_ROUNDS = 3 };

/* The results of one node's probes in a round. */
struct testimony {
    bool has_replied;
    enum reachability_answer answers[TARGETS];
};

struct reachability_round {
    size_t count; /* the number of witnesses that were asked */
    /* The first witness is the standby, which would take this node's place. */
    struct testimony witnesses[WITNESSES_MAX];
    struct testimony own;
};

enum reachability_state { REACHABILITY_REACHABLE, REACHABILITY_DOUBTED, REACHABILITY_UNREACHABLE };

/* A struct that is zeroed, except for `is_port`, is in the state REACHABLE. */
struct reachability_fsm {
    enum reachability_state state;
    bool is_port;
    /* This node doubts its own link as a standby. A round then counts against it only if it cannot
     * reach the first witness either. */
    bool is_standby;
    bool is_filter; /* the rounds test for a filter, see above */
    bool is_asking; /* a round is under way */
    /* The end of that round, or else the start of the next one. It is unset in REACHABLE. */
    struct mono due;
    /* The rounds in DOUBTED that counted against this node, and those that lacked a reply. */
    unsigned failed, missed;
    struct mono answers_since;
    struct mono restored; /* when UNREACHABLE last ended */
    unsigned relapses;
    struct reachability_round round;
};

void reachability_fsm_on_complaint(struct reachability_fsm *f, struct mono now);
/* Call it when this node gets no reply for another node's address, which may be its own fault. */
void reachability_fsm_on_silence(struct reachability_fsm *f, struct mono now);
void reachability_fsm_on_reminder(struct reachability_fsm *f, struct mono now);
/* From now on, replies for the node's own IP are enough to end UNREACHABLE. */
void reachability_fsm_forget_filter(struct reachability_fsm *f);
/* Returns to REACHABLE at once, for example because the subnet or the Service is gone. */
void reachability_fsm_cancel(struct reachability_fsm *f, struct mono now);

/* Call it at `due`. If it returns true, call reachability_fsm_on_asked and then ask the
 * witnesses. */
bool reachability_fsm_tick(struct reachability_fsm *f, struct mono now);
void reachability_fsm_on_asked(struct reachability_fsm *f, size_t witnesses, struct mono now);
/* Records the answers of one node. `witness` is an index, or -1 for this node itself. */
void reachability_fsm_on_answers(struct reachability_fsm *f, int witness,
                                 const enum reachability_answer answers[TARGETS], struct mono now);
