/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The routes that this node announces, and what each peer has been sent of them (Adj-RIB-Out).
 * Pure: no socket, no clock.
 *
 * A route is a prefix and an offer. An offer has the attributes of the route for each peer that
 * gets it. Equal offers and equal attribute sets are one object, so a route needs only four more
 * bytes for each peer with a session.
 *
 * A change marks the route for those peers whose attributes differ from what they have been sent.
 * The marked routes of a peer are sent in batches of equal attributes, which packs the messages:
 * announcements first, then withdrawals (make before break).
 */
#pragma once

#include "bgp/bgp_update.h"

enum { BGP_PEERS_MAX = 1024 }; /* ids */

struct bgp_rib;

struct bgp_rib *bgp_rib_new(void);
struct bgp_rib *bgp_rib_free(struct bgp_rib *r);
DEFINE_CLEANUP(struct bgp_rib, bgp_rib_free);

/* --- what is announced --- */

/* The attributes for one peer. A peer without a share does not get the route. */
struct bgp_share {
    uint32_t peer; /* id, 0 .. BGP_PEERS_MAX - 1 */
    struct bgp_attrs attrs;
};

struct bgp_offer;

/*
 * Returns a reference to the offer with these shares, which are sorted by peer, without duplicates,
 * and copied. Freeing the RIB frees all offers.
 */
struct bgp_offer *bgp_offer_get(struct bgp_rib *r, const struct bgp_share *shares, size_t count);
struct bgp_offer *bgp_offer_unref(struct bgp_rib *r, struct bgp_offer *o); /* returns NULL */

/* Adds or changes a route; the RIB takes its own reference to the offer. */
void bgp_rib_put(struct bgp_rib *r, struct prefix p, struct bgp_offer *offer);
void bgp_rib_del(struct bgp_rib *r, struct prefix p); /* may be unknown */
size_t bgp_rib_count(const struct bgp_rib *r);        /* of routes */

/* --- what a peer is sent --- */

/* A session began: all routes of these families are to be sent. */
void bgp_rib_peer_up(struct bgp_rib *r, uint32_t peer, const bool family[BGP_FAMILIES]);
/* The session ended. */
void bgp_rib_peer_down(struct bgp_rib *r, uint32_t peer);
/* The peer was removed: its id is free, and its shares are removed from all offers. */
void bgp_rib_peer_forget(struct bgp_rib *r, uint32_t peer);

/* Sends all routes of a family again, after a route refresh or with another next hop. */
void bgp_rib_peer_again(struct bgp_rib *r, uint32_t peer, enum bgp_family family);
/* Whether there is a next hop for the family. Without one, its routes are withdrawn and withheld.
 * Once there is one again, all routes are sent: it may be another. Initially true; kept between
 * sessions, until the peer is forgotten. */
void bgp_rib_peer_allow(struct bgp_rib *r, uint32_t peer, enum bgp_family family, bool allowed);

/* Whether anything is to be sent. Constant time. */
bool bgp_rib_peer_pending(const struct bgp_rib *r, uint32_t peer);

/*
 * Writes the next UPDATE for the peer and regards it as sent. Returns its length; 0: none is left.
 * `path` has a next hop for every family of the session that bgp_rib_peer_allow allows. `max` is
 * the size of `bytes`, at least BGP_MESSAGE_MAX. A route whose attributes do not fit into a message
 * is skipped and counted; if the peer has it with other attributes, it is withdrawn (RFC 8654
 * section 5).
 */
size_t bgp_rib_peer_next(struct bgp_rib *r, uint32_t peer, const struct bgp_path *path,
                         uint8_t *bytes, size_t max);

/* --- queries --- */

struct bgp_rib_peer_counts {
    size_t wanted;     /* routes for the peer, of families of its session */
    size_t sent;       /* routes that the peer has */
    uint64_t too_long; /* times that a route was skipped because its attributes do not fit */
};

struct bgp_rib_peer_counts bgp_rib_peer_counts(const struct bgp_rib *r, uint32_t peer);

enum bgp_route_state {
    BGP_ROUTE_ABSENT,      /* no such route, or no share for that peer */
    BGP_ROUTE_NO_SESSION,  /* the peer is not up */
    BGP_ROUTE_NO_FAMILY,   /* the session does not carry the family */
    BGP_ROUTE_NO_NEXT_HOP, /* withheld: see bgp_rib_peer_allow */
    BGP_ROUTE_TOO_LONG,    /* the attributes do not fit into a message */
    BGP_ROUTE_PENDING,     /* to be sent */
    BGP_ROUTE_SENT,
};

/* *ret_attrs borrows the attributes; NULL: the peer has no share. ret_attrs may be NULL. */
enum bgp_route_state bgp_rib_peer_route(const struct bgp_rib *r, uint32_t peer, struct prefix p,
                                        const struct bgp_attrs **ret_attrs);

typedef void (*bgp_rib_fn)(void *arg, struct prefix p);
void bgp_rib_each(const struct bgp_rib *r, bgp_rib_fn fn, void *arg); /* in any order */
