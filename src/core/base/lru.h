/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table of small plain values that evicts the least recently used one. Only the hash of a
 * key is kept: two keys with the same hash share a value.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct lru {
    size_t max, value_size;
    unsigned char *entries; /* one allocation for all */
    uint32_t *buckets;      /* the first entry of each; `cap` of them */
    size_t count, cap;
    uint32_t newest, oldest;
};

/* `max` below UINT32_MAX. Values are aligned for 64 bits. */
void lru_init(struct lru *l, size_t max, size_t value_size);
void lru_done(struct lru *l);

/* Returns the value of `hash`, zeroed when it is new, and marks it as used. Valid until the next
 * call. */
void *lru_get(struct lru *l, uint64_t hash);
