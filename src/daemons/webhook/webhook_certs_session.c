/* SPDX-License-Identifier: Apache-2.0 */
/* Makes certificates in a child process, then writes them to the cluster. */
#include "webhook/webhook_certs_session.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "kube/kube_api.h"
#include "kube/kube_read.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

struct webhook_certs_child {
    pid_t pid; /* 0: not running */
    int output;
    struct event readable;
    struct text received;
    void (*made)(void *arg, json_t *data);
    void *arg;
};

enum { CHUNK = 4096, CHILD_S = 120 };

/* --- the child process: making an RSA key would block the event loop --- */

/* Closes all inherited descriptors, and restores the default action of signals that end the
 * process. */
static void leave_parent(int output)
{
    static const int ends[] = {SIGINT, SIGTERM};

    for (size_t i = 0; i < ARRAY_SIZE(ends); i++)
        (void)signal(ends[i], SIG_DFL);
    (void)alarm(CHILD_S);
    if (dup2(output, STDIN_FILENO) < 0)
        _exit(1);
    log_set_output(NULL, NULL);                        /* it may use a descriptor of its own */
    (void)close_range(STDERR_FILENO + 1, UINT_MAX, 0); /* on older kernels they stay open */
}

[[noreturn]] static void child_run(int output, const struct webhook_certs *old,
                                   enum webhook_certs_need need, const char *server)
{
    CLEANUP(err_done) struct err err = {0};
    struct webhook_certs made;
    char *text;

    leave_parent(output);
    if (webhook_certs_make(&made, old, need, server, kube_time_now() / NS_PER_SEC, &err) < 0) {
        log_error("cannot make certificates", F_S("error", err_text(&err)));
        _exit(1);
    }
    text = json_dumps(webhook_certs_data(&made), JSON_COMPACT);
    _exit(text != NULL && fd_write_all(STDIN_FILENO, text, strlen(text)) == 0 ? 0 : 1);
}

/* --- the child process as seen by the parent --- */

/* `made` is called from the loop once after each start, with the `data` of a Secret, borrowed; or
 * NULL on failure, which the child has logged. */
static void webhook_certs_child_init(struct webhook_certs_child *c,
                                     void (*made)(void *arg, json_t *data), void *arg)
{
    *c = (struct webhook_certs_child){.output = -1, .made = made, .arg = arg};
}

/* Kills the child if it is running. */
static void webhook_certs_child_done(struct webhook_certs_child *c)
{
    if (c->pid == 0)
        return;
    (void)event_del(&c->readable);
    (void)kill(c->pid, SIGKILL);
    (void)waitpid(c->pid, NULL, 0); /* returns at once after SIGKILL */
    fd_closep(&c->output);
    text_done(&c->received);
    c->pid = 0;
}

static void on_readable(evutil_socket_t fd, short, void *arg)
{
    struct webhook_certs_child *c = arg;
    char bytes[CHUNK];
    ssize_t n = read(fd, bytes, sizeof(bytes));
    json_t *data;

    if (n > 0)
        text_add_n(&c->received, bytes, (size_t)n);
    if (n > 0 || (n < 0 && errno == EINTR))
        return;
    data = json_loads(text_str(&c->received), 0, NULL);
    webhook_certs_child_done(c); /* it has closed its output, so it is exiting */
    c->made(c->arg, data);
    json_decref(data);
}

/* Starts the child, which must not be running. Arguments as in webhook_certs_make; all are copied.
 * 0 or -errno. */
NODISCARD static int webhook_certs_child_start(struct webhook_certs_child *c,
                                               struct event_base *base,
                                               const struct webhook_certs *old,
                                               enum webhook_certs_need need, const char *server)
{
    int ends[2], r;

    if (pipe2(ends, O_CLOEXEC) < 0)
        return -errno;
    c->pid = fork();
    if (c->pid == 0)
        child_run(ends[1], old, need, server);
    r = c->pid < 0 ? -errno : 0;
    close(ends[1]);
    if (r < 0) {
        close(ends[0]);
        c->pid = 0;
        return r;
    }
    c->output = ends[0];
    (void)event_assign(&c->readable, base, c->output, EV_READ | EV_PERSIST, on_readable, c);
    (void)event_add(&c->readable, NULL); /* fails only without memory */
    return 0;
}

/* --- the objects --- */

#define MANAGER "?fieldManager=MetalLB" /* so that MetalLB can change what we wrote */
#define CONFLICT_PAUSE_NS (100 * NS_PER_MS)
#define FIRST_PAUSE_NS (10 * NS_PER_SEC)
#define LONGEST_PAUSE_NS (3600 * NS_PER_SEC)
#define LOG_INTERVAL_NS (3600 * NS_PER_SEC)

enum { HTTP_CONFLICT = 409 };

/* An object that is watched and corrected. After every write, whether or not it succeeded, the
 * object is read again: decisions are based only on the server's current version. */
