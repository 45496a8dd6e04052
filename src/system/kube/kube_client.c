/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calls, connections, and the client that assigns calls to connections.
 *
 * A call waits in `waiting` until `on_pump` sends it on an HTTP/2 connection with a free stream, or
 * on an HTTP/1.1 connection of its own. Then it is in `sent`, and after its end in `dead` until the
 * next round frees it.
 */
#include "kube/kube_client.h"

#include "base/build.h"
#include "base/mono.h"
#include "base/sanitizer.h"
#include "base/text.h"
#include "kube/kube_client_int.h"
#include "kube/kube_throttle.h"
#include "kube/kube_url.h"

#include <errno.h>
#include <stdlib.h>

#define STALL_NS (60 * NS_PER_SEC)

enum { UNAUTHORIZED = 401 };

/* Schedules a round in which waiting calls are sent and ended ones freed, before the loop
 * sleeps. */
static void pump_soon(struct kube_client *c);
/* Fails the waiting calls that were started at least `age_ns` ago. */
static void fail_waiting(struct kube_client *c, int64_t age_ns, int code, const char *text);
static struct kube_h1 *conn_open_h1(struct kube_conn *conn, const struct kube_exchange *exchange);

/* --- the queues of calls --- */

static struct kube_calls *queue_of(struct kube_call *call)
{
    switch (call->state) {
    case KUBE_CALL_WAITING:
        return &call->client->waiting;
    case KUBE_CALL_SENT:
        return &call->client->sent;
    case KUBE_CALL_DEAD:
        return &call->client->dead;
    }
    abort();
}

static void call_move(struct kube_call *call, enum kube_call_state state)
{
    TAILQ_REMOVE(queue_of(call), call, link);
    call->state = state;
    TAILQ_INSERT_TAIL(queue_of(call), call, link);
}

/* Cancels its exchange; the connection stays. */
static void call_detach(struct kube_call *call)
{
    struct kube_h1 *h1 = TAKE(call->h1);
    struct kube_h2_stream *stream = TAKE(call->stream);

    if (stream != NULL)
        kube_h2_cancel(stream);
    if (h1 != NULL)
        kube_h1_cancel(h1);
}

static void call_die(struct kube_call *call)
{
    timer_stop(&call->stall);
    call_detach(call);
    call_move(call, KUBE_CALL_DEAD);
    pump_soon(call->client); /* which frees it */
}

static void call_end(struct kube_call *call, int code, const char *text)
{
    struct kube_end end = {code, text};

    log_debug("API call ended", F_S("method", call->request.method),
              F_S("path", call->request.path), F_I("code", code), F_S("cause", text));
    call_die(call);
    if (call->handlers.end != NULL)
        call->handlers.end(call->arg, &end);
}

static void kube_call_fail(struct kube_call *call, int code, const char *text)
{
    if (call->state != KUBE_CALL_DEAD)
        call_end(call, code, text);
}

/* Puts the call at the front of the waiting ones, since it is older. */
static void call_resend(struct kube_call *call)
{
    struct kube_client *c = call->client;

    call->client->stats.retried++;
    timer_stop(&call->stall);
    call_detach(call);
    TAILQ_REMOVE(queue_of(call), call, link);
    call->state = KUBE_CALL_WAITING;
    TAILQ_INSERT_HEAD(&c->waiting, call, link);
    pump_soon(c);
}

/* --- the response --- */

static void on_head(void *arg, const struct kube_head *head)
{
    struct kube_call *call = arg;
    struct kube_response response = {.status = head->status,
                                     .retry_after_ns = head->retry_after_ns,
                                     .warning = text_str(&head->warning)};

    call->last_rx = mono_now();
    call->has_response = true;
    pump_soon(call->client); /* another call may be sent now */
    if (head->status == UNAUTHORIZED && !call->is_second &&
        kube_auth_refresh(call->client->auth, call->last_rx)) {
        call->is_second = true;
        call_resend(call);
        return;
    }
    if (head->unknown_encoding) {
        call_end(call, -EPROTO, "the response has an encoding that was not requested");
        return;
    }
    if (head->gzip)
        call->inflate = kube_inflate_new();
    if (call->handlers.head != NULL)
        call->handlers.head(call->arg, &response);
}

