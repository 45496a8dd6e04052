/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Caches the JSON of objects that will probably be written, so that they need not be read again
 * before the PUT. The size is limited, since a cluster may have any number of Services.
 *
 * All texts are in one block: thousands of separate texts, allocated between objects that stay in
 * memory, would leave unusable gaps when they are freed.
 */
#pragma once

#include "base/map.h"
#include "base/text.h"
#include "model/object.h"

enum { KEPT_BYTES_MAX = 4 << 20 };

struct kept_bytes {
    struct map by_key;
    struct text all;   /* emptied when all were taken */
    bool has_unwanted; /* some entries may not be wanted */
};

struct kept {
    const char *bytes; /* NULL: none */
    size_t len;
};

void kept_bytes_done(struct kept_bytes *k);

/* Drops all entries but those marked by kept_bytes_want: objects that will certainly be written. */
void kept_bytes_forget(struct kept_bytes *k);
void kept_bytes_want(struct kept_bytes *k, const struct object *o);

/* Copies the object's JSON. No effect when the cache is full. */
void kept_bytes_put(struct kept_bytes *k, const struct object *o, const char *json, size_t len);
/* Removes and returns the object's JSON if it has the same resource version. Valid until the next
 * call. */
struct kept kept_bytes_take(struct kept_bytes *k, const struct object *o);

void kept_bytes_drop(struct kept_bytes *k, const char *key /* "namespace/name" */);
