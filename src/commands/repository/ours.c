/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/ours.h"

#include "base/hash.h"
#include "base/text.h"
#include "repository/placeholder.h"
#include "repository/unrelated.h"

#include <string.h>

bool ours_is_load_balancer_service(const json_t *doc)
{
    return manifest_is_core(doc, OBJ_SERVICE) &&
           str_eq(json_member_text(json_object_get(doc, "spec"), "type"), "LoadBalancer");
}

bool ours_by_itself(const struct repository *r, const json_t *doc)
{
    if (unrendered_is_release(doc))
        return release_installs_load_balancer(doc) || unrendered_has_values_elsewhere(doc) ||
               unrendered_has_load_balancer(&r->unrendered, doc);
    return manifest_is_config(doc) || ours_is_load_balancer_service(doc) ||
           repository_makes_service(r, doc);
}

bool ours_makes_secret(const json_t *doc)
{
    const char *kind = json_member_text(doc, "kind");

    return str_eq(kind, "SealedSecret") || str_eq(kind, "ExternalSecret");
}

/* --- needs --- */

struct need {
    const char *kind; /* "Endpoints" or "Secret" */
    const char *name; /* of the Service or the Secret */
};

/* The kind is NULL if no object can need this one. */
static struct need need_met_by(const json_t *doc)
{
    const char *kind = json_member_text(doc, "kind");

    if (str_eq(kind, object_kind_name(OBJ_ENDPOINT_SLICE))) {
        const json_t *labels = json_object_get(json_object_get(doc, "metadata"), "labels");

        return (struct need){"Endpoints", json_member_text(labels, "kubernetes.io/service-name")};
    }
    if (manifest_is_endpoints(doc))
        return (struct need){"Endpoints", repository_meta_text(doc, "name")};
    if (manifest_is_core(doc, OBJ_SECRET) || ours_makes_secret(doc)) {
        const char *target =
            json_member_text(json_object_get(json_object_get(doc, "spec"), "target"), "name");

        return (struct need){"Secret",
                             *target != '\0' ? target : repository_meta_text(doc, "name")};
    }
    return (struct need){0};
}

bool ours_may_need(const json_t *doc)
{
    return need_met_by(doc).kind != NULL;
}

/* "" if a deployer may still decide it. */
static const char *namespace_of(const json_t *doc)
{
    const json_t *namespace = json_object_get(json_object_get(doc, "metadata"), "namespace");

    return placeholder_in(namespace) == SKIP_NONE ? repository_meta_text(doc, "namespace") : "";
}

static const char *key_of(struct ours *all, struct need n, const char *namespace)
{
    return arena_printf(all->arena, "%s %s/%s", n.kind, namespace, n.name);
}

/* The namespace "*" is for the objects that have none. */
static void add_need(struct ours *all, struct need n, const char *namespace, struct our_object *by)
{
    if (*n.name == '\0')
        return;
    (void)map_put_str(&all->needs, key_of(all, n, namespace), by);
    (void)map_put_str(&all->needs, key_of(all, n, "*"), by);
}

static struct our_object *who_needs(struct ours *all, const json_t *doc)
{
    const struct need n = need_met_by(doc);
    const char *namespace = namespace_of(doc);
    struct our_object *by;

    if (n.kind == NULL)
        return NULL;
    by = map_find_str(&all->needs, key_of(all, n, *namespace != '\0' ? namespace : "*"));
    return by != NULL ? by : map_find_str(&all->needs, key_of(all, n, ""));
}

static void add_password(struct ours *all, const json_t *spec, const char *namespace,
                         struct our_object *by)
{
    const char *name = json_member_text(json_object_get(spec, "passwordSecret"), "name");

    add_need(all, (struct need){"Secret", name}, namespace, by);
}

/* The values of SteelLB's chart have BGPPeers below the key bgpPeers. */
static void add_chart_passwords(struct ours *all, json_t *json, bool is_in_peers,
                                struct our_object *by)
{
    const char *key;
    json_t *member;
    size_t i;

