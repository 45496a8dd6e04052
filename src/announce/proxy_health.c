/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/proxy_health.h"

#include "base/mem.h"
#include "base/mono.h"

#include <event2/event_struct.h>
#include <event2/http.h>
#include <netinet/in.h>
#include <stdlib.h>

#define AGAIN_NS (50 * NS_PER_MS)
enum { ANSWER_S = 1 };

struct question {
    struct question *next;
    struct proxy_health *health;
    const void *holder; /* NULL: forgotten, and freed in a later turn of the loop */
    struct ip node;
    uint16_t port;
    bool has_others;
    bool is_refusing; /* the last answer was not 200 */
    enum proxy_state state;
    struct mono since;
    struct event again;
    struct evhttp_connection *connection;
};

struct proxy_health {
    struct proxy_health_options options;
    struct question *first;
};

struct ip proxy_health_address(const struct node *node, const struct ip *ips, size_t count)
{
    const struct ip own[] = {node->internal_v4, node->internal_v6, node->external_v4,
                             node->external_v6};
    struct ip other = {0};

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        for (size_t k = 0; k < count; k++) {
            if (own[i].family == ips[k].family)
                return own[i];
        }
        if (other.family == IP_NONE)
            other = own[i];
    }
    /* Some proxies listen at every address. */
    return other.family != IP_NONE ? other : ip_v4(INADDR_LOOPBACK);
}

static void end(struct question *q, enum proxy_state state)
{
    struct proxy_health *p = q->health;

    q->state = state;
    p->options.ended(p->options.arg, q->holder, state);
}

/* Trust a proxy that reports not ready for longer: one that is silent may have no such port. */
static bool is_overdue(const struct question *q, struct mono now)
{
    int64_t limit =
        q->has_others && q->is_refusing ? PROXY_WAIT_MAX_NS : q->health->options.wait_ns;

    return mono_sub(now, q->since) >= limit;
}

static void ask_later(struct question *q)
{
    const struct timeval delay = delay_from_ns(AGAIN_NS);

    (void)event_add(&q->again, &delay); /* fails only without memory */
}

static void on_answer(struct evhttp_request *request, void *arg)
{
    struct question *q = arg;
    int status = request != NULL ? evhttp_request_get_response_code(request) : 0;

    if (q->holder == NULL)
        return;
    q->is_refusing = status != 0;
    if (status == HTTP_OK)
        end(q, PROXY_SERVES);
    else if (is_overdue(q, mono_now()))
        end(q, PROXY_OVERDUE);
    else
        ask_later(q);
}

/* Retries later if there is no memory or socket. */
static void ask(struct question *q)
{
    struct ip_text address = ip_format(q->node);
    struct evhttp_request *request;

    if (q->connection == NULL)
        q->connection =
            evhttp_connection_base_new(q->health->options.base, NULL, address.s, q->port);
    request = q->connection != NULL ? evhttp_request_new(on_answer, q) : NULL;
    if (request == NULL) {
        ask_later(q);
        return;
    }
    evhttp_connection_set_timeout(q->connection, ANSWER_S);
    (void)evhttp_add_header(evhttp_request_get_output_headers(request), "Host",
                            ip_format_host(q->node).s);
    (void)evhttp_add_header(evhttp_request_get_output_headers(request), "Connection", "close");
    if (evhttp_make_request(q->connection, request, EVHTTP_REQ_GET, "/healthz") < 0)
        on_answer(NULL, q); /* the request was freed */
}

static void question_free(struct question *q)
{
    (void)event_del(&q->again);
    if (q->connection != NULL)
        evhttp_connection_free(q->connection); /* without a call of on_answer */
    free(q);
}

static void on_again(evutil_socket_t fd, short what, void *arg)
{
    struct question *q = arg, **at = &q->health->first;

    (void)fd;
    (void)what;
    if (q->holder != NULL) {
        ask(q);
        return;
    }
    while (*at != q)
        at = &(*at)->next;
    *at = q->next;
    question_free(q);
}

static struct question *find(const struct proxy_health *p, const void *holder)
{
    struct question *q = p->first;

    while (q != NULL && q->holder != holder)
        q = q->next;
    return q;
}

enum proxy_state proxy_health_look(struct proxy_health *p, const void *holder, struct ip node,
                                   uint16_t port, bool has_others)
{
    struct question *q = find(p, holder);

    if (q != NULL) {
        q->has_others = has_others;
        return q->state;
    }
    q = xcalloc(1, sizeof(*q));
    *q = (struct question){.next = p->first,
                           .health = p,
                           .holder = holder,
                           .node = node,
                           .port = port,
                           .has_others = has_others,
                           .since = mono_now()};
    p->first = q;
    (void)evtimer_assign(&q->again, p->options.base, on_again,
                         q);       /* fails only for bad arguments */
    event_active(&q->again, 0, 0); /* deferred: no callback from within this call */
    return q->state;
}

void proxy_health_forget(struct proxy_health *p, const void *holder)
{
    struct question *q = find(p, holder);

    if (q == NULL)
        return;
    q->holder = NULL;
    event_active(&q->again, 0, 0); /* free later: its connection's callback may be running */
}

void proxy_health_each(const struct proxy_health *p, void (*fn)(void *arg, const void *holder),
                       void *arg)
{
    for (const struct question *q = p->first; q != NULL; q = q->next) {
        if (q->holder != NULL && q->state == PROXY_ASKED)
            fn(arg, q->holder);
    }
}

struct proxy_health *proxy_health_new(const struct proxy_health_options *options)
{
    struct proxy_health *p = xcalloc(1, sizeof(*p));

    p->options = *options;
    return p;
}

struct proxy_health *proxy_health_free(struct proxy_health *p)
{
    if (p == NULL)
        return NULL;
    while (p->first != NULL) {
        struct question *q = p->first;

        p->first = q->next;
        question_free(q);
    }
    free(p);
    return NULL;
}
