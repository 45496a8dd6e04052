/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt_change.h"
#include "base/duration.h"
#include "base/mono.h"
#include "base/text.h"
#include "cli/input.h"
#include "kube/kube_api.h"
#include "plan/plan.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLL_NS (500 * NS_PER_MS)

void adopt_say(const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    vprintf(fmt, ap);
    va_end(ap);
    putchar('\n');
    fflush(stdout); /* show it while waiting; term_finish reports a failed write */
}

/* Is the error temporary? The API server may be unreachable for a while, above all when it runs on
 * a node that is being changed. */
static bool is_temporary(int code)
{
    return code >= 0 || (code != -EACCES && code != -ENOENT && code != -ECANCELED);
}

int adopt_wait_until(const struct adopt_change *c, adopt_wait_fn fn, void *arg, struct err *err)
{
    struct mono deadline = mono_add(mono_now(), c->patience_ns);

    for (;;) {
        struct mono began = mono_now();
        int r = fn(c, arg, err);
        int64_t took = mono_sub(mono_now(), began);

        if (r > 0) {
            err_done(err);
            return 0;
        }
        if (!is_temporary(r))
            return r;
        if (mono_is_due(deadline, mono_now()))
            return err_set(err, -ETIMEDOUT, "%s, after %s", err_text(err),
                           duration_format(c->patience_ns).s);
        /* Pause as long as the check took, so that a large cluster is not overloaded. */
        sync_api_pause(c->api, took > POLL_NS ? took : POLL_NS);
    }
}

/* --- what each node should announce --- */

/* "layer 2, default/web" or "BGP, default/web", by the kind of the status; the caller frees it. */
static char *progress_key(enum object_kind status, const char *namespace, const char *service)
{
    return xasprintf("%s, %s/%s", status == OBJ_SERVICE_L2_STATUS ? "layer 2" : "BGP", namespace,
                     service);
}

static void add(json_t *elected, const char *node, enum object_kind kind, const struct object *o)
{
    CLEANUP(xfreep) char *key = progress_key(kind, o->meta.namespace, part_service(o));
    json_t *keys = json_object_get(elected, node);

    if (keys == NULL) {
        keys = json_object();
        json_object_set_new(elected, node, keys);
    }
    json_object_set_new(keys, key, json_null());
}

static json_t *elected_of(const struct input *in)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct plan *p = in->plan;
    json_t *elected;

    if (p->cfg == NULL)
        return json_null();
    elected = json_object();
    for (size_t i = 0; i < p->count; i++) {
        struct view v = view_of(p, i, a);

        if (v.service->service.ingress_count == 0)
            continue;
        if (v.owner != NULL)
            add(elected, v.owner, OBJ_SERVICE_L2_STATUS, v.service);
        for (size_t k = 0; k < v.route_count; k++)
            add(elected, v.nodes[v.routes[k].node], OBJ_SERVICE_BGP_STATUS, v.service);
    }
    return elected;
}

int adopt_input_read(struct input *ret, const struct adopt_change *c, struct err *err)
{
    const struct cluster_access access = {c->access.kubeconfig, c->access.context, c->namespace};
    const struct plan_options options = {.lb_class = ""};

    return input_read_cluster(ret, &access, &options, err);
}

int adopt_elected_read(json_t **ret, const struct adopt_change *c, struct err *err)
{
    CLEANUP(input_done) struct input in = {0};
    int r = adopt_input_read(&in, c, err);

    if (r < 0)
        return r;
    *ret = elected_of(&in);
    return 0;
}

/* Do both keys have the same protocol, the part before the comma? */
static bool is_of_protocol(const char *key, const char *other)
{
    size_t len = strcspn(other, ",");

    return strncmp(key, other, len + 1) == 0;
}

static bool reports_protocol(const struct adopt_progress *progress, const char *key)
{
    const json_t *nodes;
    const char *reported;

    json_object_foreach(progress->by_key, reported, nodes)
    {
        if (is_of_protocol(reported, key))
            return true;
    }
    return false;
}

/*
 * Returns {key: null} for everything that should be announced and that no speaker reports. Omits a
 * protocol of which nothing at all is reported, since MetalLB before 0.14 writes no statuses. A new
 * reference.
 */
json_t *adopt_find_unreported(json_t *elected, const struct adopt_progress *progress)
{
    json_t *unreported = json_object(), *keys, *none;
    const char *node, *key;

    json_object_foreach(elected, node, keys)
    {
        json_object_foreach(keys, key, none)
        {
            if (json_object_get(progress->by_key, key) == NULL && reports_protocol(progress, key))
                json_object_set_new(unreported, key, json_null());
        }
    }
    return unreported;
}

