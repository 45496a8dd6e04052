/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the patches of a deployer that may change an object which a Service or a BGPPeer needs
 * (repository/ours.h). Unlike in patch_scope.h, the objects must be known, because most Secrets and
 * endpoints have nothing to do with load balancing.
 */
#pragma once

#include <jansson.h>

/* Adds an object to `needed`, which starts as an empty JSON object. */
void needed_add(json_t *needed, const json_t *doc);

/* Returns a new list with those patches of a Flux `spec` or an Argo CD `kustomize`. `releases` is
 * like `needed`, but a patch for one of those counts only if it may install the release anew. */
json_t *needed_patches(json_t *needed, json_t *releases, const json_t *settings);
