/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The source for a cluster: watches what `status` lists, and makes the plan when it is asked for.
 * Nothing is run in a Pod, so probes and history are those that the speakers report.
 */
#include "base/timer.h"
#include "cli/input_workloads.h"
#include "cli/status_history.h"
#include "diagnose/new_service.h"
#include "diagnose/observed.h"
#include "diagnose/plan_answers.h"
#include "diagnose/stale_routes.h"
#include "ipam/kept_wire.h"
#include "kube/kube_api.h"
#include "kube/kube_read.h"
#include "kube/kube_watch.h"
#include "web/web_source.h"

#include <stdlib.h>
#include <time.h>

#define CHECK_NS (500 * NS_PER_MS)
#define VIEWER_REMEDY "bind the ClusterRole steellb-viewer to this account"
#define STALL_NS (5 * NS_PER_SEC)
enum { UNAUTHORIZED = 401, FORBIDDEN = 403, NOT_FOUND = 404, SERVER_ERRORS = 500 };
enum {
    CHECKS_PER_TEST = 4,
    CHECKS_PATIENT = 3,      /* a watch ends every few minutes, and is opened again at once */
    CHECKS_FIRST = 10,       /* the first lists take longer */
    CHECKS_PER_READING = 10, /* of workloads, while the cluster changes */
    CHECKS_PER_REFRESH = 60, /* of workloads, which are not watched */
};

struct cluster_source {
    struct web_source source;
    struct event_base *base;
    struct kube_access access;
    struct kube_selection selections[INPUT_KINDS];
    struct kube_watch *watch;
    bool is_loaded; /* each kind was listed or refused once */
    bool is_dirty;  /* the plan is not that of the store */
    bool expires;   /* a verdict of the plan changes with time alone */

    struct timer check;
    unsigned checks;
    unsigned failed_checks;  /* consecutive ones in which a watch was not open */
    struct kube_fetch *test; /* the request for /readyz, or NULL */
    char *failure;           /* its last result; NULL: the server has answered */

    json_t *workloads;
    struct workload_reading *reading;
    bool has_new_plan; /* since the last reading began */
    unsigned read_at;  /* `checks` at that time */
};

static void note_change(void *arg)
{
    struct cluster_source *c = arg;

    c->is_dirty = true;
    if (c->source.changed != NULL)
        c->source.changed(c->source.arg);
}

static void on_change(void *arg, const struct kube_change *)
{
    note_change(arg);
}

static void on_completed(void *arg, enum object_kind)
{
    note_change(arg);
}

static void on_synced(void *arg)
{
    ((struct cluster_source *)arg)->is_loaded = true;
    note_change(arg);
}

static void watch_all(struct cluster_source *c)
{
    kube_watch_free(c->watch);
    c->watch = kube_watch_new(&(struct kube_watch_options){
        .base = c->base,
        .client = c->access.client,
        .store = c->source.in.manifest.store,
        .selections = c->selections,
        .selection_count = INPUT_KINDS,
        .changed = on_change,
        .synced = on_synced,
        .completed = on_completed,
        .refused = note_change,
        .arg = c,
    });
}

/* --- whether the objects are up to date --- */

struct watches {
    struct text refused, closed; /* the kinds: needed but forbidden; without an open watch */
    bool any_is_open;
};

static void watches_done(struct watches *w)
{
    text_done(&w->refused);
    text_done(&w->closed);
}

static void add_kind(struct text *t, enum object_kind kind)
{
    text_printf(t, "%s%s", t->len > 0 ? ", " : "", kube_plural(kind));
}

static struct watches watches_of(const struct cluster_source *c)
{
    struct watches all = {0};

    for (size_t i = 0; i < INPUT_KINDS; i++) {
        const struct kube_watch_stats w = kube_watch_stats(c->watch, i, mono_now());
        bool is_forbidden = w.refusal == FORBIDDEN || w.last_status == FORBIDDEN;

        if (is_forbidden && input_needs(&c->source.in, w.kind))
            add_kind(&all.refused, w.kind);
        else if (!is_forbidden && w.refusal == 0 && !w.is_live)
            add_kind(&all.closed, w.kind);
        all.any_is_open = all.any_is_open || w.is_live;
    }
    return all;
}

/* The kubeconfig is read only once. The body of /readyz is a long list of checks. */
static char *failure_of(const struct kube_reply *reply)
{
    if (reply->status == UNAUTHORIZED)
        return xstrdup(
            "the API server refuses the credentials; log in, and start this command again");
    return xasprintf("the API server is lost (%s); it is tried again",
                     reply->code == 0 ? "it is not ready" : reply->text);
}