    if (is_in_peers)
        add_password(all, json, "", by);
    json_array_foreach(json, i, member) add_chart_passwords(all, member, is_in_peers, by);
    json_object_foreach(json, key, member)
        add_chart_passwords(all, member, is_in_peers || str_eq(key, "bgpPeers"), by);
}

/* --- objects --- */

static void put(struct ours *all, const json_t *doc, struct our_object *o)
{
    const uintptr_t address = (uintptr_t)doc;

    (void)map_put(&all->by_document, arena_memdup(all->arena, &address, sizeof(address)),
                  sizeof(address), o);
}

const struct our_object *ours_find(const struct ours *all, const json_t *doc)
{
    const uintptr_t address = (uintptr_t)doc;

    return map_find(&all->by_document, &address, sizeof(address));
}

static struct our_object *add(struct ours *all, const struct document *d)
{
    struct our_object *o = arena_alloc(all->arena, sizeof(*o));

    o->built = d->json;
    put(all, d->json, o);
    if (d->source != NULL && d->source != d->json)
        put(all, d->source, o);
    return o;
}

/* Several clusters can have their own copy of a Service. */
static bool is_same_service(const json_t *a, const json_t *b)
{
    return str_eq(json_member_text(a, "kind"), json_member_text(b, "kind")) &&
           str_eq(repository_meta_text(a, "name"), repository_meta_text(b, "name"));
}

void ours_note_namespace(struct ours *all, const char *name, const struct our_object *inside)
{
    struct used_namespace *n = map_find_str(&all->namespaces, name);

    if (*name == '\0')
        return;
    if (n == NULL) {
        n = arena_alloc(all->arena, sizeof(*n));
        (void)map_put_str(&all->namespaces, arena_strdup(all->arena, name), n);
    }
    if (inside == NULL)
        return;
    if (!n->has_ours)
        n->object = (struct our_object){.is_needed = true, .service = inside->service};
    else if (!is_same_service(n->object.service, inside->service))
        n->object.service = NULL;
    n->has_ours = true;
}

/* A release can install its chart in another namespace than its own. `o` may be NULL. */
static void note_namespaces(struct ours *all, const json_t *doc, const struct our_object *o)
{
    const json_t *spec = json_object_get(doc, "spec");

    ours_note_namespace(all, repository_meta_text(doc, "namespace"), o);
    ours_note_namespace(all, json_member_text(spec, "targetNamespace"), o);
    ours_note_namespace(all, json_member_text(json_object_get(spec, "destination"), "namespace"),
                        o);
}

static bool disables_pruning(const json_t *doc, const char *field)
{
    const json_t *pairs = json_object_get(json_object_get(doc, "metadata"), field);

    return str_eq(json_member_text(pairs, "kustomize.toolkit.fluxcd.io/prune"), "disabled");
}

void ours_add_namespace(struct ours *all, const struct document *d, const char *name)
{
    struct used_namespace *n = map_find_str(&all->namespaces, name);

    if (n == NULL)
        return;
    /* Several clusters can have their own copy of the Namespace, and each must be protected. */
    n->object.is_protected =
        (n->object.built == NULL || n->object.is_protected) &&
        (disables_pruning(d->json, "labels") || disables_pruning(d->json, "annotations"));
    n->object.built = d->json;
    if (n->has_ours)
        put(all, d->json, &n->object);
}

/* It does not count as needed, because its variables and patches mostly set images. */
void ours_add_workload(struct ours *all, const struct document *d, const struct document *service)
{
    add(all, d)->service = service->source;
}

static bool is_selectorless(const json_t *doc)
{
    return ours_is_load_balancer_service(doc) &&
           json_object_size(json_object_get(json_object_get(doc, "spec"), "selector")) == 0;
}

static bool is_unnamed(const json_t *doc)
{
    return placeholder_in_text(repository_meta_text(doc, "name")) != SKIP_NONE;
}

