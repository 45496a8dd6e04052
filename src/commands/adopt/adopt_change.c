/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/adopt_change.h"

#include "adopt/adopt_frr_k8s.h"
#include "adopt/adopt_prepare.h"
#include "adopt/adopt_sessions.h"
#include "base/mono.h"
#include "base/text.h"
#include "cli/input.h"
#include "kube/kube_api.h"
#include "plan/plan.h"

#include <errno.h>
#include <stdlib.h>

enum { PATCH_TRIES = 5 };

/* --- changes of the DaemonSet and the Deployment --- */

static char *collection(const char *namespace, enum adopt_role role)
{
    return xasprintf("/apis/apps/v1/namespaces/%s/%s", namespace, adopt_role_resource(role));
}

static const char *name_of(const json_t *object)
{
    return json_string_value(json_object_get(json_object_get(object, "metadata"), "name"));
}

int adopt_read_workload(json_t **ret, struct sync_api *api, const char *namespace,
                        enum adopt_role role, struct err *err)
{
    CLEANUP(xfreep) char *path = collection(namespace, role);
    json_t *list = NULL, *found;
    int r = sync_api_get(api, path, &list, err);

    if (r < 0)
        return r;
    found = json_incref(workload_find(list, role, namespace, err));
    json_decref(list);
    if (found == NULL)
        return err->code;
    *ret = found;
    return 0;
}

/* Makes the patch for a workload. NULL with an unset `err`: nothing to change. */
typedef json_t *(*patch_fn)(const struct adopt_change *c, const json_t *workload,
                            enum adopt_role role, struct err *err);

static json_t *patch_template(const struct adopt_change *c, const json_t *workload,
                              enum adopt_role role, struct err *err)
{
    const struct workload_wish wish = {
        .image = c->image,
        .webhook_service = c->webhook_service,
        .unreported = c->unreported,
        .sessions_down = c->sessions_down,
        .returns_same_way = c->returns_same_way,
    };
    json_t *patch;

    if (c->image != NULL)
        return workload_adopt(workload, role, &wish);
    if (!workload_is_adopted(workload))
        return NULL;
    patch = workload_undo(workload, role);
    if (patch == NULL)
        (void)err_set(err, -EINVAL, "its annotation %s cannot be read; put MetalLB's manifest back",
                      ANNOTATION_ADOPTED);
    return patch;
}

static json_t *patch_settle(const struct adopt_change *c, const json_t *workload,
                            enum adopt_role role, struct err *err)
{
    (void)err; /* cannot fail */
    return workload_is_adopted(workload) ? workload_settle(workload, role, c->image == NULL) : NULL;
}

/* Gives up the ownership of the changed fields. Otherwise server-side apply, as by Helm 4, would
 * report a conflict when it next changes one of them, such as the image. */
static json_t *patch_disown(const struct adopt_change *, const json_t *workload, enum adopt_role,
                            struct err *err)
{
    (void)err; /* cannot fail */
    return workload_disown(workload);
}

/* Patches the workload, and tries again when it was changed concurrently. */
NODISCARD static int change_workload(const struct adopt_change *c, enum adopt_role role,
                                     patch_fn make, struct err *err)
{
    int r = -ESTALE;

    for (int i = 0; i < PATCH_TRIES && r == -ESTALE; i++) {
        CLEANUP(xfreep) char *folder = collection(c->namespace, role), *path = NULL;
        json_t *workload = NULL, *patch, *changed = NULL;

        r = adopt_read_workload(&workload, c->api, c->namespace, role, err);
        if (r < 0)
            return r;
        path = xasprintf("%s/%s", folder, name_of(workload));
        patch = make(c, workload, role, err);
        r = err->code;
        if (patch != NULL)
            r = sync_api_patch(c->api, path, patch, &changed, err);
        if (r < 0)
            (void)err_wrap(err, "%s %s", adopt_role_kind(role), name_of(workload));
        json_decref(patch);
        json_decref(changed);
        json_decref(workload);
    }
    return r;
}

/* Leaves the workload to the tools that installed it. */
NODISCARD static int settle(const struct adopt_change *c, enum adopt_role role, struct err *err)
{
    int r = change_workload(c, role, patch_settle, err);

    return r < 0 ? r : change_workload(c, role, patch_disown, err);
}

/*
 * --- announcements of replaced speakers ---
 *
 * Checks whether replaced speakers announce what they should. SteelLB's speakers report each
 * Service, and fail when no further one follows within half a minute. MetalLB's do not always
 * report, so for --undo it suffices that no other node announces the Services.
 */

