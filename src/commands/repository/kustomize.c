/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/kustomize.h"

#include "base/mem.h"
#include "base/text.h"
#include "repository/kustomize_limits.h"
#include "repository/ours.h"
#include "repository/patch_scope.h"
#include "repository/repository_int.h"
#include "repository/workloads.h"

#include <stdlib.h>
#include <string.h>

static void add_patch(struct kustomization *k, struct kustomize_patch patch)
{
    if (patch.path == NULL && patch.text == NULL)
        return;
    k->patches = array_grow(k->patches, &k->patch_cap, k->patch_count + 1, sizeof(*k->patches));
    k->patches[k->patch_count++] = patch;
}

static void add_resources(struct kustomization *k, const json_t *list)
{
    json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        if (!json_is_string(item))
            continue;
        k->resources =
            array_grow(k->resources, &k->resource_cap, k->resource_count + 1, sizeof(char *));
        k->resources[k->resource_count++] = json_string_value(item);
    }
}

static void add_patches(struct kustomization *k, const json_t *list)
{
    json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        add_patch(k, (struct kustomize_patch){
                         .path = json_string_value(json_object_get(item, "path")),
                         .text = json_string_value(json_object_get(item, "patch")),
                         .target = json_object_get(item, "target"),
                     });
    }
}

/* Each entry is the name of a file, or the patch itself. */
static void add_merges(struct kustomization *k, const json_t *list)
{
    json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        const char *s = json_string_value(item);
        bool is_text = s != NULL && strchr(s, '\n') != NULL;

        add_patch(k,
                  (struct kustomize_patch){.path = is_text ? NULL : s, .text = is_text ? s : NULL});
    }
}

/* Collects the metadata that each object gets. */
static json_t *common_of(const json_t *doc)
{
    json_t *common = json_object(), *labels = json_object(), *item;
    size_t i;

    if (*json_member_text(doc, "namespace") != '\0')
        (void)json_object_set(common, "namespace", json_object_get(doc, "namespace"));
    if (json_is_object(json_object_get(doc, "commonAnnotations")))
        (void)json_object_set(common, "annotations", json_object_get(doc, "commonAnnotations"));
    json_array_foreach(json_object_get(doc, "labels"), i, item)
    {
        (void)json_object_update(labels, json_object_get(item, "pairs"));
    }
    (void)json_object_update(labels, json_object_get(doc, "commonLabels")); /* may be absent */
    if (json_object_size(labels) > 0)
        (void)json_object_set(common, "labels", labels);
    json_decref(labels);
    return common;
}

struct kustomization kustomization_from(json_t *doc)
{
    struct kustomization k = {.json = json_incref(doc), .common = common_of(doc)};

    k.name_prefix = json_member_text(doc, "namePrefix");
    k.name_suffix = json_member_text(doc, "nameSuffix");
    add_resources(&k, json_object_get(doc, "resources"));
    add_resources(&k, json_object_get(doc, "bases"));
    add_resources(&k, json_object_get(doc, "components"));
    add_merges(&k, json_object_get(doc, "patchesStrategicMerge"));
    add_patches(&k, json_object_get(doc, "patches"));
    add_patches(&k, json_object_get(doc, "patchesJson6902"));
    return k;
}

void kustomization_done(struct kustomization *k)
{
    free(k->resources);
    free(k->patches);
    json_decref(k->common);
    json_decref(k->json);
    *k = (struct kustomization){0};
}

json_t *kustomize_merge(const json_t *under, const json_t *over)
{
    json_t *merged, *value;
    const char *key;

    if (!json_is_object(over))
        return json_deep_copy(over);
    merged = json_is_object(under) ? json_deep_copy(under) : json_object();
    json_object_foreach((json_t *)(uintptr_t)over, key, value)
    {
        if (json_is_null(value))
            (void)json_object_del(merged, key);
        else
            (void)json_object_set_new(merged, key,
                                      kustomize_merge(json_object_get(merged, key), value));
    }
    return merged;
}

