/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Nodes on a simulated LAN, each with its gossip and heartbeat state machines, roster and election.
 * Time jumps from event to event. The same seed gives the same run.
 *
 * Each node has a copy of one folder, with Services and the first address of a pool, and reads it
 * shortly after each edit. A Service keeps its address; a new one gets the first free one. A node's
 * allocations thus depend on its history, and the nodes must exchange them to agree.
 *
 * After each event, every group of connected nodes is checked: no address that one of them has
 * allocated may have two owners, or none, for longer than the bounds below.
 */
#pragma once

#include "gossip/gossip_fsm.h"
#include "heartbeat/detector.h"
#include "membership/roster.h"
#include "plan/holdings_wire.h"

enum { SIM_NODES_MAX = 5, SIM_SERVICES = 6, SIM_ADDRESSES = 16, SIM_NO_ADDRESS = -1 };

#define SIM_HEAL_NS (2 * NS_PER_SEC)  /* after connectivity is restored */
#define SIM_LOSS_NS (60 * NS_PER_SEC) /* until memberlist notices that the others are silent */

struct sim_folder {
    bool has[SIM_SERVICES];
    int first; /* first address of the pool */
};

/* The address of each Service; SIM_NO_ADDRESS if the Service does not exist. */
struct sim_table {
    int address[SIM_SERVICES];
};

struct sim_node {
    struct gossip *g;   /* NULL: no process */
    struct detector *p; /* NULL: no process, or no fast detection */
    struct roster *r;
    char name[8];
    struct gossip_addr addr;
    unsigned group; /* nodes of the same group can reach each other */
    bool carrier;
    bool has_counted;
    struct mono read_at; /* when to read the edited folder; unset: up to date */
    struct sim_folder folder;
    struct sim_table table;
    struct mono since;    /* the age of its holdings counts from here */
    struct mono share_at; /* when to send its holdings to all nodes */
    bool owns[SIM_ADDRESSES];
    uint8_t rank[SIM_ADDRESSES][32];
};

struct delivery;

struct sim {
    struct mono now;
    uint64_t seed, random_state;
    struct gossip_profile profile;
    struct gossip_keyring keys; /* none: nothing is encrypted */
    size_t count;
    bool fast, tcp_blocked;
    struct sim_folder folder;
    struct sim_node nodes[SIM_NODES_MAX];
    struct delivery *deliveries; /* an array, in no order */
    size_t delivery_count, delivery_cap;
    struct mono lost, changed; /* when something was last lost; when anything last changed */
    /* When an address ceased to have exactly one owner in a group, by the group's first node. */
    struct mono wrong[SIM_NODES_MAX][SIM_ADDRESSES];
    int64_t longest_two_ns, longest_none_ns;
    char fault[160]; /* the first fault; "": none */
};

struct sim *sim_new(uint64_t seed, size_t count, bool fast);
void sim_free(struct sim *s);
uint64_t sim_random(struct sim *s, uint64_t below);

void sim_start(struct sim *s, size_t node);
void sim_kill(struct sim *s, size_t node);
void sim_set_group(struct sim *s, size_t node, unsigned group);
void sim_set_carrier(struct sim *s, size_t node, bool carrier);

void sim_toggle_service(struct sim *s, size_t service);
void sim_set_pool(struct sim *s, int first);
/* True if all running processes have allocated the same addresses. */
bool sim_tables_agree(const struct sim *s);

void sim_run(struct sim *s, int64_t ns); /* ends early at a fault */