static void add_service(struct ours *all, const struct document *d, bool is_skipped)
{
    struct our_object *o = add(all, d);

    o->is_skipped = is_skipped;
    o->service = d->source != NULL ? d->source : d->json;
    if (is_selectorless(d->json)) {
        all->has_selectorless = true;
        all->has_unnamed_selectorless |= is_unnamed(d->json);
    }
    ours_note_namespace(all, repository_meta_text(d->json, "namespace"), o);
    if (all->has_needable)
        add_need(all, (struct need){"Endpoints", repository_meta_text(d->json, "name")},
                 namespace_of(d->json), o);
}

static void add_if_ours(struct ours *all, const struct repository *r, const struct document *d,
                        bool is_skipped)
{
    struct our_object *o;

    if (ours_is_load_balancer_service(d->json)) {
        add_service(all, d, is_skipped);
        return;
    }
    if (unrendered_is_release(d->json)) /* its chart may have a load balancer by default */
        note_namespaces(all, d->json, NULL);
    if (!ours_by_itself(r, d->json))
        return;
    o = add(all, d);
    o->is_skipped = is_skipped;
    if (!manifest_is_config(d->json) && !release_installs_load_balancer(d->json))
        o->service = d->source != NULL ? d->source : d->json;
    note_namespaces(all, d->json, o);
    if (manifest_is_config(d->json))
        add_password(all, json_object_get(d->json, "spec"), namespace_of(d->json), o);
    else if (release_installs_load_balancer(d->json))
        add_chart_passwords(all, d->json, false, o);
}

/* A placeholder in either name can hide that the endpoints belong to one of our Services. */
static void add_if_stray(struct ours *all, const struct document *d)
{
    const struct need n = need_met_by(d->json);
    bool lacks_name;

    if (!str_eq(n.kind, "Endpoints"))
        return;
    lacks_name = placeholder_in_text(n.name) != SKIP_NONE;
    if (!(lacks_name ? all->has_selectorless : all->has_unnamed_selectorless))
        return;
    add(all, d)->is_needed = true;
    if (lacks_name)
        all->unnamed_strays += repository_hash_json(HASH_START, d->json);
    else
        all->named_strays += repository_hash_json(HASH_START, d->json);
}

static void add_if_needed(struct ours *all, const struct document *d, bool is_skipped)
{
    struct our_object *by = who_needs(all, d->json);

    if (by == NULL) {
        add_if_stray(all, d);
        return;
    }
    *add(all, d) = (struct our_object){d->json, .is_needed = true, .service = by->service};
    if (is_skipped || by->is_skipped)
        by->needs_digest += repository_hash_json(HASH_START, d->json);
}

bool ours_hidden_endpoints(uint64_t *ret, const struct ours *all, const json_t *service)
{
    const struct our_object *o = ours_find(all, service);

    if (!is_selectorless(service) && !o->is_skipped)
        return false;
    *ret = o->needs_digest;
    if (is_selectorless(service))
        *ret += all->unnamed_strays + (is_unnamed(service) ? all->named_strays : 0);
    return true;
}

struct ours ours_of(const struct repository *r)
{
    struct ours all = {.arena = arena_new()};
    struct our_object *chart = arena_alloc(all.arena, sizeof(*chart));

    for (size_t i = 0; i < r->document_count && !all.has_needable; i++)
        all.has_needable = ours_may_need(r->documents[i].json);
    for (size_t i = 0; i < r->unresolved.count && !all.has_needable; i++)
        all.has_needable = ours_may_need(r->unresolved.items[i].json);
    for (size_t i = 0; i < r->document_count; i++)
        add_if_ours(&all, r, &r->documents[i], false);
    for (size_t i = 0; i < r->unresolved.count; i++)
        add_if_ours(&all, r, &r->unresolved.items[i], true);
    for (size_t i = 0; i < r->value_count; i++)
        add_chart_passwords(&all, r->values[i].json, false, chart);
    for (size_t i = 0; i < r->document_count && all.has_needable; i++)
        add_if_needed(&all, &r->documents[i], false);
    for (size_t i = 0; i < r->unresolved.count; i++)
        add_if_needed(&all, &r->unresolved.items[i], true);
    return all;
}

void ours_done(struct ours *all)
{
    map_done(&all->by_document);
    map_done(&all->needs);
    map_done(&all->namespaces);
    arena_free(all->arena);
}
