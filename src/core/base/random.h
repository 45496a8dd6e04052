/* SPDX-License-Identifier: Apache-2.0 */
/* A pseudorandom generator for jitter and shuffles, reproducible from its seed. Not for secrets. */
#pragma once

#include <stdint.h>

/* splitmix64 (Steele, Lea, Flood 2014). Any seed is suitable. */
static inline uint64_t random_next(uint64_t *state)
{
    uint64_t z = *state += UINT64_C(0x9e3779b97f4a7c15);

    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return z ^ z >> 31;
}

/* 0 .. n - 1; n > 0 */
static inline uint64_t random_below(uint64_t *state, uint64_t n)
{
    return random_next(state) % n;
}
