/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/workloads.h"

#include "base/text.h"
#include "model/decode.h"
#include "repository/ours.h"

#include <errno.h>
#include <string.h>

static json_t *member_at(const json_t *json, const char *key, const char *key_below)
{
    return json_object_get(json_object_get(json, key), key_below);
}

json_t *workloads_template(json_t *doc)
{
    const char *kind = json_member_text(doc, "kind");
    const json_t *job = member_at(doc, "spec", "jobTemplate");
    json_t *template = member_at(job != NULL ? job : doc, "spec", "template");

    if (str_eq(kind, object_kind_name(OBJ_POD)))
        return member_at(doc, "status", "phase") == NULL ? doc : NULL;
    if (!json_is_object(template) || *kind == '\0' || *json_member_text(doc, "apiVersion") == '\0')
        return NULL;
    /* These have templates of Applications and of Secrets. */
    if (unrendered_is_release(doc) || ours_makes_secret(doc) || object_kind_is_read(kind))
        return NULL;
    return template;
}

static json_t *labels_of(const struct document *workload)
{
    return member_at(workloads_template(workload->json), "metadata", "labels");
}

static const char *namespace_of(const struct manifest *m, const struct document *d)
{
    return repository_namespace_for(m, d->json);
}

/* The StatefulSet controller adds these labels, which are not in the template. */
static const char POD_NAME[] = "statefulset.kubernetes.io/pod-name";
static const char POD_INDEX[] = "apps.kubernetes.io/pod-index";

static bool is_stateful_set(const struct document *d)
{
    return str_eq(json_member_text(d->json, "kind"), "StatefulSet");
}

/* Whether the controller gives this label to a replica whose ordinal is at most `last`. */
static bool labels_a_replica(const struct document *d, const char *label, const char *value,
                             uint64_t last)
{
    const char *name = repository_meta_text(d->json, "name");
    const size_t len = strlen(name);
    uint64_t ordinal;

    if (value == NULL || !is_stateful_set(d))
        return false;
    if (str_eq(label, POD_NAME) && strncmp(value, name, len) == 0 && value[len] == '-')
        return parse_uint(&ordinal, value + len + 1, 0, last);
    return str_eq(label, POD_INDEX) && parse_uint(&ordinal, value, 0, last);
}

/* --- two versions of the files --- */

/* How well the files provide for the Pods of a Service, from good to bad. */
enum lack {
    LACKS_NOTHING,
    LACKS_CERTAINTY, /* its workload is a Job, or only one of the two names its namespace */
    LACKS_WORKLOAD,
};

/* The workloads that have one label. */
struct bearer {
    const struct document *workload;
    const struct bearer *next;
    size_t count; /* including the next ones */
};

struct index {
    const struct manifest *manifest;
    struct ours *ours;
    struct arena *arena;
    struct map bearers;  /* by label_key */
    struct map services; /* the set of service_key */
};

static void index_done(struct index *x)
{
    map_done(&x->bearers);
    map_done(&x->services);
    arena_free(x->arena);
}

/* Workloads are found both by their namespace and by their folder. */
static const char *label_key(struct index *x, const struct document *d, bool by_folder,
                             const char *label, const json_t *value)
{
    const bool is_per_replica = str_eq(label, POD_NAME) || str_eq(label, POD_INDEX);
    const char *text = json_is_string(value) && !is_per_replica ? json_string_value(value) : "";

    return by_folder
               ? arena_printf(x->arena, "/%d %s=%s", d->folder, label, text)
               : arena_printf(x->arena, "%s %s=%s", namespace_of(x->manifest, d), label, text);
}

static const char *service_key(struct index *x, int folder, const struct document *service)
{
    return arena_printf(x->arena, "%d %s/%s", folder, namespace_of(x->manifest, service),
                        repository_meta_text(service->json, "name"));
}

static void add_bearer(struct index *x, const struct document *workload, const char *label,
                       const json_t *value)
{
    for (int by_folder = 0; by_folder <= 1; by_folder++) {
        struct bearer *b = arena_alloc(x->arena, sizeof(*b));

        b->workload = workload;
        b->next = map_put_str(&x->bearers, label_key(x, workload, by_folder, label, value), b);
        b->count = b->next != NULL ? b->next->count + 1 : 1;
    }
}

