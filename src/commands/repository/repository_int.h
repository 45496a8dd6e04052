/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a repository while it is read, which the files of this module share. */
#pragma once

#include "base/map.h"
#include "manifest/manifest_load.h"
#include "repository/kustomize.h"
#include "repository/repository.h"

enum { NO_FOLDER = -1 };

/* Follows the name of a struct unrendered. */
#define LEFT_OUT " (left out by its kustomization.yaml)"

struct repository_folder {
    const char *path;  /* from realpath */
    const char *name;  /* below the folder that the user named */
    const char *given; /* as the user reaches it */
    struct kustomization kustomization;
    const char *unsupported;  /* why its resources may differ from what Kustomize reads, or NULL */
    bool has_unread_resource; /* one is remote or missing */
    int *below;               /* the folders that it names; owned */
    size_t below_count, below_cap;
    bool is_checkout, has_chart, has_ignore_rules; /* it has .git, Chart.yaml or .sourceignore */
    bool is_below;                                 /* another folder names it */
    size_t path_named; /* number of the user's path through which it was found */
};

struct repository_file {
    size_t first, end;   /* its documents, until manifest_finish */
    bool can_be_patched; /* otherwise its objects are not among these */
};

/* An invalid file or object that was skipped. */
struct invalid_input {
    const char *text;
    const char *error;        /* of a file; for an object, only its position */
    struct fault_list faults; /* of an object; owned */
};

struct document_list {
    struct document *items; /* owned, with their JSON */
    size_t count, cap;
};

/* Adds a copy of the document, with a new reference to its JSON. */
void document_list_add(struct document_list *list, struct document d);
void document_list_done(struct document_list *list);

struct repository {
    struct arena *arena; /* of all strings */
    bool finds_namespace;

    struct document *documents; /* to be decoded later, in order of precedence */
    size_t document_count, document_cap;
    struct repository_folder *folders; /* those read; the user named the first */
    size_t folder_count, folder_cap;
    struct map folder_indexes;       /* realpath -> int */
    size_t file_count, object_count; /* numbers of those read */
    size_t paths_named;              /* number of folders that the user named so far */
    struct map files;                /* those read: realpath -> struct repository_file */
    struct map listed;               /* the files that a kustomization.yaml names, by realpath */
    struct map real_paths;           /* see repository_real_path */
    struct map unrendered_by_argo;   /* the set of the files with +argocd:skip-file-rendering */
    struct {
        const char **items; /* owned array */
        size_t count, cap;
    } skipped[SKIP_REASONS]; /* skipped files by reason */

    struct unrendered_list unrendered;
    struct unrendered_list loose; /* files without objects, which may be values of a release */

    /* Documents that are no objects, such as the values of charts; owned, with their JSON. */
    struct document *values;
    size_t value_count, value_cap;
    const struct unrendered_list *before; /* see repository_set_options */
    bool compares;                        /* with other files, so that all unread text is needed */
    const char *last_data_file;           /* the latest source of the form UNREAD_DATA_FILE */

    struct invalid_input *invalid; /* owned */
    size_t invalid_count, invalid_cap;
    const char *unreadable; /* see repository_unreadable */

    struct document_list deployers; /* Flux Kustomizations and Argo CD Applications */
    /* Objects that may be ours (ours.h), but are not among the documents: they have a placeholder,
     * or an operator makes a Secret from them. */
    struct document_list unresolved;
    struct document_list namespaces; /* with the patches that remove one; only with `compares` */
    /* See repository/workloads.h. The first list has them as they are written. The second has the
     * result of Kustomize for them, and for the LoadBalancer Services in `unresolved`. */
    struct document_list workloads, built_apart;

    /* The current input. */
    const char *root; /* the folder that the user named, or NULL */
    bool is_in_folder, is_patch;
    int folder;
    json_t *target; /* of a patch; borrowed from the kustomization */
};

/* Like manifest_load_entry, but reads each file only once, and skips irrelevant ones. */
NODISCARD int repository_load_file(struct manifest *m, const char *path, struct err *err);

/* Replaces the documents by those that reach a cluster, after applying each kustomization.yaml.
 * The caller owns the result, which has the former ones. The `source` of a document borrows from
 * it. */
struct document_list repository_build(struct manifest *m);
/* Sets `built_apart`. The patches are among the `originals`, which the function above returns. */
void repository_build_apart(struct repository *r, const struct document_list *originals);
/* Neither a patch nor an object that gets its namespace from kustomization.yaml needs to have
 * one. */
bool kustomize_is_same_object(const json_t *a, const json_t *b);
/* The namespace of an object, also if the document has none. */
const char *repository_namespace_for(const struct manifest *m, const json_t *doc);
/* Selects one of several definitions of an object, unless they are a fault. */
void repository_choose(struct manifest *m);

/* --- repository_unevaluated.c --- */

/* These add an input that `plan` must not approve. The result is valid until the next addition. */
struct unrendered *repository_note_unevaluated(struct repository *r, const char *message);
struct unrendered *repository_note_unsupported(struct repository *r,
                                               const struct repository_folder *f,
                                               const char *feature);
/* This input counts only if both versions have it. `complaint` follows the name in the message. */
struct unrendered *repository_note_lasting(struct repository *r, const char *name,
                                           const char *complaint);
/* Adds part of a kustomization.yaml, and the files that it names, to the digest. */
void repository_digest(struct unrendered *u, const struct repository_folder *f, json_t *value);
/* Continues a hash with the value, whatever the order of its keys. */
uint64_t repository_hash_json(uint64_t digest, const json_t *value);

/* The feature to report if the files in `configurations` may affect our objects, or NULL. */
const char *repository_unsupported_configurations(const struct repository_folder *f);

