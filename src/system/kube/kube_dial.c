/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The steps of a dial:
 *
 *   name -> address -> TCP -> [TLS to the proxy] -> [tunnel] -> TLS
 */
#include "kube/kube_dial.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/sanitizer.h"
#include "base/system.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_socks.h"
#include "kube/kube_tls.h"
#include "kube/kube_url.h"

#include <ctype.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <event2/event_struct.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* --- the tunnel through a proxy --- */

enum { HEAD_MAX = 16384 };

/* The server at the other end of a tunnel. */
struct tunnel_target {
    const char *host; /* without brackets */
    uint16_t port;
    const char *userinfo; /* "user:password" for the proxy; "": none */
    bool is_socks;
};

struct tunnel;

/* Called once, not from within tunnel_new. `stream` is disabled, without callbacks, and owned by
 * the receiver; NULL: `text` has the error. The tunnel has been freed. */
typedef void (*tunnel_fn)(void *arg, struct bufferevent *stream, const char *text);

struct tunnel {
    struct bufferevent *stream;
    struct kube_socks *socks; /* owned; NULL: HTTP CONNECT (RFC 9110 section 9.3.6) */
    tunnel_fn done;
    void *arg;
};

/* The callback is not called after this. */
static struct tunnel *tunnel_free(struct tunnel *c)
{
    if (c == NULL)
        return NULL;
    if (c->stream != NULL)
        bufferevent_free(c->stream);
    free(c->socks);
    free(c);
    return NULL;
}

static void fail(struct tunnel *c, const char *text)
{
    tunnel_fn done = c->done;
    void *arg = c->arg;

    tunnel_free(c);
    done(arg, NULL, text);
}

static void succeed(struct tunnel *c)
{
    struct bufferevent *stream = TAKE(c->stream);
    tunnel_fn done = c->done;
    void *arg = c->arg;

    tunnel_free(c);
    bufferevent_disable(stream, EV_READ | EV_WRITE);
    bufferevent_setcb(stream, NULL, NULL, NULL, NULL);
    done(arg, stream, "");
}

/* With TLS and HTTP the client speaks first, so bytes after the proxy's response are an error. */
static void succeed_if_silent(struct tunnel *c)
{
    if (evbuffer_get_length(bufferevent_get_input(c->stream)) > 0)
        fail(c, "proxy: unexpected data after its response");
    else
        succeed(c);
}

/* --- the tunnel: SOCKS --- */

static void on_socks(struct bufferevent *stream, void *arg)
{
    struct tunnel *c = arg;
    struct evbuffer *input = bufferevent_get_input(stream);
    CLEANUP(sanitizer_release)
    const uint8_t *received =
        sanitizer_isolate(evbuffer_pullup(input, -1), evbuffer_get_length(input));
    struct rd in = rd_from(received, evbuffer_get_length(input));
    uint8_t bytes[KUBE_SOCKS_MESSAGE_MAX];
    struct wr out = wr_to(bytes, sizeof(bytes));
    CLEANUP(xfreep) char *text = NULL;
    const char *why = NULL;

    switch (kube_socks_read(c->socks, &in, &out, &why)) {
    case KUBE_SOCKS_MORE:
        return;
    case KUBE_SOCKS_SEND:
        evbuffer_drain(input, evbuffer_get_length(input) - in.left);
        evbuffer_add(bufferevent_get_output(stream), bytes, out.len);
        return;
    case KUBE_SOCKS_OPEN:
        evbuffer_drain(input, evbuffer_get_length(input) - in.left);
        succeed_if_silent(c);
        return;
    case KUBE_SOCKS_REFUSED:
        text = xasprintf("proxy: %s", why);
        fail(c, text);
        return;
    }
}

/* False when the host name or the login is too long. */
static bool socks_begin(struct tunnel *c, const struct tunnel_target *target)
{
    uint8_t bytes[KUBE_SOCKS_MESSAGE_MAX];
    struct wr out = wr_to(bytes, sizeof(bytes));

    c->socks = xcalloc(1, sizeof(*c->socks));
    if (!kube_socks_begin(c->socks, &out, target->host, target->port, target->userinfo))
        return false;
    evbuffer_add(bufferevent_get_output(c->stream), bytes, out.len);
    return true;
}

/* --- the tunnel: HTTP CONNECT --- */

