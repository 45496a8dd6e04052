/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One BGP session for two processes of a host, since a router takes only one from each address.
 *
 * The lender (peering_lender.c), which has few routes, tells the session owner (peering_owner.c)
 * its peers and their routes. The session owner announces them with its own. The lender has a
 * session itself whenever no session owner has that peer, or that one gets none: see share_fsm.h.
 *
 * BFD goes with the session. A session owner whose peer has none uses the parameters of the lender.
 *
 * Neither dials while the other has the session, even if their settings differ: with graceful
 * restart, a router ends a session for any new connection from its address (RFC 4724, 4.2).
 *
 * Both send their state when it changes, and every second. The state of a process that is silent
 * for five seconds does not count.
 */
#pragma once

#include <event2/event.h>
#include <event2/event_struct.h>

#include "base/log.h"
#include "base/timer.h"
#include "net/listener.h"
#include "peering/share_fsm.h"

#define SHARE_SOCKET "steellb/bgp" /* an abstract name */
#define SHARE_TICK_NS (250 * NS_PER_MS)

struct peering;
struct peering_peer;

/* A connection between the two (share_link.c). Starts zeroed, which is closed. */
struct share_link {
    bool is_open, is_trusted;
    bool proves; /* the next message shows our privileges: net/local_socket.h */
    struct event readable;
    struct arena *arena; /* owned: `heard`; NULL before the first message */
    struct share_message heard;
    struct mono heard_at, sent_at;
    uint8_t *sent; /* the last message; owned */
    size_t sent_len;
};

/* The role takes a turn whenever there is something to read. */
void share_link_open(struct share_link *l, struct peering *peering, int fd_take);
void share_link_close(struct share_link *l); /* may be closed */
/* Reads what has arrived. 0, also if it is closed; or -errno, and it closes the link. -EACCES: the
 * sender is not trusted. */
int share_link_read(struct share_link *l, struct mono now);
/* The last message; an empty one if there is none or it is too old. */
struct share_message share_link_heard(const struct share_link *l, struct mono now);
/* Sends it if it is new or due. If it is too long, sends an empty one and returns false. */
bool share_link_send(struct share_link *l, const struct share_message *m, struct mono now);

/* The fields of struct share_session, and the stance if nothing else matters. */
uint64_t share_id(const struct peering_peer *p);
uint64_t share_settings(const struct peering_peer *p);
enum share_stance share_stance_of(const struct peering *peering, const struct peering_peer *p);

/* Logs once that the two processes have the peer with other settings. */
void share_note_differs(struct peering_peer *p, bool differs);

enum { SHARE_LINKS = 8 };

struct share {
    struct share_link links[SHARE_LINKS];   /* a lender uses the first */
    struct timer turn;                      /* at every tick, and after changes */
    void (*place)(struct peering *peering); /* that of the role */
    struct listener accept;                 /* of a session owner */
    bool is_listening, has_warned, has_ended;
    struct log_limit refusals;
    struct mono connects_at; /* a lender that has lost its connection */
    /* A new session owner does not dial while a lender may yet connect. */
    struct mono expects_until;
};

/* Each role has these. `place` sets peering_peer.deferred, before the engines are told; `turn`
 * reads, calls peering_peers_tell, and sends. */
void lender_place(struct peering *peering);
void lender_turn(void *arg);
void session_owner_place(struct peering *peering);
void session_owner_turn(void *arg);

/* --- share_link.c --- */

void share_note(struct peering *peering);     /* sessions or routes have changed */
void share_schedule(struct peering *peering); /* the next turn, after SHARE_TICK_NS */
bool share_is_holder(const struct peering *peering,
                     const void *holder); /* it stands for a lender */
void share_stop(struct peering *peering); /* no more turns; the other process notices nothing yet */
void share_end(struct peering *peering);  /* closes all sockets for good; may be repeated */
