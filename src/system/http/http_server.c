/* SPDX-License-Identifier: Apache-2.0 */
/*
 * evhttp implements the protocol, but does not report the end of a connection, and restarts its
 * timeouts with every byte. So we keep a reference to each connection. Once a second, a sweep
 * releases the connections that evhttp has freed, and shuts down the sockets of those that have
 * exceeded their time, upon which evhttp closes them.
 *
 * evhttp also calls accept itself. Its acceptor is enabled for one connection at a time, when
 * net/listener allows it.
 */
#include "http/http_server.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "net/listener.h"
#include "net/tcp.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/bufferevent_ssl.h>
#include <event2/listener.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    HEAD_MAX = 16384, /* a token has one or two thousand characters */
    REQUEST_S = 10,   /* from accepting to the end of the first request's headers */
    RESPONSE_S = 60,  /* until the client has received the response */
    IDLE_S = 150,     /* until the end of the next request's headers */
    SWEEP_S = 1,
    GAP_US = 100,    /* between two new connections */
    LINE_COST = 128, /* bytes that evhttp allocates for a header, however short it is */
};
#define LOG_INTERVAL_NS (60 * NS_PER_SEC)

struct connection {
    struct http_server *server;
    struct bufferevent *bev; /* a reference; NULL: this entry is free */
    struct mono since;       /* last change of its state */
    struct mono deadline;
    size_t received;    /* bytes of memory for the unanswered request */
    size_t lines;       /* of that request, up to the number that can be headers */
    bool is_responding; /* its request is being answered */
    bool is_leaving;    /* being closed; further input is discarded */
    bool has_no_tls;    /* TLS is required but failed to start: requests are rejected */
};

struct http_server {
    struct http_server_options options;
    struct evhttp *http;
    struct evconnlistener *acceptor; /* owned by evhttp; NULL before the start */
    struct listener listener;
    struct connection connections[HTTP_CONNECTIONS_MAX];
    size_t received; /* total of all connections */
    struct timer sweep;
    struct log_limit limit, limit_bodies;
};

/* --- connections --- */

static void set_deadline(struct connection *c, int seconds)
{
    c->since = mono_now();
    c->deadline = mono_add(c->since, seconds * NS_PER_SEC);
}

/* Shuts down the socket; evhttp then frees the connection. */
static void shut_down(struct connection *c)
{
    c->is_leaving = true;
    (void)shutdown(bufferevent_getfd(c->bev), SHUT_RDWR); /* fails when the peer has already
                                                             closed it */
}

static void forget_received(struct connection *c)
{
    c->server->received -= c->received;
    c->received = c->lines = 0;
}

static void shut_down_largest(struct http_server *s)
{
    struct connection *largest = s->connections;

    for (size_t i = 1; i < HTTP_CONNECTIONS_MAX; i++) {
        if (s->connections[i].received > largest->received)
            largest = &s->connections[i];
    }
    if (log_limit_pass(&s->limit_bodies, mono_now().ns, LOG_INTERVAL_NS))
        log_warn("requests have too many bytes together, ending the largest",
                 F_U("port", s->options.port), F_U("bytes", largest->received),
                 F_U("limit", s->options.bodies_max), F_U("unlogged", s->limit_bodies.suppressed));
    forget_received(largest);
    shut_down(largest);
}

/* The memory that evhttp needs for the last `added` bytes of the input. */
static size_t charge(struct connection *c, struct evbuffer *input, size_t added)
{
    const size_t len = evbuffer_get_length(input), before = c->lines;
    struct evbuffer_ptr at;
    int r = evbuffer_ptr_set(input, &at, len > added ? len - added : 0, EVBUFFER_PTR_SET);

    while (r == 0 && c->lines < HEAD_MAX) {
        at = evbuffer_search(input, "\n", 1, &at);
        if (at.pos < 0)
            break;
        c->lines++;
        r = evbuffer_ptr_set(input, &at, 1, EVBUFFER_PTR_ADD);
    }
    return added + (c->lines - before) * LINE_COST;
}

/* Counts received bytes here, since evhttp removes those of a chunked body from the buffer piece by
 * piece. */
static void on_received(struct evbuffer *input, const struct evbuffer_cb_info *info, void *arg)
{
    struct connection *c = arg;
    size_t cost;

    if (info->n_added == 0)
        return;
    cost = c->is_leaving ? 0 : charge(c, input, info->n_added);
    c->received += cost;
    c->server->received += cost;
    while (c->server->received > c->server->options.bodies_max)
        shut_down_largest(c->server);
    if (c->is_leaving) /* this calls the function again, with n_added 0 */
        (void)evbuffer_drain(input, evbuffer_get_length(input));
}

/* evhttp removes its callbacks when it frees a connection. */
static bool has_ended(const struct connection *c)
{
    bufferevent_event_cb on_event;

    bufferevent_getcb(c->bev, NULL, NULL, &on_event, NULL);
    return on_event == NULL;
}

