/* SPDX-License-Identifier: Apache-2.0 */
/* The names and kinds of a repository's files and objects, and the keys of SteelLB's chart. */
#include "base/text.h"
#include "repository/placeholder.h"
#include "repository/repository_int.h"

#include <stdlib.h>
#include <string.h>

bool kustomize_is_file_name(const char *name)
{
    return str_eq(name, "kustomization.yaml") || str_eq(name, "kustomization.yml") ||
           str_eq(name, "Kustomization");
}

const char *repository_below_root(const struct repository *r, const char *path)
{
    size_t len = r->root != NULL ? strlen(r->root) : 0;

    while (len > 1 && r->root[len - 1] == '/')
        len--;
    return len > 0 && strncmp(path, r->root, len) == 0 && path[len] == '/' ? path + len + 1 : path;
}

const char *repository_real_path(struct repository *r, const char *path)
{
    char *known = map_find_str(&r->real_paths, path);
    CLEANUP(xfreep) char *real = known == NULL ? realpath(path, NULL) : NULL;

    if (real != NULL) {
        known = arena_strdup(r->arena, real);
        (void)map_put_str(&r->real_paths, arena_strdup(r->arena, path), known);
    }
    return known;
}

int repository_find_folder(const struct repository *r, const char *real)
{
    const int *index = real != NULL ? map_find_str(&r->folder_indexes, real) : NULL;

    return index != NULL ? *index : NO_FOLDER;
}

const char *repository_name_object(struct repository *r, const json_t *doc, const char *path)
{
    const json_t *metadata = json_object_get(doc, "metadata");
    const char *kind = json_member_text(doc, "kind");
    const char *namespace = json_member_text(metadata, "namespace");
    const char *name =
        arena_printf(r->arena, "%s %s%s%s", kind, namespace, *namespace != '\0' ? "/" : "",
                     json_member_text(metadata, "name"));

    if (placeholder_in_text(name) == SKIP_NONE || !placeholder_hides_name(doc))
        return name;
    if (placeholder_in_text(kind) == SKIP_ENCRYPTED)
        return repository_below_root(r, path);
    return arena_printf(r->arena, "%s in %s", kind, repository_below_root(r, path));
}

/* As in templates/config.yaml of the chart. */
const struct chart_kind repository_chart_kinds[CHART_KINDS] = {
    {"ipAddressPools", "metallb.io/v1beta1", OBJ_IP_ADDRESS_POOL},
    {"l2Advertisements", "metallb.io/v1beta1", OBJ_L2_ADVERTISEMENT},
    {"bgpAdvertisements", "metallb.io/v1beta1", OBJ_BGP_ADVERTISEMENT},
    {"bgpPeers", "metallb.io/v1beta2", OBJ_BGP_PEER},
    {"bfdProfiles", "metallb.io/v1beta1", OBJ_BFD_PROFILE},
    {"communities", "metallb.io/v1beta1", OBJ_COMMUNITY},
};

bool repository_is_chart_key(const char *key)
{
    for (size_t i = 0; i < CHART_KINDS; i++) {
        if (str_eq(key, repository_chart_kinds[i].key))
            return true;
    }
    return false;
}

static bool is_of(const json_t *doc, const char *group)
{
    return strncmp(json_member_text(doc, "apiVersion"), group, strlen(group)) == 0;
}

bool repository_is_flux(const json_t *doc)
{
    return is_of(doc, "kustomize.toolkit.fluxcd.io/");
}

bool repository_is_deployer(const json_t *doc)
{
    return repository_is_flux(doc) || (is_of(doc, "argoproj.io/") && unrendered_is_release(doc));
}

bool repository_is_gateway(const json_t *doc)
{
    const char *version = json_member_text(doc, "apiVersion");

    return strstr(version, "gateway.networking.k8s.io/") == version &&
           str_eq(json_member_text(doc, "kind"), "Gateway");
}

/* Operators make Services from their custom resources, and so do implementations of Gateways. */
bool repository_makes_service(const struct repository *r, const json_t *doc)
{
    const char *version = json_member_text(doc, "apiVersion");
    bool is_custom = strchr(version, '.') != NULL && strstr(version, ".k8s.io/") == NULL;

    return repository_is_gateway(doc) ||
           (is_custom && !manifest_is_config(doc) && !unrendered_is_release(doc) &&
            unrendered_has_load_balancer(&r->unrendered, json_object_get(doc, "spec")));
}

const char *repository_namespace_for(const struct manifest *m, const json_t *doc)
{
    const char *given = repository_meta_text(doc, "namespace");

    if (*given != '\0')
        return given;
    if (manifest_is_config(doc) || manifest_is_settled(doc))
        return m->namespace;
    return m->apply_namespace != NULL ? m->apply_namespace : "default";
}

bool kustomize_is_same_object(const json_t *a, const json_t *b)
{
    const char *x = repository_meta_text(a, "namespace");
    const char *y = repository_meta_text(b, "namespace");

    return str_eq(json_member_text(a, "kind"), json_member_text(b, "kind")) &&
           str_eq(repository_meta_text(a, "name"), repository_meta_text(b, "name")) &&
           (*x == '\0' || *y == '\0' || str_eq(x, y));
}
