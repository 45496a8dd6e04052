/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the connection of a role to its cluster: the namespace, the client, then our own Pod. */
#include "kube/kube_cluster.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"
#include "kube/kube_throttle.h"

#include <errno.h>
#include <event2/util.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { NAMESPACE_MAX = 256 };
#define PATIENCE_NS (120 * NS_PER_SEC)
#define FIRST_PAUSE_NS (100 * NS_PER_MS)
#define LONGEST_PAUSE_NS (5 * NS_PER_SEC)

/* --- the namespace --- */

/* Takes the file as it is, with white space, as MetalLB does. */
NODISCARD static int read_namespace(const char **ret, const char *dir, struct err *err)
{
    CLEANUP(xfreep) char *path = xasprintf("%s/namespace", dir);
    CLEANUP(text_done) struct text text = {0};
    int r = file_read(&text, path, NAMESPACE_MAX - 1, err);

    if (r == -EFBIG || r == -EISDIR || (r == 0 && text.len == 0))
        return err_set(err, -EINVAL, "%s: not a namespace", path);
    if (r == 0)
        *ret = text_take(&text);
    return r;
}

NODISCARD static int set_namespace(struct cluster *c, const char *flag, const char *dir)
{
    CLEANUP(err_done) struct err err = {0};

    if (!str_empty(flag)) {
        c->namespace = xstrdup(flag);
        return 0;
    }
    if (read_namespace(&c->namespace, dir, &err) < 0)
        log_error("Unable to get namespace from pod service account data, please specify "
                  "--namespace or METALLB_NAMESPACE",
                  F_S("op", "startup"), F_S("error", err_text(&err)));
    return err.code;
}

/* --- running the loop during the start --- */

static bool is_interrupted(struct event_base *base)
{
    return event_base_loop(base, EVLOOP_ONCE) != 0 || event_base_got_exit(base) ||
           event_base_got_break(base);
}

/* --- our own Pod --- */

struct own_pod {
    struct cluster *cluster;
    char *path;
    char *pools;     /* path of the IPAddressPools, read when the Pod is refused */
    char *refusal;   /* the server's message when it refused the Pod; NULL before */
    bool is_missing; /* the refusal is a 404, not a 403 */
    bool is_told;    /* the log says that we have no rights in the namespace */
    struct kube_fetch *fetch;
    struct timer pause;
    int64_t pause_ns;
    struct mono give_up;
    bool is_done;
    int code; /* -errno, already logged; 0 when the role can start */
};

static void pod_ask(void *arg);

static void pod_fail(struct own_pod *p, int code, const char *text)
{
    log_error("unable to get own pod for owner references", F_S("op", "startup"),
              F_S("error", text));
    p->code = code;
    p->is_done = true;
}

static void pod_pause(struct own_pod *p)
{
    timer_in(&p->pause, p->pause_ns);
    p->pause_ns = p->pause_ns * 2 < LONGEST_PAUSE_NS ? p->pause_ns * 2 : LONGEST_PAUSE_NS;
}

/* Without the right to read the configuration the role would never announce anything. The right
 * may still come: the roles are applied after the Pod, or the API server has not loaded them. */
static void pod_wait_for_rights(struct own_pod *p)
{
    bool is_over = !mono_before(mono_now(), p->give_up);
    CLEANUP(xfreep)
    char *text = xasprintf("no permission to read Pods or IPAddressPools in namespace \"%s\": %s",
                           p->cluster->namespace, p->refusal);

    if (!p->is_told || is_over)
        log_error(
            "unable to get own pod for owner references", F_S("op", "startup"), F_S("error", text),
            F_S("remedy", "set METALLB_NAMESPACE or --namespace to the namespace of this Pod; "
                          "if it is right, apply the roles of this release there"));
    p->is_told = true;
    if (is_over) {
        p->code = -EACCES;
        p->is_done = true;
        return;
    }
    free(TAKE(p->refusal));
    pod_pause(p);
}

