/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/proxy_health.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/timer.h"

#include <event2/http.h>
#include <netinet/in.h>
#include <stdlib.h>

#define AGAIN_NS (50 * NS_PER_MS)
#define SLOW_AGAIN_NS (1 * NS_PER_SEC) /* after QUICK_TRIES: the node stands by */
enum { RESPONSE_S = 1, QUICK_TRIES = 200 };

struct question {
    struct question *next_forgotten;
    struct proxy_health *health;
    const void *holder; /* NULL: forgotten, and freed in a later turn of the loop */
    struct ip node, second;
    bool asks_second;
    uint16_t port;
    enum proxy_state state;
    unsigned tries;
    struct timer again;
    struct evhttp_connection *connection;
};

struct proxy_health {
    struct proxy_health_options options;
    struct map questions; /* the pointer `holder` -> struct question, owned */
    struct question *forgotten;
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

static void ask_later(struct question *q)
{
    timer_in(&q->again, ++q->tries < QUICK_TRIES ? AGAIN_NS : SLOW_AGAIN_NS);
}

static void on_response(struct evhttp_request *request, void *arg)
{
    struct question *q = arg;
    int status = request != NULL ? evhttp_request_get_response_code(request) : 0;
    enum proxy_state before = q->state;

    if (q->holder == NULL)
        return;
    if (status == HTTP_OK && !q->asks_second && q->second.family != IP_NONE) {
        q->asks_second = true;
        timer_soon(&q->again);
        return;
    }
    if (status == 0)
        q->state = q->asks_second ? PROXY_SERVES : PROXY_SILENT;
    else
        q->state = status == HTTP_OK ? PROXY_SERVES : PROXY_REFUSES;
    if (q->state != PROXY_SERVES)
        ask_later(q);
    if (q->state != before)
        q->health->options.changed(q->health->options.arg, q->holder);
}

/* Retries later if there is no memory or socket. */
static void ask(struct question *q)
{
    const struct ip ip = q->asks_second ? q->second : q->node;
    struct evhttp_request *request;

    if (q->connection != NULL)
        evhttp_connection_free(q->connection);
    q->connection =
        evhttp_connection_base_new(q->health->options.base, NULL, ip_format(ip).s, q->port);
    request = q->connection != NULL ? evhttp_request_new(on_response, q) : NULL;
    if (request == NULL) {
        ask_later(q);
        return;
    }
    evhttp_connection_set_timeout(q->connection, RESPONSE_S);
    (void)evhttp_add_header(evhttp_request_get_output_headers(request), "Host",
                            ip_format_host(ip).s);
    (void)evhttp_add_header(evhttp_request_get_output_headers(request), "Connection", "close");
    if (evhttp_make_request(q->connection, request, EVHTTP_REQ_GET, "/healthz") < 0)
        on_response(NULL, q); /* the request was freed */
}

static void question_free(struct question *q)
{
    timer_stop(&q->again);
    if (q->connection != NULL)
        evhttp_connection_free(q->connection); /* without a call of on_response */
    free(q);
}

static void free_forgotten(struct proxy_health *p)
{
    while (p->forgotten != NULL) {
        struct question *q = p->forgotten;

        p->forgotten = q->next_forgotten;
        question_free(q);
    }
}

static void on_again(void *arg)
{
    struct question *q = arg;

    if (q->holder != NULL)
        ask(q);
    else
        free_forgotten(q->health);
}

enum proxy_state proxy_health_look(struct proxy_health *p, const void *holder, struct ip node,
                                   struct ip second, uint16_t port)
{
    struct question *q = map_find(&p->questions, &holder, sizeof(holder));

    if (q != NULL && ip_eq(q->node, node) && ip_eq(q->second, second) && q->port == port)
        return q->state;
    proxy_health_forget(p, holder);
    q = xcalloc(1, sizeof(*q));
    *q = (struct question){
        .health = p, .holder = holder, .node = node, .second = second, .port = port};
    (void)map_put(&p->questions, &q->holder, sizeof(q->holder), q); /* it is new */
    timer_init(&q->again, p->options.base, LOOP_PRIORITY_USUAL, on_again, q);
    timer_soon(&q->again); /* deferred: no callback from within this call */
    return q->state;
}

void proxy_health_forget(struct proxy_health *p, const void *holder)
{
    struct question *q = map_del(&p->questions, &holder, sizeof(holder));

    if (q == NULL)
        return;
    q->holder = NULL;
    q->next_forgotten = p->forgotten;
    p->forgotten = q;
    timer_soon(&q->again); /* free later: its connection's callback may be running */
}

void proxy_health_each(const struct proxy_health *p, void (*fn)(void *arg, const void *holder),
                       void *arg)
{
    MAP_EACH (&p->questions, e) {
        const struct question *q = e->value;

        if (q->state != PROXY_SERVES)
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
    free_forgotten(p);
    MAP_EACH (&p->questions, e)
        question_free(e->value);
    map_done(&p->questions);
    free(p);
    return NULL;
}
