/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets a TCP connection survive the death of its entry node.
 *
 * The entry node tells the node of the Pod who the client is. That record is a shadow. When the
 * entry node is declared dead, the Pod's node adopts the connection, as in a hand-off.
 *
 *     entry node                                  the Pod's node
 *     looks the connection up  -- SHADOW -->      tags its conntrack entry
 *                              <-- a token --
 *     looks it up again        -- the token -->   confirms the shadow
 *                              <-- OK --
 *
 * The second lookup proves that the tagged entry belongs to this client, however late any message
 * is. A shadow counts only while that entry is open, so no message has to end it.
 *
 * The verdict may be wrong. Both paths then work until the entry node sends the shadow again,
 * learns of the adoption, and claims the connection:
 *
 *                              <-- KNOWN --
 *     makes its entry liberal  -- a claim -->     waits until the entry node has been back a while
 *                              <-- a token --
 *     does that again          -- the token -->   restores its own entry, with the tag
 *                              <-- RETURNED --
 *
 * Meanwhile, each node can miss a FIN, so every message says which ones its sender has seen. For a
 * connection that has ended, the reply is CLOSED, and the entry node deletes its entry.
 *
 * Both state machines begin with their table of transitions. relay_verdict.h judges the peers.
 */
#pragma once

#include "relay/handoff_checks.h"
#include "relay/handoff_note_wire.h"

struct shadows;

struct shadows_report {
    enum handoff_result obstacle; /* HANDOFF_OK, or why no connection is protected */
    /* The connections of this entry node, by result. Those with HANDOFF_OK are protected. */
    size_t connections[HANDOFF_RESULTS];
    size_t kept; /* the shadows that it keeps for other nodes */
    uint64_t adopted, failed, given_back;
};

/* Returns NULL if the feature is off. It copies `checks`, in which only the first three members are
 * set, and borrows the objects. `hurry` asks for a round. */
struct shadows *shadows_new(const struct handoff_checks *checks, struct relay_members *members,
                            void (*hurry)(void *arg), void *arg);

/* All of these accept NULL. */
struct shadows *shadows_free(struct shadows *s);
/* Call it when the round of one link has ended. */
void shadows_on_link(struct shadows *s, const struct relay_link *l);
/* Call it when the rounds of all links have ended. */
void shadows_on_round(struct shadows *s);
/* Starts the adoption if a peer has died. It can block for a moment, so that the tables hold
 * packets before this node attracts them. */
void shadows_on_members(struct shadows *s);
void shadows_on_interfaces(struct shadows *s); /* it can block, too */
void shadows_heard(struct shadows *s, const struct handoff_note *note, const char *from);
/* Asks the Pod's `node` to adopt the connection, because this node seems to shut down. Call it
 * until the result is HANDOFF_KNOWN. HANDOFF_OK and HANDOFF_UNCONFIRMED mean that the adoption is
 * still to come. */
enum handoff_result shadows_leave(struct shadows *s, const struct handoff_flow *f,
                                  const char *node);

struct shadows_report shadows_report(const struct shadows *s);
