/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads manifests of a Git repository, for commands such as `plan`. `run` reads its folder strictly
 * instead, since a document that cannot be read must not look like a deleted object.
 *
 * - In a folder, files without Kubernetes objects are skipped: kustomization.yaml, values.yaml,
 *   files of CI. So are templates, encrypted files, and invalid files that do not concern load
 *   balancing. All are reported.
 * - Folders that a kustomization.yaml names are read first. For an object that is defined in both,
 *   the fields of the overlay take precedence.
 * - Objects of MetalLB are decoded after all files were read: unless an option sets it, their
 *   namespace is taken to be MetalLB's.
 */
#pragma once

#include "manifest/manifest_int.h"

struct repository;

/* `finds_namespace`: detect MetalLB's namespace. */
struct repository *repository_new(bool finds_namespace);
struct repository *repository_free(struct repository *r); /* accepts and returns NULL */
extern const struct manifest_hooks repository_hooks;

/* Reads a folder, the folders that its kustomization.yaml names, and at the root of a repository or
 * with `recurses` all sub-folders. */
NODISCARD int repository_load_folder(struct manifest *m, const char *folder, bool recurses,
                                     struct err *err);

/* Decodes the remaining documents, and warns about skipped files. */
void repository_settle(struct manifest *m);
