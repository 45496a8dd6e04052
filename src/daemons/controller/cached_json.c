/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/cached_json.h"

#include <stdlib.h>
#include <string.h>

struct entry {
    size_t at, len; /* in `all` */
    bool is_wanted;
    const char *version;
    char key[]; /* followed by the version */
};

void cached_json_done(struct cached_json *k)
{
    MAP_EACH (&k->by_key, e)
        free(e->value);
    map_done(&k->by_key);
    text_done(&k->all);
    k->has_unwanted = false;
}

void cached_json_drop(struct cached_json *k, const char *key)
{
    free(map_del_str(&k->by_key, key));
}

static struct entry *entry_new(const char *key, const char *version)
{
    size_t key_size = strlen(key) + 1, version_size = strlen(version) + 1;
    struct entry *e = xcalloc(1, sizeof(*e) + key_size + version_size);

    memcpy(e->key, key, key_size);
    e->version = memcpy(e->key + key_size, version, version_size);
    return e;
}

void cached_json_put(struct cached_json *k, const struct object *o, const char *json, size_t len)
{
    CLEANUP(xfreep) char *key = object_key(o);
    struct entry *e;

    cached_json_drop(k, key);
    if (k->by_key.count == 0)
        k->all.len = 0;
    if (len > CACHED_JSON_MAX - k->all.len)
        return;
    e = entry_new(key, o->meta.resource_version);
    e->at = k->all.len;
    e->len = len;
    text_add_n(&k->all, json, len);
    map_put_str(&k->by_key, e->key, e);
    k->has_unwanted = true;
}

static bool is_of(const struct entry *e, const struct object *o)
{
    return e != NULL && str_eq(e->version, o->meta.resource_version);
}

void cached_json_want(struct cached_json *k, const struct object *o)
{
    CLEANUP(xfreep) char *key = object_key(o);
    struct entry *e = map_find_str(&k->by_key, key);

    if (is_of(e, o))
        e->is_wanted = true;
}

static void drop_unwanted(struct cached_json *k)
{
    MAP_EACH (&k->by_key, e) {
        const struct entry *entry = e->value;

        if (!entry->is_wanted)
            cached_json_drop(k, entry->key);
    }
    k->has_unwanted = false;
}

void cached_json_forget(struct cached_json *k)
{
    if (k->has_unwanted)
        drop_unwanted(k);
    if (k->by_key.count == 0)
        cached_json_done(k);
}

struct json_bytes cached_json_take(struct cached_json *k, const struct object *o)
{
    CLEANUP(xfreep) char *key = object_key(o);
    CLEANUP(xfreep) struct entry *e = map_del_str(&k->by_key, key);

    if (!is_of(e, o))
        return (struct json_bytes){0};
    return (struct json_bytes){.bytes = k->all.chars + e->at, .len = e->len};
}
