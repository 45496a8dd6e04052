/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the parts of a repository that only another tool can render
 * (repository/unrendered_list.h). */
#include "base/text.h"
#include "repository/placeholder.h"
#include "repository/repository_int.h"
#include "repository/unrelated.h"

#include <string.h>

static struct unrendered *add_object(struct repository *r, const json_t *doc, const char *path)
{
    return unrendered_add(&r->unrendered, repository_name_object(r, doc, path));
}

/* Other objects with placeholders, such as Nodes and other Services, get no address. */
static bool may_concern_addresses(const json_t *doc)
{
    const char *type = json_member_text(json_object_get(doc, "spec"), "type");

    if (manifest_is_core(doc, OBJ_SERVICE))
        return *type != '\0' && !str_eq(type, "ClusterIP") && !str_eq(type, "NodePort");
    return manifest_is_config(doc) || unrendered_is_release(doc) ||
           strpbrk(json_member_text(doc, "kind"), "${[") != NULL;
}

void repository_note_object(struct repository *r, struct document d)
{
    if (may_concern_addresses(d.json))
        unrendered_read(&r->unrendered, add_object(r, d.json, d.file), "", d.json);
    if (manifest_is_config(d.json))
        repository_keep_unread_config(r, d);
    repository_keep_unresolved(r, d.json, d.file);
}

static void note_service_maker(struct repository *r, const json_t *doc, const char *path)
{
    const json_t *spec = json_object_get(doc, "spec");
    struct unrendered *u;

    if (json_array_size(json_object_get(spec, "addresses")) == 0 &&
        !unrendered_has_load_balancer(&r->unrendered, spec))
        return;
    u = add_object(r, doc, path);
    unrendered_read(&r->unrendered, u, "spec", spec);
    if (repository_is_gateway(doc))
        unrendered_read_gateway(&r->unrendered, u, spec);
}

void repository_note_values(struct repository *r, const char *path, const json_t *doc)
{
    const char *name = manifest_file_name(path), *below = repository_below_root(r, path);
    const json_t *charts = json_object_get(doc, "helmCharts");
    struct unrendered_list *list = &r->loose;

    if (kustomize_is_file_name(name)) {
        if (charts != NULL)
            unrendered_read(&r->unrendered, unrendered_add(&r->unrendered, below), "helmCharts",
                            charts);
        return;
    }
    if (strstr(below, "values") != NULL || str_eq(name, "Chart.yaml") ||
        unrendered_has_load_balancer(&r->unrendered, doc))
        list = &r->unrendered;
    unrendered_read(list, unrendered_add(list, below), "", doc);
}

void repository_note_plain_json(struct repository *r, const char *path, const struct input_bytes *s)
{
    const char *below = repository_below_root(r, path);
    struct unrendered_list *list = strstr(below, "values") != NULL ? &r->unrendered : &r->loose;

    unrendered_read_bytes(unrendered_add(list, below), s->bytes, s->len);
}

void repository_note_bytes(struct repository *r, const char *path, const struct input_bytes *s)
{
    unrendered_read_bytes(unrendered_add(&r->unrendered, repository_below_root(r, path)), s->bytes,
                          s->len);
}

void repository_note_remote(struct repository *r, const char *url)
{
    (void)unrendered_add(&r->unrendered, url); /* another version has another name */
    if (r->compares && text_names_load_balancer(url))
        repository_note_unevaluated(
            r, arena_printf(
                   r->arena,
                   "%s installs the load balancer, and was added or removed. Review that change.",
                   url))
            ->is_indirect = true;
}

static void note_indirect(struct repository *r, const struct repository_folder *f, json_t *value)
{
    struct unrendered *u;

    if (value == NULL)
        return;
    u = unrendered_add(&r->unrendered, arena_printf(r->arena, "%s%skustomization.yaml", f->name,
                                                    *f->name != '\0' ? "/" : ""));
    u->is_indirect = true;
    repository_digest(u, f, value);
}

/* Replacements, transformers and components can change any object, also with values from
 * generators. */
static void note_transformations(struct repository *r, const struct repository_folder *f)
{
    static const char *const keys[] = {"replacements", "vars", "transformers", "generators",
                                       "components"};
    json_t *k = f->kustomization.json;
    size_t before = r->unrendered.count;

    if (str_eq(json_member_text(k, "kind"), "Component"))
        note_indirect(r, f, k);
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
        note_indirect(r, f, json_object_get(k, keys[i]));
    if (r->unrendered.count > before)
        note_indirect(r, f, json_object_get(k, "configMapGenerator"));
}

