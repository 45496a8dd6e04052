/* SPDX-License-Identifier: Apache-2.0 */
/* Input: an Ethernet frame. It is never both a question and an answer, and a tag survives being
 * written and read again. */
#include "l2/owner_wire.h"

#include "fuzz.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct owner_question q = {.ip = ip_v4(0xc0000201)};
    uint8_t frame[OWNER_FRAME_MAX];
    struct owner_answer answer;
    struct owner_tag again;
    bool is_answer = owner_read_answer(&answer, bytes, len);

    if (!owner_read_tag(&q.tag, bytes, len))
        return 0;
    if (is_answer || !owner_read_tag(&again, frame, owner_write_question(frame, &q)) ||
        again.rank != q.tag.rank || again.node != q.tag.node)
        abort();
    return 0;
}
