/* SPDX-License-Identifier: Apache-2.0 */
/* Input: a byte that selects the handover or the owner check, then a script (machines/script.h). */
#include "fuzz.h"
#include "machines/script.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct rd in = rd_from(bytes, len);

    if (bit(rd_u8(&in), 0))
        play_owner(in);
    else
        play_handover(in);
    return 0;
}
