/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a message of another speaker. What is accepted must be written as it was read. */
#include "monitor/reachability_wire.h"

#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    uint8_t out[REACHABILITY_MESSAGE_MAX];
    struct wr w = wr_to(out, sizeof(out));
    struct rd r = rd_from(bytes, len);
    struct reachability_message m;

    if (reachability_read(&m, &r) < 0)
        return 0;
    reachability_write(&w, &m);
    if (w.bad || w.len != len - r.left || memcmp(out, bytes, w.len) != 0)
        abort();
    (void)prefix_of(m.ip, m.network_len);
    return 0;
}
