/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notes which of our objects each deployer applies (repository/deliveries.h), and the settings with
 * which it patches them, such as targetNamespace. Most repositories have those for each
 * application, so they count only if the deployer applies one of our objects in both versions.
 */
#include "base/hash.h"
#include "base/text.h"
#include "repository/deployed_folders.h"
#include "repository/needed_patches.h"
#include "repository/ours.h"
#include "repository/patch_scope.h"
#include "repository/placeholder.h"
#include "repository/placements.h"
#include "repository/repository_int.h"
#include "repository/unread_file.h"

#include <stdlib.h>
#include <string.h>

static void keep(struct repository *r, struct document_list *list, json_t *doc, const char *file)
{
    document_list_add(list, (struct document){.json = doc,
                                              .file = arena_strdup(r->arena, file),
                                              .folder = r->is_in_folder ? r->folder : NO_FOLDER,
                                              .is_patch = r->is_patch,
                                              .target = r->target});
}

void repository_keep_for_deliveries(struct repository *r, json_t *doc, const char *file)
{
    if (repository_is_deployer(doc))
        keep(r, &r->deployers, doc, file);
    else if (!r->is_patch && ours_makes_secret(doc))
        keep(r, &r->unresolved, doc, file);
    else if (r->compares && (r->is_patch ? patch_removes_a_namespace(r->target, doc)
                                         : manifest_is_core(doc, OBJ_NAMESPACE)))
        keep(r, &r->namespaces, doc, file);
}

void repository_keep_unresolved(struct repository *r, json_t *doc, const char *file)
{
    if (ours_by_itself(r, doc) || ours_may_need(doc))
        keep(r, &r->unresolved, doc, file);
}

/* Whether the kustomization.yaml beside the file has resources, and the file is not among them. */
static bool is_left_out(struct repository *r, const char *file)
{
    const char *real = repository_real_path(r, file);
    CLEANUP(xfreep) char *above = NULL;
    int folder;

    if (real == NULL || map_find_str(&r->listed, real) != NULL)
        return false;
    above = xstrndup(real, (size_t)(strrchr(real, '/') - real));
    folder = repository_find_folder(r, above);
    return folder != NO_FOLDER &&
           json_object_get(r->folders[folder].kustomization.json, "resources") != NULL;
}

/* One of our objects, in the list of its folder. */
struct cargo {
    const char *object, *file;
    const struct our_object *ours; /* NULL for a deployer, and if a patch makes it irrelevant */
    uint64_t ignore_rules;         /* a digest of the .sourceignore files above it; 0 without any */
    bool is_in_chart;              /* Argo CD then applies only what Helm renders */
    const struct cargo *next;
};

struct overrides {
    struct repository *repository;
    struct ours *ours;
    struct folder_tree *tree;
    struct placements placements;
    const struct cargo **cargo; /* by folder */
    bool *is_deployed;          /* by folder: a deployer is certain to apply it */
    const struct document *deployer;
};

/* One path of a deployer. */
struct source {
    struct deployed_path where;
    const json_t *settings; /* those that patch every object */
    uint64_t route;         /* see struct delivery */
    const json_t *filter;   /* the `directory` of Argo CD, if it includes or excludes files */
    bool skips_kustomize;   /* Argo CD does so if `directory` has a setting */
};

typedef void (*source_fn)(struct overrides *o, const struct source *s);

static uint64_t ignore_rules_of(const struct overrides *o, int folder)
{
    uint64_t digest = 0;

    for (; folder != NO_FOLDER; folder = folder_tree_parent(o->tree, folder)) {
        const struct repository_folder *f = &o->repository->folders[folder];
        CLEANUP(xfreep)
        char *path = f->has_ignore_rules ? xasprintf("%s/.sourceignore", f->path) : NULL;
        CLEANUP(xfreep) char *text = path != NULL ? unread_file_text(path) : NULL;
        char *rest = text, *word;

        while ((word = strsep(&rest, " \t\r\n")) != NULL) {
            if (*word != '\0')
                digest = hash_text(digest, word);
        }
    }
    return digest;
}

static void add_cargo(struct overrides *o, const struct document *d)
{
    struct repository *r = o->repository;
    struct cargo c;

    if (d->folder == NO_FOLDER || d->is_patch)
        return;
    c = (struct cargo){repository_name_object(r, d->json, d->file),
                       d->file,
                       ours_find(o->ours, d->json),
                       ignore_rules_of(o, d->folder),
                       folder_tree_is_in_chart(o->tree, d->folder),
                       o->cargo[d->folder]};
    o->cargo[d->folder] = arena_memdup(r->arena, &c, sizeof(c));
    deliveries_add(&r->unrendered.deliveries,
                   (struct delivery){.object = c.object, .file = c.file});
}

