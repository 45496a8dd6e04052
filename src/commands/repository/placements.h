/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kubernetes deletes the objects of a Namespace with it. An object need not name its namespace,
 * because a kustomization.yaml or a deployer can choose one for a whole folder. That choice is a
 * "placement".
 */
#pragma once

#include "repository/deployed_folders.h"
#include "repository/ours.h"

struct placement;

/* The lists are in the repository's arena. */
struct placements {
    struct repository *repository;
    struct ours *ours;
    const struct placement **by_folder;
};

/* Starts with the placements of each kustomization.yaml. */
struct placements placements_of(struct repository *r, struct ours *ours, struct folder_tree *t);

/* `namespace` is borrowed, and may be "". With `renames`, it also replaces the name of each
 * Namespace object, as Kustomize does. */
void placements_add(struct placements *p, struct folder_set folders, const char *namespace,
                    bool renames);

/* These need all placements. Call the first for each of our objects, and then the second for each
 * Namespace that is deployed. */
void placements_note_object(const struct placements *p, int folder, const struct our_object *o);
void placements_note_namespace(const struct placements *p, const struct document *d);