static void give_data(struct kube_call *call, const char *bytes, size_t len)
{
    CLEANUP(sanitizer_release) const char *piece = sanitizer_isolate(bytes, len);

    if (call->handlers.data != NULL)
        call->handlers.data(call->arg, piece, len);
}

static void give_inflated(struct kube_call *call, const char *bytes, size_t len)
{
    kube_inflate_feed(call->inflate, bytes, len);
    for (;;) {
        int r = kube_inflate_next(call->inflate, &bytes, &len);

        if (r == 0)
            return;
        if (r < 0) {
            call_end(call, -EPROTO, "invalid gzip data");
            return;
        }
        give_data(call, bytes, len);
        if (call->state != KUBE_CALL_SENT)
            return; /* cancelled */
    }
}

static void on_data(void *arg, const char *bytes, size_t len)
{
    struct kube_call *call = arg;

    call->last_rx = mono_now();
    if (call->inflate != NULL)
        give_inflated(call, bytes, len);
    else
        give_data(call, bytes, len);
}

static void on_end(void *arg, int code, bool is_unseen, const char *text)
{
    struct kube_call *call = arg;
    struct kube_client *c = call->client;
    bool is_cut = code == 0 && call->inflate != NULL && !kube_inflate_is_complete(call->inflate);

    call->stream = NULL;
    call->h1 = NULL;
    if (is_unseen && mono_sub(mono_now(), call->started) < c->options.connect_patience_ns)
        call_resend(call);
    else if (is_cut)
        call_end(call, -EPROTO, "truncated gzip data");
    else
        call_end(call, code, text);
}

/* --- sending a call --- */

static void on_stall(void *arg)
{
    struct kube_call *call = arg;
    int64_t left = call->request.stall_ns - mono_sub(mono_now(), call->last_rx);

    if (left > 0)
        timer_in(&call->stall, left);
    else
        call_end(call, -ETIMEDOUT, "no data from the server");
}

static void add_header(struct kube_call *call, struct kube_header *headers, const char *name,
                       const char *value)
{
    headers[call->exchange.header_count++] = (struct kube_header){name, value};
}

/* Built for every attempt, since the token may have changed. */
static void build_exchange(struct kube_call *call)
{
    struct kube_client *c = call->client;
    const struct kube_config *config = c->options.config;
    const struct kube_request *q = &call->request;
    struct kube_header *headers;

    call->head_arena = arena_new();
    headers = arena_calloc(call->head_arena, KUBE_HEADERS_MAX, sizeof(*headers));
    call->exchange = (struct kube_exchange){
        .method = q->method,
        .path = *config->base_path == '\0'
                    ? q->path
                    : arena_printf(call->head_arena, "%s%s", config->base_path, q->path),
        .scheme = config->tls ? "https" : "http",
        .authority = c->authority,
        .headers = headers,
        .body = q->body,
        .body_len = q->body_len,
        .head = on_head,
        .data = on_data,
        .end = on_end,
        .arg = call,
    };
    add_header(call, headers, "user-agent", c->user_agent);
    add_header(call, headers, "accept", q->accept);
    if (!config->disable_compression && !q->uncompressed)
        add_header(call, headers, "accept-encoding", "gzip");
    if (q->body_len > 0)
        add_header(call, headers, "content-type", q->content_type);
    call->exchange.header_count = kube_auth_headers(c->auth, mono_now(), call->head_arena, headers,
                                                    call->exchange.header_count);
}

/* removes it from `waiting` */
static void kube_call_send(struct kube_call *call, struct kube_conn *conn)
{
    build_exchange(call);
    call_move(call, KUBE_CALL_SENT);
    call->has_response = false;
    call->last_rx = mono_now();
    timer_in(&call->stall, call->request.stall_ns);
    if (conn->h2 != NULL)
        call->stream = kube_h2_open(conn->h2, &call->exchange);
    else
        call->h1 = conn_open_h1(conn, &call->exchange);
    call->head_arena = arena_free(call->head_arena);
}

/* --- start and end of a call --- */

