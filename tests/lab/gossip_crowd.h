/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs thousands of gossip state machines on a simulated network (sim_net.h), and measures how fast
 * events propagate. Packets use the real codecs.
 *
 * A cluster is made by crowd_new, and crowd_start. Each scene then begins and ends with a cluster
 * whose nodes agree; if they do not within the time given to the scene, a time is -1.
 */
#pragma once

#include "gossip/gossip_fsm.h"
#include "sim_net.h"

struct crowd;

struct crowd_options {
    size_t nodes; /* one more joins in crowd_join */
    uint64_t seed;
    int64_t delay_ns, jitter_ns; /* see sim_net.h */
    unsigned loss_ppm;
    bool encrypt, compress;
    size_t meta_len;  /* bytes of metadata of each node */
    size_t contacts;  /* addresses that a node is given, chosen at random; 0: those of all nodes */
    int64_t start_ns; /* period within which all processes start */
};

struct crowd *crowd_new(const struct crowd_options *options);
struct crowd *crowd_free(struct crowd *c);
DEFINE_CLEANUP(struct crowd, crowd_free);

/* From an event until the first node knows of it, half of them, 99 of 100, and all. */
struct crowd_times {
    int64_t first_ns, half_ns, most_ns, all_ns;
};

/* Starts all nodes. Returns the time until each knows all. */
int64_t crowd_start(struct crowd *c, int64_t max_ns);
/* A new node starts. */
struct crowd_times crowd_join(struct crowd *c, int64_t max_ns);
/* A node loses its power. */
struct crowd_times crowd_death(struct crowd *c, int64_t max_ns);
/* A node sends a leave message, and exits when its state machine reports the leave complete. */
struct crowd_times crowd_leave(struct crowd *c, int64_t max_ns);
/* Half of the nodes cannot reach the others for `apart_ns`. Returns the time from the end of that
 * until each node knows all. */
int64_t crowd_partition(struct crowd *c, int64_t apart_ns, int64_t max_ns);

/* Returns the time until each node knows all, after the events of other scenes. */
int64_t crowd_agree(struct crowd *c, int64_t max_ns);

struct crowd_stalls {
    int64_t ns;       /* length of a stall */
    int64_t every_ns; /* on average, for each node */
};

/* Advances time; `stalls` may be NULL. Returns how often a running node was declared dead. */
uint64_t crowd_pass(struct crowd *c, int64_t ns, const struct crowd_stalls *stalls);

/* --- traffic --- */

struct crowd_cost {
    struct sim_traffic mean, most; /* per node; `most` has the maximum of each field */
};

/* Traffic sent by the running nodes since the last call. */
struct crowd_cost crowd_take_cost(struct crowd *c);
/* Datagrams and frames that a node could not read, or had no room for. */
uint64_t crowd_dropped(const struct crowd *c);