/* Kustomize creates a selector, or the labels of a Pod template, if there are none. */
static void complete_labels(const struct kustomization *k, json_t *parent, const char *key)
{
    const json_t *labels = json_object_get(k->json, "labels");
    json_t *own = json_object_get(parent, key);
    CLEANUP(json_decrefp) json_t *all = json_is_object(own) ? json_copy(own) : json_object();

    for (size_t i = 0; i < json_array_size(labels); i++) {
        const json_t *item = json_array_get(labels, i);

        if (json_is_true(json_object_get(item, "includeSelectors")) ||
            (str_eq(key, "labels") && json_is_true(json_object_get(item, "includeTemplates"))))
            (void)json_object_update(all, json_object_get(item, "pairs"));
    }
    (void)json_object_update(all, json_object_get(k->json, "commonLabels"));
    if (json_object_size(all) > 0 && (json_is_object(own) || own == NULL || json_is_null(own)))
        (void)json_object_set(parent, key, all);
}

static bool is_built_in_workload(const json_t *object)
{
    const char *kinds[] = {"Deployment", "StatefulSet",           "DaemonSet",
                           "ReplicaSet", "ReplicationController", "Job",
                           "CronJob"};

    return string_list_has(&(struct string_list){kinds, ARRAY_SIZE(kinds)},
                           json_member_text(object, "kind"));
}

static void complete_workload(const struct kustomization *k, json_t *spec, json_t *template)
{
    if (json_object_get(template, "metadata") == NULL)
        (void)json_object_set_new(template, "metadata", json_object());
    complete_labels(k, json_object_get(spec, "selector"), "matchLabels");
    complete_labels(k, json_object_get(template, "metadata"), "labels");
}

json_t *kustomize_complete(const struct kustomization *k, const json_t *object)
{
    json_t *changed = json_deep_copy(object);
    json_t *metadata = kustomize_merge(json_object_get(object, "metadata"), k->common);
    CLEANUP(xfreep)
    char *name =
        xasprintf("%s%s%s", k->name_prefix, json_member_text(metadata, "name"), k->name_suffix);

    (void)json_object_set_new(metadata, "name", json_string(name)); /* it was UTF-8 */
    (void)json_object_set_new(changed, "metadata", metadata);
    if (manifest_is_core(changed, OBJ_SERVICE))
        complete_labels(k, json_object_get(changed, "spec"), "selector");
    else if (workloads_template(changed) != NULL &&
             (k->labels_custom_kinds || is_built_in_workload(changed)))
        complete_workload(k, json_object_get(changed, "spec"), workloads_template(changed));
    return changed;
}

/* --- RFC 6902 --- */

/* Decodes a token of a JSON pointer: "~1" is '/', "~0" is '~' (RFC 6901 section 3). The caller
 * frees it. */
static char *token_at(const char *from, size_t len)
{
    struct text t = {0};

    for (size_t i = 0; i < len; i++) {
        bool is_escape = from[i] == '~' && i + 1 < len;

        text_add_n(&t, is_escape ? (from[i + 1] == '1' ? "/" : "~") : &from[i], 1);
        i += is_escape;
    }
    text_add(&t, "");
    return text_take(&t);
}

/* An index of the list; its size for "-" and for invalid tokens. */
static size_t index_of(const json_t *list, const char *token)
{
    char *end;
    unsigned long i = strtoul(token, &end, 10);

    return *token == '\0' || *end != '\0' || i > json_array_size(list) ? json_array_size(list) : i;
}

static bool change_member(json_t *in, const char *token, bool removes, json_t *value)
{
    if (removes)
        return json_object_del(in, token) == 0;
    return json_object_set_new(in, token, json_deep_copy(value)) == 0;
}

static bool change_item(json_t *in, const char *token, const char *op, json_t *value)
{
    size_t i = index_of(in, token);

    if (str_eq(op, "remove"))
        return json_array_remove(in, i) == 0;
    if (str_eq(op, "replace"))
        return json_array_set_new(in, i, json_deep_copy(value)) == 0;
    return json_array_insert_new(in, i, json_deep_copy(value)) == 0;
}

static bool operate(json_t *in, const char *path, const char *op, json_t *value)
{
    while (*path == '/') {
        const char *next = path + 1 + strcspn(path + 1, "/");
        CLEANUP(xfreep) char *token = token_at(path + 1, (size_t)(next - path - 1));

        if (*next == '\0')
            return json_is_array(in) ? change_item(in, token, op, value)
                                     : change_member(in, token, str_eq(op, "remove"), value);
        in = json_is_array(in) ? json_array_get(in, index_of(in, token))
                               : json_object_get(in, token);
        path = next;
    }
    return false;
}

