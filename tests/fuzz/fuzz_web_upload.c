/* SPDX-License-Identifier: Apache-2.0 */
/* Input: files from the page. Those that are accepted must account for every byte. */
#include "web/web_wire.h"

#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct web_upload u;
    size_t at = 0;

    if (web_upload_read(&u, rd_from(bytes, len), a) < 0)
        return 0;
    for (size_t i = 0; i < u.count; i++) {
        at += 4 + strlen(u.names[i]) + 4;
        if (u.contents[i].pos != bytes + at)
            abort();
        at += u.contents[i].left;
    }
    if (at != len)
        abort();
    return 0;
}
