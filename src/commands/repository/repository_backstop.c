/* SPDX-License-Identifier: Apache-2.0 */
/* Lists the documents and files that have text which `plan` does not evaluate
 * (repository/unread.h). */
#include "base/hash.h"
#include "base/text.h"
#include "model/decode.h"
#include "repository/patch_scope.h"
#include "repository/placeholder.h"
#include "repository/repository_int.h"
#include "repository/unread_file.h"
#include "repository/unread_values.h"
#include "repository/unrelated.h"

#include <string.h>
#include <strings.h>

/* `doc` is NULL for a whole file. */
static const char *kind_of(const struct repository *r, const json_t *doc)
{
    return json_member_text(r->target != NULL ? r->target : doc, "kind");
}

/* `plan` compares the password of a BGPPeer, unless it is encrypted. */
static bool is_plain_password(const json_t *doc)
{
    return manifest_is_core(doc, OBJ_SECRET) && json_object_get(doc, "sops") == NULL &&
           str_eq(json_member_text(doc, "type"), "kubernetes.io/basic-auth");
}

static bool is_of_load_balancer(const struct unread_source *s, const json_t *doc)
{
    const char *file_name = manifest_file_name(s->name);

    /* A Gateway is a user of the load balancer, even in its namespace. A text without an extension
     * is rather a program, such as the `steellb` that a CI job has downloaded. */
    if (str_eq(s->kind, "Gateway") || is_plain_password(doc) ||
        (s->form == UNREAD_TEXT_FILE && strchr(file_name, '.') == NULL))
        return false;
    /* The path of a file that the user named may have any directory in it. */
    return text_names_load_balancer(s->name != s->file ? s->name : file_name) ||
           text_names_load_balancer(s->object) || release_installs_load_balancer(doc);
}

static struct unread_source source_of(struct repository *r, enum unread_form form, const char *path,
                                      const json_t *doc)
{
    struct unread_source s = {.form = form, .line = 1, .is_patch = r->is_patch};

    s.file = arena_strdup(r->arena, path);
    s.name = repository_below_root(r, s.file);
    s.kind = arena_strdup(r->arena, kind_of(r, doc));
    s.object =
        json_object_get(doc, "metadata") != NULL ? repository_name_object(r, doc, s.file) : s.kind;
    s.is_of_load_balancer = is_of_load_balancer(&s, doc);
    return s;
}

static void add_source(struct repository *r, struct unread_source s)
{
    struct unread_list *list = &r->unrendered.unread;
    struct unread_source *last = list->count > 0 ? &list->sources[list->count - 1] : NULL;

    if (last != NULL && last->line < s.line && str_eq(last->file, s.file))
        last->next_line = s.line;
    json_incref(s.document);
    list->sources = array_grow(list->sources, &list->cap, list->count + 1, sizeof(s));
    list->sources[list->count++] = s;
}

/* --- files --- */

void repository_note_input(struct repository *r, const struct input_bytes *s)
{
    static const char mark[] = "+argocd:skip-file-rendering";
    const char *name = r->is_in_folder ? repository_below_root(r, s->name) : "";

    if (!r->compares)
        return;
    r->unrendered.files.digest +=
        hash_bytes(hash_text(HASH_START, name), (const uint8_t *)s->bytes, s->len);
    if (r->is_in_folder && s->len > 0 && memmem(s->bytes, s->len, mark, strlen(mark)) != NULL)
        (void)map_put_str(&r->unrendered_by_argo, arena_strdup(r->arena, s->name), r);
}

void repository_note_unparsed(struct repository *r, const char *path)
{
    struct file_list *all = &r->unrendered.files;

    all->digest += hash_text(HASH_START, repository_below_root(r, path));
    all->unparsed = array_grow(all->unparsed, &all->cap, all->count + 1, sizeof(*all->unparsed));
    all->unparsed[all->count++] = arena_strdup(r->arena, path);
}

/* Manuals mention IPs and the word LoadBalancer all the time, and are hardly ever deployed. */
static bool is_documentation(const char *path)
{
    static const char *const endings[] = {".md",   ".mdx", ".txt",    ".rst",       ".adoc",
                                          ".html", ".svg", ".drawio", ".excalidraw"};
    const char *ending = strrchr(manifest_file_name(path), '.');

    for (size_t i = 0; ending != NULL && i < ARRAY_SIZE(endings); i++) {
        if (strcasecmp(ending, endings[i]) == 0)
            return true;
    }
    return false;
}

void repository_keep_unread_file(struct repository *r, const char *path)
{
    if (r->compares && !is_documentation(path) && unread_file_is_text(path))
        add_source(r, source_of(r, UNREAD_TEXT_FILE, path, NULL));
}

void repository_keep_unread_json(struct repository *r, const char *path)
{
    if (r->compares)
        add_source(r, source_of(r, UNREAD_PLAIN_JSON, path, NULL));
}

void repository_keep_unread_config_file(struct repository *r, const char *path)
{
    struct unread_source s = source_of(r, UNREAD_TEXT_FILE, path, NULL);

    s.every_change_counts = true;
    add_source(r, s);
}