json_t *kustomize_apply(const json_t *object, const json_t *operations)
{
    CLEANUP(json_decrefp) json_t *changed = json_deep_copy(object);
    json_t *item;
    size_t i;

    json_array_foreach(operations, i, item)
    {
        const char *op = json_string_value(json_object_get(item, "op"));
        const char *path = json_string_value(json_object_get(item, "path"));
        json_t *value = json_object_get(item, "value");
        bool is_known =
            str_eq(op, "remove") || (value != NULL && (str_eq(op, "add") || str_eq(op, "replace")));

        if (!is_known || path == NULL || !operate(changed, path, op, value))
            return NULL;
    }
    return TAKE(changed);
}

/* Kustomize reads names as regular expressions, but only plain names and ".*" are implemented. */
static bool is_named(const json_t *target, const char *key, const char *name)
{
    const char *wanted = json_string_value(json_object_get(target, key));

    return str_empty(wanted) || str_eq(wanted, ".*") || str_eq(wanted, name);
}

bool kustomize_targets(const json_t *target, const json_t *object)
{
    const json_t *metadata = json_object_get(object, "metadata");
    const char *version = json_member_text(object, "apiVersion"), *slash = strchr(version, '/');
    CLEANUP(xfreep) char *group = xstrndup(version, slash != NULL ? (size_t)(slash - version) : 0);

    return json_is_object(target) && is_named(target, "group", group) &&
           is_named(target, "version", slash != NULL ? slash + 1 : version) &&
           is_named(target, "namespace", json_member_text(metadata, "namespace")) &&
           is_named(target, "kind", json_string_value(json_object_get(object, "kind"))) &&
           is_named(target, "name", json_string_value(json_object_get(metadata, "name"))) &&
           json_object_get(target, "labelSelector") == NULL &&
           json_object_get(target, "annotationSelector") == NULL;
}

/* --- the result of all folders: objects that reach a cluster --- */

/*
 * A folder with a kustomization.yaml stands for its own objects and those of the folders that it
 * names, changed by its patches. A folder that no other one names is deployed. Several such folders
 * may be for different clusters, and define the same object differently.
 */

enum { DEPTH_MAX = 10 }; /* limit for nested folders */

struct document_link {
    const struct document *document;
    const struct document_link *next;
};

struct built {
    const struct document_link **by_folder; /* the input */
    struct document *items;                 /* owned, with their values */
    size_t count, cap;
    struct fault_list *warnings; /* borrowed */
    bool selects_namespaces;     /* a pool depends on the labels of Namespaces */

    /* About the deployed folder that is being built. */
    const struct repository_folder *current, *culprit;
    const char *unsupported; /* the first such feature, which `culprit` uses; or NULL */
    bool has_unknown_objects;
};

static void note_unsupported(struct built *b, const char *feature)
{
    if (b->unsupported != NULL || feature == NULL)
        return;
    b->unsupported = feature;
    b->culprit = b->current;
}

static void built_add(struct built *b, const struct document *d)
{
    b->items = array_grow(b->items, &b->cap, b->count + 1, sizeof(*b->items));
    b->items[b->count] = *d;
    b->items[b->count].source = d->json;
    b->items[b->count++].json = json_incref(d->json);
}

static void replace_json(struct document *d, json_t *json_take)
{
    json_decref(d->json);
    d->json = json_take;
}

static const char *name_of(const json_t *doc)
{
    return json_member_text(json_object_get(doc, "metadata"), "name");
}

static bool is_patched_by(const struct document *patch, const json_t *object)
{
    return patch->target != NULL ? kustomize_targets(patch->target, object)
                                 : kustomize_is_same_object(patch->json, object);
}

static void remove_at(struct built *b, size_t i)
{
    json_decref(b->items[i].json);
    b->count--;
    memmove(&b->items[i], &b->items[i + 1], (b->count - i) * sizeof(*b->items));
}

/* A merge patch needs a kind and a name, but does not change those of its target. */
static json_t *merge_patch(const json_t *object, const json_t *patch)
{
    CLEANUP(json_decrefp) json_t *fields = json_deep_copy(patch);

    (void)json_object_del(fields, "apiVersion");
    (void)json_object_del(fields, "kind");
    (void)json_object_del(json_object_get(fields, "metadata"), "name");
    (void)json_object_del(json_object_get(fields, "metadata"), "namespace");
    return kustomize_merge(object, fields);
}