static const char *text_at(const json_t *object, const char *part, const char *name)
{
    const char *s = json_string_value(json_object_get(json_object_get(object, part), name));

    return s != NULL ? s : "";
}

static const char *label_at(const json_t *object, const char *name)
{
    return text_at(json_object_get(object, "metadata"), "labels", name);
}

/* Does an object with that uid own this one? */
static bool is_owned_by(const json_t *object, const char *uid)
{
    const json_t *owners = json_object_get(json_object_get(object, "metadata"), "ownerReferences");

    for (size_t i = 0; i < json_array_size(owners); i++) {
        if (str_eq(json_string_value(json_object_get(json_array_get(owners, i), "uid")), uid))
            return true;
    }
    return false;
}

/* --- the Pods of the speakers --- */

static const json_t *find_condition(const json_t *pod, const char *type)
{
    const json_t *list = json_object_get(json_object_get(pod, "status"), "conditions");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *c = json_array_get(list, i);

        if (str_eq(json_string_value(json_object_get(c, "type")), type))
            return c;
    }
    return NULL;
}

/* Why a container is not running: "ErrImagePull: …". NULL when no reason is given. */
static char *waiting_text(const json_t *pod)
{
    const json_t *list = json_object_get(json_object_get(pod, "status"), "containerStatuses");

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *state = json_object_get(json_array_get(list, i), "state");
        const char *reason = text_at(state, "waiting", "reason");
        const char *message = text_at(state, "waiting", "message");

        if (*reason != '\0')
            return xasprintf("%s%s%s", reason, *message != '\0' ? ": " : "", message);
    }
    return NULL;
}

/* NULL when the Pod is ready. */
static char *trouble_of(const json_t *pod)
{
    const json_t *ready = find_condition(pod, "Ready");
    const char *reason = json_string_value(json_object_get(ready, "reason"));
    char *waiting;

    if (str_eq(json_string_value(json_object_get(ready, "status")), "True"))
        return NULL;
    waiting = waiting_text(pod);
    if (waiting != NULL)
        return waiting;
    return xstrdup(str_empty(reason) ? "it is not ready yet" : reason);
}

/* Finds the newest ControllerRevision of a DaemonSet. Pods have a label with the hash of their
 * revision, which is reliable even if a policy of the cluster has modified them. */
struct revision_search {
    const char *uid; /* of the DaemonSet */
    int64_t newest;
    char *hash; /* owned; of the newest one */
};

static void take_revision(void *arg, json_t *revision)
{
    struct revision_search *s = arg;
    int64_t number = json_integer_value(json_object_get(revision, "revision"));

    if (!is_owned_by(revision, s->uid) || number < s->newest)
        return;
    s->newest = number;
    free(s->hash);
    s->hash = xstrdup(label_at(revision, REVISION_LABEL));
}

struct pod_search {
    struct adopt_pods *found;
    const char *uid, *revision; /* of the DaemonSet */
};

static void take_pod(void *arg, json_t *pod)
{
    const struct pod_search *s = arg;
    struct adopt_pods *p = s->found;

    if (!is_owned_by(pod, s->uid) || *text_at(pod, "metadata", "deletionTimestamp") != '\0')
        return;
    p->items = array_grow(p->items, &p->cap, p->count + 1, sizeof(*p->items));
    p->items[p->count++] = (struct adopt_pod){
        .name = xstrdup(text_at(pod, "metadata", "name")),
        .node = xstrdup(text_at(pod, "spec", "nodeName")),
        .uid = xstrdup(text_at(pod, "metadata", "uid")),
        .trouble = trouble_of(pod),
        .is_current = str_eq(label_at(pod, REVISION_LABEL), s->revision),
    };
}

static int by_node(const void *x, const void *y)
{
    const struct adopt_pod *a = x, *b = y;

    return strcmp(a->node, b->node);
}

/* accepts a zeroed one */
void adopt_pods_done(struct adopt_pods *p)
{
    for (size_t i = 0; i < p->count; i++) {
        free(p->items[i].name);
        free(p->items[i].node);
        free(p->items[i].uid);
        free(p->items[i].trouble);
    }
    free(p->items);
    free(p->revision);
    *p = (struct adopt_pods){0};
}

