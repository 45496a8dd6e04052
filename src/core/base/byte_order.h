/* SPDX-License-Identifier: Apache-2.0 */
/* Words in a given byte order, without <endian.h>, which macOS lacks. Each function converts in
 * both directions. */
#pragma once

#include <stdint.h>

enum { HOST_IS_BIG_ENDIAN = __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__ };

static inline uint32_t big_endian32(uint32_t word)
{
    return HOST_IS_BIG_ENDIAN ? word : __builtin_bswap32(word);
}

static inline uint64_t big_endian64(uint64_t word)
{
    return HOST_IS_BIG_ENDIAN ? word : __builtin_bswap64(word);
}

static inline uint64_t little_endian64(uint64_t word)
{
    return HOST_IS_BIG_ENDIAN ? __builtin_bswap64(word) : word;
}