static void patch_one(struct built *b, struct document *d, const struct document *patch)
{
    json_t *changed = json_is_array(patch->json) ? kustomize_apply(d->json, patch->json)
                                                 : merge_patch(d->json, patch->json);

    if (changed == NULL) {
        fault_add_named(b->warnings, json_member_text(d->json, "kind"), "", name_of(d->json),
                        "the patch of %s:%u does not apply to it, and was ignored", patch->file,
                        patch->line);
        note_unsupported(b, "a JSON patch with move, copy, test or an invalid path");
        return;
    }
    note_unsupported(b, kustomize_unsupported_patch(patch->json, d->json, changed));
    replace_json(d, changed);
    d->file = patch->file;
    d->line = patch->line;
}

static void check_targets(struct built *b, size_t from, const struct document *patch)
{
    const char *kind =
        json_member_text(patch->target != NULL ? patch->target : patch->json, "kind");
    size_t matches = 0;

    for (size_t i = from; i < b->count; i++) {
        if (is_patched_by(patch, b->items[i].json))
            matches++;
        else if (!manifest_is_settled(b->items[i].json))
            note_unsupported(b, kustomize_unsupported_target(patch, &b->items[i]));
    }
    if (matches == 0 && b->has_unknown_objects && patch_may_change_an_ip(kind, patch->json))
        note_unsupported(b, "a patch for an object of a remote resource or a chart");
    if (patch->target == NULL && matches > 1)
        note_unsupported(b, "a patch whose name exists in several namespaces");
    if (b->selects_namespaces && (*kind == '\0' || str_eq(kind, "Namespace")))
        note_unsupported(b, "a patch for a Namespace that a pool may select");
}

/* A patch without an object here is ignored: its object is of another kind, or remote. */
static void patch_all(struct built *b, size_t from, const struct document *patch)
{
    bool deletes = str_eq(json_member_text(patch->json, "$patch"), "delete");

    check_targets(b, from, patch);
    for (size_t i = from; i < b->count;) {
        if (!is_patched_by(patch, b->items[i].json))
            i++;
        else if (deletes)
            remove_at(b, i);
        else
            patch_one(b, &b->items[i++], patch);
    }
}

/* Nodes are left out, because their names and labels come from the cluster. */
static void complete_all(struct built *b, size_t from, const struct kustomization *k)
{
    for (size_t i = from; i < b->count && k->json != NULL; i++) {
        struct document *d = &b->items[i];

        if (!str_eq(json_member_text(d->json, "kind"), object_kind_name(OBJ_NODE)))
            replace_json(d, kustomize_complete(k, d->json));
    }
    if (b->selects_namespaces && json_object_get(k->common, "labels") != NULL)
        note_unsupported(b, "common labels on Namespaces that a pool may select");
}

/* An object that a folder defines again is merged over that of the folders below. Returns false
 * when there is none. */
static bool lay_over(struct built *b, size_t from, size_t until, const struct document *own)
{
    for (size_t i = from; i < until; i++) {
        if (!kustomize_is_same_object(b->items[i].json, own->json))
            continue;
        replace_json(&b->items[i], kustomize_merge(b->items[i].json, own->json));
        b->items[i].file = own->file;
        b->items[i].line = own->line;
        if (!manifest_is_settled(own->json))
            note_unsupported(b, "an object that is also defined in a base");
        return true;
    }
    return false;
}

