/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/endpoint_probe.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/timer.h"
#include "net/tcp.h"

#include <event2/bufferevent_ssl.h>
#include <event2/event_struct.h>
#include <event2/http.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>

enum { GOOD_AGAIN = 3, BAD_STATUSES = 2, WHY_MAX = 96 };

/* An answer may take longer than an interval: a server that is slow should keep its address. */
#define LIMIT_NS (1500 * NS_PER_MS)
#define LIMIT_MIN_NS (500 * NS_PER_MS)

struct endpoint_probe {
    struct endpoint_probe_options options;
    char *path; /* owned */
    struct event tick;
    struct timer limit;
    struct timer answered; /* after libevent's callback, in which `http` must not be freed */
    int status;            /* of the response; 0: there was none */
    SSL_CTX *tls;          /* NULL: not HTTPS */
    struct evhttp_connection *http; /* NULL unless a probe is running */
    struct bufferevent *tcp;        /* the same */
    bool is_known;
    enum probed_state state; /* as last reported to `changed` */
    bool has_succeeded;      /* the last probe got a 2xx */
    unsigned unauthorized;   /* answers in a row */
    unsigned good, bad;      /* answers in a row */
};

/* --- results --- */

static void tell(struct endpoint_probe *p, enum probed_state state, const char *why)
{
    if (p->is_known && p->state == state)
        return;
    p->is_known = true;
    p->state = state;
    p->options.changed(p->options.arg, state, why);
}

static void note_good(struct endpoint_probe *p)
{
    p->bad = 0;
    p->good++;
    if (!p->is_known || p->good >= GOOD_AGAIN)
        tell(p, PROBED_READY, NULL);
}

/* `needed`: consecutive failures after which the endpoint is not ready. */
static void note_bad(struct endpoint_probe *p, unsigned needed, enum probed_state state,
                     const char *why)
{
    p->good = 0;
    p->bad++;
    if (!p->is_known || p->bad >= needed)
        tell(p, state, why);
}

/* --- one probe --- */

static int64_t limit_ns(const struct endpoint_probe *p)
{
    int64_t ns = p->options.probe.interval_ns + p->options.probe.interval_ns / 2;

    return ns < LIMIT_MIN_NS ? LIMIT_MIN_NS : ns > LIMIT_NS ? LIMIT_NS : ns;
}

/* evhttp_connection_free_on_completion would leak each connection that the server refuses. */
static void stop_asking(struct endpoint_probe *p)
{
    timer_stop(&p->limit);
    timer_stop(&p->answered);
    if (p->http != NULL)
        evhttp_connection_free(p->http);
    if (p->tcp != NULL)
        bufferevent_free(p->tcp);
    p->http = NULL;
    p->tcp = NULL;
}

static void on_limit(void *arg)
{
    struct endpoint_probe *p = arg;

    stop_asking(p);
    note_bad(p, 1, PROBED_FAILS, "it does not answer in time");
}

static void on_response(struct evhttp_request *request, void *arg)
{
    struct endpoint_probe *p = arg;

    p->status = request != NULL ? evhttp_request_get_response_code(request) : 0;
    timer_stop(&p->limit);
    timer_soon(&p->answered);
}

static void on_answered(void *arg)
{
    struct endpoint_probe *p = arg;
    const int status = p->status;
    char why[WHY_MAX];

    stop_asking(p);
    p->has_succeeded = status / 100 == 2;
    p->unauthorized = status == 401 ? p->unauthorized + 1 : 0;
    if (p->unauthorized == BAD_STATUSES)
        p->options.unauthorized(p->options.arg);
    if (status == 0) {
        note_bad(p, 1, PROBED_FAILS, "it refuses the connection, or closes it without an answer");
    } else if (status / 100 == 2 || status == 401) {
        note_good(p);
    } else {
        snprintf(why, sizeof(why), "it answers with HTTP status %d", status);
        note_bad(p, BAD_STATUSES, status == 403 ? PROBED_FORBIDS : PROBED_FAILS, why);
    }
}

