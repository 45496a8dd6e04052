/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An object that is still in the files can leave the cluster, if Flux or Argo CD stop applying it.
 * A "deployer" is a Flux Kustomization, or an Application or ApplicationSet of Argo CD.
 */
#pragma once

#include <stdint.h>

#include "model/object.h"

/* A deployer applies an object that concerns load balancing. The strings are borrowed. */
struct delivery {
    const char *object, *file;
    const char *deployer; /* NULL for the entry that only says that the files have the object */
    uint64_t route;       /* a digest of the source, its filters and plugin, and the cluster */
    bool prunes;          /* the deployer deletes what it no longer applies */
    bool spares;          /* it never deletes this object */
    bool is_guess;        /* its path has a placeholder */
};

/* An overlay (repository/overlays.h) includes such an object. */
struct inclusion {
    const char *object;
    const char
        *service; /* the only Service or chart that depends on it, which may be itself; or NULL */
    bool is_of_base; /* it comes from another directory */
    const struct inclusion *next;
};

struct kustomization_contents {
    const char *name; /* such as "prod/kustomization.yaml" */
    bool is_overlay;
    const struct inclusion *objects; /* only of an overlay */
};

struct delivery_list {
    struct delivery *items; /* owned */
    size_t count, cap;
    struct kustomization_contents *kustomizations; /* borrowed from the repository */
    size_t kustomization_count;
};

void deliveries_add(struct delivery_list *list, struct delivery d);

/* Returns a message for each deployer that may stop applying a remaining object, in the arena. */
struct string_list deliveries_lost(const struct delivery_list *old, const struct delivery_list *new,
                                   struct arena *a);