/* "HTTP/1.1 200 Connection established" */
static bool is_success(const char *line)
{
    return strncmp(line, "HTTP/1.", 7) == 0 && isdigit((unsigned char)line[7]) && line[8] == ' ' &&
           line[9] == '2' && isdigit((unsigned char)line[10]) && isdigit((unsigned char)line[11]);
}

static void on_readable(struct bufferevent *stream, void *arg)
{
    struct tunnel *c = arg;
    struct evbuffer *input = bufferevent_get_input(stream);
    struct evbuffer_ptr end = evbuffer_search(input, "\r\n\r\n", 4, NULL);
    CLEANUP(xfreep) char *line = NULL;
    CLEANUP(xfreep) char *text = NULL;

    if (end.pos < 0) {
        if (evbuffer_get_length(input) > HEAD_MAX)
            fail(c, "proxy: response too long");
        return;
    }
    line = evbuffer_readln(input, NULL, EVBUFFER_EOL_CRLF);
    if (line == NULL || !is_success(line)) {
        text = xasprintf("proxy: %.100s", line != NULL ? line : "no response");
        str_replace_controls(text);
        fail(c, text);
        return;
    }
    evbuffer_drain(input, (size_t)end.pos + 4 - strlen(line) - 2);
    succeed_if_silent(c);
}