static bool is_served(const struct repository *r, const struct document *d)
{
    const json_t *spec = json_object_get(d->json, "spec");

    return ours_is_load_balancer_service(d->json) &&
           json_object_size(json_object_get(spec, "selector")) > 0 &&
           str_eq(json_member_text(spec, "loadBalancerClass"), r->unrendered.lb_class);
}

static void index_add(struct index *x, const struct document *d)
{
    json_t *labels = labels_of(d), *value;
    const char *label;

    if (is_served(x->manifest->repository, d))
        (void)map_put_str(&x->services, service_key(x, d->folder, d), x);
    json_object_foreach(labels, label, value)
    {
        add_bearer(x, d, label, value);
    }
    if (is_stateful_set(d)) {
        add_bearer(x, d, POD_NAME, NULL);
        add_bearer(x, d, POD_INDEX, NULL);
    }
}

/* The shortest list that has all workloads with the labels of the Service's selector. */
static const struct bearer *candidates(struct index *x, const struct document *service,
                                       bool by_folder)
{
    json_t *selector = member_at(service->json, "spec", "selector"), *value;
    const struct bearer *fewest = NULL;
    const char *label;

    json_object_foreach(selector, label, value)
    {
        const struct bearer *b =
            map_find_str(&x->bearers, label_key(x, service, by_folder, label, value));

        if (b == NULL)
            return NULL;
        if (fewest == NULL || b->count < fewest->count)
            fewest = b;
    }
    return fewest;
}

static bool selects(json_t *selector, const struct document *workload)
{
    const json_t *labels = labels_of(workload);
    const char *label;
    json_t *value;

    json_object_foreach(selector, label, value)
    {
        if (!json_equal(json_object_get(labels, label), value) &&
            !labels_a_replica(workload, label, json_string_value(value), UINT64_MAX))
            return false;
    }
    return true;
}

static enum lack lack_with(struct index *x, const struct document *service,
                           const struct document *workload)
{
    const char *kind = json_member_text(workload->json, "kind");

    if (!selects(member_at(service->json, "spec", "selector"), workload))
        return LACKS_WORKLOAD;
    /* A folder with its own copy of the Service is for another cluster. */
    if (workload->folder != service->folder &&
        map_find_str(&x->services, service_key(x, workload->folder, service)) != NULL)
        return LACKS_WORKLOAD;
    if (str_eq(namespace_of(x->manifest, service), namespace_of(x->manifest, workload)))
        return str_eq(kind, "Job") || str_eq(kind, "CronJob") ? LACKS_CERTAINTY : LACKS_NOTHING;
    return *repository_meta_text(service->json, "namespace") == '\0' ||
                   *repository_meta_text(workload->json, "namespace") == '\0'
               ? LACKS_CERTAINTY
               : LACKS_WORKLOAD;
}

/* It also makes the workloads ours, so that they must stay deployed. */
static enum lack lack_among(struct index *x, const struct document *service, const struct bearer *b)
{
    enum lack least = LACKS_WORKLOAD;

    for (; b != NULL; b = b->next) {
        const enum lack lack = lack_with(x, service, b->workload);

        if (lack == LACKS_NOTHING)
            ours_add_workload(x->ours, b->workload, service);
        if (lack < least)
            least = lack;
    }
    return least;
}

static void note_service(struct index *x, const struct document *d)
{
    struct repository *r = x->manifest->repository;
    struct unrendered *u;

    if (!is_served(r, d))
        return;
    u = repository_note_lasting(
        r,
        arena_printf(x->arena, "Service %s/%s", namespace_of(x->manifest, d),
                     repository_meta_text(d->json, "name")),
        "loses the workload that its selector matches, and without Pods its IP is not announced. Check the labels and the namespace of the Pod template. If the workload is meant to go, delete the Service too.");
    u->lack = lack_among(x, d, candidates(x, d, false));
    if (u->lack == LACKS_WORKLOAD)
        u->lack = lack_among(x, d, candidates(x, d, true));
}

