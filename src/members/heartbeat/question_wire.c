/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/question_wire.h"

#include <assert.h>

enum { IS_ANSWER = 1, IS_OF_RING = 2, SENDS = 4, FLAGS_KNOWN = 7 };

size_t heartbeat_question_write(uint8_t *ret, const struct heartbeat_question *q,
                                const struct heartbeat_key *key)
{
    struct wr w = wr_to(ret, HEARTBEAT_PACKET_MAX);

    heartbeat_head_write(&w, HEARTBEAT_QUESTION, &q->head, 0, key);
    wr_u8(&w, (uint8_t)((q->is_answer ? IS_ANSWER : 0) | (q->is_of_ring ? IS_OF_RING : 0) |
                        (q->sends ? SENDS : 0)));
    heartbeat_seal(&w, key);
    assert(!w.bad);
    return w.len;
}

enum heartbeat_reading heartbeat_question_read(struct heartbeat_question *ret, const uint8_t *bytes,
                                               size_t len, const struct heartbeat_key *key)
{
    struct heartbeat_head head;
    size_t count;
    struct rd r;
    enum heartbeat_reading result =
        heartbeat_open(&r, &head, &count, HEARTBEAT_QUESTION, bytes, len, key);
    uint8_t flags;

    if (result != HEARTBEAT_READ)
        return result;
    flags = rd_u8(&r);
    if (count != 0 || (flags & ~FLAGS_KNOWN) != 0 || !rd_done(&r))
        return HEARTBEAT_BAD_FORM;
    *ret = (struct heartbeat_question){.head = head,
                                       .is_answer = (flags & IS_ANSWER) != 0,
                                       .is_of_ring = (flags & IS_OF_RING) != 0,
                                       .sends = (flags & SENDS) != 0};
    return HEARTBEAT_READ;
}