/* True for errors worth a retry: no connection, 429, 5xx. A rejected certificate is not one. */
static bool is_temporary(const struct kube_reply *reply)
{
    if (reply->code < 0)
        return reply->code != -EACCES;
    return reply->status == 429 || reply->status >= 500;
}

static void pod_learn(struct own_pod *p, const struct kube_reply *reply)
{
    CLEANUP(kube_body_done) struct kube_body j = {0};
    CLEANUP(err_done) struct err err = {0};
    const json_t *grace;
    const char *uid;

    if (kube_body_read(&j, reply->bytes, reply->len, &err) < 0) {
        pod_fail(p, err.code, err_text(&err));
        return;
    }
    uid = json_string_value(json_object_get(json_object_get(j.value, "metadata"), "uid"));
    if (str_empty(uid)) {
        pod_fail(p, -EBADMSG, "the Pod has no uid");
        return;
    }
    p->cluster->pod_uid = xstrdup(uid);
    grace = json_object_get(json_object_get(j.value, "spec"), "terminationGracePeriodSeconds");
    p->cluster->has_grace = json_is_integer(grace);
    p->cluster->grace_s = json_integer_value(grace);
    p->is_done = true;
}

/* The ClusterRoles of MetalLB up to 0.15.2 do not let the controller read its Pod. A static Pod
 * runs before the kubelet has created its object. */
static void pod_go_without(struct own_pod *p)
{
    if (p->is_missing)
        log_warn("our own Pod does not exist: created objects have no owner reference",
                 F_S("op", "startup"), F_S("error", p->refusal),
                 F_S("remedy", "check METALLB_POD_NAME and METALLB_NAMESPACE"));
    else
        log_warn("no permission to read our own Pod: created objects have no owner reference",
                 F_S("op", "startup"), F_S("error", p->refusal),
                 F_S("remedy", "grant get on pods in our namespace"));
    p->cluster->pod_uid = xstrdup("");
    p->is_done = true;
}

static void pod_wait(struct own_pod *p, const char *text)
{
    log_warn("API server unreachable, retrying", F_S("error", text));
    p->give_up = mono_add(mono_now(), PATIENCE_NS); /* a server that starts may refuse at first */
    pod_pause(p);
}

static void pod_wait_or_fail(struct own_pod *p, const struct kube_reply *reply)
{
    if (is_temporary(reply))
        pod_wait(p, reply->text);
    else
        pod_fail(p, reply->code < 0 ? reply->code : -EACCES, reply->text);
}

/* The roles of every release allow listing the pools of the right namespace. A 404 means that the
 * type is missing, not the permission: the server checks that first. */
static void pools_on_reply(void *arg, const struct kube_reply *reply)
{
    struct own_pod *p = arg;

    p->fetch = NULL;
    if (reply->status == 403)
        pod_wait_for_rights(p);
    else if (reply->code == 0 && (reply->status == 200 || reply->status == 404))
        pod_go_without(p);
    else
        pod_wait_or_fail(p, reply);
}

static void pod_on_reply(void *arg, const struct kube_reply *reply)
{
    struct own_pod *p = arg;

    p->fetch = NULL;
    if (reply->code == 0 && reply->status == 200) {
        pod_learn(p, reply);
    } else if (reply->status == 403 || reply->status == 404) {
        p->is_missing = reply->status == 404;
        p->refusal = xstrdup(reply->text);
        pod_ask(p);
    } else {
        pod_wait_or_fail(p, reply);
    }
}

/* Asks for the Pod, or for the pools once the Pod is refused. */
static void pod_ask(void *arg)
{
    struct own_pod *p = arg;
    bool is_refused = p->refusal != NULL;
    const struct kube_request get = {.method = "GET", .path = is_refused ? p->pools : p->path};

    p->fetch =
        kube_fetch_start(p->cluster->client, &get, is_refused ? pools_on_reply : pod_on_reply, p);
}

