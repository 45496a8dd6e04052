/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt_frr_k8s.h"

#include "base/text.h"
#include "kube/kube_api.h"
#include "model/json_text.h"
#include "plan/plan_frr.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define REQUIRED "requiredDuringSchedulingIgnoredDuringExecution"
#define OS_LABEL "kubernetes.io/os"
#define NO_OS "stopped-by-steellb-adopt" /* no node has it */

/* --- reading the DaemonSet --- */

static const char *meta_of(const json_t *object, const char *field)
{
    return json_member_text(json_object_get(object, "metadata"), field);
}

/* frr-k8s is recognized by its containers: its manifests, its chart and OpenShift use different
 * names and labels. */
static bool is_frr_k8s(const json_t *daemon_set)
{
    return workload_has_container(daemon_set, "frr") &&
           workload_has_container(daemon_set, "controller");
}

json_t *frr_k8s_find(const json_t *list, const char *namespace)
{
    json_t *found = NULL, *item;
    size_t i;

    json_array_foreach(json_object_get(list, "items"), i, item)
    {
        if (is_frr_k8s(item) && (found == NULL || str_eq(meta_of(item, "namespace"), namespace)))
            found = item;
    }
    return found;
}

/* `version` is such as "0.0.18-rc1". */
static bool is_before_0_0_19(const char *version)
{
    return strncmp(version, "0.0.", 4) == 0 && strtoul(version + 4, NULL, 10) < 19;
}

bool frr_k8s_reads(const json_t *daemon_set, const char *namespace)
{
    /* Its container has the name of MetalLB's controller. */
    const char *tag = strstr(workload_image(daemon_set, ADOPT_CONTROLLER), ":v");

    return str_eq(meta_of(daemon_set, "namespace"), namespace) || tag == NULL ||
           !isdigit((unsigned char)tag[2]) || is_before_0_0_19(tag + 2);
}

static json_t *pod_field(const json_t *daemon_set, const char *name)
{
    return json_object_get(json_at(daemon_set, "spec.template.spec"), name);
}

static json_t *terms_of(const json_t *affinity)
{
    return json_at(json_object_get(json_at(affinity, "nodeAffinity"), REQUIRED),
                   "nodeSelectorTerms");
}

/* The first value of a requirement, or "". */
static const char *value_of(const json_t *requirement)
{
    const char *value =
        json_string_value(json_array_get(json_object_get(requirement, "values"), 0));

    return value != NULL ? value : "";
}

static json_t *first_requirements(const json_t *daemon_set, const char *kind)
{
    return json_object_get(json_array_get(terms_of(pod_field(daemon_set, "affinity")), 0), kind);
}

json_t *frr_k8s_avoided(const json_t *daemon_set)
{
    json_t *nodes = json_object(), *field;
    size_t i;

    if (!workload_is_adopted(daemon_set))
        return nodes;
    json_array_foreach(first_requirements(daemon_set, "matchFields"), i, field)
    {
        if (str_eq(json_member_text(field, "operator"), "NotIn"))
            json_object_set_new(nodes, value_of(field), json_null());
    }
    return nodes;
}

bool frr_k8s_is_stopped(const json_t *daemon_set)
{
    return str_eq(json_member_text(pod_field(daemon_set, "nodeSelector"), OS_LABEL), NO_OS) ||
           str_eq(value_of(json_array_get(first_requirements(daemon_set, "matchExpressions"), 0)),
                  NO_OS);
}

/* --- patches --- */

/* The fields that are changed here: {affinity, nodeSelector, updateStrategy}, each if present. */
static json_t *placement_of(const json_t *daemon_set)
{
    return json_pack("{s:O*, s:O*, s:O*}", "affinity", pod_field(daemon_set, "affinity"),
                     "nodeSelector", pod_field(daemon_set, "nodeSelector"), "updateStrategy",
                     json_at(daemon_set, "spec.updateStrategy"));
}

/* The placement before the first change; a copy. */
static json_t *original(const json_t *daemon_set)
{
    json_t *saved = workload_saved(daemon_set), *now;

    if (json_is_object(saved))
        return saved;
    json_decref(saved);
    now = placement_of(daemon_set);
    saved = json_deep_copy(now);
    json_decref(now);
    return saved;
}

