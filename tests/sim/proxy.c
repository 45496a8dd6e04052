/* SPDX-License-Identifier: Apache-2.0 */
#include "proxy.h"

#include "base/mem.h"
#include "cluster.h"
#include "facts.h"

#include <event2/event.h>
#include <event2/http.h>
#include <stdlib.h>

#define USUAL_LAG_NS MS(80) /* at most */

enum { HEALTHZ_PORT = 10256 };

/* What the port of a Service does. */
struct port {
    bool has_v4, has_v6, is_ready;
};

struct update {
    struct port *to, port;
};

struct proxy {
    struct port ports[SERVICES], coming[SERVICES];
    int64_t updated_at; /* when the last update arrives */
    enum proxy_fault fault;
    int64_t lag, until;
    int64_t starts_at;
    bool opens_early;
};

static struct proxy proxies[NODES_MAX];

static bool has_fault(const struct proxy *p, enum proxy_fault fault)
{
    return clock_now() < p->until && p->fault == fault;
}

void proxy_disturb(int node, enum proxy_fault fault, int64_t lag, int64_t duration)
{
    proxies[node].fault = fault;
    proxies[node].lag = lag;
    proxies[node].until = clock_now() + duration;
}

int64_t proxy_disturbed_until(int node)
{
    const struct proxy *p = &proxies[node];

    return later_of(p->until == 0 ? LONG_AGO : p->until + (p->fault == PROXY_LATE ? p->lag : 0),
                    p->starts_at == 0 ? LONG_AGO : p->starts_at);
}

void proxy_start_at(int node, int64_t at, bool opens_early)
{
    proxies[node].opens_early = opens_early;
    proxies[node].starts_at = at;
}

bool proxy_forwards(int node)
{
    return clock_now() >= proxies[node].starts_at;
}

bool proxy_is_healthy(int node)
{
    const struct proxy *p = &proxies[node];

    return proxy_forwards(node) && (clock_now() >= p->until || p->fault == PROXY_LATE);
}

static void on_update(void *arg)
{
    CLEANUP(xfreep) struct update *u = arg;

    *u->to = u->port;
}

static void update(int node, int service)
{
    const struct service_facts *s = &facts()->services[service];
    struct proxy *p = &proxies[node];
    struct port *coming = &p->coming[service];
    const struct port now = {s->is_local && s->has_v4, s->is_local && s->has_v6,
                             s->is_local &&
                                 (facts()->endpoints[service].staying & NODE_BIT(node)) != 0};
    struct update *u;

    if (now.has_v4 == coming->has_v4 && now.has_v6 == coming->has_v6 &&
        now.is_ready == coming->is_ready)
        return;
    *coming = now;
    u = xmalloc(sizeof(*u));
    *u = (struct update){&p->ports[service], now};
    p->updated_at = later_of(p->updated_at, clock_now() + chance_between(0, USUAL_LAG_NS) +
                                                (has_fault(p, PROXY_LATE) ? p->lag : 0));
    clock_after(p->updated_at - clock_now(), on_update, u);
}

void proxies_on_change(void)
{
    for (int node = 0; node < later_of(cluster_shape()->nodes, SMALL_NODES_MAX); node++) {
        for (int service = 0; service < SERVICES; service++)
            update(node, service);
    }
}

/* --- the HTTP client: one request at a time --- */

struct evhttp_request {
    void (*done)(struct evhttp_request *request, void *arg);
    void *arg;
    int status; /* 0: no answer */
};

struct evhttp_connection {
    struct ip ip;
    uint16_t port;
    int64_t timeout;
    struct event *answered;
    struct evhttp_request *request;
};

static void on_answered(evutil_socket_t fd, short what, void *arg)
{
    struct evhttp_connection *c = arg;
    CLEANUP(xfreep) struct evhttp_request *r = TAKE(c->request);

    (void)fd;
    (void)what;
    r->done(r->status != 0 ? r : NULL, r->arg);
}

struct evhttp_connection *evhttp_connection_base_new(struct event_base *base,
                                                     struct evdns_base *dns, const char *address,
                                                     ev_uint16_t port)
{
    struct evhttp_connection *c = xcalloc(1, sizeof(*c));

    (void)dns;
    (void)ip_parse(&c->ip, address); /* else no host has it */
    c->port = port;
    c->timeout = SECONDS(45);
    c->answered = evtimer_new(base, on_answered, c);
    return c;
}

void evhttp_connection_free(struct evhttp_connection *c)
{
    event_free(c->answered);
    free(c->request);
    free(c);
}

void evhttp_connection_set_timeout(struct evhttp_connection *c, int seconds)
{
    c->timeout = SECONDS(seconds);
}

void evhttp_connection_set_timeout_tv(struct evhttp_connection *c, const struct timeval *tv)
{
    c->timeout = SECONDS(tv->tv_sec) + tv->tv_usec * NS_PER_US;
}

struct evhttp_request *evhttp_request_new(void (*done)(struct evhttp_request *, void *), void *arg)
{
    struct evhttp_request *r = xmalloc(sizeof(*r));

    *r = (struct evhttp_request){done, arg, 0};
    return r;
}

struct evkeyvalq *evhttp_request_get_output_headers(struct evhttp_request *r)
{
    (void)r;
    return NULL;
}

int evhttp_add_header(struct evkeyvalq *headers, const char *key, const char *value)
{
    (void)headers, (void)key, (void)value;
    return 0;
}

int evhttp_request_get_response_code(const struct evhttp_request *r)
{
    return r->status;
}

static int status_of(const struct proxy *p, const struct evhttp_connection *c)
{
    int service = c->port - FIRST_HEALTH_PORT;
    const struct port *port = service >= 0 && service < SERVICES ? &p->ports[service] : NULL;

    if ((clock_now() < p->starts_at && !(p->opens_early && c->port == HEALTHZ_PORT)) ||
        has_fault(p, PROXY_SILENT) || has_fault(p, PROXY_CLOSED))
        return 0;
    if (c->port == HEALTHZ_PORT)
        return has_fault(p, PROXY_FAILING) ? HTTP_SERVUNAVAIL : HTTP_OK;
    if (port == NULL || !(c->ip.family == IP_V4 ? port->has_v4 : port->has_v6))
        return 0;
    return port->is_ready && !has_fault(p, PROXY_FAILING) ? HTTP_OK : HTTP_SERVUNAVAIL;
}

static bool is_loopback(struct ip ip)
{
    return ip.family == IP_V4 ? ip_to_v4(ip) >> 24 == 127 : ip.hi == 0 && ip.lo == 1;
}

int evhttp_make_request(struct evhttp_connection *c, struct evhttp_request *r,
                        enum evhttp_cmd_type type, const char *uri)
{
    int node = process_current()->options.host;
    const struct timeval delay =
        delay_from_ns(has_fault(&proxies[node], PROXY_SILENT) ? c->timeout : MS(1));

    (void)type, (void)uri;
    r->status = network_find(c->ip) == node || (c->port == HEALTHZ_PORT && is_loopback(c->ip))
                    ? status_of(&proxies[node], c)
                    : 0;
    c->request = r;
    return event_add(c->answered, &delay);
}
