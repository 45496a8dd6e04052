/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the parts of a repository that only another tool can render (model/unrendered.h). */
#include "base/text.h"
#include "manifest/repository_int.h"

#include <string.h>

/* The same in two checkouts. */
static const char *below_root(const struct repository *r, const char *path)
{
    size_t len = r->root != NULL ? strlen(r->root) : 0;

    while (len > 1 && r->root[len - 1] == '/')
        len--;
    return len > 0 && strncmp(path, r->root, len) == 0 && path[len] == '/' ? path + len + 1 : path;
}

static const char *meta_text(const json_t *doc, const char *key)
{
    return manifest_text_at(json_object_get(doc, "metadata"), key);
}

static struct unrendered *add_object(struct repository *r, const json_t *doc)
{
    const char *namespace = meta_text(doc, "namespace");
    CLEANUP(xfreep)
    char *name = xasprintf("%s %s%s%s", manifest_text_at(doc, "kind"), namespace,
                           *namespace != '\0' ? "/" : "", meta_text(doc, "name"));

    return unrendered_add(&r->unrendered, name);
}

/* Other objects with placeholders, such as Nodes and other Services, get no address. */
static bool may_concern_addresses(const json_t *doc)
{
    const char *type = manifest_text_at(json_object_get(doc, "spec"), "type");

    if (manifest_is_core(doc, OBJ_SERVICE))
        return *type != '\0' && !str_eq(type, "ClusterIP") && !str_eq(type, "NodePort");
    return manifest_is_config(doc) || strpbrk(manifest_text_at(doc, "kind"), "${[") != NULL;
}

void repository_note_object(struct repository *r, const json_t *doc)
{
    if (may_concern_addresses(doc))
        unrendered_read(&r->unrendered, add_object(r, doc), "", doc);
}

void repository_note_values(struct repository *r, const char *path, const json_t *doc)
{
    const char *name = manifest_file_name(path);
    const json_t *charts = json_object_get(doc, "helmCharts");
    bool is_kustomization = kustomize_is_file_name(name);

    if (is_kustomization ? charts == NULL
                         : strstr(name, "values") == NULL && !str_eq(name, "Chart.yaml"))
        return;
    unrendered_read(&r->unrendered, unrendered_add(&r->unrendered, below_root(r, path)),
                    is_kustomization ? "helmCharts" : "", is_kustomization ? charts : doc);
}

void repository_note_bytes(struct repository *r, const char *path, const struct input_bytes *s)
{
    unrendered_read_bytes(unrendered_add(&r->unrendered, below_root(r, path)), s->bytes, s->len);
}

void repository_note_remote(struct repository *r, const char *url)
{
    (void)unrendered_add(&r->unrendered, url); /* another version has another name */
}

/* The ConfigMaps and Secrets that a release names, in whatever namespace. */
static void read_values_from(struct repository *r, struct unrendered *u, const json_t *references)
{
    json_t *reference;
    size_t at;

    json_array_foreach(references, at, reference)
    {
        for (size_t i = 0; i < r->document_count; i++) {
            const json_t *doc = r->documents[i].json;
            const char *name = meta_text(doc, "name");

            if (manifest_is_settled(doc) && str_eq(name, manifest_text_at(reference, "name")))
                unrendered_read(
                    &r->unrendered, u,
                    arena_printf(r->arena, "%s %s", manifest_text_at(doc, "kind"), name), doc);
        }
    }
}

void repository_note_releases(struct repository *r)
{
    for (size_t i = 0; i < r->document_count; i++) {
        const json_t *spec = json_object_get(r->documents[i].json, "spec");
        struct unrendered *u;

        if (!unrendered_is_release(r->documents[i].json))
            continue;
        u = add_object(r, r->documents[i].json);
        unrendered_read(&r->unrendered, u, "spec", spec);
        read_values_from(r, u, json_object_get(spec, "valuesFrom"));
    }
    unrendered_finish(&r->unrendered);
}
