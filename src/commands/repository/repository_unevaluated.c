/* SPDX-License-Identifier: Apache-2.0 */
/* Records the inputs that `plan` has not evaluated, and therefore must not approve. */
#include "base/hash.h"
#include "base/text.h"
#include "manifest/manifest_documents.h"
#include "model/decode.h"
#include "repository/repository_int.h"

#include <string.h>

struct unrendered *repository_note_unevaluated(struct repository *r, const char *message)
{
    struct unrendered *u = unrendered_add(&r->unrendered, message);

    u->is_unevaluated = true;
    return u;
}

struct unrendered *repository_note_lasting(struct repository *r, const char *name,
                                           const char *complaint)
{
    struct unrendered *u =
        repository_note_unevaluated(r, arena_printf(r->arena, "%s %s", name, complaint));

    u->is_indirect = u->needs_both = true;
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

uint64_t repository_hash_json(uint64_t digest, const json_t *value)
{
    CLEANUP(xfreep) char *text = json_dumps(value, JSON_SORT_KEYS | JSON_ENCODE_ANY);

    return hash_text(digest, text != NULL ? text : "");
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

static int check_configuration(void *arg, json_t *doc, unsigned, struct err *)
{
    const json_t *references = json_object_get(doc, "nameReference");
    bool *matters = arg;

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