static bool deploys_ours(const struct overrides *o, const struct source *s)
{
    const struct folder_set folders = deployed_folders(o->tree, s->where);

    for (size_t i = 0; i < folders.count; i++) {
        if (o->cargo[folders.items[i]] != NULL)
            return true;
    }
    return false;
}

static bool prunes(const json_t *deployer)
{
    const json_t *spec = json_object_get(deployer, "spec");
    const json_t *automated = json_object_get(json_object_get(spec, "syncPolicy"), "automated");

    if (repository_is_flux(deployer))
        return json_is_true(json_object_get(spec, "prune")) ||
               str_eq(json_member_text(spec, "deletionPolicy"), "Delete") ||
               str_eq(json_member_text(spec, "deletionPolicy"), "WaitForTermination");
    return json_object_get(spec, "template") != NULL ||
           json_is_true(json_object_get(automated, "prune")) ||
           json_array_size(json_object_get(json_object_get(deployer, "metadata"), "finalizers")) >
               0;
}

/* Without a kustomization.yaml, Flux applies only YAML files. */
static bool reads_differently(const struct overrides *o, const struct source *s,
                              const struct cargo *c, int folder)
{
    if (o->repository->folders[folder].kustomization.json != NULL)
        return s->skips_kustomize;
    return repository_is_flux(o->deployer->json) && str_eq(strrchr(c->file, '.'), ".json");
}

/* Placeholders and the patterns of filters are not evaluated, so they may leave out a directory or
 * a file with a new name. */
static uint64_t route_of(const struct overrides *o, const struct source *s, const struct cargo *c,
                         int folder)
{
    const uint64_t rules = repository_is_flux(o->deployer->json) ? c->ignore_rules : 0;
    const bool filters_files = rules != 0 || s->filter != NULL;
    uint64_t route = hash_u64(hash_u64(s->route, rules), c->is_in_chart);

    route = hash_u64(route, reads_differently(o, s, c, folder));
    if (filters_files || deployed_path_is_unknown(s->where.path))
        route = hash_text(route, o->repository->folders[folder].name);
    return filters_files ? hash_text(route, manifest_file_name(c->file)) : route;
}

static void add_deliveries(struct overrides *o, const struct source *s, uint64_t variant)
{
    struct repository *r = o->repository;
    const struct folder_set folders = deployed_folders(o->tree, s->where);
    struct delivery d = {
        .deployer = repository_name_object(r, o->deployer->json, o->deployer->file),
        .prunes = prunes(o->deployer->json),
        .is_guess = deployed_path_is_unknown(s->where.path),
    };

    for (size_t i = 0; i < folders.count; i++) {
        o->is_deployed[folders.items[i]] |= !d.is_guess;
        for (const struct cargo *c = o->cargo[folders.items[i]]; c != NULL; c = c->next) {
            d.object = c->object;
            d.file = c->file;
            d.spares =
                c->ours != NULL && c->ours->is_protected && repository_is_flux(o->deployer->json);
            d.route = hash_u64(route_of(o, s, c, folders.items[i]), variant);
            deliveries_add(&r->unrendered.deliveries, d);
        }
    }
}

/* A digest of those parameters that decide what is deployed, and where. */
static uint64_t hash_element(const struct overrides *o, const struct source *s, json_t *element)
{
    const json_t *template =
        json_object_get(json_object_get(o->deployer->json, "spec"), "template");
    CLEANUP(json_decrefp) json_t *settings = json_deep_copy(s->settings);
    CLEANUP(json_decrefp)
    json_t *uses = json_pack("[s, s, O?, O?, O?]", s->where.path,
                             json_member_text(json_object_get(template, "metadata"), "name"),
                             json_object_get(json_object_get(template, "spec"), "destination"),
                             settings, s->filter);
    CLEANUP(xfreep) char *text = NULL;
    const char *key;
    uint64_t digest = 0;
    json_t *value;

    json_object_del(settings, "patches"); /* they are compared with their own parameters */
    text = json_dumps(uses, 0);
    json_object_foreach(element, key, value)
    {
        if (text == NULL || strstr(text, key) != NULL)
            digest ^= repository_hash_json(hash_text(HASH_START, key), value);
    }
    return digest;
}

/* The generators of an ApplicationSet are not evaluated, so each one must remain, and so must each
 * element of a list. */
