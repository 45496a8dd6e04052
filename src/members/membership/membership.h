/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which nodes have a live speaker, and which interfaces and addresses each of them has. It uses the
 * gossip of MetalLB's speakers (memberlist) and, between our own speakers, heartbeats that detect a
 * failed node in a fraction of a second (--fast-detect).
 */
#pragma once

#include "base/ip.h"
#include "gossip/gossip.h"
#include "health/health_fsm.h"
#include "heartbeat/fast_detect.h"
#include "membership/member_wire.h"
#include "membership/peer_states.h"

struct membership;

struct membership_options {
    struct event_base *base;
    struct taps *taps; /* net/tap.h; NULL: each heartbeat wakes the process */
    const char *node;  /* name of our node */
    struct gossip_addr bind;
    struct ip advertise; /* the address that others use; IP_NONE: `bind` */
    struct gossip_profile profile;
    const uint8_t *secret;   /* the unchanged bytes of the file; copied */
    size_t secret_len;       /* 0: no encryption */
    struct fast_detect fast; /* heartbeats use the port after that of gossip */
    /* With --fast-detect=auto, this node may be silent for at least this long. 0: the time depends
     * on connection forwarding if `outlives_speaker`, and is the shortest one otherwise. */
    int64_t min_timeout_ns;
    /* Nodes go on forwarding when their speaker exits, as with kube-proxy. So a speaker that has
     * crashed gets as much time to restart as gossip allows. */
    bool outlives_speaker;
    /* The live nodes, their health or their interfaces have changed. Called once for all changes of
     * a round of the loop, before the loop sleeps. Must not free the membership. */
    void (*changed)(void *arg);
    /* A member that we had regarded as dead is back, or this node may have been regarded so.
     * Meanwhile another node may have announced our addresses, so that hosts still send to it.
     * Called half a second later, when all know the owners again. May be NULL; must not free the
     * membership. */
    void (*returned)(void *arg);
    /* The bytes that another speaker shares (membership_share), and their age. Called before
     * `changed` for a new member. May be NULL; must not free the membership. */
    void (*shared)(void *arg, const uint8_t *bytes, size_t len, int64_t age_ns);
    /* A message from a peer's membership_hand_on or membership_note. May be NULL; must not free the
     * membership. */
    void (*message)(void *arg, const uint8_t *bytes, size_t len);
    /* The same for a note that a peer sends after its membership_leave. */
    void (*parting)(void *arg, const uint8_t *bytes, size_t len);
    void *arg;
};

NODISCARD int membership_new(struct membership **ret, const struct membership_options *options,
                             struct err *err);
struct membership *membership_free(struct membership *m); /* without membership_leave */
DEFINE_CLEANUP(struct membership, membership_free);

/* Opens the sockets for other members. Call it when this node can answer for its addresses: the
 * others leave them to us as soon as they regard us as a member. */
void membership_admit(struct membership *m);

/*
 * The addresses of the other speakers; copied. They are joined at once, and contacted again as long
 * as they are not members. Our own address may be among them.
 */
void membership_set_peers(struct membership *m, const struct gossip_addr *addrs, size_t count);
void membership_rejoin(struct membership *m); /* joins now, not at the next minute */
/* Contacts all peers: call it after a sign that other speakers do not know of us. */
void membership_seek(struct membership *m);

/*
 * Whether the node counts as alive. Our own node does not: at the start and after a loss of the
 * network, until we have heard the others (roster.h); while the others regard it as out; and after
 * membership_leave.
 */
bool membership_is_alive(const struct membership *m, const char *node);

/* The node is back after a failure, and does not count as alive yet: roster_is_returning. */
bool membership_is_returning(const struct membership *m, const char *node);
/* This node has yet to hear the others, at the start or after a loss of the network. */
bool membership_is_unsure(const struct membership *m);

/* Whether this node is connected to the other speakers. `changed` follows each change of state. */
struct self_health membership_self(const struct membership *m);

enum self_standing membership_standing(const struct membership *m);
/* `witness` returns where the API server is. health_fsm.h says when it is probed. */
void membership_set_witness(struct membership *m, struct gossip_addr (*witness)(void *arg),
                            void *arg);

/* A stall of this process ended less than `ns` ago. It may not have read yet what it missed. */
bool membership_has_resumed(const struct membership *m, int64_t ns);

#define MEMBERSHIP_EARLY_NS FAST_AUTO_INTERVAL_NS
/* For routine work: a time at which heartbeats wake the process anyway, less than
 * MEMBERSHIP_EARLY_NS before `at`; or else `at`. Accepts NULL and "never". */
