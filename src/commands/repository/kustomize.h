/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Interprets kustomization.yaml as far as it determines what reaches a cluster: folders below,
 * patches, and common metadata. kustomize_limits.h detects everything else.
 */
#pragma once

#include <jansson.h>
#include <stddef.h>

#include "base/macro.h"

/* One entry of `patches`, `patchesStrategicMerge` or `patchesJson6902`. */
struct kustomize_patch {
    const char *path; /* a file, relative to the folder; NULL: `text` has the patch */
    const char *text; /* YAML or JSON */
    json_t *target;   /* borrowed; NULL: the patch identifies its object */
};

struct kustomization {
    json_t *json;   /* owned; the rest borrows from it */
    json_t *common; /* owned; metadata of all objects: namespace, labels, annotations */
    const char *name_prefix, *name_suffix; /* "" without */
    const char **resources;                /* owned array: files, folders, URLs */
    size_t resource_count, resource_cap;
    struct kustomize_patch *patches; /* owned array */
    size_t patch_count, patch_cap;
    bool labels_custom_kinds; /* also their Pod templates, as `configurations` can ask for */
};

/* Ignores fields of a wrong type. */
struct kustomization kustomization_from(json_t *doc);
void kustomization_done(struct kustomization *k); /* accepts a zeroed one */

/* Merges `over` into `under` like kustomize merges custom resources: lists are replaced, null
 * removes. Returns a new value. */
json_t *kustomize_merge(const json_t *under, const json_t *over);

/* Applies the operations add, replace and remove of RFC 6902. Returns a new value; NULL for an
 * invalid path or another operation. */
json_t *kustomize_apply(const json_t *object, const json_t *operations);

/* Adds the common metadata of `k` to an object, and to its selector and Pod template. Returns a
 * new value. */
json_t *kustomize_complete(const struct kustomization *k, const json_t *object);

/* Does the target of a patch select the object? */
bool kustomize_targets(const json_t *target, const json_t *object);