static void release(struct connection *c)
{
    if (c->bev == NULL)
        return;
    (void)evbuffer_remove_cb(bufferevent_get_input(c->bev), on_received, c); /* cannot fail */
    forget_received(c);
    bufferevent_decref(c->bev);
    *c = (struct connection){0};
}

/* evhttp does not read while a request is being answered, so it does not notice that the client has
 * closed the connection. A half-closed connection counts as closed. */
static bool has_client_left(const struct connection *c)
{
    struct pollfd fd = {.fd = bufferevent_getfd(c->bev), .events = POLLRDHUP};

    return poll(&fd, 1, 0) > 0;
}

static void check_connection(struct connection *c, struct mono now)
{
    bool is_late = !mono_before(now, c->deadline);

    if (has_ended(c))
        release(c);
    else if (!c->is_responding && is_late)
        shut_down(c);
    else if (c->is_responding && (is_late || has_client_left(c)))
        bufferevent_trigger_event(c->bev, BEV_EVENT_EOF | BEV_EVENT_READING, 0);
}

/* Checks all connections. Returns the number of open ones. */
static size_t sweep(void *arg)
{
    struct http_server *s = arg;
    struct mono now = mono_now();
    size_t count = 0;

    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++) {
        struct connection *c = &s->connections[i];

        if (c->bev != NULL)
            check_connection(c, now);
        count += c->bev != NULL;
    }
    return count;
}

/* Shuts down the connection that has been idle longest, unless one is being closed already. */
static void make_room(void *arg)
{
    struct http_server *s = arg;
    struct connection *idle = NULL;

    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++) {
        struct connection *c = &s->connections[i];

        if (c->is_leaving)
            return;
        if (c->bev != NULL && !c->is_responding &&
            (idle == NULL || mono_before(c->since, idle->since)))
            idle = c;
    }
    if (idle != NULL)
        shut_down(idle);
}

static void on_sweep(void *arg)
{
    struct http_server *s = arg;

    if (sweep(s) > 0)
        timer_in(&s->sweep, SWEEP_S * NS_PER_SEC);
}

/* on_accept ends the pause early. After an error, the whole pause applies. */
static int admit_one(void *arg, int)
{
    struct http_server *s = arg;

    (void)evconnlistener_enable(s->acceptor); /* if this fails, it is repeated after the pause */
    listener_pause(&s->listener, LISTENER_RETRY_NS);
    return -EAGAIN;
}

static void on_accept_error(struct evconnlistener *acceptor, void *)
{
    listener_log_error("HTTP", errno);
    (void)evconnlistener_disable(acceptor); /* cannot fail for a socket */
}

/* Always finds one: the listener admits no connection while all are in use. */
static struct connection *free_entry(struct http_server *s)
{
    struct connection *c = s->connections;

    while (c->bev != NULL)
        c++;
    return c;
}

/* NULL, after logging the error, when TLS cannot be started. */
static struct bufferevent *new_tls(struct http_server *s)
{
    CLEANUP(err_done) struct err err = {0};
    struct bufferevent *bev;
    struct ssl_st *ssl;

    if (tls_identity_accept(s->options.tls, &ssl, &err) < 0) {
        if (log_limit_pass(&s->limit, mono_now().ns, LOG_INTERVAL_NS))
            log_error("cannot start TLS for a connection", F_S("error", err_text(&err)));
        return NULL;
    }
    bev = bufferevent_openssl_socket_new(s->options.base, -1, ssl, BUFFEREVENT_SSL_ACCEPTING,
                                         BEV_OPT_CLOSE_ON_FREE);
    if (bev != NULL) /* many clients close without a TLS alert */
        bufferevent_openssl_set_allow_dirty_shutdown(bev, 1);
    return bev;
}

/* Called by evhttp for each accepted connection. If it returned NULL, evhttp would continue without
 * TLS. */
static struct bufferevent *on_accept(struct event_base *base, void *arg)
{
    struct http_server *s = arg;
    struct connection *c = free_entry(s);

    *c = (struct connection){.server = s};
    if (s->options.tls != NULL)
        c->bev = new_tls(s);
    c->has_no_tls = s->options.tls != NULL && c->bev == NULL;
    if (c->bev == NULL)
        c->bev = bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE);
    if (c->bev == NULL)
        abort(); /* no memory, as in base/mem.c */
    bufferevent_incref(c->bev);
    (void)evbuffer_add_cb(bufferevent_get_input(c->bev), on_received,
                          c); /* fails only without memory */
    set_deadline(c, c->has_no_tls ? 0 : REQUEST_S);
    if (!timer_is_pending(&s->sweep))
        timer_in(&s->sweep, SWEEP_S * NS_PER_SEC);
    (void)evconnlistener_disable(s->acceptor); /* cannot fail for a socket */
    listener_pause(&s->listener, GAP_US * NS_PER_US);
    return c->bev;
}