struct managed_object {
    struct webhook_certs_session *session;
    const char *kind;
    char *collection, *path;
    struct kube_object_watch *watch; /* NULL: not started yet */
    struct kube_fetch *write;        /* in progress; NULL: none */
    int64_t pause_ns;                /* after the next failed write */
    bool is_absent;                  /* it does not exist, which was logged */
    struct log_limit limit;
};

/* The objects that contain the CA. */
static const struct ca_object {
    const char *kind, *collection, *name;
    json_t *(*patch)(const json_t *object, const char *ca_cert);
    const char *absence;
} ca_objects[] = {
    {"ValidatingWebhookConfiguration",
     "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
     "metallb-webhook-configuration", webhook_bundle_for_webhooks,
     "no webhook configuration: the API server does not validate new objects"},
    {"CustomResourceDefinition", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
     "bgppeers.metallb.io", webhook_bundle_for_conversion,
     "the CustomResourceDefinition of BGPPeer is missing: apply deploy/crds"},
};

struct webhook_certs_session {
    struct webhook_certs_session_options options;
    char *server;                /* the DNS name in the certificate */
    struct webhook_certs in_use; /* empty until there is a valid one */
    struct managed_object secret;
    char *secret_version; /* the version that the child renews; NULL: the Secret does not exist */
    struct webhook_certs_child child;
    struct managed_object ca_objects[ARRAY_SIZE(ca_objects)];
};

/* --- the objects: reading and writing --- */

static void log_failure(struct managed_object *k, const char *what, const char *text)
{
    if (log_limit_pass(&k->limit, mono_now().ns, LOG_INTERVAL_NS))
        log_error(what, F_S("op", "webhooks"), F_S("kind", k->kind), F_S("path", k->path),
                  F_S("error", text),
                  F_S("advice",
                      "if this persists: grant the controller the permissions in deploy/rbac, "
                      "or disable the webhooks: --webhook-mode=disabled"));
}

static void on_unread(void *arg, const char *text)
{
    log_failure(arg, "cannot read an object for the webhooks", text);
}

/* The pauses grow up to an hour, since each attempt to write the Secret takes a second of CPU
 * time. */
static void retry_later(struct managed_object *k)
{
    kube_object_watch_schedule(k->watch, k->pause_ns);
    k->pause_ns = k->pause_ns * 2 < LONGEST_PAUSE_NS ? k->pause_ns * 2 : LONGEST_PAUSE_NS;
}

static void on_written(void *arg, const struct kube_reply *reply)
{
    struct managed_object *k = arg;

    k->write = NULL;
    if (reply->status == HTTP_CONFLICT) { /* another replica has written it */
        kube_object_watch_schedule(k->watch, CONFLICT_PAUSE_NS);
    } else if (reply->code < 0 || reply->status / 100 != 2) {
        log_failure(k, "cannot write an object for the webhooks", reply->text);
        retry_later(k);
    } else {
        log_info("wrote an object for the webhooks", F_S("op", "webhooks"), F_S("path", k->path));
        k->pause_ns = FIRST_PAUSE_NS;
        kube_object_watch_schedule(k->watch, 0);
    }
}

static void write_object(struct managed_object *k, const char *method, const char *content_type,
                         json_t *body_take)
{
    CLEANUP(xfreep) char *body = json_dumps(body_take, JSON_COMPACT);
    CLEANUP(xfreep)
    char *path = xasprintf("%s" MANAGER, str_eq(method, "POST") ? k->collection : k->path);
    const struct kube_request request = {
        .method = method,
        .path = path,
        .content_type = content_type,
        .body = body,
        .body_len = strlen(body),
    };

    json_decref(body_take);
    k->write = kube_fetch_start(k->session->options.client, &request, on_written, k);
}

static void managed_start(struct managed_object *k, const char *name,
                          void (*seen)(void *arg, const json_t *object))
{
    const struct kube_object_watch_options options = {
        .base = k->session->options.base,
        .client = k->session->options.client,
        .collection = k->collection,
        .name = name,
        .seen = seen,
        .failed = on_unread,
        .arg = k,
    };

    k->pause_ns = FIRST_PAUSE_NS;
    k->watch = kube_object_watch_new(&options);
}

static void managed_done(struct managed_object *k)
{
    kube_object_watch_free(k->watch);
    if (k->write != NULL)
        kube_fetch_cancel(k->write);
    free(k->collection);
    free(k->path);
}

/* --- the objects with the CA --- */

static void on_ca_object(void *arg, const json_t *object)
{
    struct managed_object *k = arg;
    const struct ca_object *ca_object = &ca_objects[k - k->session->ca_objects];
    json_t *patch;

    if (object == NULL && !k->is_absent)
        log_info(ca_object->absence, F_S("op", "webhooks"), F_S("name", ca_object->name));
    k->is_absent = object == NULL;
    if (k->write != NULL)
        return;
    patch = ca_object->patch(object, k->session->in_use.pem[WEBHOOK_CA_CERT]);
    if (patch != NULL)
        write_object(k, "PATCH", "application/json-patch+json", patch);
}

