/* SPDX-License-Identifier: Apache-2.0 */
#include "model/json_skip.h"

#include "base/byte_order.h"

#include <stdint.h>
#include <string.h>

/* Returns the next quote or backslash, or `end`. Looks at eight bytes at a time. */
static inline const char *skip_plain(const char *pos, const char *end)
{
    const uint64_t ones = UINT64_MAX / 0xff;

    for (uint64_t word; end - pos >= (ptrdiff_t)sizeof(word); pos += sizeof(word)) {
        uint64_t quotes, slashes, found;

        memcpy(&word, pos, sizeof(word));
        quotes = little_endian64(word) ^ ones * '"';
        slashes = little_endian64(word) ^ ones * '\\';
        /* The lowest bit that remains is in the first byte that is zero. */
        found = (((quotes - ones) & ~quotes) | ((slashes - ones) & ~slashes)) & ones * 0x80;
        if (found != 0)
            return pos + __builtin_ctzll(found) / 8;
    }
    while (pos < end && *pos != '"' && *pos != '\\')
        pos++;
    return pos;
}

static inline const char *skip_string(struct json_nesting *n, const char *pos, const char *end)
{
    while (pos < end) {
        if (n->is_escaped) {
            n->is_escaped = false;
            pos++;
        }
        pos = skip_plain(pos, end);
        if (pos == end)
            break;
        if (*pos++ == '"') {
            n->in_string = false;
            break;
        }
        n->is_escaped = true;
    }
    return pos;
}

const char *json_skip_string(struct json_nesting *n, const char *pos, const char *end)
{
    return skip_string(n, pos, end);
}

const char *json_skip_brackets(struct json_nesting *n, const char *pos, const char *end)
{
    while (pos < end) {
        if (n->in_string) {
            pos = skip_string(n, pos, end);
            continue;
        }
        switch (*pos++) {
        case '"':
            n->in_string = true;
            n->string_at = pos;
            break;
        case '{':
        case '[':
            if (++n->depth > n->depth_max && n->depth_max > 0)
                return pos;
            break;
        case '}':
        case ']':
            if (--n->depth == 0)
                return pos;
            break;
        }
    }
    return pos;
}