/* --- requests --- */

static struct connection *connection_of(struct http_server *s, struct evhttp_request *request)
{
    const struct bufferevent *bev =
        evhttp_connection_get_bufferevent(evhttp_request_get_connection(request));
    struct connection *c = s->connections;

    while (c->bev != bev)
        c++;
    return c;
}

static void on_responded(struct evhttp_request *request, void *arg)
{
    struct connection *c = connection_of(arg, request);

    c->is_responding = false;
    if (evbuffer_get_length(bufferevent_get_input(c->bev)) == 0) /* else more requests wait */
        forget_received(c);
    set_deadline(c, IDLE_S);
}

static void on_request(struct evhttp_request *request, void *arg)
{
    struct http_server *s = arg;
    struct connection *c = connection_of(s, request);

    if (c->has_no_tls) {
        http_refuse(request, HTTP_SERVUNAVAIL, "no TLS");
        return;
    }
    c->is_responding = true;
    set_deadline(c, RESPONSE_S);
    evhttp_request_set_on_complete_cb(request, on_responded, s);
    s->options.request(s->options.arg, request);
}

void http_refuse(struct evhttp_request *request, int code, const char *text)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    struct evbuffer *body = evbuffer_new();

    (void)evhttp_add_header(headers, "Content-Type", "text/plain; charset=utf-8");
    (void)evhttp_add_header(headers, "X-Content-Type-Options", "nosniff");
    (void)evhttp_add_header(headers, "Connection", "close");
    (void)evbuffer_add_printf(body, "%s\n", text); /* both fail only without memory */
    evhttp_send_reply(request, code, NULL, body);
    evbuffer_free(body);
}

/* --- the server --- */

bool http_port_is_taken(const char *address, uint16_t port)
{
    int fd = listen_open(address, port);

    if (fd >= 0)
        close(fd);
    return fd == -EADDRINUSE;
}

NODISCARD static int start_listening(struct http_server *s, struct err *err)
{
    const struct http_server_options *o = &s->options;
    struct evhttp_bound_socket *bound;
    int fd = listen_open(o->address, o->port), on = 1;

    if (fd < 0)
        return err_set(err, fd, "%s on %s:%u: %s", o->what, o->address, o->port, strerror(-fd));
    /* Inherited by the connections. Otherwise the end of a response waits for the client's delayed
     * ACK. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)); /* cannot fail for TCP */
    bound = evhttp_accept_socket_with_handle(s->http, fd);
    if (bound == NULL) {
        close(fd);
        return err_set(err, -ENOMEM, "%s on %s:%u: no memory", o->what, o->address, o->port);
    }
    s->acceptor = evhttp_bound_socket_get_listener(bound);
    evconnlistener_set_error_cb(s->acceptor, on_accept_error);
    (void)evconnlistener_disable(s->acceptor); /* cannot fail for a socket */
    listener_start(&s->listener,
                   &(struct listener_options){
                       .base = o->base,
                       .priority = LOOP_PRIORITY_USUAL,
                       .fd = fd,
                       .what = "HTTP",
                       .accept = admit_one,
                       .max = o->connections_max > 0 ? o->connections_max : HTTP_CONNECTIONS_MAX,
                       .count = sweep,
                       .evict = make_room,
                       .arg = s,
                   });
    return 0;
}

int http_server_new(struct http_server **ret, const struct http_server_options *options,
                    struct err *err)
{
    CLEANUP(http_server_freep) struct http_server *s = xcalloc(1, sizeof(*s));
    int r;

    s->options = *options;
    timer_init(&s->sweep, options->base, LOOP_PRIORITY_USUAL, on_sweep, s);
    s->http = evhttp_new(options->base);
    if (s->http == NULL)
        return err_set(err, -ENOMEM, "no memory for a server");
    evhttp_set_max_headers_size(s->http, HEAD_MAX);
    evhttp_set_max_body_size(s->http, (ev_ssize_t)options->body_max);
    evhttp_set_timeout(s->http, IDLE_S);
    evhttp_set_bevcb(s->http, on_accept, s);
    evhttp_set_gencb(s->http, on_request, s);
    r = start_listening(s, err);
    if (r < 0)
        return r;
    s->options.address = s->options.what = NULL; /* borrowed only for this call */
    *ret = TAKE(s);
    return 0;
}

struct http_server *http_server_free(struct http_server *s)
{
    if (s == NULL)
        return NULL;
    listener_stop(&s->listener);
    if (s->http != NULL)
        evhttp_free(s->http);
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++)
        release(&s->connections[i]);
    timer_stop(&s->sweep);
    free(s);
    return NULL;
}
