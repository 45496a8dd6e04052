/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/input.h"

#include "base/flags.h"
#include "base/text.h"
#include "cli/input_edit.h"
#include "cli/input_live.h"
#include "config/config.h"
#include "model/annotations.h"
#include "plan/assume.h"
#include "plan/slice_rewrite.h"
#include "repository/unrendered_plan.h"
#include "repository/workloads.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* --- reading files --- */

NODISCARD static int input_load(struct manifest *m, const struct path_list *paths, struct err *err)
{
    for (size_t i = 0; i < paths->count; i++) {
        const struct rd *bytes = paths->contents != NULL ? &paths->contents[i] : NULL;
        int r = bytes != NULL ? manifest_load_bytes(m, paths->items[i], (const char *)bytes->pos,
                                                    bytes->left, err)
                              : manifest_load(m, paths->items[i], err);

        if (r < 0)
            return r;
    }
    manifest_finish(m);
    if (repository_unreadable(m) != NULL)
        return err_set(err, -EBADMSG, "%s", repository_unreadable(m));
    return 0;
}

int input_read(struct input *ret, const struct input_files *what, struct err *err)
{
    CLEANUP(arena_freep) struct arena *for_edit = arena_new();
    CLEANUP(input_done) struct input in = {0};
    int r;

    repository_init(&in.manifest, what->namespace, what->finds_namespace);
    repository_set_options(&in.manifest, what->lb_class, what->compares, what->before);
    in.manifest.recurses = what->paths->recurses;
    in.manifest.variant = what->variant;
    if (what->edit != NULL)
        input_edit_sources(&in.manifest, what->edit, for_edit);
    r = input_load(&in.manifest, what->paths, err);
    if (r < 0)
        return r;
    if (what->needs_pools && repository_pools_elsewhere(&in.manifest) != NULL)
        return err_set(
            err, -EINVAL,
            "namespace %s has no IPAddressPool, but %s does. Correct or omit --metallb-namespace.",
            what->namespace, repository_pools_elsewhere(&in.manifest));
    *ret = TAKE_STRUCT(in);
    return 0;
}

void input_done(struct input *in)
{
    plan_free(in->plan);
    manifest_done(&in->manifest);
    free(in->namespace);
    free(in->default_namespace);
    *in = (struct input){0};
}

/* --- plans --- */

/*
 * Secrets are never read from a cluster. One to which a BGPPeer refers is assumed to exist, so that
 * the configuration is valid; no command prints passwords.
 */
struct object *input_assumed_secret(const char *namespace, const char *name)
{
    struct object *o = object_new(OBJ_SECRET, namespace, name);

    o->secret = (struct secret){
        .type = "kubernetes.io/basic-auth", .has_password = true, .password = "unknown"};
    return o;
}

static void report_secret(struct manifest *m, const struct object *peer)
{
    const char *name = peer->peer.secret_name, *elsewhere = repository_secret_elsewhere(m, name);

    if (elsewhere != NULL)
        fault_add(&m->faults, peer,
                  "spec.passwordSecret: Secret %s is in namespace %s, but is read only from that "
                  "of MetalLB: put it into %s",
                  name, elsewhere, m->namespace);
    else
        fault_add(&m->warnings, peer,
                  "the files do not contain its password: Secret %s is assumed to exist", name);
}

/* Even the metadata of a Secret can have the password, in the last applied configuration. */
static void report_cluster_secret(struct manifest *m, const struct object *peer)
{
    const char *name = peer->peer.secret_name;

    fault_add(&m->warnings, peer,
              "spec.passwordSecret: Secret %s is assumed to exist, because Secrets are not read. "
              "Without it, the speakers would refuse the whole configuration. Check it with "
              "`kubectl get secret %s -n %s`",
              name, name, m->namespace);
}

/* `report` may be NULL. */
static void assume_secrets(struct manifest *m,
                           void (*report)(struct manifest *m, const struct object *peer))
{
    struct object_list peers = store_list(m->store, OBJ_BGP_PEER);

    for (size_t i = 0; i < peers.count; i++) {
        const char *name = peers.items[i]->peer.secret_name;

        if (*name == '\0' || store_find(m->store, OBJ_SECRET, m->namespace, name) != NULL)
            continue;
        store_put_take(m->store, input_assumed_secret(m->namespace, name));
        if (report != NULL)
            report(m, peers.items[i]);
    }
}

