/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The peers of one link, and which of them this node asks about unknown connections.
 *
 * A peer is verified while its kernel returns our test packets, with or without a speaker. A peer
 * that falls silent is asked last for a few seconds. Packets that no other node knows are then lost
 * there instead of causing a reset, so its connections survive if it returns.
 */
#pragma once

#include "base/mono.h"
#include "relay/relay_wire.h"

#define RELAY_ROUND_NS NS_PER_SEC /* between tests */

struct relay_peer {
    struct relay_host host;
    char node[RELAY_NAME_SIZE]; /* "": no hello since our start, or our new address */
    bool is_verified;
    bool is_dead;      /* according to the membership, which notices it before the tests do */
    int64_t silent_ns; /* how long its tests have failed */
};

/* If no peer returns its tests, either they have failed or this node is cut off. */
enum relay_contact {
    RELAY_HEARS_PEERS,
    RELAY_HEARS_NOTHING, /* the peers stay verified, so that nothing is reset on our return */
    RELAY_HEARS_CLIENTS,
};

/* Start with zeros. */
struct relay_fsm {
    struct relay_peer peers[RELAY_PEERS_MAX];
    size_t count;
    struct mono tested;     /* the last round */
    struct mono hold_until; /* a node with connections may be missing from the verified peers */
    enum relay_contact contact;
    uint64_t arrivals; /* at the last round */
};

/* Returns whether the peer is new. */
bool relay_fsm_on_hello(struct relay_fsm *f, struct mono now, const struct relay_hello *h);
/* Takes the kernel's test results, which were read at `now`, just before new tests were sent. The
 * first call adopts the peers of the previous speaker. */
void relay_fsm_on_round(struct relay_fsm *f, struct mono now, const struct relay_echo *echoes,
                        size_t count);
/* Call it after each round, with a counter of the packets from clients. */
void relay_fsm_on_arrivals(struct relay_fsm *f, uint64_t arrivals);
struct relay_peer *relay_fsm_find(struct relay_fsm *f, const char *node); /* or NULL */

void relay_fsm_order(const struct relay_fsm *f, struct relay_order *ret);
bool relay_order_eq(const struct relay_order *a, const struct relay_order *b);
/* How long new rules drop the TCP packets that no node knows, so that the client repeats them. */
uint32_t relay_fsm_hold_ms(const struct relay_fsm *f, struct mono now);