struct kube_request kube_request_copy(struct arena *a, const struct kube_request *q)
{
    struct kube_request copy = *q;

    copy.method = arena_strdup(a, q->method);
    copy.path = arena_strdup(a, q->path);
    copy.accept = arena_strdup(a, q->accept != NULL ? q->accept : "application/json");
    copy.content_type =
        arena_strdup(a, q->content_type != NULL ? q->content_type : "application/json");
    copy.body = arena_memdup(a, q->body, q->body_len);
    if (copy.stall_ns == 0)
        copy.stall_ns = STALL_NS;
    return copy;
}

struct kube_call *kube_call_start(struct kube_client *c, const struct kube_request *request,
                                  const struct kube_handlers *handlers, void *arg)
{
    struct kube_call *call = xcalloc(1, sizeof(*call));

    call->client = c;
    call->serial = ++c->stats.calls;
    call->state = KUBE_CALL_WAITING;
    call->arena = arena_new();
    call->request = kube_request_copy(call->arena, request);
    call->handlers = *handlers;
    call->arg = arg;
    call->started = mono_now();
    timer_init(&call->stall, c->options.base, LOOP_PRIORITY_USUAL, on_stall, call);
    TAILQ_INSERT_TAIL(&c->waiting, call, link);
    log_debug("API call", F_S("method", call->request.method), F_S("path", call->request.path));
    pump_soon(c);
    return call;
}

void kube_call_cancel(struct kube_call *call)
{
    if (call->state != KUBE_CALL_DEAD)
        call_die(call);
}

static void kube_call_free(struct kube_call *call)
{
    TAILQ_REMOVE(queue_of(call), call, link);
    timer_stop(&call->stall);
    kube_inflate_free(call->inflate);
    arena_free(call->arena);
    free(call);
}

/* --- logging of connections --- */

#define LOG_INTERVAL_NS (10 * NS_PER_SEC)

static void log_up(struct kube_conn *conn)
{
    struct kube_client *c = conn->client;
    const char *protocol = conn->h2 != NULL ? "HTTP/2" : "HTTP/1.1";

    if (conn->h2 == NULL || !log_limit_pass(&c->limit_up, mono_now().ns, LOG_INTERVAL_NS))
        log_debug("connected to the API server", F_S("address", conn->address),
                  F_S("protocol", protocol));
    else
        log_info("connected to the API server", F_S("address", conn->address),
                 F_S("protocol", protocol));
}

static void log_lost(struct kube_client *c, const char *address, const char *text)
{
    if (log_limit_pass(&c->limit_lost, mono_now().ns, LOG_INTERVAL_NS))
        log_info("connection to the API server lost", F_S("address", address), F_S("cause", text),
                 F_U("unlogged", c->limit_lost.suppressed));
}

static void log_failed(struct kube_client *c, const struct kube_dial_result *result)
{
    if (log_limit_pass(&c->limit_failed, mono_now().ns, LOG_INTERVAL_NS))
        log_info(
            "cannot connect to the API server",
            F_S("address", *result->address != '\0' ? result->address : c->options.config->host),
            F_S("cause", result->text), F_U("unlogged", c->limit_failed.suppressed));
}

/* --- end of a connection --- */

static void kube_conn_count_bytes(const struct kube_conn *conn, struct kube_client_stats *stats)
{
    if (conn->h2 != NULL) {
        struct kube_h2_counts counts = kube_h2_counts(conn->h2);

        stats->bytes_in += counts.bytes_in;
        stats->bytes_out += counts.bytes_out;
    } else if (conn->h1 != NULL) {
        struct kube_h1_counts counts = kube_h1_counts(conn->h1);

        stats->bytes_in += counts.bytes_in;
        stats->bytes_out += counts.bytes_out;
    }
}

static void conn_die(struct kube_conn *conn)
{
    struct kube_client *c = conn->client;

    conn->is_dead = true;
    if (c->current == conn)
        c->current = NULL;
    pump_soon(c);
}

static void conn_free(struct kube_conn *conn)
{
    LIST_REMOVE(conn, link);
    kube_conn_count_bytes(conn, &conn->client->stats);
    kube_dial_free(conn->dial);
    kube_h2_free(conn->h2);
    kube_h1_free(conn->h1);
    free(conn->address);
    free(conn);
}

