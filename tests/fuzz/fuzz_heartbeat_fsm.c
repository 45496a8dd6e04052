/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a byte that selects heartbeats or the health of nodes, then a script (machines/script.h).
 */
#include "fuzz.h"
#include "machines/script.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct rd in = rd_from(bytes, len);

    if (bit(rd_u8(&in), 0))
        play_health(in);
    else
        play_detector(in);
    return 0;
}