static void note_deliveries(struct overrides *o, const struct source *s)
{
    const json_t *generators =
        json_object_get(json_object_get(o->deployer->json, "spec"), "generators");

    if (json_object_get(json_object_get(o->deployer->json, "spec"), "template") == NULL)
        add_deliveries(o, s, 0);
    for (size_t i = 0; i < json_array_size(generators); i++) {
        const json_t *g = json_array_get(generators, i), *list = json_object_get(g, "list");
        const json_t *elements = json_object_get(list, "elements");

        if (json_object_size(g) > 1 || json_object_size(list) > 1 || elements == NULL) {
            add_deliveries(o, s, repository_hash_json(HASH_START, g));
            continue;
        }
        for (size_t k = 0; k < json_array_size(elements); k++)
            add_deliveries(o, s, hash_element(o, s, json_array_get(elements, k)));
    }
}

/* A new value of a variable changes the setting, too. */
static void follow_variables(const struct overrides *o, const char *key, json_t *value)
{
    CLEANUP(json_decrefp)
    json_t *part =
        json_pack("{s:s, s:O}", "kind", json_member_text(o->deployer->json, "kind"), key, value);

    repository_keep_unread_config(o->repository,
                                  (struct document){part, o->deployer->file, .line = 1});
}

/* The entry exists even without settings, so that the first one is a change. */
static void note_settings(struct overrides *o, const struct source *s)
{
    static const char *const keys[] = {"targetNamespace", "commonMetadata",    "namespace",
                                       "commonLabels",    "commonAnnotations", "namePrefix",
                                       "nameSuffix",      "components"};
    struct repository *r = o->repository;
    const json_t *settings = s->settings;
    struct unrendered *u;

    if (!deploys_ours(o, s))
        return;
    u = repository_note_lasting(
        r, repository_name_object(r, o->deployer->json, o->deployer->file),
        "sets another namespace, name, metadata or component for a Service or the load balancer configuration. Render both versions, and compare the output.");
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        CLEANUP(xfreep)
        char *value =
            json_dumps(json_object_get(settings, keys[i]), JSON_SORT_KEYS | JSON_ENCODE_ANY);
        const char *text = value != NULL ? arena_printf(r->arena, "%s %s", keys[i], value) : NULL;

        if (text != NULL)
            unrendered_read_bytes(u, text, strlen(text));
        if (unrendered_has_placeholder(&r->unrendered.summary, text))
            follow_variables(o, keys[i], json_object_get(settings, keys[i]));
    }
}

/* The backstop compares the patches for Services and for the configuration. This entry, too, exists
 * even without patches. */
static void note_needed_patches(struct overrides *o, const struct source *s)
{
    struct repository *r = o->repository;
    const struct folder_set folders = deployed_folders(o->tree, s->where);
    CLEANUP(json_decrefp) json_t *needed = json_object();
    CLEANUP(json_decrefp) json_t *releases = json_object();
    CLEANUP(json_decrefp) json_t *patches = NULL;
    struct unrendered *u;

    for (size_t i = 0; i < folders.count; i++) {
        for (const struct cargo *c = o->cargo[folders.items[i]]; c != NULL; c = c->next) {
            if (c->ours != NULL && c->ours->is_needed)
                needed_add(needed, c->ours->built);
            else if (c->ours != NULL && unrendered_is_release(c->ours->built))
                needed_add(releases, c->ours->built);
        }
    }
    if (json_object_size(needed) + json_object_size(releases) == 0)
        return;
    patches = needed_patches(needed, releases, s->settings);
    u = repository_note_lasting(
        r, repository_name_object(r, o->deployer->json, o->deployer->file),
        "patches a Namespace, the name of a release, the endpoints of a Service or the password of a BGPPeer, and such a patch was added, changed or removed. Render both versions, and compare the output.");
    if (json_array_size(patches) > 0)
        repository_digest(u, &r->folders[folders.items[0]], patches);
    if (placeholder_in(patches) != SKIP_NONE)
        follow_variables(o, "patches", patches);
}

static uint64_t hash_source_ref(const json_t *deployer, const json_t *reference)
{
    const char *namespace = json_member_text(reference, "namespace");
    const uint64_t digest = hash_text(hash_text(HASH_START, json_member_text(reference, "kind")),
                                      json_member_text(reference, "name"));

    return hash_text(digest,
                     *namespace != '\0' ? namespace : repository_meta_text(deployer, "namespace"));
}

static void visit_flux(struct overrides *o, const json_t *spec, source_fn fn)
{
    const uint64_t origin = hash_source_ref(o->deployer->json, json_object_get(spec, "sourceRef"));

    fn(o, &(struct source){
              .where = {json_member_text(spec, "path"), o->deployer->folder, .recurses = true},
              .settings = spec,
              .route = repository_hash_json(origin, json_object_get(spec, "kubeConfig"))});
}