/* Returns whether the folder or one of its bases has `configurations` that can affect labels. */
static bool build(struct built *b, const struct repository *r, int folder, unsigned depth)
{
    const struct repository_folder *f = &r->folders[folder];
    const bool is_too_deep = f->below_count > 0 && depth == DEPTH_MAX;
    const char *configurations = repository_unsupported_configurations(f);
    struct kustomization k = f->kustomization; /* borrowed */
    size_t from = b->count, own;

    k.labels_custom_kinds = configurations != NULL;
    for (size_t i = 0; i < f->below_count && depth < DEPTH_MAX; i++)
        k.labels_custom_kinds |= build(b, r, f->below[i], depth + 1);
    if (is_too_deep)
        fault_add(b->warnings, NULL,
                  "%s: the folders that it names are ignored, because kustomizations are nested "
                  "more than %d deep; check the output of `kustomize build` instead",
                  f->path, DEPTH_MAX);
    b->current = f;
    note_unsupported(b, is_too_deep ? "deeply nested bases" : f->unsupported);
    note_unsupported(b, kustomize_unsupported_field(&f->kustomization));
    note_unsupported(b, configurations);
    b->has_unknown_objects |= f->unsupported != NULL || f->has_unread_resource || is_too_deep ||
                              json_object_get(f->kustomization.json, "helmCharts") != NULL ||
                              json_object_get(f->kustomization.json, "generators") != NULL;
    own = b->count;
    for (const struct document_link *l = b->by_folder[folder]; l != NULL; l = l->next) {
        if (!l->document->is_patch && !lay_over(b, from, own, l->document))
            built_add(b, l->document);
    }
    for (const struct document_link *l = b->by_folder[folder]; l != NULL; l = l->next) {
        if (l->document->is_patch)
            patch_all(b, from, l->document);
    }
    complete_all(b, from, &k);
    for (size_t i = from; i < b->count; i++)
        b->items[i].folder = folder;
    return k.labels_custom_kinds;
}

static void add_digests(struct unrendered *u, const struct repository *r, int folder,
                        unsigned depth)
{
    const struct repository_folder *f = &r->folders[folder];

    repository_digest(u, f, f->kustomization.json);
    for (size_t i = 0; i < f->below_count && depth < DEPTH_MAX; i++)
        add_digests(u, r, f->below[i], depth + 1);
}

/* An unsupported feature may read or change any object that is deployed together with it. */
static void build_deployed(struct built *b, struct repository *r, int folder)
{
    size_t from = b->count;
    bool matters;

    b->unsupported = NULL;
    b->has_unknown_objects = false;
    build(b, r, folder, 0);
    matters = b->has_unknown_objects || b->selects_namespaces;
    for (size_t i = from; i < b->count; i++)
        matters = matters || !manifest_is_settled(b->items[i].json);
    if (b->unsupported != NULL && matters)
        add_digests(repository_note_unsupported(r, b->culprit, b->unsupported), r, folder, 0);
}

/* Returns a list for each folder, in the order of the documents. */
static const struct document_link **
documents_by_folder(const struct repository *r, const struct document_list *all, struct arena *a)
{
    const struct document_link **first = arena_calloc(a, r->folder_count, sizeof(void *));

    for (size_t i = all->count; i-- > 0;) {
        const struct document *d = &all->items[i];
        struct document_link *link;

        if (d->folder == NO_FOLDER)
            continue;
        link = arena_alloc(a, sizeof(*link));
        *link = (struct document_link){.document = d, .next = first[d->folder]};
        first[d->folder] = link;
    }
    return first;
}

struct document_list repository_build(struct manifest *m)
{
    struct repository *r = m->repository;
    const struct document_list originals = {r->documents, r->document_count, r->document_cap};
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct built b = {.by_folder = documents_by_folder(r, &originals, scratch),
                      .warnings = &m->warnings};

    for (size_t i = 0; i < r->document_count; i++) {
        const json_t *spec = json_object_get(r->documents[i].json, "spec");

        b.selects_namespaces |= json_object_get(json_object_get(spec, "serviceAllocation"),
                                                "namespaceSelectors") != NULL;
        if (r->documents[i].folder == NO_FOLDER)
            built_add(&b, &r->documents[i]);
    }
    for (size_t i = 0; i < r->folder_count; i++) {
        if (!r->folders[i].is_below)
            build_deployed(&b, r, (int)i);
    }
    r->documents = b.items;
    r->document_count = b.count;
    r->document_cap = b.cap;
    return originals;
}