/* State between two checks. */
struct adopt_serving {
    const char *node;     /* the node to check; NULL: all with a current Pod */
    json_t *elected;      /* see adopt_elected_read; NULL: not read yet */
    struct mono read;     /* time of that */
    size_t count;         /* number of announcements expected */
    size_t missing;       /* those not reported yet */
    struct mono progress; /* time at which `missing` last decreased */
    struct mono quiet;    /* since then, no other node has reported any */
};

#define STALL_NS (30 * NS_PER_SEC)
#define QUIET_NS (5 * NS_PER_SEC)
#define REFRESH_NS (3 * NS_PER_SEC) /* the cluster may change during the wait */

static void adopt_serving_done(struct adopt_serving *s)
{
    json_decref(s->elected);
    *s = (struct adopt_serving){0};
}

NODISCARD static int refresh(struct adopt_serving *s, const struct adopt_change *c, struct err *err)
{
    json_t *elected;
    int r;

    if (s->elected != NULL && mono_sub(mono_now(), s->read) < REFRESH_NS)
        return 0;
    r = adopt_elected_read(&elected, c, err);
    if (r < 0)
        return r;
    json_decref(s->elected);
    s->elected = elected;
    s->read = mono_now();
    return 0;
}

/* --- SteelLB's speakers: all Services must be reported --- */

/* Missing reports, with the first of them. */
struct gap {
    const struct adopt_pod *pod;
    const char *key;
    size_t count, missing;
};

static void find_gap(struct gap *g, const struct adopt_serving *s, const struct adopt_pod *p,
                     const struct adopt_pods *pods, const struct adopt_progress *progress,
                     const json_t *unreported)
{
    json_t *keys = json_object_get(s->elected, p->node), *none;
    const char *key;

    json_object_foreach(keys, key, none)
    {
        if (json_object_get(unreported, key) != NULL)
            continue;
        g->count++;
        if (adopt_progress_has(progress, key, p) &&
            adopt_progress_rival(progress, key, p, pods) == NULL)
            continue;
        if (g->missing++ == 0) {
            g->pod = p;
            g->key = key;
        }
    }
}

/* Ends the change when no further Service is reported, so that the other nodes keep their
 * speakers. */
NODISCARD static int give_up(const struct adopt_change *c, const struct gap *g, struct err *err)
{
    CLEANUP(xfreep) char *reason = adopt_reason(c, g->pod);

    if (c->is_forced) {
        adopt_say("%s: %s; continuing, because of --force", g->pod->node, err_text(err));
        return 1;
    }
    return err_set(err, -ECANCELED, "%s%s%s", err_text(err), reason != NULL ? "; " : "",
                   reason != NULL ? reason : "");
}

NODISCARD static int check_reports(const struct adopt_change *c, struct adopt_serving *s,
                                   const struct gap *g, struct err *err)
{
    struct mono now = mono_now();

    s->count = g->count;
    if (g->missing == 0)
        return 1;
    (void)err_set(err, -EAGAIN, "the speaker on %s (Pod %s) does not announce %s", g->pod->node,
                  g->pod->name, g->key);
    if (!mono_is_set(s->progress) || g->missing < s->missing)
        s->progress = now;
    s->missing = g->missing;
    return mono_sub(now, s->progress) < STALL_NS ? 0 : give_up(c, g, err);
}

/* --- MetalLB's speakers: no other node may announce their Services --- */

static int is_left_alone(struct adopt_serving *s, const struct adopt_pod *p,
                         const struct adopt_pods *pods, const struct adopt_progress *progress,
                         struct err *err)
{
    json_t *keys = json_object_get(s->elected, p->node), *none;
    const char *key;

    s->count = json_object_size(keys);
    json_object_foreach(keys, key, none)
    {
        const char *rival = adopt_progress_rival(progress, key, p, pods);

        if (rival != NULL) {
            (void)err_set(err, -EAGAIN, "%s still announces what it should (%s)", rival, key);
            s->quiet = (struct mono){0};
            return 0;
        }
    }
    (void)err_set(err, -EAGAIN, "it became ready only now");
    if (!mono_is_set(s->quiet))
        s->quiet = mono_now();
    return mono_sub(mono_now(), s->quiet) >= QUIET_NS;
}

/* --- checks for both kinds of speakers --- */

