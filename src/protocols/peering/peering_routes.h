/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table with chaining for records that begin with a struct chain. It needs 12 to 16 bytes
 * for each record, since there is one for each Service. The caller compares the records of a chain.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct chain {
    struct chain *next;
};

struct chains {
    struct chain **heads;                    /* NULL-terminated lists */
    size_t size, count;                      /* of `heads`, a power of two or 0; of records */
    uint64_t (*hash)(const struct chain *c); /* set by the caller */
};
