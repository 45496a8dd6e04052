/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Three nodes for test_every_order.c. Each runs the whole module `relay`, and the conntrack steps
 * of the rules process. Everything around them is a model:
 *
 *   model_conntrack.c  conntrack
 *   model_traffic.c    the sockets, kube-proxy, and what the relay table does with a packet
 *   model_speakers.c   the clock, the membership, gossip and the pipes to the rules process
 */
#pragma once

#include "model_conntrack.h"

#include "relay/handoff_note_wire.h"
#include "relay/relay.h"

/* The first connection enters through ENTRY, and the Pod runs on HOME. */
enum { ENTRY, HOME, THIRD, NODES };
enum { CLIENT, STRANGER, CLIENTS };
enum { POD_SOCKETS = 12 };

#define NODE_IP(n) (0xc6120001u + (uint32_t)(n))
#define CLIENT_END(c) ((struct model_end){0xcb007101u + (uint32_t)(c), 5000})
#define SERVICE_END ((struct model_end){0xc61200c8u, 80})
#define POD_IP 0xc6336402u

/* The last one has no forwarding either, and its traffic stays on ENTRY. */
enum model_product { WITH_DEFAULTS, WITHOUT_PROTECTION, WITHOUT_FORWARDING, WITHOUT_MOVES };
enum model_speaker { RUNS, HAS_LEFT, IS_KILLED };

struct model_socket {
    enum { UNUSED, CONNECTING, OPEN, FINISHED } state;
    struct model_tuple ends;
    unsigned connection, sent, acknowledged, received;
    bool has_sent_fin, has_received_fin;
};

/* What a power loss erases. The times are in milliseconds. */
struct model_kernel {
    struct model_conntrack conntrack;
    bool has_table, has_moved, has_left_entries;
    struct relay_order peers;
    int64_t hold_until, frozen_until, echoed[NODES], guess_until[NODES];
    uint64_t arrivals, searches, results;
    bool is_used[NODES];
    struct model_flow {
        bool is_learned[NODES], is_closing;
        int64_t opened, doubted;
    } flows[CLIENTS];
};

struct model_node {
    struct model_kernel kernel;
    enum model_speaker speaker;
    struct relay *relay;            /* NULL without a process, or without forwarding */
    bool is_cut, is_paused, is_off; /* the last two imply the first one */
    bool is_deleted;
};

extern struct model_world {
    enum model_product product;
    int64_t now_ms;
    struct model_node nodes[NODES];
    int gate;                /* the node that gets the clients' packets */
    bool has_broken_path;    /* between ENTRY and HOME, for tests and forwarded packets */
    bool has_blocked_gossip; /* of ENTRY */

    /* These concern the messages about connections. */
    bool loses_messages;
    bool (*delays)(const struct handoff_note *note); /* or NULL */
    size_t delayed;

    struct model_socket clients[CLIENTS], pod[POD_SOCKETS];
    uint32_t pod_port;     /* the Pod's successor has another one */
    uint32_t source_ports; /* that masquerading has used */
    unsigned connections;
    int last_entry;  /* the node that has received the first SYN of the client's last connection */
    bool reconnects; /* as soon as the connection has finished */
    bool has_reset, has_leak;
    bool has_lost_reset;
    int64_t closed_ms, reset_ms; /* by the client */
    int64_t written_ms;          /* by either side */
    int64_t captured_ms;         /* when an entry first took the segment of a later connection */
    bool spins;                  /* the speakers do not come to rest */
    bool traces;
} world;

/* model_traffic.c */
bool traffic_passes(int from, int to); /* on the clients' link */
void traffic_connect(int client);
struct model_socket *traffic_pod_socket(int client); /* or NULL */
/* The first two accept NULL, and ignore a socket that cannot do that. */
void traffic_write(struct model_socket *s);
void traffic_close(struct model_socket *s);
void traffic_reset(struct model_socket *s, bool is_lost);
void traffic_retransmit(void);
bool traffic_is_pending(void); /* an application still waits for something of the last connection */

/* model_speakers.c */
void speaker_start(int n);
void speaker_kill(int n);
void speaker_terminate(int n, bool may_shut_down);
void speakers_notice(void); /* the membership and the traffic follow the state of the nodes */
void speakers_move_traffic(int to);
void speakers_run(int64_t ms);
void speakers_end(void);
