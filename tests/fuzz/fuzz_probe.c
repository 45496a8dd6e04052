/* SPDX-License-Identifier: Apache-2.0 */
/* Input: an Ethernet frame that passed the kernel's filter. A decoded frame must concern a
 * probe. */
#include "probe/probe_wire.h"

#include "fuzz.h"

#include <stdlib.h>

enum { MARK = 0x1234 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct probe_heard h;

    if (probe_read(&h, MARK, bytes, len) < 0)
        return 0;
    if (h.ip.family == IP_NONE || (h.kind != PROBE_HEARD_STATION && h.sequence >> 16 != MARK))
        abort();
    return 0;
}