static void http_begin(struct tunnel *c, const struct tunnel_target *target)
{
    CLEANUP(xfreep) char *authority = kube_host_port(target->host, target->port);
    struct evbuffer *output = bufferevent_get_output(c->stream);

    evbuffer_add_printf(output, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n", authority, authority);
    if (*target->userinfo != '\0') {
        CLEANUP(xfreep) char *basic = kube_basic(target->userinfo);

        evbuffer_add_printf(output, "Proxy-Authorization: %s\r\n", basic);
    }
    evbuffer_add(output, "\r\n", 2);
}

/* --- the tunnel: start --- */

static void on_event(struct bufferevent *, short what, void *arg)
{
    int error = EVUTIL_SOCKET_ERROR();

    fail(arg, (what & BEV_EVENT_ERROR) != 0 ? strerror(error) : "proxy: connection closed");
}

/* Takes over the connection to the proxy and requests a tunnel. Copies all strings. Has no time
 * limit of its own. */
static struct tunnel *tunnel_new(struct bufferevent *stream_take,
                                 const struct tunnel_target *target, tunnel_fn done, void *arg)
{
    struct tunnel *c = xcalloc(1, sizeof(*c));

    *c = (struct tunnel){.stream = stream_take, .done = done, .arg = arg};
    bufferevent_setcb(c->stream, target->is_socks ? on_socks : on_readable, NULL, on_event, c);
    if (!target->is_socks)
        http_begin(c, target);
    else if (!socks_begin(c, target))
        bufferevent_trigger_event(c->stream, BEV_EVENT_EOF, BEV_TRIG_DEFER_CALLBACKS);
    bufferevent_enable(c->stream, EV_READ | EV_WRITE);
    return c;
}

/* --- the dial --- */

enum {
    USER_TIMEOUT_S = 45, /* in case the PING timer of HTTP/2 fails to notice a dead
                                connection */
    KEEPALIVE_IDLE_S = 30,
};

struct kube_dial {
    struct kube_dial_options options;
    struct mono deadline;
    const char *host; /* the peer of the TCP connection: the server, or the proxy */
    char port[8];
    struct arena *arena;
    struct kube_url proxy; /* host NULL: none */

    struct kube_lookup *lookup;
    struct evutil_addrinfo *addresses, *at; /* owned; `at`: the one being tried */
    char *address;                          /* owned; `at` as text */
    int fd;                                 /* while connecting, else -1 */
    struct event connected;
    struct timer start, timer;  /* `timer` limits the whole dial */
    struct tunnel *tunnel;      /* while the proxy opens it */
    bool is_at_proxy;           /* the TLS handshake is with the proxy */
    struct bufferevent *stream; /* TLS */
    SSL *ssl;                   /* of the stream */
    struct kube_tls_refusal refusal;
    struct err last; /* the error of the previous address */
};

static void dial_end(struct kube_dial *d, int code, const char *text)
{
    struct kube_dial_result result = {
        .code = code, .text = text, .address = d->address != NULL ? d->address : ""};

    timer_stop(&d->timer);
    d->options.done(d->options.arg, d, &result);
}

static void dial_succeed(struct kube_dial *d, struct bufferevent *stream, bool h2)
{
    struct kube_dial_result result = {
        .text = "", .address = d->address, .stream = stream, .h2 = h2};

    timer_stop(&d->timer);
    bufferevent_setcb(stream, NULL, NULL, NULL, NULL);
    d->options.done(d->options.arg, d, &result);
}

/* --- the dial: TLS --- */

static void tls_failed(struct kube_dial *d, short what)
{
    CLEANUP(xfreep) char *reason = NULL;
    int code =
        kube_tls_fault(d->stream, what, "connection closed during the TLS handshake", &reason);

    CLEANUP(xfreep) char *text = NULL;

    if (d->refusal.text != NULL)
        code = -EACCES;
    text = xasprintf("%s%s", d->is_at_proxy ? "proxy: " : "",
                     d->refusal.text != NULL ? d->refusal.text : reason);
    dial_end(d, code, text);
}

static struct bufferevent *plain_stream(struct kube_dial *d, int fd)
{
    struct bufferevent *plain = bufferevent_socket_new(d->options.base, fd, BEV_OPT_CLOSE_ON_FREE);

    bufferevent_disable(plain, EV_READ | EV_WRITE);
    return plain;
}

static void on_tls_event(struct bufferevent *stream, short what, void *arg)
{
    struct kube_dial *d = arg;

    if ((what & BEV_EVENT_CONNECTED) == 0) {
        tls_failed(d, what);
        return;
    }
    bufferevent_disable(stream, EV_READ | EV_WRITE);
    SSL_set_app_data(d->ssl, NULL);
    d->stream = NULL;
    dial_succeed(d, stream, kube_tls_chose_h2(d->ssl));
}

static void tls_start(struct kube_dial *d, int fd)
{
    const struct kube_dial_options *o = &d->options;

    if (o->tls == NULL) {
        dial_succeed(d, plain_stream(d, fd), false);
        return;
    }
    d->ssl = kube_tls_connect(o->tls, o->config->server_name, &d->refusal);
    d->stream = bufferevent_openssl_socket_new(o->base, fd, d->ssl, BUFFEREVENT_SSL_CONNECTING,
                                               BEV_OPT_CLOSE_ON_FREE);
    bufferevent_setcb(d->stream, NULL, NULL, on_tls_event, d);
    bufferevent_enable(d->stream, EV_READ | EV_WRITE);
}

/* TLS to the server, inside the TLS connection to the proxy. */
static void tls_start_inside(struct kube_dial *d, struct bufferevent *outer)
{
    const struct kube_dial_options *o = &d->options;

    d->ssl = kube_tls_connect(o->tls, o->config->server_name, &d->refusal);
    d->stream = bufferevent_openssl_filter_new(o->base, outer, d->ssl, BUFFEREVENT_SSL_CONNECTING,
                                               BEV_OPT_CLOSE_ON_FREE);
    bufferevent_setcb(d->stream, NULL, NULL, on_tls_event, d);
    bufferevent_enable(d->stream, EV_READ | EV_WRITE);
}

/* --- the dial: proxy --- */

/* kube_config.c accepts an https proxy only for a server with TLS, so the context exists. */
static bool has_tls_proxy(const struct kube_dial *d)
{
    return str_eq(d->proxy.scheme, "https") && d->options.tls != NULL;
}

static void on_tunnel(void *arg, struct bufferevent *stream, const char *text)
{
    struct kube_dial *d = arg;
    int fd;

    d->tunnel = NULL;
    if (stream == NULL) {
        dial_end(d, -ECONNREFUSED, text);
        return;
    }
    if (has_tls_proxy(d)) {
        tls_start_inside(d, stream);
        return;
    }
    fd = bufferevent_getfd(stream);
    bufferevent_setfd(stream, -1); /* keeps it open when the bufferevent is freed */
    bufferevent_free(stream);
    tls_start(d, fd);
}

static void tunnel_request(struct kube_dial *d, struct bufferevent *stream_take)
{
    const struct kube_config *config = d->options.config;
    const struct tunnel_target target = {.host = config->host,
                                         .port = config->port,
                                         .userinfo = d->proxy.userinfo,
                                         .is_socks = strncmp(d->proxy.scheme, "socks", 5) == 0};

    d->tunnel = tunnel_new(stream_take, &target, on_tunnel, d);
}

static void on_proxy_tls_event(struct bufferevent *, short what, void *arg)
{
    struct kube_dial *d = arg;

    if ((what & BEV_EVENT_CONNECTED) == 0) {
        tls_failed(d, what);
        return;
    }
    SSL_set_app_data(d->ssl, NULL);
    d->is_at_proxy = false;
    tunnel_request(d, TAKE(d->stream));
}

static void tunnel_start(struct kube_dial *d, int fd)
{
    const struct kube_dial_options *o = &d->options;

    if (d->proxy.host == NULL) {
        tls_start(d, fd);
    } else if (has_tls_proxy(d)) {
        d->is_at_proxy = true;
        d->ssl = kube_tls_connect_proxy(o->tls, d->proxy.host, &d->refusal);
        d->stream = bufferevent_openssl_socket_new(o->base, fd, d->ssl, BUFFEREVENT_SSL_CONNECTING,
                                                   BEV_OPT_CLOSE_ON_FREE);
        bufferevent_setcb(d->stream, NULL, NULL, on_proxy_tls_event, d);
        bufferevent_enable(d->stream, EV_READ | EV_WRITE);
    } else {
        tunnel_request(d, plain_stream(d, fd));
    }
}

/* --- the dial: TCP --- */

static void set_socket_options(int fd)
{
    int yes = 1;

    /* Errors are ignored: the connection works without these options. */
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof(yes));
    system_tcp_timeouts(fd, KEEPALIVE_IDLE_S, USER_TIMEOUT_S);
}