static void each_document(struct index *x, void (*fn)(struct index *x, const struct document *d))
{
    const struct repository *r = x->manifest->repository;

    for (size_t i = 0; i < r->document_count; i++)
        fn(x, &r->documents[i]);
    for (size_t i = 0; i < r->built_apart.count; i++)
        fn(x, &r->built_apart.items[i]);
}

void repository_note_workloads(const struct manifest *m, struct ours *ours)
{
    const struct repository *r = m->repository;
    CLEANUP(index_done) struct index x = {.manifest = m, .ours = ours, .arena = arena_new()};

    if (!r->unrendered.has_workloads && (r->before == NULL || !r->before->has_workloads))
        return;
    each_document(&x, index_add);
    each_document(&x, note_service);
}

/* --- the Pods of one Service --- */

/* A new selector must not name a replica that does not exist. */
static bool has_labels(const struct document *d, const struct label_set *wanted)
{
    const json_int_t replicas = json_integer_value(member_at(d->json, "spec", "replicas"));

    for (size_t i = 0; i < wanted->count; i++) {
        const char *label = wanted->items[i].key, *value = wanted->items[i].value;

        if (!str_eq(json_string_value(json_object_get(labels_of(d), label)), value) &&
            !labels_a_replica(d, label, value, replicas > 1 ? (uint64_t)replicas - 1 : 0))
            return false;
    }
    return true;
}

static bool is_workload_of(const struct manifest *m, const struct document *d,
                           const struct object *service)
{
    return str_eq(namespace_of(m, d), service->meta.namespace) &&
           has_labels(d, &service->service.selector);
}

/* The API server refuses a new selector of a workload, so its Pods would keep their old labels. */
static bool changes_its_selector(const struct workload_change *c, const struct document *d)
{
    const struct repository *before = c->old->repository;

    for (size_t i = 0; before != NULL && i < before->built_apart.count; i++) {
        const json_t *old = before->built_apart.items[i].json;
        const json_t *selector = member_at(old, "spec", "selector");

        if (selector != NULL && kustomize_is_same_object(old, d->json) &&
            !json_equal(selector, member_at(d->json, "spec", "selector")))
            return true;
    }
    return false;
}

/* An invalid template makes no Pod. */
static void add_pod(struct store *into, const json_t *workload)
{
    CLEANUP(fault_list_done) struct fault_list faults = {0};
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(json_decrefp) json_t *doc = NULL;
    struct object *pod;

    doc = json_pack("{s:s, s:s, s:{s:o}, s:O*}", "apiVersion", "v1", "kind", "Pod", "metadata",
                    "name", json_sprintf("pod-%zu", store_list(into, OBJ_POD).count), "spec",
                    json_object_get(workloads_template((json_t *)(uintptr_t)workload), "spec"));
    if (object_decode(&pod, doc, (struct origin){.file = ""}, &faults, &err) == DECODE_OK)
        store_put_take(into, pod);
}

/* Kustomize merges the containers of a patch, but kustomize_merge replaces them. So the ports of
 * the workload as it is written count, too. */
static void add_pods(struct store *into, const struct document *workload)
{
    add_pod(into, workload->json);
    add_pod(into, workload->source);
}

int workloads_read_pods(void *arg, const struct object *service, struct store *into,
                        struct err *err)
{
    const struct workload_change *c = arg;
    const struct document_list *all = &c->now->repository->built_apart;
    const json_t *refused = NULL;

    for (size_t i = 0; i < all->count; i++) {
        const struct document *d = &all->items[i];

        if (!is_workload_of(c->now, d, service))
            continue;
        if (changes_its_selector(c, d))
            refused = d->json;
        else
            add_pods(into, d);
    }
    if (refused == NULL || store_list(into, OBJ_POD).count > 0)
        return 0;
    return err_set(err, -EINVAL,
                   "%s %s has a new selector, but that field is immutable. Create the workload "
                   "under a new name instead",
                   json_member_text(refused, "kind"), repository_meta_text(refused, "name"));
}

static bool is_unchanged(const struct document *x, const struct document *y)
{
    return json_equal(x->json, y->json) && json_equal(x->source, y->source);
}

/* Most commits edit few workloads, so most Services need not be compared with all of them. */
struct edited_workloads workloads_edited(const struct workload_change *c)
{
    const struct document_list *now = &c->now->repository->built_apart, *old;
    struct edited_workloads e = {.old = c->old};