/* Reads the Pods of a DaemonSet, without those being deleted. */
NODISCARD int adopt_pods_read(struct adopt_pods *ret, const struct adopt_change *c,
                              const json_t *daemon_set, struct err *err)
{
    const char *namespace = text_at(daemon_set, "metadata", "namespace");
    CLEANUP(xfreep) char *path = kube_path(OBJ_POD, namespace, NULL, NULL);
    CLEANUP(xfreep)
    char *history = xasprintf("/apis/apps/v1/namespaces/%s/controllerrevisions", namespace);
    CLEANUP(adopt_pods_done) struct adopt_pods found = {0};
    const char *uid = text_at(daemon_set, "metadata", "uid");
    struct revision_search newest = {.uid = uid, .hash = xstrdup("")};
    struct pod_search search = {.found = &found, .uid = uid};
    const json_t *status = json_object_get(daemon_set, "status");
    int r = sync_api_each(c->api, history, take_revision, &newest, err);

    search.revision = newest.hash;
    if (r == 0)
        r = sync_api_each(c->api, path, take_pod, &search, err);
    found.revision = newest.hash;

    if (r < 0)
        return r;
    if (found.count > 1)
        qsort(found.items, found.count, sizeof(*found.items), by_node);
    found.wanted = (size_t)json_integer_value(json_object_get(status, "desiredNumberScheduled"));
    *ret = TAKE_STRUCT(found);
    return 0;
}

const struct adopt_pod *adopt_pods_find(const struct adopt_pods *p, const char *node)
{
    for (size_t i = 0; i < p->count; i++) {
        if (str_eq(p->items[i].node, node))
            return &p->items[i];
    }
    return NULL;
}

bool adopt_pod_is_due(const struct adopt_pod *p, const struct adopt_change *c)
{
    return !p->is_current && (c->only_node == NULL || str_eq(p->node, c->only_node));
}

bool adopt_pod_has_reported(const struct adopt_pod *p, const struct plan *plan)
{
    const struct speaker_report *r = node_reports_of(&plan->reports, p->node);

    return r != NULL && str_eq(r->pod_uid, p->uid);
}

/* --- what the speakers report to announce --- */

struct status_search {
    enum object_kind kind;
    json_t *by_key;
};

/* Uses the labels instead of the status, which may be outdated: MetalLB before 0.16 cannot change
 * the node in a status that another node wrote. */
static void take_status(void *arg, json_t *status)
{
    const struct status_search *s = arg;
    const json_t *owners = json_object_get(json_object_get(status, "metadata"), "ownerReferences");
    const char *uid = json_string_value(json_object_get(json_array_get(owners, 0), "uid"));
    CLEANUP(xfreep)
    char *key = progress_key(s->kind, label_at(status, LABEL_STATUS_NAMESPACE),
                             label_at(status, LABEL_STATUS_SERVICE));
    json_t *nodes = json_object_get(s->by_key, key);

    if (nodes == NULL) {
        nodes = json_object();
        json_object_set_new(s->by_key, key, nodes);
    }
    json_object_set_new(nodes, label_at(status, LABEL_STATUS_NODE),
                        json_string(uid != NULL ? uid : ""));
}

NODISCARD static int read_statuses(struct status_search *s, const struct adopt_change *c,
                                   enum object_kind kind, struct err *err)
{
    CLEANUP(xfreep) char *path = kube_path(kind, c->namespace, NULL, NULL);
    int r;

    s->kind = kind;
    r = sync_api_each(c->api, path, take_status, s, err);
    if (r != -ENOENT)
        return r;
    err_done(err); /* older releases of MetalLB lack some of the kinds */
    return 0;
}

int adopt_progress_read(struct adopt_progress *ret, const struct adopt_change *c, struct err *err)
{
    struct status_search s = {.by_key = json_object()};
    int r = read_statuses(&s, c, OBJ_SERVICE_L2_STATUS, err);

    if (r == 0)
        r = read_statuses(&s, c, OBJ_SERVICE_BGP_STATUS, err);
    if (r < 0)
        json_decref(s.by_key);
    else
        ret->by_key = s.by_key;
    return r;
}

void adopt_progress_done(struct adopt_progress *s)
{
    json_decref(s->by_key);
    *s = (struct adopt_progress){0};
}

bool adopt_progress_has(const struct adopt_progress *s, const char *key, const struct adopt_pod *p)
{
    const json_t *nodes = json_object_get(s->by_key, key);

    return str_eq(json_string_value(json_object_get(nodes, p->node)), p->uid);
}

const char *adopt_progress_rival(const struct adopt_progress *s, const char *key,
                                 const struct adopt_pod *p, const struct adopt_pods *pods)
{
    const json_t *nodes = json_object_get(s->by_key, key);

    if (strncmp(key, "layer 2", strlen("layer 2")) != 0)
        return NULL;
    for (size_t i = 0; i < pods->count; i++) {
        const struct adopt_pod *other = &pods->items[i];

        if (!str_eq(other->node, p->node) &&
            str_eq(json_string_value(json_object_get(nodes, other->node)), other->uid))
            return other->node;
    }
    return NULL;
}
