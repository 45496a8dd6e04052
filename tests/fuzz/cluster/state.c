/* SPDX-License-Identifier: Apache-2.0 */
#include "state.h"

#include "model/json_text.h"
#include "model/speaker_report.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OBJECTS_MAX = 200, PATH_DEPTH_MAX = 16 };

char *state_read(const char *name)
{
    CLEANUP(xfreep) char *path = xasprintf("%s/%s", CLUSTER_FOLDER, name);
    FILE *f = fopen(path, "r");
    struct text t = {0};
    char chunk[4096];

    assert(f != NULL);
    for (size_t len; (len = fread(chunk, 1, sizeof(chunk), f)) > 0;)
        text_add_n(&t, chunk, len);
    fclose(f);
    return text_take(&t);
}

const char *state_name_of(const json_t *object)
{
    return json_member_text(json_object_get(object, "metadata"), "name");
}

/* The condition with a speaker's report, or NULL. */
static json_t *report_of(const json_t *object)
{
    const json_t *all = json_object_get(json_object_get(object, "status"), "conditions");

    for (size_t i = 0; i < json_array_size(all); i++) {
        if (str_eq(json_member_text(json_array_get(all, i), "type"), SPEAKER_REPORT_CONDITION))
            return json_array_get(all, i);
    }
    return NULL;
}

json_t *state_report_of(const json_t *object)
{
    return json_object_get(report_of(object), "message");
}

static json_t *load(const char *name)
{
    CLEANUP(xfreep) char *text = state_read(name);
    json_t *all = json_array();

    for (char *rest = text, *line; *(line = strsep(&rest, "\n")) != '\0';) {
        json_t *o = json_loads(line, 0, NULL), *report = report_of(o);

        assert(o != NULL && rest != NULL);
        if (report != NULL)
            json_object_set_new(report, "message",
                                json_loads(json_member_text(report, "message"), 0, NULL));
        json_array_append_new(all, o);
    }
    return all;
}

const json_t *state_captured(bool is_damaged)
{
    static json_t *loaded[2];

    if (loaded[is_damaged] == NULL)
        loaded[is_damaged] = load(is_damaged ? "damaged.jsonl" : "healthy.jsonl");
    return loaded[is_damaged];
}

const char *state_dump(const json_t *object, struct arena *a)
{
    CLEANUP(json_decrefp) json_t *copy = report_of(object) != NULL ? json_deep_copy(object) : NULL;
    CLEANUP(xfreep) char *report = json_dumps(state_report_of(copy), JSON_COMPACT);
    CLEANUP(xfreep) char *text = NULL;

    if (report != NULL)
        json_object_set_new(report_of(copy), "message", json_string(report));
    text = json_dumps(copy != NULL ? copy : object, JSON_COMPACT | JSON_ENCODE_ANY);
    return arena_strdup(a, text != NULL ? text : "null");
}

/* --- edits --- */

static const char *next_word(char **rest)
{
    return *rest != NULL ? strsep(rest, " ") : "";
}

/* Removes the member if `value` is NULL. Creates the objects on the way. */
static void set_at(json_t *at, char *path, const json_t *value)
{
    for (int depth = 0; at != NULL && depth < PATH_DEPTH_MAX; depth++) {
        const char *key = strsep(&path, "|");
        const size_t index = strtoul(key, NULL, 10);

        if (path != NULL && depth == 0 && str_eq(key, "report")) {
            at = state_report_of(at);
            continue;
        }
        if (path != NULL) {
            if (value != NULL && json_is_object(at) && json_object_get(at, key) == NULL)
                json_object_set_new(at, key, json_object());
            at = json_is_array(at) ? json_array_get(at, index) : json_object_get(at, key);
            continue;
        }
        if (value == NULL && json_array_remove(at, index) < 0)
            json_object_del(at, key);
        else if (value != NULL && !json_is_array(at))
            json_object_set_new(at, key, json_deep_copy(value));
        else if (value != NULL && json_array_set_new(at, index, json_deep_copy(value)) < 0)
            json_array_append_new(at, json_deep_copy(value));
        return;
    }
}

/* The captured objects are shared, so an edit changes a copy. */
static void edit_object(struct state *s, size_t index, const char *verb, char *rest,
                        struct arena *a)
{
    json_t *o = json_deep_copy(json_array_get(s->objects, index));
    char *word = arena_strdup(a, next_word(&rest));
    CLEANUP(json_decrefp)
    json_t *value = json_loads(rest != NULL ? rest : "", JSON_DECODE_ANY, NULL);

    json_array_set_new(s->objects, index, o);
    if (str_eq(verb, "remove")) {
        json_array_remove(s->objects, index);
    } else if (str_eq(verb, "vanish")) {
        json_array_append(s->vanishing, o);
    } else if (str_eq(verb, "copy") && json_array_size(s->objects) < OBJECTS_MAX) {
        o = json_deep_copy(o);
        json_object_set_new(json_object_get(o, "metadata"), "name", json_text(word));
        json_array_append_new(s->objects, o);
    } else if (str_eq(verb, "unset") || (str_eq(verb, "set") && value != NULL)) {
        set_at(o, word, str_eq(verb, "set") ? value : NULL);
    }
}

static void edit(struct state *s, char *rest, struct arena *a)
{
    const char *verb = next_word(&rest), *kind, *name;

    if (str_eq(verb, "add") && rest != NULL)
        json_array_append_new(s->objects, json_loads(rest, 0, NULL));
    kind = next_word(&rest);
    name = next_word(&rest);
    if (str_eq(verb, "age"))
        s->now_s += strtol(kind, NULL, 10) % 1000000000;
    if (str_eq(verb, "connect"))
        s->own_result = (unsigned)strtoul(kind, NULL, 10);
    if (str_eq(verb, "refuse"))
        json_object_set_new(s->refusals, kind, json_integer(strtol(name, NULL, 10)));
    if (str_eq(verb, "explain") && *name != '-')
        s->explained = name;
    for (size_t i = json_array_size(s->objects); i-- > 0;) {
        const json_t *o = json_array_get(s->objects, i);

        if (str_eq(json_member_text(o, "kind"), kind) &&
            (str_eq(name, "*") || str_eq(name, state_name_of(o))))
            edit_object(s, i, verb, rest != NULL ? arena_strdup(a, rest) : NULL, a);
    }
}

static void release(void *json)
{
    json_decref(json);
}

struct state state_of(const char *script, struct arena *a)
{
    const json_t *captured = state_captured(strstr(script, "from damaged") != NULL);
    struct state s = {.objects = json_array(),
                      .refusals = json_object(),
                      .vanishing = json_array(),
                      .now_s =
                          json_integer_value(json_object_get(json_array_get(captured, 0), "time")),
                      .explained = "web"};

    arena_defer(a, release, s.objects);
    arena_defer(a, release, s.refusals);
    arena_defer(a, release, s.vanishing);
    for (size_t i = 1; i < json_array_size(captured); i++)
        json_array_append(s.objects, json_array_get(captured, i));
    for (char *rest = arena_strdup(a, script); rest != NULL;)
        edit(&s, strsep(&rest, "\n"), a);
    return s;
}
