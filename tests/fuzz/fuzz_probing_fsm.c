/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a byte that selects a probe, a capture or a reachability test, then a script
 * (machines/script.h). */
#include "fuzz.h"
#include "machines/script.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct rd in = rd_from(bytes, len);
    const unsigned machine = rd_u8(&in) % 3;

    if (machine == 0)
        play_probe(in);
    else if (machine == 1)
        play_capture(in);
    else
        play_reachability(in);
    return 0;
}