/* frees dead connections */
static void kube_conn_reap(struct kube_client *c)
{
    struct kube_conn *next;

    for (struct kube_conn *conn = LIST_FIRST(&c->conns); conn != NULL; conn = next) {
        next = LIST_NEXT(conn, link);
        if (conn->is_dead)
            conn_free(conn);
    }
}

static void kube_conn_free_all(struct kube_client *c)
{
    c->current = NULL;
    while (!LIST_EMPTY(&c->conns))
        conn_free(LIST_FIRST(&c->conns));
}

struct kube_conn_counts {
    size_t dialling, http1; /* alive */
};

static struct kube_conn_counts kube_conn_counts(const struct kube_client *c)
{
    struct kube_conn_counts counts = {0};
    const struct kube_conn *conn;

    LIST_FOREACH(conn, &c->conns, link)
    {
        if (conn->is_dead)
            continue;
        counts.dialling += conn->dial != NULL;
        counts.http1 += conn->h1 != NULL;
    }
    return counts;
}

static void retire_current(struct kube_client *c)
{
    struct kube_conn *conn = c->current;

    c->current = NULL;
    if (conn != NULL)
        kube_h2_retire(conn->h2);
}

/* New calls get a new connection, calls in progress finish on the old one, and dialling is
 * cancelled. Not to be called from within a callback of a dial. */
static void kube_conn_retire_all(struct kube_client *c)
{
    struct kube_conn *conn;

    retire_current(c);
    LIST_FOREACH(conn, &c->conns, link)
    {
        if (conn->dial == NULL)
            continue;
        conn->dial = kube_dial_free(conn->dial);
        conn_die(conn);
    }
}

/* --- HTTP/2 --- */

static void on_h2_goaway(void *arg, struct kube_h2 *)
{
    struct kube_conn *conn = arg;
    struct kube_client *c = conn->client;

    c->stats.goaways++;
    log_debug("GOAWAY from the API server", F_S("address", conn->address));
    if (c->current == conn)
        c->current = NULL;
    pump_soon(c);
}

static void on_h2_room(void *arg, struct kube_h2 *)
{
    struct kube_conn *conn = arg;

    pump_soon(conn->client);
}

static void on_h2_closed(void *arg, struct kube_h2 *h, int code, const char *text)
{
    struct kube_conn *conn = arg;

    if (kube_h2_counts(h).ping_timed_out)
        conn->client->stats.ping_timeouts++;
    if (code != 0)
        log_lost(conn->client, conn->address, text);
    else
        log_debug("connection to the API server closed", F_S("address", conn->address));
    conn_die(conn);
}

static void h2_start(struct kube_conn *conn, struct bufferevent *stream)
{
    struct kube_client *c = conn->client;

    retire_current(c); /* if two were dialled at the same time */
    c->http1 = false;
    c->current = conn;
    conn->h2 = kube_h2_new(&(struct kube_h2_options){
        .base = c->options.base,
        .stream_take = stream,
        .ping_interval_ns = c->options.ping_interval_ns,
        .ping_timeout_ns = c->options.ping_timeout_ns,
        .goaway = on_h2_goaway,
        .has_room = on_h2_room,
        .closed = on_h2_closed,
        .arg = conn,
    });
}

/* --- HTTP/1.1 --- */

static void on_h1_closed(void *arg, struct kube_h1 *)
{
    conn_die(arg);
}

static struct kube_h1 *conn_open_h1(struct kube_conn *conn, const struct kube_exchange *exchange)
{
    conn->h1 = kube_h1_new(&(struct kube_h1_options){
        .base = conn->client->options.base,
        .stream_take = TAKE(conn->fresh),
        .exchange = exchange,
        .closed = on_h1_closed,
        .arg = conn,
    });
    return conn->h1;
}

/* Serves one call: the one that has waited longest. */
static void h1_start(struct kube_conn *conn, struct bufferevent *stream)
{
    struct kube_client *c = conn->client;

    c->http1 = true;
    if (TAILQ_EMPTY(&c->waiting)) {
        bufferevent_free(stream);
        conn_die(conn);
        return;
    }
    conn->fresh = stream;
    kube_call_send(TAILQ_FIRST(&c->waiting), conn);
}