/* An object that one overlay deletes is still there for the others. */
static void note_deletions(struct repository *r)
{
    size_t overlays = 0;

    for (size_t i = 0; i < r->folder_count; i++)
        overlays += !r->folders[i].is_below && r->folders[i].below_count > 0;
    for (size_t i = 0; i < r->document_count; i++) {
        const struct document *d = &r->documents[i];

        if (!d->is_patch || d->folder == NO_FOLDER || json_object_get(d->json, "$patch") == NULL ||
            !(manifest_is_config(d->json) || manifest_is_core(d->json, OBJ_SERVICE)))
            continue;
        note_indirect(r, &r->folders[d->folder], d->json);
        if (overlays > 1)
            r->folders[d->folder].unsupported = "$patch in one of several overlays";
    }
}

static bool concerns_ips(const struct repository *r, const json_t *doc)
{
    if (!r->compares || !unrendered_is_release(doc))
        return manifest_is_config(doc);
    return release_installs_load_balancer(doc) || unrendered_has_load_balancer(&r->unrendered, doc);
}

static void note_left_out(struct repository *r, int folder)
{
    const struct repository_folder *f = &r->folders[folder];
    const char *name = arena_printf(r->arena, "%s" LEFT_OUT, f->name);
    bool matters = f->below_count > 0;

    unrendered_add(&r->unrendered, name)->is_indirect = true;
    for (size_t i = 0; i < r->document_count && !matters; i++)
        matters = r->documents[i].folder == folder && concerns_ips(r, r->documents[i].json);
    if (matters)
        repository_note_unevaluated(
            r, arena_printf(r->arena,
                            "%s may or may not be deployed. Pass only the directories that are.",
                            name))
            ->is_indirect = true;
}

/* A folder that its parent's kustomization.yaml leaves out may be deployed in another way, or no
 * longer. */
static bool is_left_out(const struct repository_folder *f, const struct map *with_resources)
{
    const char *slash = strrchr(f->path, '/');
    CLEANUP(xfreep) char *parent = xstrndup(f->path, slash != NULL ? (size_t)(slash - f->path) : 0);

    return !f->is_below && map_find_str(with_resources, parent) != NULL;
}

void repository_note_folders(struct repository *r)
{
    CLEANUP(map_done) struct map with_resources = {0};

    note_deletions(r);
    for (size_t i = 0; i < r->folder_count; i++) {
        struct repository_folder *f = &r->folders[i];

        note_transformations(r, f);
        if (json_object_get(f->kustomization.json, "resources") != NULL)
            (void)map_put_str(&with_resources, f->path, f);
    }
    for (size_t i = 0; i < r->folder_count; i++) {
        struct repository_folder *f = &r->folders[i];

        if (is_left_out(f, &with_resources))
            note_left_out(r, (int)i);
    }
}

/* Kustomize or Flux may still give either a namespace. */
static bool is_named(const json_t *doc, const json_t *release, const json_t *reference)
{
    const char *own = repository_meta_text(doc, "namespace"),
               *wanted = repository_meta_text(release, "namespace");

    return manifest_is_settled(doc) &&
           str_eq(repository_meta_text(doc, "name"), json_member_text(reference, "name")) &&
           str_eq(json_member_text(doc, "kind"), json_member_text(reference, "kind")) &&
           (*own == '\0' || *wanted == '\0' || str_eq(own, wanted));
}

/* With `targetPath`, one key of the object is the value at that path. */
static void read_referenced(struct repository *r, struct unrendered *u, const json_t *reference,
                            const json_t *doc)
{
    const char *target = json_member_text(reference, "targetPath");
    const char *key = json_member_text(reference, "valuesKey");
    const char *path = arena_printf(r->arena, "%s %s", json_member_text(doc, "kind"),
                                    repository_meta_text(doc, "name"));
    const json_t *data =
        json_object_get(doc, manifest_is_core(doc, OBJ_SECRET) ? "stringData" : "data");
    json_t *value = json_object_get(data, *key != '\0' ? key : "values.yaml");
    CLEANUP(json_decrefp)
    json_t *part =
        value != NULL ? json_pack("{s:O}", *target != '\0' ? target : "data", value) : NULL;

    unrendered_read(&r->unrendered, u, path, part != NULL ? part : doc);
}

/* The ConfigMaps and Secrets that have one name, in the order of the documents. */
struct namesake {
    json_t *doc;
    const struct namesake *next;
};