static void pod_done(struct own_pod *p)
{
    if (p->fetch != NULL)
        kube_fetch_cancel(p->fetch);
    timer_stop(&p->pause);
    free(p->path);
    free(p->pools);
    free(p->refusal);
}

static char *path_of_one_pool(const char *namespace)
{
    CLEANUP(xfreep) char *path = kube_path(OBJ_IP_ADDRESS_POOL, namespace, NULL, NULL);

    return xasprintf("%s?limit=1", path);
}

/* Runs the loop until the Pod is read or the attempts have failed. */
NODISCARD static int find_own_pod(struct cluster *c)
{
    CLEANUP(pod_done)
    struct own_pod p = {
        .cluster = c,
        .path = kube_path(OBJ_POD, c->namespace, c->pod_name, NULL),
        .pools = path_of_one_pool(c->namespace),
        .pause_ns = FIRST_PAUSE_NS,
        .give_up = mono_add(mono_now(), PATIENCE_NS),
    };

    timer_init(&p.pause, c->base, LOOP_PRIORITY_USUAL, pod_ask, &p);
    pod_ask(&p);
    while (!p.is_done) {
        if (is_interrupted(c->base))
            return -ECANCELED;
    }
    return p.code;
}

/* --- staggered start --- */

#define LIST_PATIENCE_NS (200 * NS_PER_MS) /* timeout, counted after our own Pod is read */

struct turn {
    struct cluster *cluster;
    struct kube_fetch *fetch; /* NULL: no request pending */
    struct timer timer;
    bool is_waiting; /* for the timer */
};

static void turn_timer(void *arg)
{
    struct turn *t = arg;

    t->is_waiting = false;
}

static void turn_wait(struct turn *t, int64_t ns)
{
    timer_in(&t->timer, ns);
    t->is_waiting = true;
}

/* Errors are ignored here: the speaker lists the Pods again later, and reports them then. */
static void turn_on_pods(void *arg, const struct kube_reply *reply)
{
    CLEANUP(err_done) struct err err = {0};
    struct turn *t = arg;
    struct cluster *c = t->cluster;
    uint64_t random;
    int64_t pause;

    t->fetch = NULL;
    t->is_waiting = false;
    c->has_peers = kube_pods_read(&c->peers, reply, &err) == 0;
    evutil_secure_rng_get_bytes(&random, sizeof(random));
    pause = kube_throttle_pause(&random, c->peers.starting);
    if (pause == 0)
        return;
    log_info("many Pods of this role start together, waiting before reading the cluster",
             F_S("op", "startup"), F_U("pods", c->peers.starting),
             F_I("milliseconds", pause / NS_PER_MS));
    turn_wait(t, pause);
}

static void turn_done(struct turn *t)
{
    if (t->fetch != NULL)
        kube_fetch_cancel(t->fetch);
    timer_stop(&t->timer);
}

static void turn_begin(struct turn *t, struct cluster *c, const char *pod_labels)
{
    t->cluster = c;
    timer_init(&t->timer, c->base, LOOP_PRIORITY_USUAL, turn_timer, t);
    if (!str_empty(pod_labels))
        t->fetch = kube_pods_list(c->client, c->namespace, pod_labels, turn_on_pods, t);
}

NODISCARD static int turn_end(struct turn *t)
{
    if (t->fetch != NULL)
        turn_wait(t, LIST_PATIENCE_NS);
    while (t->is_waiting) {
        if (is_interrupted(t->cluster->base))
            return -ECANCELED;
    }
    return 0;
}

/* --- identity of this process --- */

static char *random_identity(const char *name)
{
    uint64_t random;

    evutil_secure_rng_get_bytes(&random, sizeof(random));
    return xasprintf("%s_%016" PRIx64, name, random);
}