/* A feature that is unsupported only for workloads is no reason to refuse an overlay. */
void repository_build_apart(struct repository *r, const struct document_list *originals)
{
    CLEANUP(document_list_done) struct document_list input = {0};
    CLEANUP(fault_list_done) struct fault_list unused = {0};
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct built b = {.warnings = &unused};

    for (size_t i = 0; i < r->workloads.count; i++)
        document_list_add(&input, r->workloads.items[i]);
    for (size_t i = 0; i < r->unresolved.count; i++) {
        if (ours_is_load_balancer_service(r->unresolved.items[i].json))
            document_list_add(&input, r->unresolved.items[i]);
    }
    if (input.count == 0)
        return;
    for (size_t i = 0; i < input.count; i++) {
        if (input.items[i].folder == NO_FOLDER)
            built_add(&b, &input.items[i]);
    }
    for (size_t i = 0; i < originals->count; i++) {
        if (originals->items[i].is_patch)
            document_list_add(&input, originals->items[i]);
    }
    b.by_folder = documents_by_folder(r, &input, scratch);
    for (size_t i = 0; i < r->folder_count; i++) {
        if (!r->folders[i].is_below)
            build(&b, r, (int)i, 0);
    }
    r->built_apart = (struct document_list){b.items, b.count, b.cap};
}

/* --- several definitions --- */

static bool is_pinned(const json_t *doc)
{
    const json_t *annotations = json_object_get(json_object_get(doc, "metadata"), "annotations");

    return json_object_get(annotations, ANNOTATION_PINNED) != NULL;
}

/* False for endpoints, and for Services that are not load balancers: duplicates of these do not
 * matter. */
static bool is_about_addresses(const json_t *doc)
{
    if (manifest_is_endpoints(doc))
        return false;
    return !str_eq(json_member_text(doc, "kind"), object_kind_name(OBJ_SERVICE)) ||
           str_eq(json_member_text(json_object_get(doc, "spec"), "type"), "LoadBalancer");
}

/* The definitions of one object. */
struct choice {
    struct document *chosen;
    const struct document *other; /* a different one that was dropped, or NULL */
    size_t count;                 /* number of different ones */
};

static void drop(struct document *d)
{
    json_decref(TAKE(d->json));
}

/* Are the definitions alternatives for different clusters? Two in one folder are a fault, which the
 * manifest reports. So are two from paths that the user named, which are for the same cluster. */
static bool is_choice(const struct repository *r, const struct document *a,
                      const struct document *b)
{
    return a->folder != b->folder && a->folder != NO_FOLDER && b->folder != NO_FOLDER &&
           r->folders[a->folder].path_named == r->folders[b->folder].path_named &&
           !manifest_is_settled(a->json);
}

static void add_definition(const struct repository *r, struct choice *c, struct document *d,
                           size_t variant)
{
    if (d->folder != NO_FOLDER && json_equal(c->chosen->json, d->json)) {
        drop(d);
        return;
    }
    if (!is_choice(r, c->chosen, d))
        return;
    if (is_about_addresses(c->chosen->json) || is_about_addresses(d->json))
        c->count++;
    if (c->count > variant + 1 || c->count == 1) {
        drop(d);
        c->other = c->count > 1 ? d : c->other;
        return;
    }
    drop(c->chosen);
    c->other = c->chosen;
    c->chosen = d;
}

static void warn_choice(struct manifest *m, const struct choice *c)
{
    const struct document *d = c->chosen, *other = c->other;

    if (c->count > m->definitions)
        m->definitions = c->count;
    if (other != NULL)
        fault_add_named(&m->warnings, json_member_text(d->json, "kind"),
                        repository_namespace_for(m, d->json), name_of(d->json),
                        "%s:%u is used, and %s:%u defines it differently; if that is for another "
                        "cluster, name the folder of one",
                        d->file, d->line, other->file, other->line);
}

void repository_choose(struct manifest *m)
{
    struct repository *r = m->repository;
    struct map choices = {0};

    for (size_t i = 0; i < r->document_count; i++) {
        struct document *d = &r->documents[i];
        const char *key = arena_printf(r->arena, "%s %s/%s%s", json_member_text(d->json, "kind"),
                                       repository_namespace_for(m, d->json), name_of(d->json),
                                       is_pinned(d->json) ? " pinned" : "");
        struct choice *c = map_find_str(&choices, key);

        if (c != NULL) {
            add_definition(r, c, d, m->variant);
            continue;
        }
        c = arena_alloc(r->arena, sizeof(*c));
        *c = (struct choice){.chosen = d, .count = 1};
        (void)map_put_str(&choices, key, c);
    }
    MAP_EACH (&choices, e)
        warn_choice(m, e->value);
    map_done(&choices);
}
