/* SPDX-License-Identifier: Apache-2.0 */
/* Input: holdings from another node. Writing and reading decoded holdings must give the same. */
#include "plan/holdings_wire.h"

#include "fuzz.h"

#include <stdlib.h>

static void require(bool ok)
{
    if (!ok)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    struct arena *a = arena_new();
    struct rd r = rd_from(bytes, len);
    struct holdings h, again;

    if (holdings_read(&h, &r, a) == 0) {
        size_t size = holdings_size(&h);
        struct wr w = wr_to(arena_alloc(a, size), size);

        holdings_write(&w, &h);
        require(!w.bad);
        r = rd_from(w.start, w.len);
        require(holdings_read(&again, &r, a) == 0);
        require(holdings_same(&h, &again) && h.age_ns == again.age_ns);
        require(!holdings_are_newer(&h, &again));
        for (size_t i = 0; i < h.count; i++)
            require(holdings_find(&h, h.items[i].service) == &h.items[i]);
    }
    arena_free(a);
    return 0;
}
