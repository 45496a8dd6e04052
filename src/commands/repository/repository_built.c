/* SPDX-License-Identifier: Apache-2.0 */
/* Notes the properties of our objects that matter for their deployment, but that the decoded
 * objects do not show. */
#include "base/hash.h"
#include "base/text.h"
#include "repository/ours.h"
#include "repository/repository_int.h"

#include <string.h>

static bool has_withholding_annotation(const json_t *doc)
{
    const json_t *all = json_object_get(json_object_get(doc, "metadata"), "annotations");
    const char *local =
        json_string_value(json_object_get(all, "config.kubernetes.io/local-config"));

    return (local != NULL && !str_eq(local, "false")) ||
           json_object_get(all, "argocd.argoproj.io/hook") != NULL ||
           strstr(json_member_text(all, "argocd.argoproj.io/sync-options"), "Force=true") != NULL ||
           json_object_get(all, "helm.sh/hook") != NULL;
}

static void note_withheld(struct repository *r, const struct document *d)
{
    const bool is_withheld = map_find_str(&r->unrendered_by_argo, d->file) != NULL ||
                             has_withholding_annotation(d->json);

    if (!is_withheld && r->before != NULL) /* only the old version needs an entry without a mark */
        return;
    repository_note_lasting(
        r, repository_name_object(r, d->json, d->file),
        "is now marked as a hook, as local-config, or with Force=true or skip-file-rendering, so it may be deleted from the cluster. Remove that mark, or review the change.")
        ->lack = is_withheld;
}

static void note_all_withheld(struct repository *r, const struct ours *ours,
                              const struct document *documents, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ours_find(ours, documents[i].json) != NULL || repository_is_deployer(documents[i].json))
            note_withheld(r, &documents[i]);
    }
}

/* The files need not have a Namespace, but must not lose it while they deploy something into it. */
static void note_namespaces(struct repository *r, const struct ours *ours)
{
    bool has_argo = false;

    for (size_t i = 0; i < r->deployers.count; i++)
        has_argo |= !repository_is_flux(r->deployers.items[i].json);
    MAP_EACH (&ours->namespaces, e) {
        const struct used_namespace *n = e->value;
        struct unrendered *u;

        if ((n->object.is_protected && !has_argo) || (r->before != NULL && n->object.built != NULL))
            continue;
        u = repository_note_lasting(
            r, arena_printf(r->arena, "Namespace %s", (const char *)e->key),
            "is still in use, but these files no longer deploy it. If it is pruned, Kubernetes deletes the Services and the configuration in it. Restore it, or review the change.");
        u->lack = n->object.built == NULL;
    }
}

/* The entry exists even without endpoints, so that the loss of the last ones is a change. */
static void note_hidden_endpoints(struct repository *r, const struct ours *ours,
                                  const struct document *d)
{
    struct unrendered *u;
    uint64_t digest;

    if (!ours_is_load_balancer_service(d->json) || !ours_hidden_endpoints(&digest, ours, d->json))
        return;
    u = repository_note_lasting(
        r, repository_name_object(r, d->json, d->file),
        "may be affected, because a placeholder hides whether its endpoints were added, changed or removed. Render both versions, and compare the output.");
    u->digest = digest;
}

/* The backstop sees these fields only as they are written, not as Kustomize builds them. */
static void note_identity(struct repository *r, const struct ours *ours, const struct document *d)
{
    const json_t *spec = json_object_get(d->json, "spec");
    CLEANUP(json_decrefp) json_t *identity = NULL;
    const char *name;
    struct unrendered *u;

    if (!unrendered_is_release(d->json) || repository_is_deployer(d->json))
        return;
    name = repository_name_object(r, d->source != NULL ? d->source : d->json, d->file);
    /* Any chart may have a load balancer by default, but a further overlay may then deploy it. */
    if (ours_find(ours, d->json) == NULL && d->folder != NO_FOLDER)
        name = arena_printf(r->arena, "%s of ./%s", name, r->folders[d->folder].name);
    identity = json_pack("[s, s]", repository_meta_text(d->json, "name"),
                         repository_meta_text(d->json, "namespace"));
    for (size_t i = 0; i < RELEASE_IDENTITY_KEYS; i++)
        (void)json_array_append_new(identity,
                                    json_string(json_member_text(spec, release_identity_keys[i])));
    u = repository_note_lasting(
        r, name,
        "gets another name or namespace, so its Services may be replaced. Render both versions, and compare the output.");
    u->digest = repository_hash_json(HASH_START, identity);
}

void repository_note_built(struct repository *r, const struct ours *ours)
{
    note_all_withheld(r, ours, r->documents, r->document_count);
    note_all_withheld(r, ours, r->unresolved.items, r->unresolved.count);
    note_all_withheld(r, ours, r->deployers.items, r->deployers.count);
    note_all_withheld(r, ours, r->namespaces.items, r->namespaces.count);
    note_namespaces(r, ours);
    for (size_t i = 0; i < r->unresolved.count; i++)
        note_hidden_endpoints(r, ours, &r->unresolved.items[i]);
    for (size_t i = 0; i < r->document_count; i++) {
        if (ours->has_selectorless)
            note_hidden_endpoints(r, ours, &r->documents[i]);
        note_identity(r, ours, &r->documents[i]);
    }
}
