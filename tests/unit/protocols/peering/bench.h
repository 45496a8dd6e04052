/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The peering of a node with the real engines of BGP, BFD and router advertisements. Clock,
 * interfaces and sockets are simulated. Behind every address that the node dials there is a router
 * with the AS that the node expects: it accepts the session, and answers BFD.
 *
 * A returned string is valid until the next call that returns one.
 */
#pragma once

#include "../../system/net/fake_clock.h"
#include "../../system/net/fake_interfaces.h"
#include "../../system/net/fake_tcp.h"
#include "../bfd/fake_bfd_socket.h"
#include "base/text.h"
#include "fake_ra_socket.h"
#include "peering/peering.h"

enum { BENCH_BFD_MAX = 64 };

struct bench {
    struct event_base *base;
    struct peering *peering;
    void (*holder_changed)(void *arg, void *holder);
    void *arg;
    struct text told, heard, shown;
    uint32_t sessions[BENCH_BFD_MAX]; /* discriminators of BFD, in the order of their appearance */
    size_t session_count;
    unsigned ceases; /* NOTIFICATIONs "cease" that routers got */
    uint16_t hold_s; /* that routers offer; 0: the session needs no KEEPALIVEs */
    bool has_ended;  /* the loop was told to end */
    bool deaf;       /* the routers do not answer BFD */
    bool clings;     /* the routers do not close connections that the node has closed */
};

/* The options without `base` and `event`. */
void bench_begin(struct bench *b, const struct peering_options *options);
void bench_end(struct bench *b); /* also removes the interfaces; the peering may be gone */
/* Replaces the peering with a new one on the same node. */
void bench_restart(struct bench *b, const struct peering_options *options);

void bench_run(struct bench *b); /* runs the loop until nothing is due */
void bench_pass(struct bench *b, int64_t ms);

/* --- texts; each event and message is returned once --- */

/* Sessions that began and ended: "a up; b down: hold timer expired". */
const char *bench_told(struct bench *b);
/* UPDATEs that routers got, by address, with the numbers of routes announced and withdrawn:
 * "198.18.0.2 +2; 198.18.0.2 -1". Also the end of the initial routes, "198.18.0.2 end", and of a
 * BFD session, "198.18.0.2 admin down". */
const char *bench_heard(struct bench *b);
/* The peers, and why those without a session have none: "a, b: the interface is down". */
const char *bench_peers(struct bench *b);
/* The BFD session of a peer: "#2 198.18.0.2 dev 2 300000/300000 x3 ttl 254", "" without one. A new
 * session has a new number. */
const char *bench_bfd(struct bench *b, const char *peer);
/* How a peer that was dialled is configured: address or interface, AS numbers, time to live, hold
 * and keepalive time, families, router ID: "198.18.0.2:1179%red 64512/64520>64500 ttl 255>=254 3/1
 * connect 5 v4 v6 8950 id 192.0.2.1 from 198.18.0.1 graceful 120 password secret". */
const char *bench_options(struct bench *b, const char *peer);
/* The routes with what each peer gets, one prefix a line: "10.20.30.1/32 a lp=100 1:2, b pp=2". */
const char *bench_routes(struct bench *b);

/* The view of a peer; its texts are valid until the peering changes. */
struct peering_peer_view bench_view(struct bench *b, const char *peer);
/* The connection of a peer. Fails the test if there is none. */
const struct fake_conn *bench_conn(struct bench *b, const char *peer);
