/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The server that answers the API server, then the webhooks of a controller: that server with its
 * certificate, which is retried until it works. Every replica runs them.
 */
#include "webhook/webhook.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/sanitizer.h"
#include "base/text.h"
#include "base/timer.h"
#include "http/http_server.h"
#include "model/chart_upgrade.h"
#include "webhook/admission_objects.h"
#include "webhook/review_wire.h"
#include "webhook/webhook_certs_session.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

struct webhook_server;

struct webhook_server_options {
    struct event_base *base;
    const char *address; /* "": all addresses */
    uint16_t port;
    struct tls_identity *tls;   /* must outlive the server */
    struct kube_client *client; /* for reading existing objects; must outlive the server */
    const char *namespace;      /* of MetalLB; copied */
};

static struct webhook_server *webhook_server_free(struct webhook_server *s);

DEFINE_CLEANUP(struct webhook_server, webhook_server_free);

/* --- the server --- */

#define CONVERT_PATH "/convert"
#define JSON_TYPE "application/json"

#define LOG_INTERVAL_NS NS_PER_SEC /* any client can cause a log line */

enum {
    BODY_MAX = 7 << 20, /* as in MetalLB */
    BODIES_MAX = 4 * BODY_MAX,
};

struct webhook_server {
    struct kube_client *client;
    char *namespace;
    struct admission_watch *watch;
    struct http_server *http;
    struct log_limit refusals;
    bool is_ending;
};

/* An admission request, until its response or its connection ends. */
struct inquiry {
    struct webhook_server *server;
    struct evhttp_request *request;
    struct admission_question question;
    struct store *store;              /* the existing objects */
    struct admission_lists *lists;    /* NULL: not reading */
    struct admission_verdict verdict; /* while the objects for a Helm upgrade are read */
    bool has_all;                     /* `store` also has the watched kinds */
    bool lacks_advice;                /* an object kind for warnings could not be read */
};

static void reply(struct evhttp_request *request, const char *json)
{
    struct evbuffer *body = evbuffer_new();

    /* Both fail only without memory. */
    (void)evhttp_add_header(evhttp_request_get_output_headers(request), "Content-Type", JSON_TYPE);
    (void)evbuffer_add(body, json, strlen(json));
    evhttp_send_reply(request, HTTP_OK, NULL, body);
    evbuffer_free(body);
}

/* Returns the body in one piece, borrowed from the request. It is for sanitizer_release. */
static const char *body_of(struct evhttp_request *request, size_t *ret_len)
{
    struct evbuffer *body = evhttp_request_get_input_buffer(request);

    *ret_len = evbuffer_get_length(body);
    return sanitizer_isolate(*ret_len > 0 ? (const char *)evbuffer_pullup(body, -1) : "", *ret_len);
}

/* --- the server: conversion --- */

static void convert(struct evhttp_request *request)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *response = NULL;
    size_t len;
    CLEANUP(sanitizer_release) const char *body = body_of(request, &len);

    if (conversion_response(&response, body, len, &err) < 0)
        http_refuse(request, HTTP_BADREQUEST, err_text(&err));
    else
        reply(request, response);
}

/* --- the server: admission --- */

static void drop(struct inquiry *i)
{
    if (i->lists != NULL)
        admission_lists_cancel(i->lists);
    admission_question_done(&i->question);
    admission_verdict_done(&i->verdict);
    store_free(i->store);
    free(i);
}

/* The client has closed the connection: we must free the request (see metrics_server.c). */
static void on_closed(struct evhttp_connection *, void *arg)
{
    struct inquiry *i = arg;

    if (!i->server->is_ending)
        evhttp_request_free(i->request);
    drop(i);
}

static void log_refusal(struct inquiry *i, const struct admission_verdict *v)
{
    const struct admission_question *q = &i->question;
    const struct object *o = q->object != NULL ? q->object : q->old;

    if (o != NULL && log_limit_pass(&i->server->refusals, mono_now().ns, LOG_INTERVAL_NS))
        log_error("", F_S("webhook", object_kind_name(o->kind)),
                  F_S("action", admission_operation_name(q->operation)), F_S("name", o->meta.name),
                  F_S("namespace", o->meta.namespace), F_S("error", v->message),
                  F_U("unlogged", i->server->refusals.suppressed));
}