/* --- dialling --- */

#define REDIAL_FIRST_NS (200 * NS_PER_MS)
#define REDIAL_MAX_NS (2 * NS_PER_SEC)

void kube_client_throttle(struct kube_client *c, size_t clients)
{
    c->clients = clients;
}

/* Starts the random delay before a reconnect. Returns false if none is due. */
static bool begins_pause(struct kube_client *c)
{
    int64_t pause =
        c->stats.connects > 0 && !c->has_paused ? kube_throttle_pause(&c->random, c->clients) : 0;

    c->has_paused = true;
    if (pause == 0)
        return false;
    log_debug("waiting before the next connection to the API server",
              F_I("milliseconds", pause / NS_PER_MS));
    timer_in(&c->redial, pause);
    return true;
}

/* Waiting calls fail after connect_patience_ns, or at once when a certificate was rejected:
 * retrying does not help then. */
static void dial_failed(struct kube_client *c, const struct kube_dial_result *result)
{
    CLEANUP(xfreep)
    char *text = *result->address != '\0' ? xasprintf("%s: %s", result->address, result->text)
                                          : xstrdup(result->text);

    log_failed(c, result);
    c->redial_ns = c->redial_ns == 0 ? REDIAL_FIRST_NS : c->redial_ns * 2;
    if (c->redial_ns > REDIAL_MAX_NS)
        c->redial_ns = REDIAL_MAX_NS;
    timer_in(&c->redial, c->redial_ns + kube_throttle_pause(&c->random, c->clients));
    fail_waiting(c, result->code == -EACCES ? 0 : c->options.connect_patience_ns, result->code,
                 text);
}

static void on_dialled(void *arg, struct kube_dial *d, const struct kube_dial_result *result)
{
    struct kube_conn *conn = arg;
    struct kube_client *c = conn->client;

    if (result->code != 0) {
        dial_failed(c, result);
        conn->dial = kube_dial_free(d);
        conn_die(conn);
        return;
    }
    c->redial_ns = 0;
    c->has_paused = false;
    c->stats.connects++;
    (void)snprintf(c->stats.server, sizeof(c->stats.server), "%s", result->address);
    conn->address = xstrdup(result->address);
    if (result->h2)
        h2_start(conn, result->stream);
    else
        h1_start(conn, result->stream);
    log_up(conn);
    conn->dial = kube_dial_free(d);
    pump_soon(c);
}

static void kube_conn_dial(struct kube_client *c)
{
    struct kube_conn *conn = xcalloc(1, sizeof(*conn));

    conn->client = c;
    LIST_INSERT_HEAD(&c->conns, conn, link);
    conn->dial = kube_dial_new(&(struct kube_dial_options){
        .base = c->options.base,
        .dns = c->dns,
        .config = c->options.config,
        .tls = c->tls,
        .timeout_ns = c->options.connect_timeout_ns,
        .done = on_dialled,
        .arg = conn,
    });
}

/* --- assigning calls to connections --- */

#define PING_INTERVAL_NS (30 * NS_PER_SEC) /* as client-go */
#define PING_TIMEOUT_NS (15 * NS_PER_SEC)
#define CONNECT_TIMEOUT_NS (10 * NS_PER_SEC)
#define CONNECT_PATIENCE_NS (3 * NS_PER_SEC)

enum { HTTP1_CONNECTIONS_MAX = 64 };

static void pump_soon(struct kube_client *c)
{
    timer_soon(&c->pump);
}

static bool is_read(const struct kube_call *call)
{
    return str_eq(call->request.method, "GET");
}

static bool may_read(const struct kube_client *c)
{
    size_t unanswered = 0;
    const struct kube_call *call;

    TAILQ_FOREACH(call, &c->sent, link)
    unanswered += is_read(call) && !call->has_response;
    return unanswered < kube_throttle_reads(c->clients);
}

/* The first call that may be sent now; NULL: none. */
static struct kube_call *next_waiting(const struct kube_client *c)
{
    bool reads = may_read(c);
    struct kube_call *call;