/* The merge patch from one value to another, either of which may be absent. */
static json_t *difference(json_t *from, json_t *to)
{
    json_t *patch, *value;
    const char *key;

    if (!json_is_object(from) || !json_is_object(to))
        return to != NULL ? json_incref(to) : json_null();
    patch = json_object();
    json_object_foreach(from, key, value)
    {
        json_object_set_new(patch, key, json_null());
    }
    json_object_foreach(to, key, value)
    {
        json_object_set_new(patch, key, difference(json_object_get(from, key), value));
    }
    return patch;
}

static json_t *patch_take(const json_t *daemon_set, json_t *placement, bool keeps_annotation)
{
    json_t *now = placement_of(daemon_set), *saved = original(daemon_set);
    json_t *change = difference(now, placement), *patch = NULL;
    CLEANUP(xfreep) char *text = keeps_annotation ? json_dumps(saved, JSON_COMPACT) : NULL;

    if (!json_equal(now, placement) || keeps_annotation != workload_is_adopted(daemon_set))
        patch = json_pack("{s:{s:s, s:{s:s?}}, s:{s:O*, s:{s:{s:O*, s:O*}}}}", "metadata",
                          "resourceVersion", meta_of(daemon_set, "resourceVersion"), "annotations",
                          ANNOTATION_ADOPTED, text, "spec", "updateStrategy",
                          json_object_get(change, "updateStrategy"), "template", "spec", "affinity",
                          json_object_get(change, "affinity"), "nodeSelector",
                          json_object_get(change, "nodeSelector"));
    json_decref(change);
    json_decref(saved);
    json_decref(now);
    json_decref(placement);
    return patch;
}

static json_t *make_terms(json_t *placement)
{
    json_t *of_nodes = workload_member(workload_member(placement, "affinity", json_object()),
                                       "nodeAffinity", json_object());

    return workload_member(workload_member(of_nodes, REQUIRED, json_object()), "nodeSelectorTerms",
                           json_pack("[{}]"));
}

static json_t *requirement(const char *key, const char *op, const char *value)
{
    return json_pack("{s:s, s:s, s:[s]}", "key", key, "operator", op, "values", value);
}

json_t *frr_k8s_avoid(const json_t *daemon_set, json_t *nodes)
{
    json_t *placement = original(daemon_set), *none, *term;
    const char *node;
    size_t i;

    json_object_set_new(placement, "updateStrategy", json_pack("{s:s}", "type", "OnDelete"));
    /* Any term admits a node, and a requirement for a field has only one value. */
    json_object_foreach(nodes, node, none)
    {
        json_array_foreach(make_terms(placement), i, term)
        {
            json_array_append_new(workload_member(term, "matchFields", json_array()),
                                  requirement("metadata.name", "NotIn", node));
        }
    }
    return patch_take(daemon_set, placement, true);
}

/* Changes a field that the manifest has: the node selector of the chart, else the affinity. Helm
 * and kubectl keep fields that others have added, and would bring MetalLB back without frr-k8s. */
json_t *frr_k8s_stop(const json_t *daemon_set)
{
    json_t *placement = original(daemon_set);

    if (json_object_get(json_at(placement, "nodeSelector"), OS_LABEL) != NULL) {
        json_object_set_new(json_object_get(placement, "nodeSelector"), OS_LABEL,
                            json_string(NO_OS));
    } else {
        json_t *terms = make_terms(placement);

        json_array_clear(terms);
        json_array_append_new(
            terms, json_pack("{s:[o]}", "matchExpressions", requirement(OS_LABEL, "In", NO_OS)));
    }
    return patch_take(daemon_set, placement, true);
}

json_t *frr_k8s_release(const json_t *daemon_set)
{
    return patch_take(daemon_set, original(daemon_set), false);
}

/* --- steps --- */

static char *path_of(const struct adopt_change *c)
{
    return xasprintf("/apis/apps/v1/namespaces/%s/daemonsets/%s", meta_of(c->frr_k8s, "namespace"),
                     meta_of(c->frr_k8s, "name"));
}

