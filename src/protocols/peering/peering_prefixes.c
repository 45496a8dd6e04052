/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists the prefixes of all routes in ascending order, a page at a time. The caller remembers only
 * the last prefix, so routes may change between two pages. A heap of the size of a page, with the
 * largest prefix on top, selects the page in one pass over all routes.
 */
#include "peering/peering_int.h"

#include <stdlib.h>

struct selection {
    const struct peering_range *range;
    struct prefix *heap; /* `count` of them */
    size_t count, max;
};

static void swap(struct prefix *a, struct prefix *b)
{
    struct prefix t = *a;

    *a = *b;
    *b = t;
}

static void sift_up(struct prefix *heap, size_t i)
{
    while (i > 0 && prefix_cmp(heap[(i - 1) / 2], heap[i]) < 0) {
        swap(&heap[(i - 1) / 2], &heap[i]);
        i = (i - 1) / 2;
    }
}

static void sift_down(struct prefix *heap, size_t count)
{
    size_t i = 0;

    for (;;) {
        size_t largest = i;

        for (size_t child = 2 * i + 1; child <= 2 * i + 2 && child < count; child++) {
            if (prefix_cmp(heap[child], heap[largest]) > 0)
                largest = child;
        }
        if (largest == i)
            return;
        swap(&heap[i], &heap[largest]);
        i = largest;
    }
}

static bool is_in_range(const struct peering_range *range, struct prefix p)
{
    if (range->after.addr.family != IP_NONE && prefix_cmp(p, range->after) <= 0)
        return false;
    return range->within.addr.family == IP_NONE || prefix_overlaps(range->within, p);
}

static void on_prefix(void *arg, struct prefix p)
{
    struct selection *s = arg;

    if (!is_in_range(s->range, p))
        return;
    if (s->count < s->max) {
        s->heap[s->count] = p;
        sift_up(s->heap, s->count++);
        return;
    }
    if (prefix_cmp(p, s->heap[0]) >= 0)
        return;
    s->heap[0] = p;
    sift_down(s->heap, s->count);
}

size_t peering_prefixes(const struct peering *peering, const struct peering_range *range,
                        struct prefix *ret, size_t max)
{
    struct selection s = {.range = range, .heap = ret, .max = max};

    bgp_rib_each(peering->rib, on_prefix, &s);
    if (s.count > 1)
        qsort(ret, s.count, sizeof(*ret), prefix_cmp_ptr);
    return s.count;
}

size_t peering_prefix_count(const struct peering *peering)
{
    return bgp_rib_count(peering->rib);
}
