/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "base/timer.h"
#include "heartbeat/heartbeat.h"
#include "membership/kernel_probes.h"
#include "membership/membership.h"
#include "membership/roster.h"

struct membership {
    struct membership_options options;
    struct gossip_session *gossip;
    struct heartbeat_session *heartbeat; /* NULL: no fast detection */
    int64_t timeout_ns;                  /* the last one requested from it */
    struct roster *roster;
    struct kernel_probes *probes;
    struct self_health self;
    struct peer_states states;
    struct member_meta own;
    struct ip at;              /* our address for the others */
    struct gossip_addr *peers; /* owned */
    size_t peer_count;
    bool has_new_peers;   /* since they were passed to the gossip */
    bool join_again;      /* requested during a join */
    struct mono sought;   /* last membership_seek */
    struct timer members; /* runs once for all changes in a packet, which may be thousands */
    struct timer rejoin, report, settle, returned, share, leave_bound, blocked;
    uint64_t id;             /* heartbeat_id of our node */
    void (*left)(void *arg); /* NULL: not leaving, or already called */
    void *left_arg;
    struct gossip_addr (*witness)(void *arg); /* NULL: none */
    void *witness_arg;
};
