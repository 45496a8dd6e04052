/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State machines on a simulated network. Time jumps from event to event; datagrams are lost or
 * delayed, streams are delayed. The same seed gives the same run.
 */
#pragma once

#include "gossip/gossip_fsm.h"

enum { SIM_NODES_MAX = 64 };

#define SIM_START (1000 * NS_PER_SEC)

enum sim_state {
    SIM_STOPPED, /* no process: connections are refused */
    SIM_RUNNING,
    SIM_SILENT, /* no power or no network: nothing is sent or received */
};

struct sim_node {
    struct gossip *g; /* NULL when stopped */
    enum sim_state state;
    char name[16];
    struct gossip_addr addr;
    struct gossip_keyring keys; /* owned */
    bool udp_blocked;           /* a firewall drops its datagrams */
    bool tcp_blocked;           /* a firewall drops its streams */
    /* Its events, by the index of the node concerned. */
    bool sees[SIM_NODES_MAX]; /* the last event was a join, not a leave */
    struct mono join_at[SIM_NODES_MAX], leave_at[SIM_NODES_MAX];
    struct mono left_at; /* GOSSIP_TELL_LEFT */
    unsigned told[GOSSIP_TELL_UDP_ONLY + 1];
    size_t joined, expected; /* of the last join */
};

struct delivery;

struct sim {
    struct mono now;
    uint64_t random_state;
    struct gossip_profile profile;
    struct sim_node nodes[SIM_NODES_MAX];
    size_t count;
    unsigned loss_percent;
    int64_t delay_ns;            /* the longest */
    struct delivery *deliveries; /* unsorted */
    size_t delivery_count, delivery_cap;
    uint64_t datagrams;
    bool cut[SIM_NODES_MAX][SIM_NODES_MAX]; /* nothing passes from the first to the second */
};

struct sim *sim_new(uint64_t seed, size_t count);
void sim_free(struct sim *s);
uint64_t sim_random(struct sim *s, uint64_t below);

void sim_start(struct sim *s, size_t node);     /* a new process with the same name */
void sim_stop(struct sim *s, size_t node);      /* SIGKILL */
void sim_join(struct sim *s, size_t node);      /* with the addresses of all nodes */
void sim_set_seeds(struct sim *s, size_t node); /* the same */
void sim_seek(struct sim *s, size_t node);
void sim_leave(struct sim *s, size_t node);

void sim_run(struct sim *s, int64_t ns);

/* Whether the members of every running node are the running nodes. */
bool sim_agrees(const struct sim *s);
/* Runs until they agree. Returns the time, or -1 if it takes longer than `max_ns`. */
int64_t sim_run_until_agreed(struct sim *s, int64_t max_ns);

/* The member `of` as seen by node `by`; name NULL: unknown. */
struct gossip_member sim_view(const struct sim *s, size_t by, size_t of);

void sim_random_bytes(void *arg, void *bytes, size_t len); /* a gossip_random_fn; arg: struct sim */
