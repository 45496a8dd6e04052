/* SPDX-License-Identifier: Apache-2.0 */
/* Records the inputs that `plan` has not evaluated, and therefore must not approve. */
#include "base/text.h"
#include "manifest/manifest_documents.h"
#include "manifest/placeholder.h"
#include "manifest/repository_int.h"
#include "model/decode.h"

#include <string.h>

struct unrendered *repository_note_unevaluated(struct repository *r, const char *message)
{
    struct unrendered *u = unrendered_add(&r->unrendered, message);

    u->is_unevaluated = true;
    return u;
}

struct unrendered *repository_note_unsupported(struct repository *r,
                                               const struct repository_folder *f,
                                               const char *feature)
{
    return repository_note_unevaluated(
        r,
        arena_printf(
            r->arena,
            "%s%skustomization.yaml uses %s. Pass the output of `kubectl kustomize` instead of the directory.",
            f->name, *f->name != '\0' ? "/" : "", feature));
}

/* The files that a generator or a replacement names, also as KEY=FILE. */
static void read_named_files(struct unrendered *u, const char *folder, json_t *value)
{
    const char *text = json_string_value(value), *key;
    json_t *member;
    size_t i;

    if (text != NULL) {
        CLEANUP(xfreep)
        char *path =
            xasprintf("%s/%s", folder, strchr(text, '=') != NULL ? strchr(text, '=') + 1 : text);
        CLEANUP(input_bytes_done) struct input_bytes s = {0};
        CLEANUP(err_done) struct err err = {0};

        if (input_bytes_open(&s, path, INPUT_BYTES_FILE_ONLY, &err) == 0 && s.len > 0)
            unrendered_read_bytes(u, s.bytes, s.len);
    }
    json_array_foreach(value, i, member) read_named_files(u, folder, member);
    json_object_foreach(value, key, member) read_named_files(u, folder, member);
}

void repository_digest(struct unrendered *u, const struct repository_folder *f, json_t *value)
{
    CLEANUP(xfreep) char *text = json_dumps(value, JSON_SORT_KEYS);

    if (text != NULL)
        unrendered_read_bytes(u, text, strlen(text));
    read_named_files(u, f->path, value);
}

/* --- `configurations` of Kustomize --- */

static bool refers_from_our_kinds(const json_t *reference)
{
    const json_t *specs = json_object_get(reference, "fieldSpecs");

    for (size_t i = 0; i < json_array_size(specs); i++) {
        const char *kind = json_member_text(json_array_get(specs, i), "kind");

        if (*kind == '\0' || object_kind_is_read(kind))
            return true;
    }
    return false;
}

static int check_configuration(void *arg, json_t *doc, unsigned line, struct err *err)
{
    const json_t *references = json_object_get(doc, "nameReference");
    bool *matters = arg;

    (void)line;
    (void)err;
    *matters |= references == NULL || json_object_size(doc) > 1;
    for (size_t i = 0; i < json_array_size(references); i++)
        *matters |= refers_from_our_kinds(json_array_get(references, i));
    return 0;
}

const char *repository_unsupported_configurations(const struct repository_folder *f)
{
    const json_t *files = json_object_get(f->kustomization.json, "configurations");
    bool matters = false;

    for (size_t i = 0; i < json_array_size(files) && !matters; i++) {
        const char *name = json_string_value(json_array_get(files, i));
        CLEANUP(xfreep) char *path = xasprintf("%s/%s", f->path, name != NULL ? name : "");
        CLEANUP(input_bytes_done) struct input_bytes s = {0};
        CLEANUP(err_done) struct err err = {0};

        if (input_bytes_open(&s, path, INPUT_BYTES_FILE_ONLY, &err) < 0 ||
            documents_read_yaml(&s, check_configuration, &matters, &err) < 0)
            matters = true;
    }
    return matters ? "configurations" : NULL;
}

/* --- templates and variables --- */

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

void repository_note_template(struct repository *r, const char *name, const char *text, size_t len)
{
    const char *message = arena_printf(
        r->arena,
        "%s has a placeholder, and it or one of its values has changed. Render both versions, and compare the output.",
        name);
    const char *before = map_find_str(&r->templates, message);

    (void)map_put_str(
        &r->templates, message,
        arena_printf(r->arena, "%s%.*s", before != NULL ? before : "", (int)len, text));
}