static void address_failed(struct kube_dial *d, int code)
{
    if (d->fd >= 0)
        close(d->fd);
    d->fd = -1;
    err_set(&d->last, code, "%s", strerror(-code));
    d->at = d->at->ai_next;
}

static void address_next(struct kube_dial *d);

static void on_connected(evutil_socket_t fd, short what, void *arg)
{
    struct kube_dial *d = arg;
    int error = 0, ready;
    socklen_t len = sizeof(error);

    if ((what & EV_TIMEOUT) != 0) {
        address_failed(d, -ETIMEDOUT);
        address_next(d);
        return;
    }
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0)
        error = errno;
    if (error != 0) {
        address_failed(d, -error);
        address_next(d);
        return;
    }
    ready = d->fd;
    d->fd = -1;
    tunnel_start(d, ready);
}

/* The remaining time, divided by the number of remaining addresses: d->at and those after it. */
static struct timeval address_time(const struct kube_dial *d)
{
    int64_t ns = mono_sub(d->deadline, mono_now());
    int count = 1;

    for (const struct evutil_addrinfo *a = d->at->ai_next; a != NULL; a = a->ai_next)
        count++;
    return delay_from_ns(ns / count);
}

static char *address_text(const struct evutil_addrinfo *a, const char *port)
{
    const struct sockaddr_in *v4 = (const void *)a->ai_addr;
    const struct sockaddr_in6 *v6 = (const void *)a->ai_addr;
    char text[INET6_ADDRSTRLEN] = "?";

    if (a->ai_family == AF_INET)
        evutil_inet_ntop(AF_INET, &v4->sin_addr, text, sizeof(text));
    else
        evutil_inet_ntop(AF_INET6, &v6->sin6_addr, text, sizeof(text));
    return xasprintf(a->ai_family == AF_INET ? "%s:%s" : "[%s]:%s", text, port);
}

/* Returns 0 when connecting has started, else -errno. */
static int address_try(struct kube_dial *d)
{
    struct timeval time = address_time(d);
    int fd = system_tcp_socket(d->at->ai_family);

    free(d->address);
    d->address = address_text(d->at, d->port);
    if (fd < 0)
        return fd;
    d->fd = fd;
    set_socket_options(d->fd);
    if (connect(d->fd, d->at->ai_addr, (socklen_t)d->at->ai_addrlen) < 0 && errno != EINPROGRESS)
        return -errno;
    event_assign(&d->connected, d->options.base, d->fd, EV_WRITE, on_connected, d);
    event_add(&d->connected, &time);
    return 0;
}

static void address_next(struct kube_dial *d)
{
    while (d->at != NULL) {
        int r = address_try(d);

        if (r == 0)
            return;
        address_failed(d, r);
    }
    dial_end(d, d->last.code, err_text(&d->last));
}

