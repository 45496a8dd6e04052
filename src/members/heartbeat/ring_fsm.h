/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of fast failure detection in large clusters: traffic and state per node do not
 * depend on the cluster size. Pure: takes datagrams and the time, returns heartbeats and verdicts.
 *
 * All nodes are placed on two rings, each ordered by a different hash of their names. Neighbours
 * send each other a heartbeat at each interval, so four nodes watch each node. A heartbeat lists
 * the watchers of its sender. A watcher that receives none for `count` intervals tells the other
 * three. A node is out when all its watchers miss it; one interval later, when more than half do,
 * and at least two. Those that are out themselves do not count. A watcher that has lost most of
 * its own neighbours is isolated (health/health_fsm.h), and does not vote.
 *
 * A verdict passes from neighbour to neighbour at once, as part of a heartbeat: with four
 * neighbours each, 5000 nodes have it after about ten steps. It has a stamp, the clock value in the
 * last heartbeat from the node concerned; the highest stamp wins, so nodes that hear each other
 * agree. A node is back when a neighbour has heard it without a gap for 3 s, or longer after
 * repeated outages. A verdict of "out" is valid for 15 s, and renewed as long as most watchers miss
 * the node, so that no lost message keeps a node out. With --fast-detect=auto a node is back after
 * 0.3 s: only its neighbours know that it returns, so it serves nothing while it is out.
 *
 * If more than half of all nodes are out, the network is the cause: then no verdict counts, and
 * gossip decides which nodes are alive.
 */
#pragma once

#include "heartbeat/ring_wire.h"

struct ring;

struct ring *ring_new(const struct heartbeat_options *options, struct mono now);
struct ring *ring_free(struct ring *r);

/*
 * Sets all other nodes; only the neighbours are copied. Former neighbours get heartbeats for ten
 * more seconds, until all others know of the change. With `count` 0 we say goodbye to all.
 */
void ring_set_peers(struct ring *r, struct mono now, const struct heartbeat_peer *peers,
                    size_t count);
/* Discards a verdict that the node is out. */
void ring_forget_out(struct ring *r, uint64_t id);

/* These work like their counterparts in heartbeat_fsm.h. */
void ring_on_packet(struct ring *r, struct mono now, const uint8_t *bytes, size_t len);
bool ring_on_answer(struct ring *r, struct mono now, const struct heartbeat_question *answer);
void ring_on_kernel(struct ring *r, struct mono now, uint64_t id);
void ring_name_interval(struct ring *r, int64_t interval_ns);
const struct self_health *ring_self(const struct ring *r);
bool ring_is_blocked(const struct ring *r);
bool ring_is_calm(const struct ring *r);
void ring_tick(struct ring *r, struct mono now);
void ring_beat(struct ring *r, struct mono now);
struct mono ring_deadline(const struct ring *r);
bool ring_next(struct ring *r, struct heartbeat_datagram *ret);
uint64_t ring_version(const struct ring *r);
bool ring_is_out(const struct ring *r, uint64_t id);
uint64_t ring_dropped(const struct ring *r, enum heartbeat_drop why);

/* Only the verdict is known for a node that is not a neighbour. False if nothing is known. */
bool ring_view(const struct ring *r, uint64_t id, struct heartbeat_view *ret);
/* Time of the last heartbeat from any node; unset: none. */
struct mono ring_heard(const struct ring *r);
/* Whether the node gets our heartbeats. */
bool ring_sends_to(const struct ring *r, uint64_t id);
/* Whether it has neighbours, current or former. */
bool ring_has_contacts(const struct ring *r);