/* A plugin without a name also differs from no plugin, because Argo CD then discovers one. */
static uint64_t hash_plugin(uint64_t digest, const json_t *plugin)
{
    return hash_text(hash_u64(digest, plugin != NULL), json_member_text(plugin, "name"));
}

static void visit_argo(struct overrides *o, const json_t *spec, const json_t *source, source_fn fn)
{
    const json_t *destination = json_object_get(spec, "destination");
    const json_t *directory = json_object_get(source, "directory");
    json_t *kustomize = json_object_get(source, "kustomize");
    CLEANUP(json_decrefp)
    json_t *settings = json_is_object(kustomize) ? json_copy(kustomize) : json_object();
    const json_t *plugin = json_object_get(source, "plugin");
    const bool recurses = json_is_true(json_object_get(directory, "recurse")) || plugin != NULL;
    const bool has_filter = json_object_get(directory, "include") != NULL ||
                            json_object_get(directory, "exclude") != NULL;
    const uint64_t cluster =
        hash_text(hash_text(HASH_START, json_member_text(destination, "server")),
                  json_member_text(destination, "name"));
    const struct source s = {
        .where = {json_member_text(source, "path"), o->deployer->folder, recurses},
        .settings = settings,
        .route = hash_plugin(cluster, plugin),
        .filter = has_filter ? directory : NULL,
        .skips_kustomize = has_filter || json_is_true(json_object_get(directory, "recurse")),
    };

    json_object_set(settings, "targetNamespace", json_object_get(destination, "namespace"));
    if (json_object_get(source, "path") != NULL)
        fn(o, &s);
}

static void each_source(struct overrides *o, const struct document *deployer, source_fn fn)
{
    const json_t *spec = json_object_get(deployer->json, "spec");
    const json_t *template = json_object_get(spec, "template"), *sources;

    o->deployer = deployer;
    if (repository_is_flux(deployer->json)) {
        visit_flux(o, spec, fn);
        return;
    }
    if (template != NULL)
        spec = json_object_get(template, "spec");
    sources = json_object_get(spec, "sources");
    visit_argo(o, spec, json_object_get(spec, "source"), fn);
    visit_argo(o, spec, json_object_get(json_object_get(spec, "sourceHydrator"), "drySource"), fn);
    for (size_t i = 0; i < json_array_size(sources); i++)
        visit_argo(o, spec, json_array_get(sources, i), fn);
}

/* Our objects also vanish if the deployer that applies them is no longer deployed itself. */
static void add_deployer_as_cargo(struct overrides *o, const struct source *s)
{
    if (!ours_by_itself(o->repository, o->deployer->json) && deploys_ours(o, s))
        add_cargo(o, o->deployer);
}

static void note_placements(struct overrides *o, const struct source *s)
{
    const struct folder_set folders = deployed_folders(o->tree, s->where);
    const bool is_certain = !deployed_path_is_unknown(s->where.path);

    placements_add(&o->placements, folders, json_member_text(s->settings, "targetNamespace"),
                   is_certain && repository_is_flux(o->deployer->json));
    placements_add(&o->placements, folders, json_member_text(s->settings, "namespace"), is_certain);
}

/* Kustomize's patches are not applied to Namespaces. */
static void note_namespace_patch(struct repository *r, const struct document *patch)
{
    const struct repository_folder *f = &r->folders[patch->folder];
    struct unrendered *u = repository_note_unevaluated(
        r,
        arena_printf(
            r->arena,
            "%s%skustomization.yaml has a patch that deletes or renames a Namespace, and such a patch was added, changed or removed. Render both versions, and compare the output.",
            f->name, *f->name != '\0' ? "/" : ""));

    u->is_indirect = true;
    u->digest = repository_hash_json(repository_hash_json(HASH_START, patch->json), patch->target);
}

static void add_namespaces_as_cargo(struct overrides *o)
{
    struct repository *r = o->repository;

    o->placements = placements_of(r, o->ours, o->tree);
    for (size_t i = 0; i < r->deployers.count; i++)
        each_source(o, &r->deployers.items[i], note_placements);
    for (int i = 0; i < (int)r->folder_count; i++) {
        for (const struct cargo *c = o->cargo[i]; c != NULL; c = c->next)
            placements_note_object(&o->placements, i, c->ours);
    }
    for (size_t i = 0; i < r->namespaces.count; i++) {
        const struct document *d = &r->namespaces.items[i];

        if (d->is_patch)
            note_namespace_patch(r, d);
        else if (!is_left_out(r, d->file))
            placements_note_namespace(&o->placements, d);
        if (ours_find(o->ours, d->json) != NULL)
            add_cargo(o, d);
    }
}