/* As a service of the host, outside the cluster. */
static void go_without_pod(struct cluster *c)
{
    char host[HOST_NAME_MAX + 1] = "";

    log_warn("neither --pod-name nor METALLB_POD_NAME: created objects have no owner reference",
             F_S("op", "startup"));
    (void)gethostname(host,
                      sizeof(host) - 1); /* an empty name is fine: the random number is unique */
    c->pod_uid = xstrdup("");
    c->identity = random_identity(host);
}

NODISCARD static int identify(struct cluster *c, const char *pod_labels)
{
    CLEANUP(turn_done) struct turn turn = {0};
    int r;

    if (str_empty(c->pod_name)) {
        go_without_pod(c);
        return 0;
    }
    turn_begin(&turn, c, pod_labels);
    r = find_own_pod(c);
    if (r == 0)
        r = turn_end(&turn);
    if (r < 0)
        return r;
    c->identity = str_empty(c->pod_uid) ? random_identity(c->pod_name)
                                        : xasprintf("%s_%s", c->pod_name, c->pod_uid);
    return 0;
}

/* --- the cluster --- */

/* A credential plugin would inherit the filter, and it may be any program. */
static void confine(const struct kube_config *config, const struct cluster_options *o)
{
    if (o->confine == NULL)
        return;
    if (config->exec == NULL)
        o->confine();
    else
        log_warn("the seccomp filter is off, because the kubeconfig uses a credential plugin",
                 F_S("op", "startup"), F_S("plugin", config->exec->command));
}

NODISCARD static int connect_client(struct cluster *c, const struct kube_environment *env,
                                    const struct cluster_options *o)
{
    CLEANUP(err_done) struct err err = {0};
    struct kube_client_options options = {.base = c->base, .user_agent = o->user_agent};
    int r;

    r = kube_config_load(&c->config, env, &err);
    if (r == 0) {
        confine(c->config, o);
        options.config = c->config;
        r = kube_client_new(&c->client, &options, &err);
    }
    if (r < 0) {
        log_error("failed to create k8s client", F_S("op", "startup"),
                  F_S("error", err_text(&err)));
        return r;
    }
    c->writer = kube_writer_new(c->base, c->client);
    c->events = kube_events_new(c->base, c->writer, o->component, o->host);
    return 0;
}

NODISCARD static int open_parts(struct cluster *c, const struct cluster_options *o)
{
    struct kube_environment env = kube_environment_of_process(o->kubeconfig);
    int r;

    r = set_namespace(c, o->namespace, env.service_account_dir);
    if (r < 0)
        return r;
    r = connect_client(c, &env, o);
    if (r < 0)
        return r;
    return identify(c, o->pod_labels);
}

int cluster_open(struct cluster *ret, struct event_base *base, const struct cluster_options *o)
{
    struct cluster c = {.base = base, .store = store_new(), .pod_name = xstrdup(o->pod_name)};
    int r = open_parts(&c, o);

    if (r < 0) {
        cluster_close(&c);
        return r;
    }
    *ret = c;
    return 0;
}

void cluster_close(struct cluster *c)
{
    kube_watch_free(c->watch);
    kube_events_free(c->events);
    kube_writer_free(c->writer);
    kube_client_free(c->client);
    kube_config_free(c->config);
    store_free(c->store);
    xfreep(&c->namespace);
    xfreep(&c->pod_name);
    xfreep(&c->pod_uid);
    xfreep(&c->identity);
    kube_pods_done(&c->peers);
    *c = (struct cluster){0};
}

static void warn_about(void *arg, const struct object *about, const char *message)
{
    const struct cluster *c = arg;

    kube_event(c->events, about, KUBE_EVENT_WARNING, "InvalidObject", "%s", message);
}

void cluster_watch(struct cluster *c, struct kube_watch_options options)
{
    options.base = c->base;
    options.client = c->client;
    options.store = c->store;
    options.warn = warn_about;
    options.warn_arg = c;
    c->watch = kube_watch_new(&options);
}
