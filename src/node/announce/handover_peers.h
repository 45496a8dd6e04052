/* SPDX-License-Identifier: Apache-2.0 */
/* The other speakers, as the handover needs them: who is alive, who has just come back, and the
 * statements that wait to be sent to each. */
#pragma once

#include "announce/handover_fsm.h"
#include "membership/membership.h"

struct handover_peers;

struct handover_peers_options {
    struct event_base *base;
    const char *node;              /* the name of this node; borrowed */
    struct membership *membership; /* NULL: there are no peers, and no messages */
    /* Fills in how far this node has followed the API server. May be NULL. */
    void (*view)(const void *arg, struct handover_view *ret);
    const void *arg;
};

struct handover_peers *handover_peers_new(const struct handover_peers_options *options);
struct handover_peers *handover_peers_free(struct handover_peers *p); /* accepts and returns NULL */

/* Reads the membership, and returns false if nothing has changed. `is_running` says that this node
 * may already announce addresses, so a peer that appears now has been apart from it. */
bool handover_peers_update(struct handover_peers *p, struct mono now, bool is_running);

/* Fills in the context, except for `proxy_wait_ns`. The caller sets `c->now` first. The result is
 * valid until the next update. */
void handover_peers_describe(const struct handover_peers *p, struct handover_context *c);
const char *handover_peers_name(const struct handover_peers *p,
                                uint32_t node); /* NULL: not alive */
/* Returns true, and only once, for a peer that has appeared while this node was running. */
bool handover_peers_take_regained(struct handover_peers *p, uint32_t node);

/* Sends the statement after the current callback, with others in one datagram. No effect for a node
 * that is not alive. */
void handover_peers_send(struct handover_peers *p, uint32_t node,
                         const struct handover_statement *statement);
/* Fills in the sender of a message, and how its view and its side of a partition compare with ours.
 * Returns false if the message is to be ignored, for example because the sender is not alive. */
bool handover_peers_hear(const struct handover_peers *p, const struct handover_header *header,
                         struct handover_heard *ret);
