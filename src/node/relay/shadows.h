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
    enum handoff_result obstacle;        /* HANDOFF_OK, or why no connection is protected */
    size_t connections[HANDOFF_RESULTS]; /* of this entry node. HANDOFF_OK: they are protected */
    size_t kept;                         /* for other nodes */
    uint64_t adopted, failed, given_back;
};

/* `checks` has its first three members. The objects are borrowed. Returns NULL if the feature is
 * off. `hurry` asks for a round. */
struct shadows *shadows_new(const struct handoff_checks *checks, struct relay_members *members,
                            void (*hurry)(void *arg), void *arg);

/* All of these accept NULL. */
struct shadows *shadows_free(struct shadows *s);
void shadows_on_link(struct shadows *s, const struct relay_link *l); /* its round has ended */
void shadows_on_round(struct shadows *s);                            /* that of all links */
/* It can block for a moment, so that the tables hold packets before this node attracts them. */
void shadows_on_members(struct shadows *s);
void shadows_on_interfaces(struct shadows *s); /* it can block, too */
void shadows_heard(struct shadows *s, const struct handoff_note *note, const char *from);
/* This node seems to shut down, so the Pod's `node` should adopt the connection. Call it until the
 * result is HANDOFF_KNOWN. With HANDOFF_OK and HANDOFF_UNCONFIRMED, that is still to come. */
enum handoff_result shadows_leave(struct shadows *s, const struct handoff_flow *f,
                                  const char *node);

struct shadows_report shadows_report(const struct shadows *s);
