/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Caches the nodes with the lowest ranks for each address, whether or not they are eligible. With
 * thousands of nodes, hashing all of them costs more than the rest of a decision. With the cache, a
 * joining node costs one hash per address, and a leaving node none. Up to L2_NODES_LISTED nodes,
 * nothing is cached: the saving does not justify 150 bytes per address.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"
#include "base/mem.h"
#include "model/snapshot.h"

enum { RANKING_TOP = 4 };

struct ranking;

struct ranking *ranking_new(void);
struct ranking *ranking_free(struct ranking *r); /* accepts and returns NULL */
DEFINE_CLEANUP(struct ranking, ranking_free);

/* Switches to the nodes of `cfg`, and keeps a reference to it. Evicts addresses that were not
 * looked up since the last call. */
void ranking_follow(struct ranking *r, struct snapshot *cfg);

/* Indexes in cfg->nodes, lowest rank first; valid until the next call of any function here. Cached
 * nodes may have left, so there may be fewer than RANKING_TOP, but at least one if there is a
 * node. */
const uint32_t *ranking_of(struct ranking *r, struct ip address, size_t *ret_count);