    TAILQ_FOREACH(call, &c->waiting, link)
    {
        if (reads || !is_read(call))
            return call;
    }
    return NULL;
}

/* Sends waiting calls while the connection has free streams. False when some need another
 * connection. */
static bool send_waiting(struct kube_client *c)
{
    struct kube_call *call;

    while ((call = next_waiting(c)) != NULL) {
        if (c->current == NULL || !kube_h2_can_open(c->current->h2))
            return false;
        kube_call_send(call, c->current);
    }
    return true;
}

static void dial_http1(struct kube_client *c)
{
    struct kube_conn_counts counts = kube_conn_counts(c);
    size_t dialling = counts.dialling, open = counts.dialling + counts.http1;
    const struct kube_call *call;

    TAILQ_FOREACH(call, &c->waiting, link)
    {
        if (dialling > 0) {
            dialling--; /* a connection for this call is being opened */
            continue;
        }
        if (open++ >= HTTP1_CONNECTIONS_MAX)
            return;
        kube_conn_dial(c);
    }
}

/* The first waiting call that is at least `age_ns` old and was started before or as number
 * `upto`. */
static struct kube_call *waiting_before(struct kube_client *c, uint64_t upto, int64_t age_ns)
{
    struct mono now = mono_now();
    struct kube_call *call;

    TAILQ_FOREACH(call, &c->waiting, link)
    {
        if (call->serial <= upto && mono_sub(now, call->started) >= age_ns)
            return call;
    }
    return NULL;
}

static void fail_waiting(struct kube_client *c, int64_t age_ns, int code, const char *text)
{
    CLEANUP(xfreep) char *copy = xstrdup(text);
    uint64_t upto = c->stats.calls; /* spares calls that the handlers start */
    struct kube_call *call;

    while ((call = waiting_before(c, upto, age_ns)) != NULL)
        kube_call_fail(call, code, copy);
}

/* True when credentials are available; fails the waiting calls when there will be none. */
static bool auth_ready(struct kube_client *c)
{
    switch (kube_auth_prepare(c->auth, mono_now())) {
    case KUBE_AUTH_READY:
        return true;
    case KUBE_AUTH_BUSY:
        return false;
    case KUBE_AUTH_FAILED:
        fail_waiting(c, 0, -EACCES, kube_auth_text(c->auth));
        return false;
    }
    return false;
}

static void on_pump(void *arg)
{
    struct kube_client *c = arg;

    kube_conn_reap(c);
    while (!TAILQ_EMPTY(&c->dead))
        kube_call_free(TAILQ_FIRST(&c->dead));
    if (TAILQ_EMPTY(&c->waiting) || !auth_ready(c) || send_waiting(c))
        return;
    if (timer_is_pending(&c->redial))
        return;
    if (c->http1)
        dial_http1(c);
    else if (c->current == NULL && kube_conn_counts(c).dialling == 0 && !begins_pause(c))
        kube_conn_dial(c);
}

static void on_redial(void *arg)
{
    on_pump(arg);
}

/* --- TLS --- */

static int tls_replace(struct kube_client *c, const struct kube_tls_pem *pem, struct err *err)
{
    struct kube_tls_pem all = *pem;
    SSL_CTX *tls;
    int r;

    if (!c->options.config->tls)
        return 0;
    if (kube_auth_cert(c->auth) != NULL) {
        all.cert = kube_auth_cert(c->auth);
        all.key = kube_auth_key(c->auth);
    }
    r = kube_tls_new(&tls, c->options.config, &all, err);
    if (r < 0)
        return r;
    SSL_CTX_free(c->tls);
    c->tls = tls;
    return 0;
}

/* New calls use a new connection; the old one closes after its last call. */
static bool tls_change(struct kube_client *c, const struct kube_tls_pem *pem)
{
    CLEANUP(err_done) struct err err = {0};

    if (tls_replace(c, pem, &err) < 0) {
        log_warn("cannot use the changed certificates", F_S("cause", err_text(&err)));
        return false;
    }
    log_info("certificates for the API server have changed");
    kube_conn_retire_all(c);
    pump_soon(c);
    return true;
}

