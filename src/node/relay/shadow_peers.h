/* SPDX-License-Identifier: Apache-2.0 */
/* What shadows.h needs to know about the other nodes, by the hash of their names. */
#pragma once

#include "relay/relay_members.h"
#include "relay/shadow_pod_fsm.h"

struct shadow_peer;

struct shadow_peer_list {
    struct shadow_peer *items;
    size_t count, cap;
};

/* Start with zeros. */
struct shadow_peers {
    struct shadow_peer_list keepers; /* with their epochs */
    struct shadow_peer_list others;  /* without the feature, so they would release nothing */
    struct shadow_peer_list absent;  /* with their enum shadow_health */
};

void shadow_peers_done(struct shadow_peers *p);

/* Calls `changed` for each peer that has begun or ceased to keep shadows, or has a new epoch. */
void shadow_peers_read_keepers(struct shadow_peers *p, const struct relay_links *links,
                               void (*changed)(void *arg, uint64_t peer), void *arg);
bool shadow_peers_is_keeper(const struct shadow_peers *p, uint64_t peer);

/* Returns whether a node has died since the last call. One that shuts down or has lost its speaker
 * counts as dead, because its kernel can answer long after it has lost its conntrack entries. */
bool shadow_peers_read_health(struct shadow_peers *p, const struct peer_states *states,
                              bool is_isolated, const struct relay_links *links, struct mono now);
enum shadow_health shadow_peers_health(const struct shadow_peers *p, uint64_t peer);