/* --- repository_backstop.c --- */

/* These add a source to `unrendered.unread`, unless it cannot matter. */
void repository_keep_unread(struct repository *r, struct document d);
void repository_keep_unread_file(struct repository *r, const char *path);
void repository_keep_unread_json(struct repository *r, const char *path);
/* The same for configuration with a placeholder, in which any change matters. */
void repository_keep_unread_config(struct repository *r, struct document d);
void repository_keep_unread_config_file(struct repository *r, const char *path);

/* For unrendered_has_same_files, each file must get to one of these. The second also takes a
 * folder that was not read. */
void repository_note_input(struct repository *r, const struct input_bytes *s);
void repository_note_unparsed(struct repository *r, const char *path);

/* --- repository_endpoints.c --- */

/* Adds EndpointSlices for Endpoints. Requires that all Services are in the store. */
void repository_mirror_endpoints(struct manifest *m);

/* --- repository_invalid.c --- */

/* `text` is from text_without_comments, and `err` says why the file cannot be read. */
void repository_skip_file(struct repository *r, const char *text, const struct err *err);
/* False for a valid object, and for one whose faults must be reported in any case. */
bool repository_skip_object(struct repository *r, const json_t *doc, struct origin origin);
/* Adds a warning or an error for each of them. Requires that all objects are in the store. */
void repository_report_invalid(struct manifest *m);

/* --- repository_overrides.c --- */

/* Keeps a deployer, a Namespace, or an object that stands for a Secret. */
void repository_keep_for_deliveries(struct repository *r, json_t *doc, const char *file);
/* `originals` is the result of repository_build, in which each document is in its own folder. */
void repository_note_deployment(struct manifest *m, const struct document_list *originals);
/* For an object with a placeholder. Ignores one that cannot concern load balancing. */
void repository_keep_unresolved(struct repository *r, json_t *doc, const char *file);

/* --- repository_built.c --- */

struct ours;
/* After repository_build: notes what the decoded objects do not show, such as a hook. */
void repository_note_built(struct repository *r, const struct ours *ours);

/* --- workloads.c --- */

/* Notes which Services have a workload, and adds those workloads to `ours`. */
void repository_note_workloads(const struct manifest *m, struct ours *ours);

/* --- repository_secrets.c --- */

/* Returns a new reference. A Secret then has the text of its `data` in `stringData`, too. */
json_t *repository_decoded(json_t *doc);

/* --- repository_data.c --- */

/* Whether it is a large file without any sign of an object or of values for a load balancer. Even
 * parsing it once would take too much memory. */
bool repository_is_bulk_data(const char *path);
/* Takes a JSON file without parsing it, if it is no object and has no values for a load balancer,
 * such as a dashboard or a lock file. Otherwise it returns false. */
bool repository_take_plain_json(struct repository *r, const char *path);
/* Adds a document that is no object to `values`, or the part of it that can matter. */
void repository_keep_values(struct repository *r, struct document d);

/* --- repository_values.c --- */

/* Sets `unreadable` for invalid Helm values in a string. */
void repository_check_inline_values(struct repository *r);

/* --- repository_chart.c --- */

/* Adds the objects that SteelLB's chart would render from its values. After repository_build. */
void repository_add_chart_objects(struct manifest *m);

/* --- repository_names.c --- */

bool repository_is_gateway(const json_t *doc);
/* Is it a Gateway or a custom resource that asks for a load balancer? */
bool repository_makes_service(const struct repository *r, const json_t *doc);
static inline const char *repository_meta_text(const json_t *doc, const char *key)
{
    return json_member_text(json_object_get(doc, "metadata"), key);
}

struct chart_kind {
    const char *key, *version;
    enum object_kind kind;
};
enum { CHART_KINDS = 6 };
extern const struct chart_kind repository_chart_kinds[CHART_KINDS];

bool kustomize_is_file_name(const char *name);
bool repository_is_flux(const json_t *doc);     /* a Flux Kustomization */
bool repository_is_deployer(const json_t *doc); /* see repository/deliveries.h */
bool repository_is_chart_key(const char *key);  /* of `config`, such as "ipAddressPools" */
/* "Kind namespace/name", or the file if SOPS has encrypted these. */
const char *repository_name_object(struct repository *r, const json_t *doc, const char *path);
/* Like realpath, which is slow, but only once for each path. The result is in the arena. */
const char *repository_real_path(struct repository *r, const char *path);
/* Returns the index of the folder with that realpath, or NO_FOLDER. */
int repository_find_folder(const struct repository *r, const char *real);
/* The same path in two checkouts. */
const char *repository_below_root(const struct repository *r, const char *path);

/* --- repository_namespace.c --- */

/* Keeps the default, unless all objects of MetalLB that name a namespace name others: then the most
 * frequent one. */
void repository_find_namespace(struct manifest *m);

/* --- repository_nulls.c --- */

void repository_note_nulls(struct repository *r);
bool repository_has_chart_objects(json_t *values);

/* --- repository_unrendered.c --- */

/* An object with a placeholder. */
void repository_note_object(struct repository *r, struct document d);
/* A document that is no object; ignored unless it belongs to a chart. */
void repository_note_values(struct repository *r, const char *path, const json_t *doc);
/* The same for a file that was not parsed. */
void repository_note_plain_json(struct repository *r, const char *path,
                                const struct input_bytes *s);
/* A file that cannot be parsed. */
void repository_note_bytes(struct repository *r, const char *path, const struct input_bytes *s);
void repository_note_remote(struct repository *r, const char *url);
/* Before repository_build: what a kustomization.yaml does that is not interpreted. */
void repository_note_folders(struct repository *r);
/* After repository_choose. */
void repository_note_releases(struct repository *r);
