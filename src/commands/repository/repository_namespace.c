/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the namespace of MetalLB, and the objects that are outside it. */
#include "base/text.h"
#include "repository/repository_int.h"

static const char *namespace_of(const struct document *d)
{
    return repository_meta_text(d->json, "namespace");
}

static size_t count_in(const struct repository *r, const char *namespace)
{
    size_t n = 0;

    for (size_t i = 0; i < r->document_count; i++)
        n += manifest_is_config(r->documents[i].json) &&
             str_eq(namespace_of(&r->documents[i]), namespace);
    return n;
}

void repository_find_namespace(struct manifest *m)
{
    struct repository *r = m->repository;
    const char *best = NULL;
    size_t most = 0;

    if (count_in(r, m->namespace) > 0)
        return;
    for (size_t i = 0; i < r->document_count; i++) {
        const char *other = namespace_of(&r->documents[i]);
        size_t n;

        if (*other == '\0' || str_eq(other, best) || !manifest_is_config(r->documents[i].json))
            continue;
        n = count_in(r, other);
        if (best == NULL || n > most || (n == most && strcmp(other, best) < 0)) {
            most = n;
            best = other;
        }
    }
    if (best == NULL)
        return;
    m->namespace = arena_strdup(r->arena, best);
    fault_add(&m->assumed, NULL, "MetalLB is in namespace %s, as its objects are", best);
}

const char *repository_secret_elsewhere(const struct manifest *m, const char *name)
{
    const char *found = NULL;

    for (size_t i = 0; i < m->repository->document_count; i++) {
        const struct document *d = &m->repository->documents[i];

        if (!manifest_is_core(d->json, OBJ_SECRET) ||
            !str_eq(repository_meta_text(d->json, "name"), name))
            continue;
        found = namespace_of(d);
        if (*found == '\0' || str_eq(found, m->namespace))
            return NULL;
    }
    return found;
}

const char *repository_pools_elsewhere(const struct manifest *m)
{
    const char *found = NULL;

    for (size_t i = 0; i < m->repository->document_count; i++) {
        const struct document *d = &m->repository->documents[i];

        if (!str_eq(json_member_text(d->json, "kind"), object_kind_name(OBJ_IP_ADDRESS_POOL)))
            continue;
        found = namespace_of(d);
        if (*found == '\0' || str_eq(found, m->namespace))
            return NULL;
    }
    return found;
}
