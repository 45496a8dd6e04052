/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/needed_patches.h"

#include "manifest/manifest_documents.h"
#include "repository/patch_scope.h"
#include "repository/repository_int.h"

#include <string.h>

/* `needed` has the form {KIND: {NAME: true}}. */
void needed_add(json_t *needed, const json_t *doc)
{
    const char *kind = json_member_text(doc, "kind");

    if (json_object_get(needed, kind) == NULL)
        (void)json_object_set_new(needed, kind, json_object());
    (void)json_object_set_new(json_object_get(needed, kind), repository_meta_text(doc, "name"),
                              json_true());
}

static bool may_select(json_t *needed, const json_t *target, const json_t *body)
{
    const char *name = patch_selected_name(target, body), *kind;
    json_t *names;

    json_object_foreach(needed, kind, names)
    {
        if (patch_may_select_kind(target, body, kind) &&
            (name == NULL || json_object_get(names, name) != NULL))
            return true;
    }
    return false;
}

static int stop_if_selected(void *needed, json_t *body, unsigned, struct err *)
{
    return may_select(needed, NULL, body) ? -1 : 0;
}

/* Without a target, each document of the text names its object. An invalid text may name any. */
static bool entry_may_select(json_t *needed, const json_t *entry)
{
    const json_t *target = json_object_get(entry, "target");
    const char *text =
        json_is_string(entry) ? json_string_value(entry) : json_member_text(entry, "patch");
    CLEANUP(input_bytes_done) struct input_bytes s = input_bytes_borrow("", text, strlen(text));
    CLEANUP(err_done) struct err err = {0};

    if (target != NULL || *text == '\0')
        return may_select(needed, target, entry);
    return documents_read_yaml(&s, stop_if_selected, needed, &err) < 0;
}

static bool mentions_identity(const json_t *entry)
{
    CLEANUP(xfreep) char *text = json_dumps(entry, JSON_ENCODE_ANY);

    for (size_t i = 0; text != NULL && i < RELEASE_IDENTITY_KEYS; i++) {
        if (strstr(text, release_identity_keys[i]) != NULL)
            return true;
    }
    return false;
}

json_t *needed_patches(json_t *needed, json_t *releases, const json_t *settings)
{
    static const char *const keys[] = {"patches", "patchesStrategicMerge", "patchesJson6902"};
    json_t *found = json_array(), *entry;
    size_t i;

    for (size_t k = 0; k < ARRAY_SIZE(keys); k++) {
        json_array_foreach(json_object_get(settings, keys[k]), i, entry)
        {
            if (entry_may_select(needed, entry) ||
                (mentions_identity(entry) && entry_may_select(releases, entry)))
                (void)json_array_append(found, entry);
        }
    }
    return found;
}