    if (c->old->repository == NULL)
        return e;
    old = &c->old->repository->built_apart;
    e.to = old->count;
    while (e.from < e.to && e.from < now->count &&
           is_unchanged(&old->items[e.from], &now->items[e.from]))
        e.from++;
    for (size_t k = now->count;
         k > 0 && e.from < e.to && is_unchanged(&old->items[e.to - 1], &now->items[k - 1]); k--)
        e.to--;
    return e;
}

int workloads_read_edited_pods(void *arg, const struct object *service, struct store *into,
                               struct err *)
{
    const struct edited_workloads *e = arg;

    for (size_t i = e->from; i < e->to; i++) {
        const struct document *d = &e->old->repository->built_apart.items[i];

        if (is_workload_of(e->old, d, service))
            add_pods(into, d);
    }
    return 0;
}

/* --- a change of a cluster --- */

/* A label that the template merely lacks may come from a controller or an operator. */
static bool contradicts(const struct document *d, const json_t *own_selector,
                        const struct label_set *wanted)
{
    for (size_t i = 0; i < wanted->count; i++) {
        const char *label = wanted->items[i].key;
        const json_t *value = json_object_get(labels_of(d), label);

        if (value != NULL ? !str_eq(json_string_value(value), wanted->items[i].value)
                          : json_object_get(own_selector, label) != NULL)
            return true;
    }
    return false;
}

/* Whether a workload of the input takes Pods with these labels away from the Service. With
 * `are_partial`, they may have further ones. */
static bool is_relabeled(const struct manifest *m, const struct object *service,
                         const struct label_set *labels, bool are_partial)
{
    const struct document_list *all = &m->repository->built_apart;

    for (size_t i = 0; i < all->count; i++) {
        json_t *selector = member_at(all->items[i].json, "spec", "selector"), *value;
        json_t *wanted = json_object_get(selector, "matchLabels");
        bool matches =
            wanted != NULL && str_eq(namespace_of(m, &all->items[i]), service->meta.namespace);
        const char *label;

        json_object_foreach(wanted, label, value)
        {
            const char *own = label_find(labels, label);

            matches &= own != NULL ? str_eq(own, json_string_value(value)) : are_partial;
        }
        if (matches && contradicts(&all->items[i], wanted, &service->service.selector))
            return true;
    }
    return false;
}

/* Returns NULL if the Service keeps Pods, or has none to lose. */
static const char *doubt_about(const struct manifest *m, const struct object *service,
                               const struct pod_source *cluster)
{
    const struct repository *r = m->repository;
    CLEANUP(store_freep) struct store *live = NULL;
    CLEANUP(err_done) struct err err = {0};
    struct object_list pods;

    for (size_t i = 0; i < r->built_apart.count; i++) {
        if (is_workload_of(m, &r->built_apart.items[i], service))
            return NULL;
    }
    if (!is_relabeled(m, service, &service->service.selector, true))
        return NULL;
    live = store_new();
    if (cluster->read(cluster->arg, service, live, &err) < 0)
        return arena_printf(r->arena, "a workload may relabel its Pods, which cannot be read: %s",
                            err_text(&err));
    pods = store_list(live, OBJ_POD);
    for (size_t i = 0; i < pods.count; i++) {
        if (!is_relabeled(m, service, &pods.items[i]->meta.labels, false))
            return NULL;
    }
    return pods.count > 0 ? "its selector does not match the new Pod template of its workload, and "
                            "without Pods its IP is not announced. Check the labels"
                          : NULL;
}

void workloads_check_cluster(struct manifest *m, const struct pod_source *cluster)
{
    const struct object_list services = store_list(m->store, OBJ_SERVICE);

    for (size_t i = 0; i < services.count; i++) {
        const struct object *o = services.items[i];
        const char *doubt = str_eq(o->service.type, "LoadBalancer") && o->service.selector.count > 0
                                ? doubt_about(m, o, cluster)
                                : NULL;

        if (doubt == NULL)
            continue;
        fault_add(&m->warnings, o, "%s", doubt);
        m->warnings.items[m->warnings.count - 1].is_doubt = true;
    }
}
