/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shortcuts around Jansson, which would take half of the time of a history. They have the same
 * results. The linker directs the calls here.
 */
#include "api_store.h"
#include "base/text.h"
#include "model/value.h"

#include <stdlib.h>
#include <string.h>

struct value *__real_value_parse_json(struct arena *a, const char *bytes, size_t len, size_t flags,
                                      json_error_t *error);
struct value *__wrap_value_parse_json(struct arena *a, const char *bytes, size_t len, size_t flags,
                                      json_error_t *error);
json_t *__real_json_loadb(const char *bytes, size_t len, size_t flags, json_error_t *error);
json_t *__wrap_json_loadb(const char *bytes, size_t len, size_t flags, json_error_t *error);
char *__real_json_dumps(const json_t *json, size_t flags);
char *__wrap_json_dumps(const json_t *json, size_t flags);

/* --- parsing: most texts are a version of an object in the store --- */

static const json_t *find_version(const char *bytes, size_t len)
{
    static const char key[] = "\"resourceVersion\":\"";
    const char *at = memmem(bytes, len, key, strlen(key));
    size_t version = at != NULL ? strtoul(at + strlen(key), NULL, 10) : 0;
    const struct api_object *o =
        version > 0 && version <= api_version() ? api_change_at(version)->last : NULL;

    return o != NULL && o->len == len && memcmp(o->text, bytes, len) == 0 ? o->json : NULL;
}

struct value *__wrap_value_parse_json(struct arena *a, const char *bytes, size_t len, size_t flags,
                                      json_error_t *error)
{
    const json_t *known = find_version(bytes, len);

    return known != NULL ? value_of_json(a, known)
                         : __real_value_parse_json(a, bytes, len, flags, error);
}

json_t *__wrap_json_loadb(const char *bytes, size_t len, size_t flags, json_error_t *error)
{
    const json_t *known = find_version(bytes, len);

    return known != NULL ? json_deep_copy(known) : __real_json_loadb(bytes, len, flags, error);
}

/* --- printing: without the search for cycles, and the check of UTF-8 --- */

static bool is_plain(const char *s, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (s[i] < ' ' || s[i] == '"' || s[i] == '\\')
            return false;
    }
    return true;
}

static void add_quoted(struct text *t, const char *s, size_t len)
{
    char *at = text_room(t, len + 2);

    at[0] = at[len + 1] = '"';
    memcpy(at + 1, s, len);
    text_end_at(t, at + len + 2);
}

static void add_json(struct text *t, json_t *json)
{
    const char *key;
    json_t *member;
    size_t i = 0;

    if (json_is_string(json) && is_plain(json_string_value(json), json_string_length(json))) {
        add_quoted(t, json_string_value(json), json_string_length(json));
    } else if (json_object_size(json) > 0) {
        json_object_foreach(json, key, member)
        {
            text_add_n(t, i++ == 0 ? "{" : ",", 1);
            add_quoted(t, key, strlen(key)); /* the keys of Kubernetes are plain */
            text_add_n(t, ":", 1);
            add_json(t, member);
        }
        text_add_n(t, "}", 1);
    } else if (json_array_size(json) > 0) {
        json_array_foreach(json, i, member)
        {
            text_add_n(t, i == 0 ? "[" : ",", 1);
            add_json(t, member);
        }
        text_add_n(t, "]", 1);
    } else {
        CLEANUP(xfreep) char *other = __real_json_dumps(json, JSON_ENCODE_ANY);

        text_add(t, other);
    }
}

char *__wrap_json_dumps(const json_t *json, size_t flags)
{
    struct text t = {0};

    if (flags != JSON_COMPACT || !json_is_object(json))
        return __real_json_dumps(json, flags);
    add_json(&t, (json_t *)(uintptr_t)json);
    return text_take(&t);
}