/* Like an adopt_wait_fn, for Pods that are ready. -ECANCELED with the reason when no further
 * reports follow. */
static int adopt_serving_check(const struct adopt_change *c, struct adopt_serving *s,
                               const json_t *daemon_set, const struct adopt_pods *pods,
                               struct err *err)
{
    struct adopt_progress progress = {0};
    struct gap gap = {0};
    json_t *unreported;
    int r;

    if (s->node == NULL && (c->is_forced || c->image == NULL))
        return 1; /* checked when each was replaced */
    r = refresh(s, c, err);
    if (r == 0 && c->image != NULL && json_is_null(s->elected))
        r = err_set(err, -ECANCELED,
                    "the configuration has faults, and new speakers do not accept it; "
                    "`steellb adopt` names them");
    if (r == 0)
        r = adopt_progress_read(&progress, c, err);
    if (r < 0)
        return r;
    r = 1;
    unreported = workload_unreported(daemon_set);
    for (size_t i = 0; i < pods->count; i++) {
        const struct adopt_pod *p = &pods->items[i];

        if (!p->is_current || (s->node != NULL && !str_eq(p->node, s->node)))
            continue;
        if (c->image != NULL)
            find_gap(&gap, s, p, pods, &progress, unreported);
        else if (s->node != NULL)
            r = is_left_alone(s, p, pods, &progress, err);
    }
    if (c->image != NULL)
        r = check_reports(c, s, &gap, err);
    json_decref(unreported);
    adopt_progress_done(&progress);
    return r;
}

static bool is_silent(const struct adopt_pod *p, json_t *keys,
                      const struct adopt_progress *progress)
{
    json_t *none;
    const char *key;

    json_object_foreach(keys, key, none)
    {
        if (adopt_progress_has(progress, key, p))
            return false;
    }
    return json_object_size(keys) > 0;
}

/* Finds an outdated Pod that reports nothing of what it should announce, so that replacing it
 * interrupts nothing. NULL without one. */
static int adopt_serving_find_silent(const struct adopt_pod **ret, const struct adopt_change *c,
                                     const struct adopt_pods *pods, struct err *err)
{
    struct adopt_progress progress = {0};
    json_t *elected;
    int r = adopt_elected_read(&elected, c, err);

    *ret = NULL;
    if (r < 0)
        return r;
    r = adopt_progress_read(&progress, c, err);
    for (size_t i = 0; r == 0 && *ret == NULL && i < pods->count; i++) {
        const struct adopt_pod *p = &pods->items[i];

        if (!p->is_current && is_silent(p, json_object_get(elected, p->node), &progress))
            *ret = p;
    }
    adopt_progress_done(&progress);
    json_decref(elected);
    return r;
}

/* --- replacement of speakers, one node after the other --- */

/* The DaemonSet and its Pods. */
struct cluster_view {
    json_t *daemon_set;
    struct adopt_pods pods;
};

static void view_done(struct cluster_view *v)
{
    json_decref(v->daemon_set);
    adopt_pods_done(&v->pods);
    *v = (struct cluster_view){0};
}

NODISCARD static int view_read(struct cluster_view *ret, const struct adopt_change *c,
                               struct err *err)
{
    int r = adopt_read_workload(&ret->daemon_set, c->api, c->namespace, ADOPT_SPEAKER, err);

    return r < 0 ? r : adopt_pods_read(&ret->pods, c, ret->daemon_set, err);
}

static int64_t number_at(const json_t *object, const char *part, const char *name)
{
    return json_integer_value(json_object_get(json_object_get(object, part), name));
}

/* True when the DaemonSet controller has processed the last change. Only then is it known which
 * Pods are outdated. */
static int is_observed(const struct adopt_change *c, void *, struct err *err)
{
    json_t *d = NULL;
    int r = adopt_read_workload(&d, c->api, c->namespace, ADOPT_SPEAKER, err);

    if (r < 0)
        return r;
    r = workload_is_observed(d);
    if (r == 0)
        (void)err_set(err, -EAGAIN,
                      "the change of DaemonSet %s was not processed; does the "
                      "controller manager run?",
                      name_of(d));
    json_decref(d);
    return r;
}

/* True when every node has a ready speaker, and those already replaced announce what they
 * should. */