static const struct inclusion *inclusions_of(const struct overrides *o, int overlay)
{
    const struct folder_set folders = included_folders(o->tree, overlay);
    const struct inclusion *first = NULL;

    for (size_t i = 0; i < folders.count; i++) {
        for (const struct cargo *c = o->cargo[folders.items[i]]; c != NULL; c = c->next) {
            struct inclusion in = {c->object, .is_of_base = folders.items[i] != overlay,
                                   .next = first};

            if (c->ours != NULL && c->ours->service != NULL)
                in.service = repository_name_object(o->repository, c->ours->service, c->file);
            first = arena_memdup(o->repository->arena, &in, sizeof(in));
        }
    }
    return first;
}

/* After the deliveries, which show the folders that have a deployer. */
static void note_overlays(const struct overrides *o)
{
    struct repository *r = o->repository;
    struct delivery_list *list = &r->unrendered.deliveries;

    list->kustomizations = arena_calloc(r->arena, r->folder_count, sizeof(*list->kustomizations));
    for (int i = 0; i < (int)r->folder_count; i++) {
        const struct repository_folder *f = &r->folders[i];
        const bool is_overlay = !f->is_below && !o->is_deployed[i];

        if (f->kustomization.json != NULL)
            list->kustomizations[list->kustomization_count++] = (struct kustomization_contents){
                arena_printf(r->arena, "%s%skustomization.yaml", f->name,
                             *f->name != '\0' ? "/" : ""),
                is_overlay, is_overlay ? inclusions_of(o, i) : NULL};
    }
}

/* Tells the backstop what is known only after all files were read. */
static void mark_unread_sources(struct repository *r, const struct ours *ours)
{
    for (size_t i = 0; i < r->unrendered.unread.count; i++) {
        struct unread_source *s = &r->unrendered.unread.sources[i];
        const struct our_object *o = ours_find(ours, s->document);
        const bool is_resource = *s->kind != '\0' && !s->is_patch &&
                                 !kustomize_is_file_name(manifest_file_name(s->file));

        s->is_left_out = is_resource && is_left_out(r, s->file);
        s->is_service_or_needed =
            o != NULL && (o->is_needed || manifest_is_core(o->built, OBJ_SERVICE));
    }
}

/* A patch can make an object ours, and can also delete it or give it another type. */
static void add_all_cargo(struct overrides *o, const struct document_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct document *d = &list->items[i];

        if (ours_find(o->ours, d->json) != NULL || ours_by_itself(o->repository, d->json))
            add_cargo(o, d);
    }
}

static void note_overrides(struct repository *r, struct ours *ours,
                           const struct document_list *originals)
{
    const struct document_list *deployers = &r->deployers;
    struct overrides o = {.repository = r,
                          .ours = ours,
                          .tree = folder_tree_new(r),
                          .cargo = arena_calloc(r->arena, r->folder_count, sizeof(void *)),
                          .is_deployed = arena_calloc(r->arena, r->folder_count, sizeof(bool))};

    add_all_cargo(&o, originals);
    add_all_cargo(&o, &r->unresolved);
    add_all_cargo(&o, &r->workloads);
    if (r->compares)
        add_namespaces_as_cargo(&o);
    for (size_t i = 0; i < deployers->count; i++)
        each_source(&o, &deployers->items[i], note_settings);
    for (size_t i = 0; r->compares && i < deployers->count; i++)
        each_source(&o, &deployers->items[i], note_needed_patches);
    for (size_t i = 0; r->compares && i < deployers->count; i++)
        each_source(&o, &deployers->items[i], add_deployer_as_cargo);
    for (size_t i = 0; r->compares && i < deployers->count; i++) {
        if (!deployers->items[i].is_patch && !is_left_out(r, deployers->items[i].file))
            each_source(&o, &deployers->items[i], note_deliveries);
    }
    if (r->compares)
        note_overlays(&o);
    mark_unread_sources(r, ours);
    folder_tree_done(o.tree);
}

void repository_note_deployment(struct manifest *m, const struct document_list *originals)
{
    struct repository *r = m->repository;
    CLEANUP(ours_done) struct ours ours = ours_of(r);

    if (r->compares)
        repository_note_workloads(m, &ours);
    /* A cluster has no earlier version of these settings to compare with. */
    if (m->read_live == NULL)
        note_overrides(r, &ours, originals);
    if (r->compares)
        repository_note_built(r, &ours);
}