/* Has someone put the strategy back during this run? Each further node would restart all Pods. */
static bool is_rolling(const struct adopt_change *c, const json_t *d)
{
    return workload_is_adopted(d) && !frr_k8s_is_stopped(d) &&
           !str_eq(json_string_value(json_at(d, "spec.updateStrategy.type")), "OnDelete") &&
           !json_equal(json_at(d, "metadata.generation"),
                       json_at(c->frr_k8s, "metadata.generation"));
}

NODISCARD static int read_daemon_set(json_t **ret, const struct adopt_change *c, struct err *err)
{
    CLEANUP(xfreep) char *path = path_of(c);
    json_t *d = NULL;
    int r = sync_api_get(c->api, path, &d, err);

    if (r == 0 && is_rolling(c, d))
        r = err_set(err, -ECANCELED,
                    "frr-k8s no longer has the update strategy OnDelete, so its Pods restart; stop "
                    "the operator or Argo CD that restores its DaemonSet");
    if (r < 0)
        json_decref(d);
    else
        *ret = d;
    return r;
}

int adopt_frr_k8s_pods(struct adopt_pods *ret, const struct adopt_change *c, struct err *err)
{
    json_t *d = NULL;
    int r = read_daemon_set(&d, c, err);

    if (r == 0 && !workload_is_observed(d))
        r = err_set(err, -EAGAIN, "the change of DaemonSet %s was not processed",
                    meta_of(d, "name"));
    if (r == 0)
        r = adopt_pods_read(ret, c, d, err);
    json_decref(d);
    return r;
}

/* A patch: for `nodes` if they are given, else by `make`. */
struct step {
    json_t *nodes;
    json_t *(*make)(const json_t *daemon_set);
};

static json_t *patch_of(const struct adopt_change *c, const struct step *s, const json_t *d)
{
    json_t *nodes, *patch;

    if (s->nodes == NULL)
        return s->make(d);
    if (c->image == NULL)
        return frr_k8s_avoid(d, s->nodes);
    if (frr_k8s_is_stopped(d))
        return NULL;
    nodes = frr_k8s_avoided(d); /* a node stays there while it has no speaker */
    json_object_update(nodes, s->nodes);
    patch = frr_k8s_avoid(d, nodes);
    json_decref(nodes);
    return patch;
}

/* An adopt_wait_fn, so that it is tried again after a concurrent change. */
static int is_patched(const struct adopt_change *c, void *arg, struct err *err)
{
    CLEANUP(xfreep) char *path = path_of(c);
    json_t *d = NULL, *patch = NULL, *changed = NULL;
    int r = read_daemon_set(&d, c, err);

    if (r == 0)
        patch = patch_of(c, arg, d);
    if (patch != NULL)
        r = sync_api_patch(c->api, path, patch, &changed, err);
    json_decref(changed);
    json_decref(patch);
    json_decref(d);
    return r < 0 ? err_wrap(err, "DaemonSet %s", meta_of(c->frr_k8s, "name")) : 1;
}

static int has_left(const struct adopt_change *c, void *nodes, struct err *err)
{
    CLEANUP(adopt_pods_done) struct adopt_pods pods = {0};
    int r = adopt_frr_k8s_pods(&pods, c, err);

    for (size_t i = 0; r == 0 && i < pods.count; i++) {
        if (json_object_get(nodes, pods.items[i].node) != NULL)
            r = err_set(err, -EAGAIN,
                        "frr-k8s still runs on %s (Pod %s); does an operator or Argo CD restore "
                        "its DaemonSet?",
                        pods.items[i].node, pods.items[i].name);
    }
    return r < 0 ? r : 1;
}

static int is_input_read(const struct adopt_change *c, void *in, struct err *err)
{
    int r = adopt_input_read(in, c, err);

    return r < 0 ? r : 1;
}

