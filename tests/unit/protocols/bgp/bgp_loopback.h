/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The engine against a router over loopback. The test plays the router, and reads and writes its
 * messages as bytes. The loop of the engine runs while the test waits; a wait fails after
 * PATIENCE_NS on the fake clock.
 */
#pragma once

#include "bgp/bgp.h"

enum { OUR_AS = 64512, THEIR_AS = 64513, IN_MAX = 1 << 20, EVENTS_MAX = 256 };
#define PATIENCE_NS (20 * NS_PER_SEC)
#define QUIET_NS (200 * NS_PER_MS) /* without a message: none is expected */

/* One connection as the router sees it. */
struct router {
    int listener, fd;
    uint8_t *in;
    size_t len;
    bool ended;
};

struct event_seen {
    enum bgp_event event;
    char peer[32], text[128];
};

struct fixture {
    struct event_base *base;
    struct bgp *bgp;
    struct event_seen events[EVENTS_MAX];
    size_t event_count;
    int done;
};

/* --- the engine's side --- */

struct fixture *engine_new(uint16_t listen_port);
void engine_free(struct fixture *f);
/* Runs the loop, and waits up to 1 ms for input on `fd`, which may be -1. */
void engine_turn(struct fixture *f, int fd);
/* Lets `ns` pass faster than real time. Use it to show that something does not happen. */
void engine_idle(struct fixture *f, int64_t ns);
bool engine_wait(struct fixture *f, const char *name, enum bgp_state state);
struct bgp_peer_view engine_view(struct fixture *f, const char *name);
/* How often the engine reported the event for the peer. */
size_t engine_seen(const struct fixture *f, enum bgp_event event, const char *peer);
/* Announces `count` routes to single addresses, beginning at `first`, to the peer with id 0. */
void engine_put(struct fixture *f, uint32_t first, size_t count);
/* A peer at 127.0.0.1, with IPv4 only. */
struct bgp_peer_options peer_of(const char *name, uint16_t port);

/* Runs the loop until the condition holds, and fails if that takes QUIET_NS. */
#define ENGINE_EXPECT_SOON(f, condition)                                                           \
    for (const struct mono since = mono_now(); !(condition); engine_turn(f, -1)) {                 \
        if (mono_sub(mono_now(), since) >= QUIET_NS)                                               \
            fail_msg("not in time: %s", #condition);                                               \
    }

/* --- the router's side --- */

struct message {
    struct bgp_header header;
    uint8_t body[BGP_MESSAGE_MAX];
};

extern const struct bgp_capabilities v4_caps, graceful_caps;

uint16_t router_free_port(void);
struct router router_new(uint16_t *ret_port);
/* A router that does not listen: it connects itself. */
struct router router_dialling(void);
void router_free(struct router *r);
/* Accepts a connection from the engine, and closes the earlier one. */
void router_accept(struct fixture *f, struct router *r);
/* Connects to the engine from the address `source`. */
int router_connect(uint32_t source, uint16_t port);
void router_send(const struct router *r, const void *bytes, size_t len);
/* The router's OPEN, followed by a KEEPALIVE. */
struct wr router_open(uint8_t bytes[BGP_MESSAGE_MAX], struct bgp_capabilities caps);
void router_read(struct router *r);
/* Waits for the next message; false at the end of the connection. */
bool router_take(struct fixture *f, struct router *r, struct message *ret);
/* The next message, which must have that type; KEEPALIVEs are skipped. */
bool router_expect(struct fixture *f, struct router *r, enum bgp_type type, struct message *ret);
bool router_expect_error(struct fixture *f, struct router *r, uint8_t code, uint8_t subcode);
bool router_quiet(struct fixture *f, struct router *r);
void router_establish(struct fixture *f, struct router *r, const char *name,
                      struct bgp_capabilities caps);
/* The same, but the router connects. */
void router_establish_from(struct fixture *f, struct router *r, const char *name, uint32_t source,
                           uint16_t port);
/* A new router as the only peer, with an established session; sets the port in `p`. */
struct router router_with_session(struct fixture *f, struct bgp_peer_options *p,
                                  struct bgp_capabilities caps);
/* The same with a router that does not read: the socket buffers are full, and further routes wait
 * in the RIB. */
struct router router_slow(struct fixture *f, struct bgp_peer_options *p, size_t routes);
/* The contents of an UPDATE, which must be valid. */
struct bgp_update_sum router_update(const struct message *m);
