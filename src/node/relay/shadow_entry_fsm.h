/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The entry node's side of shadows.h. It has a record for each of its long connections, whose
 * result is HANDOFF_OK while the Pod's node has a confirmed shadow. Pure.
 *
 * Every message follows a lookup in conntrack. That lookup is what confirms a token.
 */
#pragma once

#include "relay/shadow_table.h"

/* None of them may call this module. */
struct shadow_entry_hooks {
    /* Finds the Pod's node for a connection, and sets `f->via`. With HANDOFF_OK and
     * HANDOFF_NO_PEER, it also sets `*peer` if that is 0. */
    enum handoff_result (*place)(void *arg, struct handoff_flow *f, uint64_t *peer);
    bool (*is_keeper)(void *arg, uint64_t peer); /* whether the peer accepts shadows now */
    void (*send)(void *arg, uint64_t peer, const struct handoff_flow *f);
    void *arg;
};

enum { SHADOW_ENTRY_STATES = 4 };

struct shadow_entry {
    struct shadow_entry_hooks hooks;
    struct shadow_table table;
    struct shadow_work due[SHADOW_ENTRY_STATES];
    /* Connections that have ended while their peer was away, which has yet to be told. */
    struct shadow_work ended;
    /* Set by the caller. A speaker that leaves claims nothing. */
    bool is_leaving;
    uint32_t attempt;
    struct mono repeat_at;
    struct mono quick_until; /* a recent lookup was for a liberal entry */
};

void shadow_entry_init(struct shadow_entry *e, struct shadow_entry_hooks hooks, uint32_t random);
void shadow_entry_done(struct shadow_entry *e);

/* Reports a connection that may be open. It may be reported many times, with the time of its SYN if
 * that is known. Returns false if the table is full. */
bool shadow_entry_on_opened(struct shadow_entry *e, const struct handoff_flow *f, struct mono syn);
/* Sends a peer's shadows again, after it has come, gone or lost them. `peer` is 0 if only the node
 * of an unlisted Pod has been found. */
void shadow_entry_on_peer(struct shadow_entry *e, uint64_t peer);
void shadow_entry_on_reply(struct shadow_entry *e, struct mono now, uint64_t peer,
                           const struct handoff_flow *f);

/* Asks the Pod's node again soon. Returns the last result, or HANDOFF_UNCONFIRMED if that was a
 * failure that may be temporary. */
enum handoff_result shadow_entry_hurry(struct shadow_entry *e, const struct handoff_flow *f);
/* Whether a connection is masqueraded to that address. */
bool shadow_entry_uses_source(const struct shadow_entry *e, struct ip ip);

/* Repeats the messages that are due. Returns when to call it again, or "never". */
struct mono shadow_entry_tick(struct shadow_entry *e, struct mono now);
/* The first function fills the empty `ret` with the next request to the kernel, if there is work.
 * The second takes its results, and must follow before the next request. */
void shadow_entry_next(struct shadow_entry *e, struct mono now, struct shadow_work *ret);
void shadow_entry_on_kernel(struct shadow_entry *e, struct mono now, const struct shadow_work *w);