/* One source stands for all data documents of the file, so that none of them stays in memory. */
static void keep_data_file(struct repository *r, const char *path)
{
    if (str_eq(r->last_data_file, path))
        return;
    r->last_data_file = arena_strdup(r->arena, path);
    add_source(r, source_of(r, UNREAD_DATA_FILE, path, NULL));
}

/*
 * An Argo CD Application can name a patch file, which lies in the `folder` of its source:
 *
 *     source: {path: apps/web, kustomize: {patches: [{path: ip.yaml, target: {kind: Service}}]}}
 */
static void keep_patch_files(struct repository *r, const char *folder, json_t *json)
{
    const json_t *target = json_object_get(json, "target"), *path = json_object_get(json, "path");
    const char *key;
    json_t *member;
    size_t i;

    if (target != NULL && json_is_string(path) && patch_concerns_us(target, path)) {
        CLEANUP(xfreep)
        char *file = xasprintf("%s/%s/%s", r->root, folder, json_string_value(path));

        repository_keep_unread_config_file(r, file);
    }
    json_array_foreach(json, i, member) keep_patch_files(r, folder, member);
    json_object_foreach(json, key, member)
    {
        keep_patch_files(r, str_eq(key, "kustomize") ? json_member_text(json, "path") : folder,
                         member);
    }
}

/* --- documents --- */

static bool is_evaluated_service(const struct repository *r, const json_t *doc)
{
    const json_t *spec = json_object_get(doc, "spec");
    const bool has_another_class =
        str_eq(json_member_text(spec, "type"), "LoadBalancer") &&
        !str_eq(json_member_text(spec, "loadBalancerClass"), r->unrendered.lb_class);
    /* Without ports and a type, it may be a patch that another tool applies. */
    const bool is_fragment =
        json_object_get(spec, "ports") == NULL && json_object_get(spec, "type") == NULL;

    if (r->is_patch) /* kustomize.c applies it, or reports that it cannot */
        return placeholder_in(doc) == SKIP_NONE;
    return manifest_is_core(doc, OBJ_SERVICE) && !has_another_class && !is_fragment &&
           placeholder_of_object(doc) == SKIP_NONE;
}

static bool is_evaluated(const struct repository *r, const char *kind, const json_t *doc)
{
    if (str_eq(kind, "Service"))
        return is_evaluated_service(r, doc);
    /* SteelLB reads these three kinds, but they also carry Helm values, variables and settings. */
    if (str_eq(kind, "ConfigMap") || str_eq(kind, "Secret") || str_eq(kind, "Gateway"))
        return false;
    return object_kind_is_read(kind);
}

static void note_value(void *has_values, const struct unread_value *)
{
    *(bool *)has_values = true;
}

static bool has_unread_values(const struct repository *r, struct document d)
{
    const struct unread_source s = {.form = UNREAD_DOCUMENT,
                                    .document = d.json,
                                    .file = d.file,
                                    .kind = kind_of(r, d.json),
                                    .is_patch = r->is_patch,
                                    .is_evaluated = true};
    bool has_values = false;

    return !unread_each_value(&s, note_value, &has_values) || has_values;
}

static void keep_document(struct repository *r, struct document d, bool every_change_counts)
{
    const bool is_known = is_evaluated(r, kind_of(r, d.json), d.json);
    struct unread_source s;

    /* Most evaluated objects have no unread value, and an export of a cluster has thousands. */
    if (is_known && !every_change_counts && !has_unread_values(r, d))
        return;
    s = source_of(r, UNREAD_DOCUMENT, d.file, d.json);
    s.document = d.json;
    s.line = d.line;
    s.every_change_counts = every_change_counts;
    s.is_evaluated = is_known;
    add_source(r, s);
    /* The patch files of a kustomization.yaml are read, and become sources, as patches. */
    if (r->root != NULL && *s.object != '\0' && !kustomize_is_file_name(manifest_file_name(d.file)))
        keep_patch_files(r, "", d.json);
}

void repository_keep_unread_config(struct repository *r, struct document d)
{
    keep_document(r, d, true);
}

/* A CRD only describes fields such as loadBalancerIP, and a Deployment has no IP of its own. */
static bool cannot_affect_an_ip(const struct repository *r, const json_t *doc)
{
    return str_eq(kind_of(r, doc), "CustomResourceDefinition") || patch_is_for_workload(r->target);
}

void repository_keep_unread(struct repository *r, struct document d)
{
    /* The configuration is evaluated, except for an option such as `steellb.io/gateway: ${ROUTER}`.
     * That also counts in a comparison with a cluster. */
    if (manifest_is_config(d.json))
        keep_document(r, d, false);
    else if (!r->compares || cannot_affect_an_ip(r, d.json))
        return;
    else if (r->is_in_folder && !r->is_patch && unread_is_data(d.json))
        keep_data_file(r, d.file);
    else
        keep_document(r, d, false);
}
