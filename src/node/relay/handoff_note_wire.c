/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/handoff_note_wire.h"

#include <errno.h>

enum { MAGIC = 0x534c4244 };

void handoff_note_write_head(struct wr *w, enum handoff_kind kind, uint64_t sender)
{
    wr_u32(w, MAGIC);
    wr_u8(w, (uint8_t)kind);
    wr_u64(w, sender);
}

int handoff_note_read(struct handoff_note *ret, struct rd r)
{
    uint8_t kind;

    if (rd_u32(&r) != MAGIC)
        return -ENOMSG;
    kind = rd_u8(&r);
    ret->sender = rd_u64(&r);
    for (ret->count = 0; r.left > 0 && ret->count < HANDOFF_NOTE_FLOWS; ret->count++)
        ret->flows[ret->count] = handoff_flow_read(&r);
    if (kind >= HANDOFF_KINDS || !rd_done(&r))
        return -EBADMSG;
    ret->kind = (enum handoff_kind)kind;
    return 0;
}
