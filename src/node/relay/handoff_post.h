/* SPDX-License-Identifier: Apache-2.0 */
/* Sends lists of connections to other speakers, and to the rules process. */
#pragma once

#include "relay/handoff_note_wire.h"
#include "relay/relay_members.h"
#include "rules/rules_process.h"

struct handoff_outbox;

/* Set the first two members, and leave the rest zero. */
struct handoff_post {
    const struct relay_options *options;
    const struct relay_links *links;

    struct handoff_outbox *outboxes;
    size_t count, cap;
};

void handoff_post_done(struct handoff_post *p);

/* Returns the hash by which messages name a node. */
uint64_t handoff_id_of(const char *node);
const struct known_node *handoff_node_with(const struct membership *m, uint64_t id); /* or NULL */

/* Adds the connection to a message, which leaves when it is full or at the next flush. */
void handoff_post_send(struct handoff_post *p, uint64_t peer, enum handoff_kind kind,
                       const struct handoff_flow *f);
void handoff_post_flush(struct handoff_post *p);

/* Sends a request to the rules process like rules_channel_ask, after adding the names of the
 * links. */
void handoff_post_ask(const struct handoff_post *p, struct handoff_request *q, rules_reply_fn fn,
                      void *arg);
