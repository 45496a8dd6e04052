/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a message of a hand-off, or a conntrack entry as the kernel lists it. */
#include "relay/handoff_note_wire.h"
#include "requests/tcp_entry_wire.h"

#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(netlink_writer_done) struct netlink_writer request = {0};
    CLEANUP(wr_done) struct wr w = wr_growing();
    struct handoff_note note;
    struct tcp_entry entry;

    if (tcp_entry_decode(&entry, rd_from(bytes, len))) {
        tcp_entry_write_create(&request, &entry);
        tcp_entry_write_tag(&request, &entry);
        tcp_entry_write_state(&request, &entry);
        tcp_entry_write_bypass(&request, &entry);
    }
    if (handoff_note_read(&note, rd_from(bytes, len)) < 0)
        return 0;
    handoff_note_write_head(&w, note.kind, note.sender);
    for (size_t i = 0; i < note.count; i++)
        handoff_flow_write(&w, &note.flows[i]);
    if (w.len != len || memcmp(w.start, bytes, len) != 0)
        abort();
    return 0;
}