static void check_ca_objects(struct webhook_certs_session *s)
{
    for (size_t i = 0; i < ARRAY_SIZE(ca_objects); i++) {
        if (s->ca_objects[i].watch == NULL)
            managed_start(&s->ca_objects[i], ca_objects[i].name, on_ca_object);
        else
            kube_object_watch_schedule(s->ca_objects[i].watch, 0);
    }
}

/* --- the Secret --- */

static void on_made(void *arg, json_t *data)
{
    struct webhook_certs_session *s = arg;
    const struct webhook_certs_session_options *o = &s->options;

    if (data == NULL) {
        retry_later(&s->secret);
        return;
    }
    if (s->secret_version != NULL)
        write_object(&s->secret, "PATCH", "application/merge-patch+json",
                     json_pack("{s:{s:s}, s:O}", "metadata", "resourceVersion", s->secret_version,
                               "data", data));
    else
        write_object(&s->secret, "POST", NULL,
                     json_pack("{s:s, s:s, s:{s:s, s:s}, s:O}", "apiVersion", "v1", "kind",
                               "Secret", "metadata", "name", o->secret, "namespace", o->namespace,
                               "data", data));
}

static void renew(struct webhook_certs_session *s, const json_t *secret,
                  const struct webhook_certs *certs, enum webhook_certs_need need)
{
    const char *version =
        json_string_value(json_object_get(json_object_get(secret, "metadata"), "resourceVersion"));
    int r;

    if (s->child.pid != 0 || s->secret.write != NULL)
        return;
    free(s->secret_version);
    s->secret_version = version != NULL ? xstrdup(version) : NULL;
    log_info("making certificates", F_S("op", "webhooks"), F_S("name", s->server),
             F_S("authority", need == WEBHOOK_CERTS_NEED_ALL ? "new" : "kept"));
    r = webhook_certs_child_start(&s->child, s->options.base, certs, need, s->server);
    if (r < 0) {
        log_error("cannot make certificates", F_S("op", "webhooks"), F_S("error", strerror(-r)));
        retry_later(&s->secret);
    }
}

static void use(struct webhook_certs_session *s, struct webhook_certs *certs_take)
{
    struct webhook_certs old = s->in_use;

    s->in_use = *certs_take;
    *certs_take = (struct webhook_certs){0};
    if (!str_eq(old.pem[WEBHOOK_CA_CERT], s->in_use.pem[WEBHOOK_CA_CERT]))
        check_ca_objects(s);
    if (!str_eq(old.pem[WEBHOOK_TLS_CERT], s->in_use.pem[WEBHOOK_TLS_CERT]))
        s->options.usable(s->options.arg, &s->in_use);
    webhook_certs_done(&old);
}

/* The current certificate is used until it expires, even if the new one cannot be written. */
static void on_secret(void *arg, const json_t *secret)
{
    struct managed_object *k = arg;
    struct webhook_certs_session *s = k->session;
    CLEANUP(webhook_certs_done) struct webhook_certs certs = {0};
    int64_t now_s = kube_time_now() / NS_PER_SEC;
    enum webhook_certs_need need;

    webhook_certs_read(&certs, secret);
    need = webhook_certs_need(&certs, s->server, now_s + WEBHOOK_CERTS_RENEW_S);
    if (need != WEBHOOK_CERTS_FINE)
        renew(s, secret, &certs, need);
    if (webhook_certs_need(&certs, s->server, now_s) == WEBHOOK_CERTS_FINE)
        use(s, &certs);
}

/* --- start and end --- */

struct webhook_certs_session *
webhook_certs_session_new(const struct webhook_certs_session_options *o)
{
    struct webhook_certs_session *s = xcalloc(1, sizeof(*s));

    s->options = *o;
    s->server = xasprintf("%s.%s.svc", o->service, o->namespace);
    webhook_certs_child_init(&s->child, on_made, s);
    for (size_t i = 0; i < ARRAY_SIZE(ca_objects); i++) {
        s->ca_objects[i].session = s;
        s->ca_objects[i].kind = ca_objects[i].kind;
        s->ca_objects[i].collection = xstrdup(ca_objects[i].collection);
        s->ca_objects[i].path = xasprintf("%s/%s", ca_objects[i].collection, ca_objects[i].name);
    }
    s->secret.session = s;
    s->secret.kind = "Secret";
    s->secret.collection = xasprintf("/api/v1/namespaces/%s/secrets", o->namespace);
    s->secret.path = xasprintf("%s/%s", s->secret.collection, o->secret);
    managed_start(&s->secret, o->secret, on_secret);
    return s;
}

struct webhook_certs_session *webhook_certs_session_free(struct webhook_certs_session *s)
{
    if (s == NULL)
        return NULL;
    webhook_certs_child_done(&s->child);
    managed_done(&s->secret);
    for (size_t i = 0; i < ARRAY_SIZE(ca_objects); i++)
        managed_done(&s->ca_objects[i]);
    free(s->secret_version);
    free(s->server);
    webhook_certs_done(&s->in_use);
    free(s);
    return NULL;
}