/* Uses the flags of the cluster's speakers, unless the command line has them. */
static struct plan_options options_of_cluster(const struct input *in,
                                              const struct plan_options *options)
{
    struct plan_options how = *options;
    struct object_list pods = store_list(in->manifest.store, OBJ_POD);

    how.namespace = in->namespace;
    how.is_listed = in->is_listed;
    how.is_refused = in->is_refused;
    unrendered_set_options(&how, repository_unrendered(&in->manifest));
    for (size_t i = 0; i < pods.count; i++) {
        const struct string_list *args = &pods.items[i]->pod.args;
        const char *lb_class, *ignore;

        if (!decide_pod_runs(pods.items[i], in->namespace, "speaker"))
            continue;
        lb_class = flags_find(args->items, args->count, "lb-class");
        ignore = flags_find(args->items, args->count, "ignore-exclude-lb");
        if (!how.is_class_given && *how.lb_class == '\0' && lb_class != NULL)
            how.lb_class = lb_class;
        how.ignore_exclude_lb |= ignore != NULL && !str_eq(ignore, "false");
    }
    return how;
}

/* What a speaker reports about the Secret of the peer, or NULL. A dead node's report may be old. */
static const char *reported_secret_error(struct store *s, const struct object *peer)
{
    struct object_list states = store_list(s, OBJ_CONFIGURATION_STATE);

    for (size_t i = 0; i < states.count; i++) {
        const char *name = label_find(&states.items[i]->meta.labels, LABEL_STATE_NODE);
        const struct object *node = name != NULL ? store_find(s, OBJ_NODE, "", name) : NULL;

        if (reported_blames_secret(states.items[i], peer->meta.name) &&
            (node == NULL || !node->node.is_silent))
            return states.items[i]->configuration_state.error_summary;
    }
    return NULL;
}

/* Only speakers read Secrets. Their errors count, unless files replace the Secret or its name. */
static void add_secret_errors(struct manifest *m, struct store *cluster)
{
    struct object_list peers = store_list(cluster, OBJ_BGP_PEER);

    for (size_t i = 0; i < peers.count; i++) {
        const struct object *live = peers.items[i];
        const char *namespace = live->meta.namespace, *secret = live->peer.secret_name;
        const struct object *peer = store_find(m->store, OBJ_BGP_PEER, namespace, live->meta.name);
        const char *error = str_empty(secret) ? NULL : reported_secret_error(cluster, live);

        if (error != NULL && peer != NULL && str_eq(peer->peer.secret_name, secret) &&
            store_find(m->store, OBJ_SECRET, namespace, secret) ==
                store_find(cluster, OBJ_SECRET, namespace, secret))
            fault_add(
                &m->faults, peer,
                "spec.passwordSecret: create Secret %s/%s with the type kubernetes.io/basic-auth and the key password. The speakers report: %s",
                namespace, secret, error);
    }
}

/* `cluster` has the objects of `in` without those from files. */
static void evaluate_over(struct input *in, struct store *cluster,
                          const struct plan_options *options)
{
    struct plan_options how = options_of_cluster(in, options);

    add_secret_errors(&in->manifest, cluster);
    /* The speakers have checked the Secrets that are in use, and `cluster` stands in for those. */
    assume_secrets(&in->manifest, cluster != in->manifest.store ? report_cluster_secret : NULL);
    in->plan = plan_new(in->manifest.store, &how, &in->manifest.faults, &in->manifest.warnings);
}

void input_evaluate_cluster(struct input *in, const struct plan_options *options)
{
    evaluate_over(in, in->manifest.store, options);
}

static void evaluate_files(struct input *in, const struct plan_options *options,
                           const struct plan *held_from)
{
    struct plan_options how = *options;

    how.namespace = in->manifest.namespace;
    how.held_from = held_from;
    how.pins = &in->manifest.pins;
    unrendered_set_options(&how, repository_unrendered(&in->manifest));
    in->plan = plan_new(in->manifest.store, &how, &in->manifest.faults, &in->manifest.warnings);
}

/* `cluster` is NULL if `old` comes from files. */
static void predict_endpoints(struct manifest *m, const struct manifest *old,
                              const struct pod_source *cluster)
{
    struct workload_change change = {m, old};
    const struct pod_source workloads = {workloads_read_pods, &change};
    struct edited_workloads edited = workloads_edited(&change);
    const struct pod_source old_workloads = {workloads_read_edited_pods, &edited};
    const size_t count =
        slices_rewrite(m->store, old->store, cluster, &workloads, &old_workloads, &m->warnings);

    if (count > 0)
        fault_add(&m->assumed, NULL, "%zu %s", count,
                  count == 1 ? "Service has the ready Pods of its workload"
                             : "Services have the ready Pods of their workloads");
    if (cluster != NULL)
        workloads_check_cluster(m, cluster);
}

