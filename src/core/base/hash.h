/* SPDX-License-Identifier: Apache-2.0 */
/* FNV-1a, to detect that a text has changed. Not safe against collisions made on purpose. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define HASH_START UINT64_C(0xcbf29ce484222325)

static inline uint64_t hash_text(uint64_t hash, const char *text)
{
    do /* include the NUL, so that "ab","c" and "a","bc" differ */
        hash = (hash ^ (uint8_t)*text) * UINT64_C(0x100000001b3);
    while (*text++ != '\0');
    return hash;
}

static inline uint64_t hash_bytes(uint64_t hash, const uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++)
        hash = (hash ^ bytes[i]) * UINT64_C(0x100000001b3);
    return hash;
}

static inline uint64_t hash_u64(uint64_t hash, uint64_t number)
{
    return hash_bytes(hash, (const uint8_t *)&number, sizeof(number));
}
