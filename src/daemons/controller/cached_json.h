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

enum { CACHED_JSON_MAX = 4 << 20 };

struct cached_json {
    struct map by_key;
    struct text all;   /* emptied when all were taken */
    bool has_unwanted; /* some entries may not be wanted */
};

struct json_bytes {
    const char *bytes; /* NULL: none */
    size_t len;
};

void cached_json_done(struct cached_json *k);

/* Drops all entries but those marked by cached_json_want: objects that will certainly be written.
 */
void cached_json_forget(struct cached_json *k);
void cached_json_want(struct cached_json *k, const struct object *o);

/* Copies the object's JSON. No effect when the cache is full. */
void cached_json_put(struct cached_json *k, const struct object *o, const char *json, size_t len);
/* Removes and returns the object's JSON if it has the same resource version. Valid until the next
 * call. */
struct json_bytes cached_json_take(struct cached_json *k, const struct object *o);

void cached_json_drop(struct cached_json *k, const char *key /* "namespace/name" */);