void input_evaluate_files(struct input *in, struct input *old, const struct plan_options *options)
{
    struct manifest *m = &in->manifest;

    if (old != NULL) {
        assume_updates(m->store, old->manifest.store);
        predict_endpoints(m, &old->manifest, NULL);
    }
    assume_cluster(m->store, old != NULL ? old->manifest.store : NULL, &m->assumed);
    assume_secrets(m, report_secret);
    if (old != NULL) {
        assume_secrets(&old->manifest, NULL);
        evaluate_files(old, options, NULL);
    }
    evaluate_files(in, options, old != NULL ? old->plan : NULL);
}

/* --- files applied to a cluster --- */

/* The primary family of the cluster, which is that of the API server's own Service. */
static const char *first_family(const struct store *cluster)
{
    const struct object *o = store_find(cluster, OBJ_SERVICE, "default", "kubernetes");

    return o != NULL && strchr(o->service.cluster_ip, ':') != NULL ? "IPv6" : "IPv4";
}

/* Keeps fields that the server chose, as an update does. */
static void keep_server_fields(struct service *s, const struct service *now)
{
    if (str_empty(s->cluster_ip) && s->cluster_ips.count == 0) {
        s->cluster_ip = now->cluster_ip;
        s->cluster_ips = now->cluster_ips;
    }
    if (s->ip_families.count == 0)
        s->ip_families = now->ip_families;
    if (str_empty(s->ip_family_policy))
        s->ip_family_policy = now->ip_family_policy;
}

/* Services keep the cluster's status, since `kubectl apply` ignores that of the manifest. */
static void complete_services(struct manifest *m, const struct store *cluster)
{
    const char *family = first_family(cluster);

    MAP_EACH (&m->services, e) {
        struct object *o = e->value;
        const struct object *now =
            store_find(cluster, OBJ_SERVICE, o->meta.namespace, o->meta.name);

        o->meta.created_ns = now != NULL ? now->meta.created_ns : INT64_MAX; /* new: created last */
        o->service.ingress = now != NULL ? now->service.ingress : NULL;
        o->service.ingress_count = now != NULL ? now->service.ingress_count : 0;
        if (now != NULL)
            keep_server_fields(&o->service, &now->service);
        if (str_empty(o->service.cluster_ip) && o->service.cluster_ips.count == 0)
            assume_cluster_ips_of(o, family);
    }
}

/* Warnings about kinds that could not be read apply to the changed cluster, too. */
static void copy_read_warnings(struct fault_list *to, const struct plan *from)
{
    for (size_t i = 0; i < from->read_warnings; i++) {
        const struct fault *f = &from->warnings.items[i];

        fault_add_copy(to, f);
    }
}

int input_read_over(struct input *ret, const struct input *below,
                    const struct cluster_access *access, const struct path_list *paths,
                    const struct plan_options *options, struct err *err)
{
    CLEANUP(input_done) struct input in = {.namespace = xstrdup(below->namespace)};
    CLEANUP(input_live_done)
    struct input_live live = {.access = access, .cluster = below->manifest.store};
    int r;

    repository_init(&in.manifest, in.namespace, false);
    repository_set_options(&in.manifest, options->lb_class, false, NULL);
    in.manifest.recurses = paths->recurses;
    in.manifest.apply_namespace = below->default_namespace;
    in.manifest.read_live = input_live_read;
    in.manifest.live_arg = &live;
    r = input_load(&in.manifest, paths, err);
    in.manifest.read_live = NULL;
    in.manifest.live_arg = NULL;
    if (r < 0)
        return r;
    copy_read_warnings(&in.manifest.warnings, below->plan);
    complete_services(&in.manifest, below->manifest.store);
    assume_updates(in.manifest.store, below->manifest.store);
    store_lay_over(in.manifest.store, below->manifest.store);
    predict_endpoints(&in.manifest, &below->manifest,
                      &(struct pod_source){input_live_read_pods, &live});
    in.edits_workloads = repository_unrendered(&in.manifest)->has_workloads;
    evaluate_over(&in, below->manifest.store, options);
    *ret = TAKE_STRUCT(in);
    return 0;
}