static int all_serve(const struct adopt_change *c, void *arg, struct err *err)
{
    CLEANUP(view_done) struct cluster_view v = {0};
    int r = view_read(&v, c, err);

    if (r < 0)
        return r;
    for (size_t i = 0; i < v.pods.count; i++) {
        const struct adopt_pod *p = &v.pods.items[i];

        if (p->trouble != NULL) {
            (void)err_set(err, -EAGAIN, "the speaker on %s (Pod %s) is not ready: %s", p->node,
                          p->name, p->trouble);
            return 0;
        }
    }
    if (v.pods.count < v.pods.wanted) {
        (void)err_set(err, -EAGAIN, "%zu of %zu speakers have a Pod", v.pods.count, v.pods.wanted);
        return 0;
    }
    return adopt_serving_check(c, arg, v.daemon_set, &v.pods, err);
}

/* True when the current speakers of `arg`, a struct adopt_sessions, have their BGP sessions. */
static int has_sessions(const struct adopt_change *c, void *arg, struct err *err)
{
    CLEANUP(view_done) struct cluster_view v = {0};
    int r = view_read(&v, c, err);

    return r < 0 ? r : adopt_sessions_check(c, arg, v.daemon_set, &v.pods, err);
}

/* `node` NULL: of all nodes. A rollback to the native mode does not wait, because the stored
 * annotation may not say which of its sessions were down. */
NODISCARD static int wait_for_sessions(const struct adopt_change *c, const char *node,
                                       struct err *err)
{
    struct adopt_sessions s = {.node = node};
    bool waits = c->image != NULL ? c->has_peers : c->has_frr;

    return waits ? adopt_wait_until(c, has_sessions, &s, err) : 0;
}

/* The replacement of a Pod. */
struct pod_change {
    const struct adopt_pod *old;
    struct adopt_serving serving;
};

/* For --undo: lets frr-k8s return when the node has a new Pod. The old one has ended then, and has
 * closed the ports of BFD. */
static int is_handed_back(const struct adopt_change *c, void *arg, struct err *err)
{
    const struct pod_change *s = arg;
    CLEANUP(view_done) struct cluster_view v = {0};
    const struct adopt_pod *p;
    int r = view_read(&v, c, err);

    if (r < 0)
        return r;
    p = adopt_pods_find(&v.pods, s->old->node);
    if (p == NULL || str_eq(p->uid, s->old->uid))
        return err_set(err, -EAGAIN, "there is no new Pod");
    r = adopt_frr_k8s_place(c, &v.pods, NULL, err);
    return r < 0 ? r : 1;
}

/* True when the new Pod is ready and announces what it should. */
static int is_replaced(const struct adopt_change *c, void *arg, struct err *err)
{
    struct pod_change *s = arg;
    CLEANUP(view_done) struct cluster_view v = {0};
    int r = view_read(&v, c, err);

    if (r < 0)
        return r;
    for (size_t i = 0; i < v.pods.count; i++) {
        const struct adopt_pod *p = &v.pods.items[i];

        if (!str_eq(p->node, s->old->node) || str_eq(p->uid, s->old->uid))
            continue;
        if (p->trouble == NULL)
            return adopt_serving_check(c, &s->serving, v.daemon_set, &v.pods, err);
        (void)err_set(err, -EAGAIN, "Pod %s is not ready: %s", p->name, p->trouble);
        return 0;
    }
    (void)err_set(err, -EAGAIN, "there is no new Pod");
    return 0;
}

NODISCARD static int replace(const struct adopt_change *c, const struct adopt_pods *pods,
                             const struct adopt_pod *p, struct err *err)
{
    CLEANUP(xfreep) char *path = kube_path(OBJ_POD, c->namespace, p->name, NULL);
    struct pod_change s = {.old = p, .serving = {.node = p->node}};
    struct mono began = mono_now();
    size_t count;
    int r;

    adopt_say("%s: replacing the speaker, Pod %s", p->node, p->name);
    r = adopt_frr_k8s_place(c, pods, p->node, err);
    if (r < 0)
        return err_wrap(err, "%s", p->node);
    r = sync_api_delete(c->api, path, p->uid, err);
    if (r == -ENOENT || r == -ESTALE) /* it has been deleted already */
        r = 0;
    if (r == 0 && c->image == NULL && c->frr_k8s != NULL)
        r = adopt_wait_until(c, is_handed_back, &s, err);
    if (r == 0)
        r = adopt_wait_until(c, is_replaced, &s, err);
    if (r == 0)
        r = wait_for_sessions(c, p->node, err);
    count = s.serving.count;
    adopt_serving_done(&s.serving);
    if (r < 0)
        return err_wrap(err, "%s", p->node);
    adopt_say("%s: done after %.1f s, with %zu Service%s", p->node,
              (double)mono_sub(mono_now(), began) / (double)NS_PER_SEC, count,
              count == 1 ? "" : "s");
    return 0;
}

