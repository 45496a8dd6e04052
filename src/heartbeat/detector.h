/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fast failure detection for clusters of any size. Up to HEARTBEAT_NODES_MAX nodes exchange
 * heartbeats in a full mesh (heartbeat_fsm.h); in larger clusters, only with their neighbours on
 * two rings (ring_fsm.h). Mesh-only releases have no fast detection in large clusters, so rings are
 * used only if all nodes support them. Pure.
 */
#pragma once

#include "heartbeat/heartbeat_contact.h"

struct detector;

struct detector *detector_new(const struct heartbeat_options *options, struct mono now);
struct detector *detector_free(struct detector *d);

/*
 * Sets the other nodes that take part; copies them. Returns NULL, or a constant that says why there
 * is no fast detection. Not all nodes learn of a change at the same time, so after a switch between
 * mesh and ring, heartbeats of the previous kind continue for a while.
 */
const char *detector_set_peers(struct detector *d, struct mono now,
                               const struct heartbeat_peer *peers, size_t count);

void detector_on_packet(struct detector *d, struct mono now, const uint8_t *bytes, size_t len);

/* Call it at detector_deadline, after detector_on_packet for all datagrams that have arrived. */
void detector_tick(struct detector *d, struct mono now);
/* Only sends heartbeats that are due. Call it instead if there may be more datagrams to read: a
 * flood must not keep us from sending. */
void detector_beat(struct detector *d, struct mono now);
struct mono detector_deadline(const struct detector *d); /* unset: there is nothing to do */

/* The next heartbeat to send; false: none. Call it after every function above. */
bool detector_next(struct detector *d, struct heartbeat_datagram *ret);

/* Changes whenever a verdict changes, or we start or stop hearing a node. */
uint64_t detector_version(const struct detector *d);

/* `id`: heartbeat_id of a node's name, which may be ours. False if the node is in, or unknown. */
bool detector_is_out(const struct detector *d, uint64_t id);
bool detector_is_mesh(const struct detector *d); /* every node hears every other */
/* Returns false if nothing is known about the node. */
bool detector_view(const struct detector *d, uint64_t id, struct heartbeat_view *ret);
/* Time of the last heartbeat from any node; unset: none. */
struct mono detector_heard(const struct detector *d);

uint64_t detector_dropped(const struct detector *d, enum heartbeat_drop why);