static void respond(struct inquiry *i, struct admission_verdict *v)
{
    CLEANUP(xfreep) char *json = admission_response(&i->question, v);
    struct evhttp_request *request = i->request;

    if (v->code != 200)
        log_refusal(i, v);
    admission_verdict_done(v);
    evhttp_connection_set_closecb(evhttp_request_get_connection(request), NULL, NULL);
    drop(i);
    reply(request, json);
}

static void on_lists(void *arg, const char *error, bool is_complete);

static void read_lists(struct inquiry *i, unsigned needed, unsigned wanted)
{
    const struct admission_lists_options what = {
        .client = i->server->client,
        .store = i->store,
        .namespace = i->server->namespace,
        .needed = needed,
        .wanted = wanted,
        .whole = (needed & 1u << OBJ_IP_ADDRESS_POOL) != 0 ? wanted & 1u << OBJ_NODE : 0,
    };

    if ((needed | wanted) == 0)
        on_lists(i, NULL, true);
    else
        i->lists = admission_lists_start(&what, on_lists, i);
}

/* An admission_lists_fn. */
static void on_upgrade_lists(void *arg, const char *error, bool is_complete)
{
    struct inquiry *i = arg;
    struct admission_verdict verdict = TAKE_STRUCT(i->verdict);
    const struct admission_world world = {.store = i->store,
                                          .namespace = i->server->namespace,
                                          .with_advice = is_complete && !i->lacks_advice};

    i->lists = NULL;
    if (error == NULL) {
        admission_judge_upgrade(&verdict, &i->question, &world);
    } else if (chart_upgrade_proposal(i->question.object) != NULL) {
        admission_verdict_done(&verdict);
        admission_refuse(&verdict, 403, error);
    }
    respond(i, &verdict);
}

static void conclude(struct inquiry *i, struct admission_verdict *v_take)
{
    const struct admission_lists_options what = {
        .client = i->server->client,
        .store = i->store,
        .namespace = i->server->namespace,
        .needed = admission_upgrade_needs(&i->question, v_take, i->server->namespace),
        .whole = 1u << OBJ_SERVICE | 1u << OBJ_NODE,
    };

    if (what.needed == 0) {
        respond(i, v_take);
        return;
    }
    i->verdict = *v_take;
    i->lists = admission_lists_start(&what, on_upgrade_lists, i);
}

/*
 * Most verdicts are final after the first read. But a warning that depends on watched objects may
 * be wrong, since the watch may not have received the latest ones: before such a warning is given,
 * these are read, too.
 */
static void judge(struct inquiry *i)
{
    struct admission_needs needs = admission_needs_of(&i->question, i->server->namespace);
    struct store *watched = i->has_all ? NULL : admission_watch_store(i->server->watch);
    bool knows_watched = i->has_all || watched != NULL || needs.watched == 0, is_advised;
    const struct admission_world world = {
        .store = i->store,
        .watched = watched,
        .namespace = i->server->namespace,
        .with_advice = !i->lacks_advice && knows_watched,
    };
    struct admission_verdict verdict;
    unsigned doubt;

    admission_judge(&verdict, &is_advised, &i->question, &world);
    doubt = admission_doubt(&i->question, i->store, &verdict);
    if (i->has_all || needs.rule == 0 ||
        (doubt == 0 && (verdict.code != 200 || (knows_watched && !is_advised)))) {
        conclude(i, &verdict);
        return;
    }
    admission_verdict_done(&verdict);
    i->has_all = true;
    read_lists(i, doubt, needs.watched);
}

/* An admission_lists_fn. */
static void on_lists(void *arg, const char *error, bool is_complete)
{
    struct inquiry *i = arg;
    struct admission_verdict verdict;

    i->lists = NULL;
    i->lacks_advice = i->lacks_advice || !is_complete;
    if (error == NULL) {
        judge(i);
        return;
    }
    admission_refuse(&verdict, 403, error);
    respond(i, &verdict);
}