static void ask_http(struct endpoint_probe *p)
{
    const struct readiness_probe *how = &p->options.probe;
    struct ip_text ip = ip_format(p->options.ip);
    struct bufferevent *bev =
        p->tls != NULL
            ? bufferevent_openssl_socket_new(p->options.base, -1, SSL_new(p->tls),
                                             BUFFEREVENT_SSL_CONNECTING,
                                             BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS)
            : NULL;
    struct evhttp_request *request = evhttp_request_new(on_response, p);
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);

    if (bev != NULL) /* most servers close a connection without close_notify */
        bufferevent_openssl_set_allow_dirty_shutdown(bev, 1);
    p->http = evhttp_connection_base_bufferevent_new(p->options.base, NULL, bev, ip.s, how->port);
    evhttp_add_header(headers, "Host", ip_format_host(p->options.ip).s);
    evhttp_add_header(headers, "Connection", "close");
    evhttp_add_header(headers, "User-Agent", "steellb");
    (void)evhttp_make_request(p->http, request, EVHTTP_REQ_GET, p->path); /* else `limit` ends it */
}

static void on_tcp(struct bufferevent *, short what, void *arg)
{
    struct endpoint_probe *p = arg;

    stop_asking(p);
    if ((what & BEV_EVENT_CONNECTED) != 0)
        note_good(p);
    else
        note_bad(p, 1, PROBED_FAILS, "it refuses the connection");
}

static void ask_tcp(struct endpoint_probe *p)
{
    struct sockaddr_storage to;
    struct endpoint at = {p->options.ip, p->options.probe.port};
    socklen_t len;

    to = endpoint_to_sockaddr(at, &len);
    p->tcp = bufferevent_socket_new(p->options.base, -1,
                                    BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    bufferevent_setcb(p->tcp, NULL, NULL, on_tcp, p);
    (void)bufferevent_socket_connect(p->tcp, (struct sockaddr *)&to, (int)len); /* see on_tcp */
}

static void renew_credentials(struct endpoint_probe *p)
{
    SSL_CTX *tls =
        p->tls != NULL && !p->has_succeeded ? p->options.credentials(p->options.arg) : NULL;

    if (tls == NULL)
        return;
    SSL_CTX_free(p->tls);
    p->tls = tls;
}

static void on_tick(evutil_socket_t, short, void *arg)
{
    struct endpoint_probe *p = arg;

    if (p->http != NULL || p->tcp != NULL)
        return; /* the previous probe is still pending */
    renew_credentials(p);
    timer_in(&p->limit, limit_ns(p));
    if (p->options.probe.kind == READINESS_TCP)
        ask_tcp(p);
    else
        ask_http(p);
}

/* --- lifecycle --- */

struct endpoint_probe *endpoint_probe_new(const struct endpoint_probe_options *options)
{
    struct endpoint_probe *p = xcalloc(1, sizeof(*p));
    struct timeval interval = delay_from_ns(options->probe.interval_ns);

    p->options = *options;
    p->path = xstrdup(options->probe.path);
    p->options.probe.path = p->path;
    if (options->probe.kind == READINESS_HTTPS) {
        p->tls = SSL_CTX_new(TLS_client_method());
        if (p->tls == NULL)
            abort(); /* no memory */
    }
    timer_init(&p->limit, options->base, LOOP_PRIORITY_USUAL, on_limit, p);
    timer_init(&p->answered, options->base, LOOP_PRIORITY_USUAL, on_answered, p);
    event_assign(&p->tick, options->base, -1, EV_PERSIST, on_tick, p);
    (void)event_add(&p->tick, &interval);  /* fails only without memory */
    event_active(&p->tick, EV_TIMEOUT, 0); /* the first one at once */
    return p;
}

struct endpoint_probe *endpoint_probe_free(struct endpoint_probe *p)
{
    if (p == NULL)
        return NULL;
    event_del(&p->tick);
    stop_asking(p);
    SSL_CTX_free(p->tls);
    free(p->path);
    free(p);
    return NULL;
}