struct mono membership_wakeup_for(const struct membership *m, struct mono at);

const struct peer_states *membership_peers(const struct membership *m);
/* A node without a speaker is probed until `exists` says that it has left the cluster. */
void membership_set_node_check(struct membership *m, bool (*exists)(void *arg, const char *node),
                               void *arg);

/* Reports how a node was lost; returns false if it is alive or unknown. *ret_silent_ns: time since
 * it was last heard; -1 if it sent a leave message, or if that is not known within half a second.
 */
bool membership_loss(const struct membership *m, const char *node, bool *ret_has_left,
                     int64_t *ret_silent_ns);

bool membership_has_key(const struct membership *m);      /* so its messages are authenticated */
struct ip membership_address(const struct membership *m); /* at which the others reach us */

/* The interfaces of a node, as it reports them; NULL: unknown node. Valid during this callback. */
const struct member_interfaces *membership_interfaces(const struct membership *m, const char *node);

/* Services whose endpoint on the node is not ready, as it reports them; NULL: unknown node. Valid
 * during this callback. */
const struct member_unready *membership_unready(const struct membership *m, const char *node);
void membership_set_unready(struct membership *m, const struct member_unready *unready);

/* Reports our own interfaces to all members at once; copied. `returns`: if less is missing than
 * before, it really works again, and is not just no longer needed. */
void membership_set_interfaces(struct membership *m, const struct member_interfaces *interfaces,
                               bool returns);

/* Bytes that all other speakers of ours get when they join, and soon after each change. Copied; at
 * most GOSSIP_SHARED_MAX. */
void membership_share(struct membership *m, const uint8_t *bytes, size_t len);

/* Sends up to GOSSIP_SHARED_MAX bytes once to some other SteelLB speakers, for state that would be
 * lost when this process exits. Call it before membership_leave. */
void membership_hand_on(struct membership *m, const uint8_t *bytes, size_t len);

/* The same for one speaker of ours, in one datagram: at most GOSSIP_NOTE_MAX. */
void membership_note(struct membership *m, const char *node, const uint8_t *bytes, size_t len);

/* Tells whether a needless failover would spare our connections, for `min_timeout_ns`. */
void membership_set_forwarding(struct membership *m, bool is_active);
/* The others wait for our next process about as long as gossip does. */
void membership_announce_restart(struct membership *m);

/* Tells every member that we leave. Calls `left` when that is sent, at most a second later. */
void membership_leave(struct membership *m, void (*left)(void *arg), void *arg);

/* --- for `steellb status`, metrics and tests --- */

struct membership_peer {
    const char *node;
    struct gossip_addr addr;
    enum peer_state state;
    bool alive, fast;          /* fast: exchanges heartbeats with us */
    bool is_kept_out;          /* not alive: it is back after a failure, but not for long enough */
    const char *fast_obstacle; /* roster_obstacle_at */
    int64_t last_heartbeat_age_ns; /* -1: none */
    int64_t timeout_ns;            /* if `fast`: we miss it after that long a silence */
};
/* Why fast detection is not in effect, a constant; NULL: it is. */
const char *membership_fast_obstacle(const struct membership *m);
/* With fast detection, the others miss this node after that long a silence. */
int64_t membership_timeout_ns(const struct membership *m);
bool membership_has_fast(const struct membership *m); /* it is switched on */

typedef void (*membership_peer_fn)(const struct membership_peer *p, void *arg);
void membership_each(const struct membership *m, membership_peer_fn fn, void *arg);

/* The other speakers of membership_set_peers at whose address gossip has no live member. */
typedef void (*membership_missing_fn)(void *arg, struct gossip_addr addr, bool has_left);
void membership_each_missing(const struct membership *m, membership_missing_fn fn, void *arg);
/* One of them that has not left, and whose MAC addresses are unknown. IP_NONE: none. */
struct gossip_addr membership_unmet(const struct membership *m);
size_t membership_peer_count(const struct membership *m); /* of membership_set_peers */

/* Known reasons why gossip does not reach a node. */
bool membership_lacks_carrier(const struct membership *m); /* on the link of the gossip */
bool membership_hears_other_key(const struct membership *m);
bool membership_is_blocked(const struct membership *m); /* see gossip_session_is_blocked */

/* Discarded packets by protocol ("gossip", "heartbeat") and reason. */
typedef void (*membership_drop_fn)(void *arg, const char *protocol, const char *reason,
                                   uint64_t count);
void membership_each_drop(const struct membership *m, membership_drop_fn fn, void *arg);