int adopt_frr_k8s_place(const struct adopt_change *c, const struct adopt_pods *speakers,
                        const char *next, struct err *err)
{
    CLEANUP(input_done) struct input in = {0};
    json_t *nodes;
    int r;

    if (c->frr_k8s == NULL)
        return 0;
    r = c->image == NULL ? adopt_wait_until(c, is_input_read, &in, err) : 0;
    if (r < 0)
        return r;
    nodes = json_object();
    for (size_t i = 0; i < speakers->count; i++) {
        const struct adopt_pod *p = &speakers->items[i];
        /* With --undo, a Pod of MetalLB is outdated, too, if its template differs in any way. */
        bool is_ours =
            c->image != NULL ? p->is_current : !p->is_current && adopt_pod_has_reported(p, in.plan);

        if (is_ours && *p->node != '\0')
            json_object_set_new(nodes, p->node, json_null());
    }
    if (!str_empty(next))
        json_object_set_new(nodes, next, json_null());
    r = adopt_wait_until(c, is_patched, &(struct step){.nodes = nodes}, err);
    if (r == 0)
        r = adopt_wait_until(c, has_left, nodes, err);
    json_decref(nodes);
    return r;
}

/* Pods that were started while other nodes were avoided have the label of that revision, and a
 * rolling update would restart them without regard to their sessions. They do not differ from the
 * present revision, since the DaemonSet controller replaces the node affinity of each Pod. */
static int is_relabelled(const struct adopt_change *c, void *, struct err *err)
{
    CLEANUP(adopt_pods_done) struct adopt_pods pods = {0};
    int r = adopt_frr_k8s_pods(&pods, c, err);

    for (size_t i = 0; r == 0 && i < pods.count; i++) {
        CLEANUP(xfreep)
        char *path = kube_path(OBJ_POD, meta_of(c->frr_k8s, "namespace"), pods.items[i].name, NULL);
        json_t *patch =
            json_pack("{s:{s:{s:s}}}", "metadata", "labels", REVISION_LABEL, pods.revision);
        json_t *changed = NULL;

        if (!pods.items[i].is_current)
            r = sync_api_patch(c->api, path, patch, &changed, err);
        json_decref(changed);
        json_decref(patch);
    }
    return r < 0 ? r : 1;
}

/* Deletes the FRRConfigurations that MetalLB's speakers wrote. If frr-k8s ran again, it would
 * announce their outdated routes. */
NODISCARD static int delete_generated(const struct adopt_change *c, struct err *err)
{
    CLEANUP(input_done) struct input in = {0};
    struct object_list all;
    int r = input_read_kind(&in, &c->access, OBJ_FRR_CONFIGURATION,
                            meta_of(c->frr_k8s, "namespace"), err);

    if (r < 0)
        return r;
    all = store_list(in.manifest.store, OBJ_FRR_CONFIGURATION);
    for (size_t i = 0; i < all.count; i++) {
        const struct meta *m = &all.items[i]->meta;
        CLEANUP(xfreep) char *path = kube_path(OBJ_FRR_CONFIGURATION, m->namespace, m->name, NULL);

        if (!frr_configuration_is_generated(all.items[i]))
            continue;
        r = sync_api_delete(c->api, path, m->uid, err);
        if (r < 0 && r != -ENOENT)
            return err_wrap(err, "FRRConfiguration %s/%s", m->namespace, m->name);
        err_done(err);
    }
    return 0;
}

int adopt_frr_k8s_finish(const struct adopt_change *c, struct err *err)
{
    struct step last = {.make = c->image != NULL ? frr_k8s_stop : frr_k8s_release};
    int r;

    if (c->frr_k8s == NULL)
        return 0;
    r = c->image != NULL ? 0 : adopt_wait_until(c, is_relabelled, NULL, err);
    if (r == 0)
        r = adopt_wait_until(c, is_patched, &last, err);
    if (r == 0)
        r = adopt_wait_until(c, is_patched, &(struct step){.make = workload_disown}, err);
    if (r == 0 && c->image != NULL)
        r = delete_generated(c, err);
    if (r == 0)
        adopt_say("frr-k8s: %s", c->image != NULL
                                     ? "stopped; remove it from your manifests or Helm values"
                                     : "restored");
    return r;
}