/* Collects the name after each `sign`. */
static void find_names(struct map *ret, const char *text, const char *sign, struct arena *a)
{
    for (const char *at = text; (at = strstr(at, sign)) != NULL;) {
        char *name;

        at += strlen(sign);
        at += strspn(at, " ");
        name = arena_strndup(a, at, strspn(at, NAME_CHARS));
        (void)map_put_str(ret, name, name);
    }
}

/* Collects the last name of each path between "{{" and "}}", as in {{ .values.range | quote }}. */
static void find_parameters(struct map *ret, const char *text, struct arena *a)
{
    for (const char *at = text; (at = strstr(at, "{{")) != NULL;) {
        while (*at != '\0' && *at != '}') {
            const size_t len = strspn(at, NAME_CHARS "-");

            if (len > 0 && at[len] != '.') {
                char *name = arena_strndup(a, at, len);

                (void)map_put_str(ret, name, name);
            }
            at += len > 0 ? len : 1;
        }
    }
}

/* Which file supplies a value is not known, so every member with one of the names counts. */
static void digest_members(struct unrendered *u, const struct map *names, json_t *value)
{
    const char *key;
    json_t *member;
    size_t i;

    json_array_foreach(value, i, member) digest_members(u, names, member);
    json_object_foreach(value, key, member)
    {
        CLEANUP(xfreep)
        char *text = map_find_str(names, key) != NULL
                         ? json_dumps(member, JSON_SORT_KEYS | JSON_ENCODE_ANY)
                         : NULL;

        if (text != NULL)
            unrendered_read_bytes(u, text, strlen(text));
        else
            digest_members(u, names, member);
    }
}

static void digest_values(struct repository *r, struct unrendered *u, const struct map *names)
{
    for (size_t i = 0; i < r->value_count; i++)
        digest_members(u, names, r->values[i].json);
    for (size_t i = 0; i < r->document_count; i++) {
        if (manifest_is_settled(r->documents[i].json) ||
            unrendered_is_release(r->documents[i].json))
            digest_members(u, names, r->documents[i].json);
    }
}

/* The object is evaluated without these annotations, so a change of their values must be noticed.
 */
static void note_unknown_annotations(struct repository *r, const json_t *doc)
{
    const json_t *metadata = json_object_get(doc, "metadata");
    const char *key;
    json_t *value;

    if (!manifest_is_config(doc))
        return;
    json_object_foreach(json_object_get(metadata, "annotations"), key, value)
    {
        if (strstr(key, "steellb.io/") == key && json_is_string(value) &&
            placeholder_in(value) != SKIP_NONE)
            repository_note_template(r,
                                     arena_printf(r->arena, "The annotation %s of %s %s", key,
                                                  json_member_text(doc, "kind"),
                                                  json_member_text(metadata, "name")),
                                     json_string_value(value), json_string_length(value));
    }
}

void repository_digest_templates(struct repository *r)
{
    for (size_t i = 0; i < r->document_count; i++)
        note_unknown_annotations(r, r->documents[i].json);
    MAP_EACH (&r->templates, e) {
        CLEANUP(map_done) struct map names = {0};
        struct unrendered *u = repository_note_unevaluated(r, e->key);

        u->is_indirect = true;
        unrendered_read_bytes(u, e->value, strlen(e->value));
        find_names(&names, e->value, "${", r->arena);
        find_names(&names, e->value, ".Values.", r->arena);
        find_names(&names, e->value, "{{", r->arena);
        digest_values(r, u, &names);
    }
}

void repository_digest_placeholders(struct repository *r, struct unrendered *u, const char *text,
                                    json_t *generators)
{
    CLEANUP(map_done) struct map variables = {0}, parameters = {0};
    CLEANUP(xfreep) char *sources = json_dumps(generators, JSON_COMPACT);

    find_names(&variables, text, "${", r->arena);
    if (variables.count > 0)
        digest_values(r, u, &variables);
    find_parameters(&parameters, text, r->arena);
    digest_members(u, &parameters, generators);
    if (sources == NULL || strstr(sources, "\"files\":") == NULL)
        return;
    for (size_t i = 0; i < r->value_count; i++) /* a Git generator reads them from files */
        digest_members(u, &parameters, r->values[i].json);
}