/* Finds a Pod that does not match the current DaemonSet, or NULL. */
static const struct adopt_pod *find_outdated(const struct adopt_change *c,
                                             const struct adopt_pods *p, bool is_broken)
{
    for (size_t i = 0; i < p->count; i++) {
        if (adopt_pod_is_due(&p->items[i], c) && (!is_broken || p->items[i].trouble != NULL))
            return &p->items[i];
    }
    return NULL;
}

/* Finds a Pod to replace at once, without waiting for the others: one that is not ready, for
 * instance because its image cannot be pulled, one that lacks a BGP session, and with --undo
 * one that announces nothing. */
NODISCARD static int find_urgent(const struct adopt_pod **ret, const struct adopt_change *c,
                                 const struct cluster_view *v, struct err *err)
{
    int r = 0;

    *ret = find_outdated(c, &v->pods, true);
    if (*ret == NULL && c->has_peers)
        r = adopt_sessions_find_lacking(ret, c, v->daemon_set, &v->pods, err);
    if (r < 0 || *ret != NULL || c->image != NULL)
        return r;
    return adopt_serving_find_silent(ret, c, &v->pods, err);
}

struct spare_search {
    const struct cluster_view *view;
    const struct adopt_pod *pod;
    char *obstacle; /* owned; the first of this check */
    bool is_said;
};

static void take_single_route(void *arg, const char *node, const char *text)
{
    struct spare_search *s = arg;

    if (s->obstacle == NULL && str_eq(node, s->pod->node))
        s->obstacle = xstrdup(text);
}

/* True when no Service depends on the FRR of a node. Others may have failed since the first run. */
static int is_spare(const struct adopt_change *c, void *arg, struct err *err)
{
    CLEANUP(input_done) struct input in = {0};
    struct spare_search *s = arg;
    int r = adopt_input_read(&in, c, err);

    if (r == 0 && !adopt_pod_has_reported(s->pod, in.plan))
        r = adopt_sessions_each_single(c, in.plan, s->view->daemon_set, take_single_route, s, err);
    if (r == 0 && s->obstacle != NULL) {
        if (!s->is_said)
            adopt_say("%s: waiting until a second node announces its Services", s->pod->node);
        s->is_said = true;
        r = err_set(err, -EAGAIN, "%s; --force accepts the gap", s->obstacle);
    }
    free(TAKE(s->obstacle));
    return r < 0 ? r : 1;
}

/* Returns 1 after it has replaced a speaker, and 0 when all are up to date. `*are_checked`: the
 * sessions of the nodes that an earlier run has changed. */
NODISCARD static int replace_next(const struct adopt_change *c, bool *are_checked, struct err *err)
{
    CLEANUP(view_done) struct cluster_view v = {0};
    const struct adopt_pod *next = NULL;
    int r = adopt_wait_until(c, is_observed, NULL, err);

    if (r == 0)
        r = view_read(&v, c, err);
    if (r == 0)
        r = adopt_frr_k8s_place(c, &v.pods, NULL, err);
    if (r == 0)
        r = find_urgent(&next, c, &v, err);
    if (r == 0 && next == NULL) {
        struct adopt_serving serving = {0};

        view_done(&v); /* outdated by the time all are ready */
        r = adopt_wait_until(c, all_serve, &serving, err);
        adopt_serving_done(&serving);
        if (r == 0 && !*are_checked)
            r = wait_for_sessions(c, NULL, err);
        *are_checked = true;
        if (r == 0)
            r = view_read(&v, c, err);
        next = find_outdated(c, &v.pods, false);
        if (next != NULL && c->image != NULL && c->has_frr && !c->is_forced)
            r = adopt_wait_until(c, is_spare, &(struct spare_search){.view = &v, .pod = next}, err);
    }
    if (r < 0 || next == NULL)
        return r;
    r = replace(c, &v.pods, next, err);
    return r < 0 ? r : 1;
}

/* --- the controller --- */

