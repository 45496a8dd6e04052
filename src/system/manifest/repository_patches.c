/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The patches that Flux and Argo CD apply in the cluster. They are not applied here, because the
 * files do not say which cluster gets which objects. If one that concerns load balancing changes,
 * the plan is incomplete.
 */
#include "base/text.h"
#include "manifest/patch_scope.h"
#include "manifest/repository_int.h"
#include "manifest/template_text.h"
#include "manifest/unrelated.h"

#include <string.h>

/* The relevant patches of one object. */
struct patches {
    const struct repository *repository;
    struct text text;     /* in order, and independent of their formatting */
    const json_t *source; /* of Argo CD, with the current patch; or NULL */
    const json_t *target; /* of the current patch; or NULL */
};

static void add_json(struct text *t, const json_t *value)
{
    CLEANUP(xfreep) char *text = json_dumps(value, JSON_SORT_KEYS | JSON_ENCODE_ANY);

    text_add(t, text != NULL ? text : "-");
}

static void add_body(struct patches *p, const json_t *body)
{
    if (!patch_concerns_us(p->target, body))
        return;
    add_json(&p->text, json_object_get(p->source, "path"));
    add_json(&p->text, json_object_get(p->source, "chart"));
    add_json(&p->text, p->target);
    add_json(&p->text, body);
}

static int on_document(void *arg, json_t *doc, unsigned line, struct err *err)
{
    (void)line;
    (void)err;
    add_body(arg, doc);
    return 0;
}

static void add_bytes(struct patches *p, struct input_bytes *s)
{
    CLEANUP(err_done) struct err err = {0};

    if (documents_read_yaml(s, on_document, p, &err) < 0) {
        CLEANUP(xfreep) char *text = text_without_comments(s->bytes, s->len);
        CLEANUP(json_decrefp) json_t *body = json_string_nocheck(text);

        add_body(p, body);
    }
}

/* In Argo CD, a patch can be a file in the directory of its source. */
static void add_file(struct patches *p, const json_t *name)
{
    const char *root = p->repository->root;
    CLEANUP(xfreep)
    char *path = xasprintf("%s/%s/%s", root != NULL ? root : ".",
                           json_member_text(p->source, "path"), json_string_value(name));
    CLEANUP(input_bytes_done) struct input_bytes s = {0};
    CLEANUP(err_done) struct err err = {0};

    if (root != NULL && input_bytes_open(&s, path, INPUT_BYTES_FILE_ONLY, &err) == 0)
        add_bytes(p, &s);
    else
        add_body(p, name);
}

/* An entry has a target and a patch, or is itself a strategic merge patch. */
static void add_entry(struct patches *p, const json_t *entry)
{
    const json_t *patch = json_object_get(entry, "patch"), *file = json_object_get(entry, "path");
    const json_t *body = patch != NULL ? patch : entry;

    p->target = json_object_get(entry, "target");
    if (patch == NULL && json_is_string(file)) {
        add_file(p, file);
    } else if (json_is_string(body)) {
        CLEANUP(input_bytes_done)
        struct input_bytes s =
            input_bytes_borrow("", json_string_value(body), json_string_length(body));

        add_bytes(p, &s);
    } else {
        add_body(p, body);
    }
}

/* The lists are at different depths in each kind, so the whole spec is searched. */
static void find_patches(struct patches *p, json_t *value)
{
    static const char *const lists[] = {"patches", "patchesStrategicMerge", "patchesJson6902"};
    const json_t *outer = p->source;
    const char *key;
    json_t *member;
    size_t i;

    if (json_object_get(value, "kustomize") != NULL)
        p->source = value;
    for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
        json_array_foreach(json_object_get(value, lists[k]), i, member) add_entry(p, member);
    json_array_foreach(value, i, member) find_patches(p, member);
    json_object_foreach(value, key, member) find_patches(p, member);
    p->source = outer;
}

/* An ApplicationSet can also have its patches in a Go template. */
static void find_template_patch(struct patches *p, const json_t *spec)
{
    const json_t *template = json_object_get(spec, "templatePatch");

    if (json_is_string(template) && strstr(json_string_value(template), "patches") != NULL &&
        patch_concerns_us(NULL, template))
        add_json(&p->text, template);
}

static struct unrendered *note_patches(struct repository *r, const char *owner, const char *text)
{
    struct unrendered *u = repository_note_unevaluated(
        r,
        arena_printf(
            r->arena,
            "%s patches a Service or the load balancer configuration, and such a patch was added, changed or removed. Render both versions, and compare the output.",
            owner));

    u->is_indirect = true;
    unrendered_read_bytes(u, text, strlen(text));
    return u;
}

static const char *identity_of(struct repository *r, const json_t *doc)
{
    return arena_printf(r->arena, "%s %s", json_member_text(doc, "kind"),
                        json_member_text(json_object_get(doc, "metadata"), "name"));
}

void repository_count_patcher(struct repository *r, const json_t *doc)
{
    const char *identity = identity_of(r, doc);
    size_t *count = map_find_str(&r->patchers, identity);

    if (count == NULL) {
        count = arena_calloc(r->arena, 1, sizeof(*count));
        (void)map_put_str(&r->patchers, identity, count);
    }
    (*count)++;
}

static void note_release(struct repository *r, const struct document *d)
{
    json_t *spec = json_object_get(d->json, "spec");
    struct patches p = {.repository = r};

    find_patches(&p, spec);
    find_template_patch(&p, spec);
    if (p.text.len > 0) {
        const size_t *count = map_find_str(&r->patchers, identity_of(r, d->json));

        /* With one such object for each cluster, a patch must not move between them unnoticed. */
        if (*count > 1 && d->folder != NO_FOLDER)
            text_add(&p.text, r->folders[d->folder].name);
        repository_digest_placeholders(
            r, note_patches(r, repository_name_object(r, d->json, d->file), text_str(&p.text)),
            text_str(&p.text), json_object_get(spec, "generators"));
    }
    text_done(&p.text);
}

void repository_note_patches(struct repository *r)
{
    for (size_t i = 0; i < r->document_count; i++) {
        if (unrendered_is_release(r->documents[i].json))
            repository_count_patcher(r, r->documents[i].json);
    }
    for (size_t i = 0; i < r->document_count; i++) {
        if (unrendered_is_release(r->documents[i].json))
            note_release(r, &r->documents[i]);
    }
}

void repository_note_overlay_patches(struct repository *r)
{
    for (size_t i = 0; i < r->document_count; i++) {
        const struct document *d = &r->documents[i];
        const char *kind = json_member_text(d->target != NULL ? d->target : d->json, "kind");
        CLEANUP(json_decrefp) json_t *list = NULL;
        struct patches p = {.repository = r};
        json_t *operation;
        size_t k;

        if (!d->is_patch || d->folder == NO_FOLDER || !str_eq(kind, "Kustomization"))
            continue;
        find_patches(&p, d->json);
        json_array_foreach(d->json, k, operation)
        {
            json_t *value = json_object_get(operation, "value");

            if (strstr(json_member_text(operation, "path"), "/spec/patches") == NULL)
                continue;
            json_decref(list);
            list = json_pack(json_is_array(value) ? "{s:O}" : "{s:[O]}", "patches", value);
            find_patches(&p, list);
        }
        if (p.text.len > 0) {
            const char *name = r->folders[d->folder].name;

            add_json(&p.text, d->target);
            (void)note_patches(
                r, arena_printf(r->arena, "A Flux Kustomization in %s", *name != '\0' ? name : "."),
                text_str(&p.text));
        }
        text_done(&p.text);
    }
}
