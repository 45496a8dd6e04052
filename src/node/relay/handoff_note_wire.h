/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The gossip user message of a hand-off (handoff_fsm.h):
 *
 *     "SLBD" | kind 1 | hash of the sender's name 8 | connections (requests/handoff_wire.h)
 */
#pragma once

#include "base/macro.h"
#include "requests/handoff_wire.h"

enum handoff_kind {
    HANDOFF_OFFER,
    HANDOFF_TAKEN,    /* with the result of the Pod's node */
    HANDOFF_RELEASED, /* HANDOFF_OK if the entry node no longer has the connection */
    HANDOFF_SEEK,     /* to all peers: which of them has the Pod of this connection? */
    HANDOFF_HERE,     /* the reply of the peer that has it */
    HANDOFF_REMAINS,  /* handoff_remnants.h */
    HANDOFF_SHADOW,   /* shadows.h */
    HANDOFF_SHADOWED, /* the reply */
};
enum { HANDOFF_KINDS = HANDOFF_SHADOWED + 1 };

enum { HANDOFF_NOTE_MAX = 512, HANDOFF_NOTE_FLOWS = HANDOFF_NOTE_MAX / HANDOFF_FLOW_MIN };

struct handoff_note {
    enum handoff_kind kind;
    uint64_t sender;
    struct handoff_flow flows[HANDOFF_NOTE_FLOWS];
    size_t count;
};

/* Writes the start of a message. The caller appends each connection with handoff_flow_write. */
void handoff_note_write_head(struct wr *w, enum handoff_kind kind, uint64_t sender);
/* Returns 0, -ENOMSG for another kind of message, or -EBADMSG. */
NODISCARD int handoff_note_read(struct handoff_note *ret, struct rd r);