static int is_rolled_out(const struct adopt_change *c, void *, struct err *err)
{
    json_t *d = NULL;
    int r = adopt_read_workload(&d, c->api, c->namespace, ADOPT_CONTROLLER, err);
    int64_t wanted = number_at(d, "spec", "replicas");

    if (r < 0)
        return r;
    r = workload_is_observed(d) && number_at(d, "status", "updatedReplicas") == wanted &&
        number_at(d, "status", "replicas") == wanted &&
        number_at(d, "status", "availableReplicas") == wanted;
    if (r == 0)
        (void)err_set(err, -EAGAIN, "Deployment %s has not rolled out", name_of(d));
    json_decref(d);
    return r;
}

NODISCARD static int change_controller(const struct adopt_change *c, struct err *err)
{
    json_t *controller = NULL;
    int r = adopt_read_workload(&controller, c->api, c->namespace, ADOPT_CONTROLLER, err);
    bool is_adopted = r == 0 && workload_is_adopted(controller);

    json_decref(controller);
    if (r < 0 || (c->image == NULL && !is_adopted)) /* --apply ended before this step */
        return r;
    adopt_say("controller: replacing it");
    r = change_workload(c, ADOPT_CONTROLLER, patch_template, err);
    if (r == 0)
        r = adopt_wait_until(c, is_rolled_out, NULL, err);
    if (r == 0)
        r = settle(c, ADOPT_CONTROLLER, err);
    if (r == 0)
        adopt_say("controller: ready");
    return r;
}

/* --- all steps --- */

/* Collects data for the patches before the first change. */
NODISCARD static int prepare(struct adopt_change *c, struct err *err)
{
    CLEANUP(adopt_pods_done) struct adopt_pods pods = {0};
    struct adopt_progress progress = {0};
    json_t *speaker = NULL, *controller = NULL, *elected = NULL;
    int r = adopt_read_workload(&speaker, c->api, c->namespace, ADOPT_SPEAKER, err);

    if (r == 0)
        r = adopt_read_workload(&controller, c->api, c->namespace, ADOPT_CONTROLLER, err);
    if (r == 0 && !workload_is_adopted(speaker))
        r = adopt_elected_read(&elected, c, err);
    if (r == 0 && elected != NULL)
        r = adopt_progress_read(&progress, c, err);
    if (r == 0 && elected != NULL)
        c->unreported = adopt_find_unreported(elected, &progress);
    if (json_object_size(c->unreported) > UNREPORTED_MAX)
        adopt_say("MetalLB does not report %zu announcements; at most %d can be exempted, so each "
                  "new speaker must report all of its own (--force continues without them)",
                  json_object_size(c->unreported), UNREPORTED_MAX);
    if (r == 0)
        r = adopt_pods_read(&pods, c, speaker, err);
    if (r == 0 && c->only_node != NULL && adopt_pods_find(&pods, c->only_node) == NULL)
        r = err_set(
            err, -ENOENT,
            "--node: no speaker runs on \"%s\"; `kubectl get pods -n %s -o wide` lists their nodes",
            c->only_node, c->namespace);
    if (r == 0 && elected != NULL && c->has_peers)
        r = adopt_sessions_read_down(&c->sessions_down, c, speaker, &pods, err);
    if (r == 0)
        r = adopt_webhook_service(&c->webhook_service, c->api, err);
    if (r == 0)
        r = adopt_prepare(c, speaker, controller, err);
    adopt_progress_done(&progress);
    json_decref(elected);
    json_decref(controller);
    json_decref(speaker);
    return r;
}

NODISCARD static int change_all(const struct adopt_change *c, struct err *err)
{
    int r = change_workload(c, ADOPT_SPEAKER, patch_template, err);
    bool are_checked = false;

    if (r < 0)
        return r;
    do {
        r = replace_next(c, &are_checked, err);
    } while (r > 0);
    if (c->only_node != NULL)
        return r;
    if (r == 0)
        r = adopt_frr_k8s_finish(c, err);
    if (r == 0)
        r = settle(c, ADOPT_SPEAKER, err);
    return r < 0 ? r : change_controller(c, err);
}

int adopt_change_run(struct adopt_change *c, struct err *err)
{
    int r = c->image != NULL ? prepare(c, err) : 0;

    if (c->image == NULL && c->has_frr)
        r = change_workload(c, ADOPT_SPEAKER, adopt_sessions_patch_down, err);
    if (r == 0)
        r = change_all(c, err);
    if (r == 0 && c->image == NULL)
        r = adopt_clean(c, err);
    json_decref(c->unreported);
    json_decref(TAKE(c->sessions_down));
    free(c->webhook_service);
    c->unreported = NULL;
    c->webhook_service = NULL;
    return r;
}