static void on_addresses(void *arg, struct evutil_addrinfo *addresses, const char *text)
{
    struct kube_dial *d = arg;

    d->lookup = NULL;
    if (addresses == NULL) {
        CLEANUP(xfreep) char *whole = xasprintf("name \"%s\": %s", d->host, text);

        dial_end(d, -EHOSTUNREACH, whole);
        return;
    }
    d->addresses = d->at = addresses;
    address_next(d);
}

#define VALID_NAME                                                                                 \
    "an IP address, or a valid DNS name of at most 255 bytes without a port or a final dot"

/* Returns NULL if TLS can use the names of the server and the proxy. */
static const char *name_error(const struct kube_dial *d)
{
    const struct kube_dial_options *o = &d->options;

    if (o->tls != NULL && !kube_tls_is_valid_name(o->tls, o->config->server_name))
        return "TLS cannot use the server's name; set tls-server-name in the kubeconfig to " VALID_NAME;
    if (has_tls_proxy(d) && !kube_tls_is_valid_name(o->tls, d->proxy.host))
        return "proxy: TLS cannot use its name; set the host in its URL to " VALID_NAME;
    return NULL;
}

static void on_start(void *arg)
{
    struct kube_dial *d = arg;
    const char *error = name_error(d);
    struct kube_lookup *lookup;

    if (error != NULL) {
        dial_end(d, -EACCES, error);
        return;
    }
    d->lookup = NULL;
    lookup = kube_dns_lookup(d->options.dns, d->host, d->port, on_addresses, d);
    if (lookup != NULL)
        d->lookup = lookup;
}

static void on_timeout(void *arg)
{
    struct kube_dial *d = arg;

    if (d->stream != NULL)
        dial_end(d, -ETIMEDOUT, "timeout during the TLS handshake");
    else if (d->tunnel != NULL)
        dial_end(d, -ETIMEDOUT, "no response from the proxy");
    else
        dial_end(d, -ETIMEDOUT,
                 d->lookup != NULL ? "no response from the resolver" : "no connection");
}

/* Chooses the peer of the TCP connection. Both URLs were checked when the configuration was
 * loaded. */
static void choose_peer(struct kube_dial *d)
{
    const struct kube_config *config = d->options.config;
    uint16_t port = config->port;
    CLEANUP(err_done) struct err ignored = {0};

    d->host = config->host;
    if (*config->proxy_url != '\0' &&
        kube_url_parse(&d->proxy, d->arena, config->proxy_url, &ignored) == 0) {
        d->host = d->proxy.host;
        port = d->proxy.port != 0 ? d->proxy.port : kube_proxy_port(d->proxy.scheme);
    }
    (void)snprintf(d->port, sizeof(d->port), "%u", port); /* it fits */
}

struct kube_dial *kube_dial_new(const struct kube_dial_options *options)
{
    struct kube_dial *d = xcalloc(1, sizeof(*d));

    d->options = *options;
    d->fd = -1;
    d->deadline = mono_add(mono_now(), options->timeout_ns);
    d->arena = arena_new();
    choose_peer(d);
    if (d->options.tls != NULL)
        SSL_CTX_up_ref(d->options.tls);
    timer_init(&d->start, options->base, LOOP_PRIORITY_USUAL, on_start, d);
    timer_init(&d->timer, options->base, LOOP_PRIORITY_USUAL, on_timeout, d);
    event_assign(&d->connected, options->base, -1, 0, on_connected, d);
    timer_soon(&d->start);
    timer_in(&d->timer, options->timeout_ns);
    return d;
}

struct kube_dial *kube_dial_free(struct kube_dial *d)
{
    if (d == NULL)
        return NULL;
    timer_stop(&d->start);
    timer_stop(&d->timer);
    event_del(&d->connected);
    if (d->lookup != NULL)
        kube_lookup_cancel(d->lookup);
    tunnel_free(d->tunnel);
    if (d->stream != NULL)
        bufferevent_free(d->stream);
    if (d->fd >= 0)
        close(d->fd);
    if (d->addresses != NULL)
        evutil_freeaddrinfo(d->addresses);
    SSL_CTX_free(d->options.tls);
    arena_free(d->arena);
    free(d->refusal.text);
    free(d->address);
    err_done(&d->last);
    free(d);
    return NULL;
}
