/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The real conntrack, in a network namespace of the test's own. It forwards each packet back to the
 * test, and drops invalid ones, as a node with kube-proxy does. Without root, this needs a user
 * namespace. If the system allows neither, the tests are skipped.
 */
#pragma once

#include "conntrack/handoff_kernel.h"
#include "conntrack/tcp_entry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define LAB_OWNER "lab"
#define LAB_LINK "node"

enum { FIN = 1, SYN = 2, RST = 4, ACK = 16, OUT_OF_WINDOW = 256 };
enum { CLIENT_SCALE = 7, POD_SCALE = 9 };

struct conntrack_lab {
    struct mnl_socket *nl;
    enum ip_family family;
    struct flow_end client, service, pod;
    struct flow_end source;          /* the client, as the entry node has masqueraded it */
    struct flow_end remapped;        /* the same IP with another port */
    struct flow_end stranger;        /* the client, as another node has masqueraded it */
    struct handoff_flow flow, reply; /* of lab_step */
    uint8_t tag;                     /* likewise */
    int error;                       /* of the last request */
    int adoption_error;              /* at the end of its reply */

    /* These three are imitated, in the netlink socket. */
    bool is_offloaded, has_zone;           /* each entry that is read */
    int (*before)(uint16_t type, int nth); /* each request. It may return an errno. */
};

extern struct conntrack_lab lab;

/* Each test runs once for each family, and calls lab_begin first. */
#define TEST(name)                                                                                 \
    {#name "_v4", name, NULL, NULL, NULL},                                                         \
    {                                                                                              \
        #name "_v6", name, NULL, NULL, &lab                                                        \
    }
void lab_begin(void **state);
void lab_flush(void); /* conntrack */

struct flow_end lab_end(enum ip_family family, uint8_t host, uint16_t port);
struct handoff_flow lab_flow(enum ip_family family, uint16_t number); /* 0 is `lab.flow` */

/* The types of requests. CHANGE also creates an entry. */
enum { GET = 0x101, CHANGE = 0x100, DELETE = 0x102, TRANSACTION = 0x10 };
/* Sets `before` for the next step, and counts the requests of each type from 1. */
void lab_intercept(int (*before)(uint16_t type, int nth));

/* A handshake, which the node translates to the second pair of ends. */
void lab_open(struct flow_end from, struct flow_end to, struct flow_end new_from,
              struct flow_end new_to);
/* The client's connection without a handshake. The Pod replies, maybe for another connection. */
void lab_pick_up(struct flow_end new_from, bool does_reply_match);
void lab_open_own(void);      /* the connection, as its Pod's node sees it */
void lab_open_at_entry(void); /* as its entry node does */

/* Each sends a segment. The second one tells whether it has left the node with these ends. */
bool lab_passes(struct flow_end from, struct flow_end to, unsigned flags);
bool lab_translates(struct flow_end from, struct flow_end to, unsigned flags,
                    struct flow_end new_from, struct flow_end new_to);
bool lab_passes_from_node(struct flow_end from, struct flow_end to); /* its own process sends it */
/* Returns the number of segments that have left the node since the last one was sent. */
size_t lab_count_sent(struct flow_end from, struct flow_end to);

struct lab_numbers {
    uint32_t seq, ack;
    uint16_t window;
    uint8_t len; /* of the data */
};
/* Like lab_passes. If the segment has left the node, the ends are those after NAT. */
bool lab_forwards(struct flow_end *from, struct flow_end *to, unsigned flags, struct lab_numbers n);

/* The entry with this original direction, or zeros. */
struct tcp_entry lab_entry(struct flow_end from, struct flow_end to);
size_t lab_count_entries(void);
void lab_mark(struct flow_end from, struct flow_end to, uint32_t mark);
void lab_set_timeout(struct flow_end from, struct flow_end to, uint32_t seconds);

/* Imitates the relay table of LAB_LINK, with an empty set `hold`, and the flow in `served`. */
void lab_add_relay_table(void);
bool lab_has_elements(const char *set);

/* Runs the step as the rules process does, and returns the number of flows in its reply. */
size_t lab_request(struct handoff_request q, struct handoff_flow *ret, size_t max);
/* The same for `lab.flow`. An error of the whole request is HANDOFF_KERNEL. */
enum handoff_result lab_step(enum handoff_step step);
