/* SPDX-License-Identifier: Apache-2.0 */
/* Optimal string alignment distance, with three rows of its table. */
#include "base/similar.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
    LEN_MAX = 64, /* a longer word is not compared */
    DISTANCE_MAX = 2,
    SHORT_LEN = 4,
    NOT_SIMILAR = DISTANCE_MAX + 1,
};

static uint8_t min3(unsigned a, unsigned b, unsigned c)
{
    unsigned low = a < b ? a : b;

    return (uint8_t)(low < c ? low : c);
}

/* Fills `row` for the first i letters of `a`, and returns its last cell: their distance from `b`.
 * `above` and `above2` are the rows i - 1 and i - 2. */
static unsigned fill_row(uint8_t *row, const uint8_t *above, const uint8_t *above2, const char *a,
                         const char *b)
{
    size_t len = strlen(b);
    uint8_t cell = row[0];

    for (size_t k = 1; k <= len; k++) {
        unsigned swapped = UINT8_MAX;

        if (above2 != NULL && k > 1 && a[0] == b[k - 2] && a[-1] == b[k - 1])
            swapped = above2[k - 2] + 1U;
        cell = min3(above[k] + 1U, cell + 1U, above[k - 1] + (a[0] != b[k - 1]));
        if (swapped < cell)
            cell = (uint8_t)swapped;
        row[k] = cell;
    }
    return cell;
}

/* Up to DISTANCE_MAX, else NOT_SIMILAR. */
static unsigned distance(const char *a, const char *b)
{
    uint8_t rows[3][LEN_MAX + 1];
    size_t a_len = strlen(a), b_len = strlen(b);
    unsigned found = (unsigned)b_len; /* distance from the empty string */

    if (a_len > LEN_MAX || b_len > LEN_MAX)
        return NOT_SIMILAR;
    for (size_t k = 0; k <= b_len; k++)
        rows[0][k] = (uint8_t)k;
    for (size_t i = 1; i <= a_len; i++) {
        uint8_t *row = rows[i % 3];

        row[0] = (uint8_t)i;
        found = fill_row(row, rows[(i - 1) % 3], i > 1 ? rows[(i - 2) % 3] : NULL, &a[i - 1], b);
    }
    return found <= DISTANCE_MAX ? found : NOT_SIMILAR;
}

bool similar_to(const char *a, const char *b)
{
    return distance(a, b) <= DISTANCE_MAX;
}

/* Length of the separator at `s`, 0 when there is none. */
static size_t separator_len(const char *s)
{
    if (strncmp(s, "\xc2\xa0", 2) == 0)
        return 2;
    return *s != '\0' && strchr("-_ \t", *s) != NULL ? 1 : 0;
}

/* Copies `s` without separators and in lower case. False when it is too long. */
static bool simplify(char ret[LEN_MAX + 1], const char *s)
{
    size_t len = 0;

    while (*s != '\0') {
        size_t skip = separator_len(s);

        s += skip;
        if (skip > 0)
            continue;
        if (len == LEN_MAX)
            return false;
        ret[len++] = *s >= 'A' && *s <= 'Z' ? (char)(*s - 'A' + 'a') : *s;
        s++;
    }
    ret[len] = '\0';
    return true;
}

void nearest_consider(struct nearest *n, const char *name)
{
    char to[LEN_MAX + 1], offered[LEN_MAX + 1];
    unsigned d, limit;
    size_t shorter;

    if (!simplify(to, n->to) || !simplify(offered, name))
        return;
    d = distance(to, offered);
    shorter = strlen(to) < strlen(offered) ? strlen(to) : strlen(offered);
    limit = shorter > SHORT_LEN ? DISTANCE_MAX : shorter > SHORT_LEN / 2 ? 1 : 0;
    if (d > limit || (n->name != NULL && d >= n->distance))
        return;
    n->name = name;
    n->distance = d;
}