static bool on_reload(void *arg, const struct kube_tls_pem *pem)
{
    return tls_change(arg, pem);
}

static void on_auth(void *arg, bool has_other_cert)
{
    struct kube_client *c = arg;

    if (has_other_cert)
        (void)tls_change(c, kube_reload_pem(c->reload)); /* it has logged the error */
    pump_soon(c);
}

/* --- the client --- */

static int64_t or_default(int64_t ns, int64_t if_zero)
{
    return ns != 0 ? ns : if_zero;
}

static void set_options(struct kube_client *c, const struct kube_client_options *options)
{
    const struct kube_config *config = options->config;

    c->options = *options;
    c->options.ping_interval_ns = or_default(options->ping_interval_ns, PING_INTERVAL_NS);
    c->options.ping_timeout_ns = or_default(options->ping_timeout_ns, PING_TIMEOUT_NS);
    c->options.connect_timeout_ns = or_default(options->connect_timeout_ns, CONNECT_TIMEOUT_NS);
    c->options.connect_patience_ns = or_default(options->connect_patience_ns, CONNECT_PATIENCE_NS);
    c->user_agent = xasprintf("%s/%s", options->user_agent, build_version());
    c->authority = kube_host_port(config->host, config->port);
}

static void init_lists(struct kube_client *c)
{
    TAILQ_INIT(&c->waiting);
    TAILQ_INIT(&c->sent);
    TAILQ_INIT(&c->dead);
    TAILQ_INIT(&c->fetches);
    LIST_INIT(&c->conns);
    timer_init(&c->pump, c->options.base, LOOP_PRIORITY_USUAL, on_pump, c);
    timer_init(&c->redial, c->options.base, LOOP_PRIORITY_USUAL, on_redial, c);
    evutil_secure_rng_get_bytes(&c->random, sizeof(c->random));
}

int kube_client_new(struct kube_client **ret, const struct kube_client_options *options,
                    struct err *err)
{
    CLEANUP(kube_client_freep) struct kube_client *c = xcalloc(1, sizeof(*c));
    int r;

    set_options(c, options);
    init_lists(c);
    c->dns = kube_dns_new(options->base);
    c->auth = kube_auth_new(&(struct kube_auth_options){
        .base = options->base, .config = options->config, .changed = on_auth, .arg = c});
    r = kube_reload_new(
        &c->reload,
        &(struct kube_reload_options){
            .base = options->base, .config = options->config, .changed = on_reload, .arg = c},
        err);
    if (r >= 0)
        r = tls_replace(c, kube_reload_pem(c->reload), err);
    if (r < 0)
        return err_wrap(err, "%s", options->config->source);
    *ret = TAKE(c);
    return 0;
}

static void free_calls(struct kube_calls *calls)
{
    while (!TAILQ_EMPTY(calls))
        kube_call_free(TAILQ_FIRST(calls));
}

struct kube_client *kube_client_free(struct kube_client *c)
{
    if (c == NULL)
        return NULL;
    timer_stop(&c->pump);
    timer_stop(&c->redial);
    kube_conn_free_all(c);
    free_calls(&c->waiting);
    free_calls(&c->sent);
    free_calls(&c->dead);
    kube_fetches_free(c);
    kube_reload_free(c->reload);
    kube_auth_free(c->auth);
    kube_dns_free(c->dns);
    SSL_CTX_free(c->tls);
    free(c->user_agent);
    free(c->authority);
    free(c);
    return NULL;
}

/* --- statistics --- */

static size_t count_calls(const struct kube_calls *calls)
{
    const struct kube_call *call;
    size_t count = 0;

    TAILQ_FOREACH(call, calls, link)
    count++;
    return count;
}

struct kube_client_stats kube_client_stats(const struct kube_client *c)
{
    struct kube_client_stats stats = c->stats;
    const struct kube_conn *conn;

    LIST_FOREACH(conn, &c->conns, link)
    kube_conn_count_bytes(conn, &stats);
    stats.http2 = c->current != NULL;
    stats.connected = stats.http2 || kube_conn_counts(c).http1 > 0;
    stats.open_calls = count_calls(&c->waiting) + count_calls(&c->sent);
    return stats;
}