/* A server that is not ready is lost only if its watches are. When it is back, they are started
 * anew: each would wait for up to half a minute. */
static void on_tested(void *arg, const struct kube_reply *reply)
{
    struct cluster_source *c = arg;
    CLEANUP(watches_done) struct watches w = watches_of(c);
    bool answers = reply->code == 0 && reply->status != UNAUTHORIZED &&
                   (reply->status < SERVER_ERRORS || w.any_is_open);

    c->test = NULL;
    if (answers && c->failure != NULL && !w.any_is_open)
        watch_all(c);
    free(c->failure);
    c->failure = answers ? NULL : failure_of(reply);
}

/* A watch is silent at rest, and HTTP/1.1 has no PING, so only a request shows that it is dead. */
static void test_server(struct cluster_source *c)
{
    const struct kube_request request = {.method = "GET", .path = "/readyz", .stall_ns = STALL_NS};

    if (c->test == NULL)
        c->test = kube_fetch_start(c->access.client, &request, on_tested, c);
}

/* The caller frees it; NULL if the objects are up to date. */
static char *why_old(const struct cluster_source *c, const struct watches *w)
{
    if (c->failure != NULL)
        return xstrdup(c->failure);
    if (w->refused.len > 0)
        return xasprintf("this account may not list and watch %s; " VIEWER_REMEDY,
                         w->refused.chars);
    if (c->failed_checks < (c->is_loaded ? CHECKS_PATIENT : CHECKS_FIRST))
        return NULL;
    if (!w->any_is_open)
        return xstrdup("the API server cannot be reached, or sends no objects; it is tried again");
    return xasprintf(
        "the API server does not send %s; they are tried again, and `kubectl get` may show why",
        w->closed.chars);
}

static void on_workloads(void *arg, json_t *lists_take)
{
    struct cluster_source *c = arg;
    bool has_changed = !json_equal(c->workloads, lists_take);

    c->reading = workload_reading_free(c->reading);
    json_decref(c->workloads);
    c->source.in.plan->workloads = c->workloads = lists_take;
    /* A conflict ends without a change of any object. */
    if (has_changed ||
        json_array_size(workloads_list(c->source.in.plan, LIST_CONFLICTS, NULL, NULL)) > 0)
        note_change(c);
}

/* A dirty plan refers to objects that are gone, so the reading then waits for the next one. */
static void read_workloads(struct cluster_source *c)
{
    if (c->reading != NULL || c->is_dirty || c->source.in.plan == NULL)
        return;
    c->has_new_plan = false;
    c->read_at = c->checks;
    c->reading = workload_reading_new(c->access.client, c->source.in.plan, "", on_workloads, c);
}

static void read_workloads_if_due(struct cluster_source *c)
{
    if (c->read_at == 0 ||
        c->checks - c->read_at >= (c->has_new_plan ? CHECKS_PER_READING : CHECKS_PER_REFRESH))
        read_workloads(c);
}

static void on_check(void *arg)
{
    struct cluster_source *c = arg;
    CLEANUP(watches_done) struct watches w = watches_of(c);
    CLEANUP(xfreep) char *why = NULL;

    timer_in(&c->check, CHECK_NS);
    if (++c->checks % CHECKS_PER_TEST == 0)
        test_server(c);
    read_workloads_if_due(c);
    if (c->expires && c->checks % CHECKS_PER_TEST == 0)
        note_change(c);
    c->failed_checks = w.closed.len > 0 ? c->failed_checks + 1 : 0;
    why = why_old(c, &w);
    if (web_source_set_old(&c->source, why) && c->source.changed != NULL)
        c->source.changed(c->source.arg);
}

/* --- the plan --- */

static void note_kind(struct input *in, const struct kube_watch_stats *w)
{
    in->is_listed[w->kind] = w->refusal == 0;
    in->is_refused[w->kind] = w->refusal == FORBIDDEN;
    if (w->refusal == FORBIDDEN)
        input_warn_forbidden(in, w->kind, VIEWER_REMEDY);
    else if (w->refusal == NOT_FOUND)
        input_warn_missing(in, w->kind);
    if (w->undecodable > 0)
        fault_add(
            &in->manifest.warnings, NULL,
            "some %s could not be decoded since this command started; `kubectl steellb check` names those that remain",
            kube_plural(w->kind));
}

/* A new Service that nobody announces becomes a fault, and the routes of a dead node expire. */
static bool expires(const struct plan *p)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    for (size_t i = 0; i < p->count; i++) {
        const struct announcers by = observed_announcers(p, i, a);

        if (by.layer2.count + by.bgp.count == 0 && new_service_is(p, i, a))
            return true;
        arena_reset(a);
    }
    return stale_routes_exist(p, time(NULL) * NS_PER_SEC, a);
}

