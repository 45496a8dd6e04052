/* SPDX-License-Identifier: Apache-2.0 */
/* Inserts steps `host` into a finished history. Its other steps keep their times. */
#include "generate.h"

#include "base/random.h"
#include "base/text.h"

#include <assert.h>
#include <string.h>

static int below(uint64_t *random, int n)
{
    return (int)random_below(random, (uint64_t)n);
}

/* One IP, several, a block around some, or all of a pool, in one family or both. */
static const char *any_ranges(uint64_t *random, struct arena *a)
{
    const int pool = 1 + below(random, 2), first = 1 + below(random, 3),
              second = 1 + below(random, 5);
    const struct {
        int from, to;
    } spans[] = {{first, first}, {first, first + 1}, {first, 40}, {0, first}, {1, 5}, {0, 255}},
      span = spans[below(random, ARRAY_SIZE(spans))];
    const char *v4 = arena_printf(a, "198.18.%d.%d-198.18.%d.%d", pool, span.from, pool, span.to);
    const char *v6 =
        arena_printf(a, "2001:db8::%d:%x-2001:db8::%d:%x", pool, span.from, pool, span.to);
    const char *both = arena_printf(a, "%s,%s", v4, v6);
    const char *const all[] = {
        v4, v6, both, both, arena_printf(a, "%s,198.18.%d.%d", v4, 1 + below(random, 2), second)};

    return all[below(random, ARRAY_SIZE(all))];
}

static struct step any_stranger(uint64_t *random, struct arena *a, bool stays)
{
    static const char *const ways[] = {"server",  "server", "server", "cluster",
                                       "cluster", "proxy",  "proxy",  "gateway"};
    static const int delays_ms[] = {1, 1, 1, 1, 40, 150, 240, 600};
    const char *way = ways[below(random, ARRAY_SIZE(ways))];
    const bool is_router = str_eq(way, "proxy") || str_eq(way, "gateway");
    const bool has_all = is_router && below(random, 3) > 0;
    const char *ranges = has_all ? "" : any_ranges(random, a);
    const int number = below(random, 100),
              ms = stays ? 30000 + below(random, 120000) : below(random, 30000);
    /* A router that is too slow for the test is one that answers for only some IPs. */
    const int delay_ms = delays_ms[below(random, has_all ? 5 : ARRAY_SIZE(delays_ms))];
    CLEANUP(err_done) struct err err = {0};
    struct step s;
    int r = step_parse(&s,
                       arena_printf(a, "+0 host h%d how=%s has=%s delay=%d for=%d", number, way,
                                    ranges, delay_ms, ms),
                       a, &err);

    assert(r == 0);
    return s;
}

void script_add_strangers(struct script *h, uint64_t seed)
{
    uint64_t random = seed ^ UINT64_C(0x686f737473);

    for (int i = 0, count = 2 + below(&random, 5); i < count && h->count < STEPS_MAX; i++) {
        const size_t at = i < 2 ? 0 : (size_t)below(&random, (int)h->count);

        memmove(&h->steps[at + 1], &h->steps[at], (h->count++ - at) * sizeof(*h->steps));
        h->steps[at] = any_stranger(&random, h->arena, i == 0);
    }
}