static void index_by_name(struct map *ret, struct repository *r)
{
    for (size_t i = r->document_count; i-- > 0;) {
        json_t *doc = r->documents[i].json;
        struct namesake *first;

        if (!manifest_is_settled(doc))
            continue;
        first = arena_alloc(r->arena, sizeof(*first));
        first->doc = doc;
        first->next = map_put_str(ret, repository_meta_text(doc, "name"), first);
    }
}

/* The ConfigMaps and Secrets that a release names. */
static void read_references(struct repository *r, struct unrendered *u, const struct map *by_name,
                            const json_t *release, const json_t *references)
{
    json_t *reference;
    size_t at;

    json_array_foreach(references, at, reference)
    {
        for (const struct namesake *n = map_find_str(by_name, json_member_text(reference, "name"));
             n != NULL; n = n->next) {
            if (is_named(n->doc, release, reference)) {
                CLEANUP(json_decrefp) json_t *doc = repository_decoded(n->doc);

                read_referenced(r, u, reference, doc);
            }
        }
    }
}

static bool is_legible(const struct map *by_name, const json_t *release, const json_t *reference)
{
    for (const struct namesake *n = map_find_str(by_name, json_member_text(reference, "name"));
         n != NULL; n = n->next) {
        if (is_named(n->doc, release, reference) && json_object_get(n->doc, "sops") == NULL)
            return true;
    }
    return false;
}

/* The entry exists even without such values, so that the first ones are a change. */
static void note_unknown_values(struct repository *r, const struct map *by_name,
                                const struct document *release)
{
    const json_t *references =
        json_object_get(json_object_get(release->json, "spec"), "valuesFrom");
    struct unrendered *u = repository_note_lasting(
        r, repository_name_object(r, release->json, release->file),
        "has a Service of type LoadBalancer, and changes a valuesFrom whose values these files do not show. Render both versions, and compare the output.");

    for (size_t i = 0; i < json_array_size(references); i++) {
        const json_t *reference = json_array_get(references, i);
        CLEANUP(xfreep) char *text = json_dumps(reference, JSON_SORT_KEYS);

        if (text != NULL && !is_legible(by_name, release->json, reference))
            unrendered_read_bytes(u, text, strlen(text));
    }
}

/* Collects the last parts of the paths in `valueFiles` (Argo CD) and `valuesFiles` (Flux). */
static void find_value_files(struct map *ret, json_t *value, bool is_list)
{
    const char *key;
    json_t *member;
    size_t i;

    if (is_list && json_is_string(value))
        (void)map_put_str(ret, manifest_file_name(json_string_value(value)), value);
    json_array_foreach(value, i, member) find_value_files(ret, member, is_list);
    json_object_foreach(value, key, member)
        find_value_files(ret, member, str_eq(key, "valueFiles") || str_eq(key, "valuesFiles"));
}

static void take_value_files(struct repository *r, const struct map *names)
{
    for (size_t i = 0; i < r->loose.count; i++) {
        const struct unrendered *file = &r->loose.items[i];

        if (map_find_str(names, manifest_file_name(file->name)) != NULL)
            unrendered_add(&r->unrendered, file->name)->digest = file->digest;
    }
}

void repository_note_releases(struct repository *r)
{
    CLEANUP(map_done) struct map value_files = {0};
    CLEANUP(map_done) struct map by_name = {0};

    index_by_name(&by_name, r);
    for (size_t i = 0; i < r->document_count; i++) {
        json_t *spec = json_object_get(r->documents[i].json, "spec");
        struct unrendered *u;

        if (repository_makes_service(r, r->documents[i].json))
            note_service_maker(r, r->documents[i].json, r->documents[i].file);
        if (!unrendered_is_release(r->documents[i].json))
            continue;
        u = add_object(r, r->documents[i].json, r->documents[i].file);
        unrendered_read(&r->unrendered, u, "spec", spec);
        read_references(r, u, &by_name, r->documents[i].json, json_object_get(spec, "valuesFrom"));
        read_references(r, u, &by_name, r->documents[i].json,
                        json_object_get(json_object_get(spec, "postBuild"), "substituteFrom"));
        find_value_files(&value_files, spec, false);
        if (r->compares && u->has_load_balancer)
            note_unknown_values(r, &by_name, &r->documents[i]);
    }
    take_value_files(r, &value_files);
}

void repository_set_options(struct manifest *m, const char *lb_class, bool compares,
                            const struct unrendered_list *before)
{
    m->repository->before = before;
    m->repository->compares = m->repository->unrendered.files.is_complete = compares;
    m->repository->unrendered.lb_class = m->repository->loose.lb_class = lb_class;
}

const struct unrendered_list *repository_unrendered(const struct manifest *m)
{
    return m->repository != NULL ? &m->repository->unrendered : NULL;
}
