/* SPDX-License-Identifier: Apache-2.0 */
/* Binary search. It is inline, so that the comparison is, too. */
#pragma once

#include <stddef.h>

/*
 * The index of the first item that is not less than `key`, or `count`. `cmp` is as for bsearch: it
 * gets the key, then an item.
 */
static inline size_t lower_bound(const void *key, const void *items, size_t count, size_t size,
                                 int (*cmp)(const void *key, const void *item))
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t mid = low + (high - low) / 2;

        if (cmp(key, (const char *)items + mid * size) > 0)
            low = mid + 1;
        else
            high = mid;
    }
    return low;
}