static void update(struct web_source *s)
{
    struct cluster_source *c = (struct cluster_source *)s;

    if (!c->is_dirty || !c->is_loaded)
        return;
    c->is_dirty = false;
    s->in.plan = plan_free(s->in.plan);
    for (size_t i = 0; i < INPUT_KINDS; i++) {
        const struct kube_watch_stats w = kube_watch_stats(c->watch, i, mono_now());

        note_kind(&s->in, &w);
    }
    input_warn_other_namespaces(&s->in);
    input_evaluate_cluster(&s->in, &s->options->plan);
    s->in.plan->workloads = c->workloads;
    c->has_new_plan = true;
    c->expires = expires(s->in.plan);
    read_workloads_if_due(c);
}

/* --- a Service --- */

static void complete(const struct web_source *s, struct plan_steps *h)
{
    plan_explain_answers(h, s->in.plan, &(struct answer_sources){.now_s = time(NULL)});
}

static json_t *history(const struct web_source *s, const char *key)
{
    return web_history_take(status_history_reported(&s->in.plan->reports, key), key);
}

static const struct plan *change(struct question *ret, const struct web_source *s,
                                 const struct path_list *files, struct err *err)
{
    const struct cluster_source *c = (const struct cluster_source *)s;
    /* The kubeconfig's current context may have changed since the start. */
    const struct cluster_access access = {.kubeconfig = s->options->access.kubeconfig,
                                          .context = c->access.config->context};
    int r = input_read_over(&ret->files, &s->in, c->failure == NULL ? &access : NULL, files,
                            &s->options->plan, err);

    return r == 0 ? s->in.plan : NULL;
}

/* --- start and end --- */

static void cluster_free(struct web_source *s)
{
    struct cluster_source *c = (struct cluster_source *)s;

    timer_stop(&c->check);
    workload_reading_free(c->reading);
    json_decref(c->workloads);
    if (c->test != NULL)
        kube_fetch_cancel(c->test);
    kube_watch_free(c->watch);
    kube_access_close(&c->access);
    free(c->failure);
}

/* Pools in other namespaces are watched for the warning about them. */
static void select_kinds(struct cluster_source *c)
{
    const struct input *in = &c->source.in;
    bool has_all_pools =
        str_empty(c->source.options->access.namespace) && in->is_listed[OBJ_IP_ADDRESS_POOL];

    for (size_t i = 0; i < INPUT_KINDS; i++) {
        enum object_kind kind = input_kinds[i].kind;
        bool is_everywhere =
            !input_kinds[i].is_of_metallb || (kind == OBJ_IP_ADDRESS_POOL && has_all_pools);

        c->selections[i] = (struct kube_selection){
            .kind = kind,
            .namespace = is_everywhere ? "" : in->namespace,
            .field_selector = kind == OBJ_CONFIG_MAP ? "metadata.name=" KEPT_CONFIG_MAP : NULL,
            .need = KUBE_NEEDED_IF_ANY,
            .is_of_others = true, /* so a refused one is tried again every few seconds */
        };
    }
}

int web_cluster_new(struct web_source **ret, struct event_base *base, const struct cli_options *o,
                    struct err *err)
{
    static const struct web_source_ops ops = {update, complete, history, change, cluster_free};
    struct cluster_source *c = xcalloc(1, sizeof(*c));
    CLEANUP(web_source_freep) struct web_source *s = &c->source;
    const struct kube_config *config;

    *c = (struct cluster_source){.source = {.ops = &ops, .kind = WEB_CLUSTER, .options = o},
                                 .base = base};
    if (kube_access_open_alert(&c->access, base, o->access.kubeconfig, o->access.context, err) <
            0 ||
        input_read_namespace(&s->in, base, &c->access, &o->access, err) < 0)
        return err->code;
    select_kinds(c);
    /* The watches read all objects again. */
    manifest_done(&s->in.manifest);
    manifest_init(&s->in.manifest, s->in.namespace);
    if (o->object_namespace != NULL) {
        free(s->in.default_namespace);
        s->in.default_namespace = xstrdup(o->object_namespace);
    }
    config = c->access.config;
    s->name = xstrdup(config->context != NULL ? config->context : config->host);
    watch_all(c);
    timer_init(&c->check, base, LOOP_PRIORITY_USUAL, on_check, c);
    timer_in(&c->check, CHECK_NS);
    *ret = TAKE(s);
    return 0;
}