static void refuse(struct inquiry *i, const char *why)
{
    struct admission_verdict verdict;

    admission_refuse(&verdict, 400, why);
    respond(i, &verdict);
}

/* Ignores bodies that are not JSON. */
static int read_body(struct inquiry *i, enum object_kind kind, struct err *err)
{
    const char *type =
        evhttp_find_header(evhttp_request_get_input_headers(i->request), "Content-Type");
    bool is_json = str_eq(type, JSON_TYPE);
    size_t len;
    CLEANUP(sanitizer_release) const char *body = body_of(i->request, &len);
    int r = admission_question_read(&i->question, kind, body, is_json ? len : 0, err);

    if (!is_json)
        return err_set(err, -EBADMSG, "contentType=%s, expected " JSON_TYPE,
                       type != NULL ? type : "");
    return r;
}

static void read_question(struct inquiry *i, enum object_kind kind)
{
    CLEANUP(err_done) struct err err = {0};
    struct evbuffer *input = evhttp_request_get_input_buffer(i->request);
    struct admission_needs needs;
    int r = read_body(i, kind, &err);

    /* Frees the body before the lists are read. */
    (void)evbuffer_drain(input, evbuffer_get_length(input));
    if (r < 0) {
        refuse(i, err_text(&err));
        return;
    }
    needs = admission_needs_of(&i->question, i->server->namespace);
    read_lists(i, needs.rule, needs.advice);
}

static void admit(struct webhook_server *s, struct evhttp_request *request, enum object_kind kind)
{
    struct inquiry *i = xcalloc(1, sizeof(*i));

    *i = (struct inquiry){.server = s, .request = request, .store = store_new()};
    evhttp_connection_set_closecb(evhttp_request_get_connection(request), on_closed, i);
    read_question(i, kind);
}

/* --- the server: start and end --- */

static void on_request(void *arg, struct evhttp_request *request)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    enum object_kind kind;

    if (str_eq(path, CONVERT_PATH))
        convert(request);
    else if (admission_kind_at(&kind, path))
        admit(arg, request, kind);
    else
        http_refuse(request, HTTP_NOTFOUND, "404 page not found");
}

NODISCARD static int webhook_server_new(struct webhook_server **ret,
                                        const struct webhook_server_options *options,
                                        struct err *err)
{
    CLEANUP(webhook_server_freep) struct webhook_server *s = xcalloc(1, sizeof(*s));
    const struct http_server_options how = {
        .base = options->base,
        .address = options->address,
        .port = options->port,
        .tls = options->tls,
        .what = "webhooks",
        .body_max = BODY_MAX,
        .bodies_max = BODIES_MAX,
        .request = on_request,
        .arg = s,
    };
    int r;

    s->client = options->client;
    s->namespace = xstrdup(options->namespace);
    r = http_server_new(&s->http, &how, err);
    if (r < 0)
        return r;
    s->watch = admission_watch_new(options->base, options->client, s->namespace);
    *ret = TAKE(s);
    return 0;
}

static struct webhook_server *webhook_server_free(struct webhook_server *s)
{
    if (s == NULL)
        return NULL;
    s->is_ending = true;
    http_server_free(s->http); /* ends all requests */
    admission_watch_free(s->watch);
    free(s->namespace);
    free(s);
    return NULL;
}

/* --- the webhooks of a controller --- */

#define FIRST_PAUSE_NS NS_PER_SEC
#define LONGEST_PAUSE_NS (60 * NS_PER_SEC)

struct webhooks {
    struct webhooks_options options;
    struct cluster *cluster;
    struct tls_identity *tls;
    struct webhook_server *server;       /* NULL: not listening yet */
    struct timer listen;                 /* the next attempt */
    int64_t pause_ns;                    /* after the next failure */
    struct webhook_certs_session *certs; /* NULL: the certificate comes from a folder */
    struct err fault;                    /* the last error of listening, or of the last check */
};

