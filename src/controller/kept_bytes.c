/* SPDX-License-Identifier: Apache-2.0 */
#include "controller/kept_bytes.h"

#include <stdlib.h>
#include <string.h>

struct entry {
    size_t at, len; /* in `all` */
    bool is_wanted;
    const char *version;
    char key[]; /* followed by the version */
};

void kept_bytes_done(struct kept_bytes *k)
{
    MAP_EACH (&k->by_key, e)
        free(e->value);
    map_done(&k->by_key);
    text_done(&k->all);
    k->has_unwanted = false;
}

void kept_bytes_drop(struct kept_bytes *k, const char *key)
{
    free(map_del_str(&k->by_key, key));
}

static char *key_of(const struct object *o)
{
    return xasprintf("%s/%s", o->meta.namespace, o->meta.name);
}

static struct entry *entry_new(const char *key, const char *version)
{
    size_t key_size = strlen(key) + 1, version_size = strlen(version) + 1;
    struct entry *e = xcalloc(1, sizeof(*e) + key_size + version_size);

    memcpy(e->key, key, key_size);
    e->version = memcpy(e->key + key_size, version, version_size);
    return e;
}

void kept_bytes_put(struct kept_bytes *k, const struct object *o, const char *json, size_t len)
{
    CLEANUP(xfreep) char *key = key_of(o);
    struct entry *e;

    kept_bytes_drop(k, key);
    if (k->by_key.count == 0)
        k->all.len = 0;
    if (len > KEPT_BYTES_MAX - k->all.len)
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

void kept_bytes_want(struct kept_bytes *k, const struct object *o)
{
    CLEANUP(xfreep) char *key = key_of(o);
    struct entry *e = map_find_str(&k->by_key, key);

    if (is_of(e, o))
        e->is_wanted = true;
}

static void drop_unwanted(struct kept_bytes *k)
{
    MAP_EACH (&k->by_key, e) {
        const struct entry *entry = e->value;

        if (!entry->is_wanted)
            kept_bytes_drop(k, entry->key);
    }
    k->has_unwanted = false;
}

void kept_bytes_forget(struct kept_bytes *k)
{
    if (k->has_unwanted)
        drop_unwanted(k);
    if (k->by_key.count == 0)
        kept_bytes_done(k);
}

struct kept kept_bytes_take(struct kept_bytes *k, const struct object *o)
{
    CLEANUP(xfreep) char *key = key_of(o);
    CLEANUP(xfreep) struct entry *e = map_del_str(&k->by_key, key);

    if (!is_of(e, o))
        return (struct kept){0};
    return (struct kept){.bytes = k->all.chars + e->at, .len = e->len};
}