/* --- the webhooks of a controller: listening --- */

/* The port may still be in use, e.g. by the process that we replace on this host. */
static void listen_later(struct webhooks *w)
{
    if (w->pause_ns == FIRST_PAUSE_NS)
        log_error("cannot serve webhooks, retrying", F_S("op", "webhooks"),
                  F_S("error", err_text(&w->fault)),
                  F_S("advice", "free the port, or choose --webhook-port"));
    timer_in(&w->listen, w->pause_ns);
    w->pause_ns = w->pause_ns * 2 < LONGEST_PAUSE_NS ? w->pause_ns * 2 : LONGEST_PAUSE_NS;
}

static void on_listen(void *arg)
{
    struct webhooks *w = arg;
    const struct webhook_server_options options = {
        .base = w->cluster->base,
        .address = "",
        .port = w->options.port,
        .tls = w->tls,
        .client = w->cluster->client,
        .namespace = w->cluster->namespace,
    };

    if (webhook_server_new(&w->server, &options, &w->fault) < 0)
        listen_later(w);
}

/* --- the webhooks of a controller: certificate --- */

static void on_usable(void *arg, const struct webhook_certs *certs)
{
    struct webhooks *w = arg;
    CLEANUP(err_done) struct err err = {0};

    if (tls_identity_give(w->tls, certs->pem[WEBHOOK_TLS_CERT], certs->pem[WEBHOOK_TLS_KEY], &err) <
        0)
        log_error("cannot use the webhooks' certificate", F_S("op", "webhooks"),
                  F_S("error", err_text(&err)));
    else
        log_info("the webhooks use a new certificate", F_S("op", "webhooks"),
                 F_S("secret", w->options.secret));
}

static void seek_certificate(struct webhooks *w)
{
    const struct webhook_certs_session_options options = {
        .base = w->cluster->base,
        .client = w->cluster->client,
        .namespace = w->cluster->namespace,
        .secret = w->options.secret,
        .service = w->options.service,
        .usable = on_usable,
        .arg = w,
    };
    CLEANUP(err_done) struct err err = {0};

    if (w->options.cert_dir == NULL)
        w->certs = webhook_certs_session_new(&options);
    else if (tls_identity_check(w->tls, &err) < 0)
        log_error("the webhooks have no certificate", F_S("op", "webhooks"),
                  F_S("error", err_text(&err)),
                  F_S("advice", "put one into --cert-dir: it is used from then on"));
}

/* --- the webhooks of a controller: start and end --- */

struct webhooks *webhooks_new(const struct webhooks_options *options, struct cluster *cluster)
{
    const struct tls_identity_options tls = {
        .folder = options->cert_dir != NULL ? options->cert_dir : "",
        .flags = options->tls_flags,
        .is_expected = true,
    };
    struct webhooks *w = xcalloc(1, sizeof(*w));

    w->options = *options;
    w->cluster = cluster;
    w->tls = tls_identity_new(&tls);
    w->pause_ns = FIRST_PAUSE_NS;
    timer_init(&w->listen, cluster->base, LOOP_PRIORITY_USUAL, on_listen, w);
    on_listen(w);
    seek_certificate(w);
    return w;
}

struct webhooks *webhooks_free(struct webhooks *w)
{
    if (w == NULL)
        return NULL;
    timer_stop(&w->listen);
    webhook_certs_session_free(w->certs);
    webhook_server_free(w->server);
    tls_identity_free(w->tls);
    err_done(&w->fault);
    free(w);
    return NULL;
}

static const char *fault(void *arg)
{
    struct webhooks *w = arg;

    if (w->server == NULL)
        return err_text(&w->fault);
    err_done(&w->fault);
    return tls_identity_check(w->tls, &w->fault) < 0 ? err_text(&w->fault) : NULL;
}

struct health_check webhooks_check(struct webhooks *w)
{
    return (struct health_check){.name = "webhook", .fault = fault, .arg = w};
}
