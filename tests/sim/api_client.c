/* SPDX-License-Identifier: Apache-2.0 */
#include "api_client.h"

#include "api_server.h"
#include "ask_view.h"
#include "cluster.h"
#include "kube/kube_client_int.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_NS MS(200)       /* while nothing passes */
#define DEAD_NS SECONDS(45)    /* until the real client has missed the answer to its PING */
#define BACKOFF_NS SECONDS(61) /* the longest of a watch; later it is no longer wanted */
#define PATIENCE_NS SECONDS(3) /* of the real client, for a connection */

/* A part of a response. */
struct chunk {
    STAILQ_ENTRY(chunk) link;
    int64_t at;
    unsigned status; /* not 0: it begins with the head */
    struct text body;
    bool is_last, is_late;
    int code; /* of the last one, as in struct kube_end */
};

struct call {
    TAILQ_ENTRY(call) link;
    struct api_client *client;
    struct arena *arena;
    struct kube_request request;
    struct api_target target;
    struct kube_handlers handlers;
    void *arg;
    struct alarm alarm;  /* the request arrives, or the next chunk does */
    struct alarm expiry; /* of a watch */
    struct event ready;
    STAILQ_HEAD(, chunk) chunks;
    int64_t last_at, silent_since;
    bool is_view;      /* a list or watch on which decisions depend */
    bool is_sent;      /* the request is on its way */
    bool is_watching;  /* the server sends it changes */
    bool is_cancelled; /* its handlers are not called again */
    bool is_lost;      /* counted in `lost` */
    bool is_handled;   /* a handler is running */
};

struct api_client {
    struct kube_client real; /* kube_fetch.c uses it */
    LIST_ENTRY(api_client) link;
    struct process *process;
    TAILQ_HEAD(, call) calls;
    uint32_t kinds;           /* that it has ever watched */
    unsigned lost[API_KINDS]; /* lists and watches that have failed, and were not started again */
    int64_t lost_at;
    size_t compacted;
    bool is_idle; /* each view was found to be a watch with nothing on its way, and still is */
};

static struct {
    LIST_HEAD(, api_client) clients;
    struct api_faults faults[HOSTS];
    void (*on_write)(const struct process *author, const char *path);
} state;

struct api_faults *api_faults_of(int host)
{
    return &state.faults[host];
}

static const struct api_faults *faults_of(const struct call *c)
{
    return &state.faults[c->client->process->options.host];
}

static bool is_silent(int host)
{
    return !network_is_in_cluster(host) || clock_now() < state.faults[host].silent_until;
}

bool api_server_is_reachable(int host)
{
    return !is_silent(host);
}

static int64_t usual_delay(const struct call *c)
{
    return c->client->process->is_command ? 0 : chance_between(200 * NS_PER_US, MS(2));
}

/* --- responses --- */

static void drop_chunk(struct call *c)
{
    struct chunk *k = STAILQ_FIRST(&c->chunks);

    STAILQ_REMOVE_HEAD(&c->chunks, link);
    text_done(&k->body);
    free(k);
}

static void call_free(struct call *c)
{
    while (!STAILQ_EMPTY(&c->chunks))
        drop_chunk(c);
    alarm_clear(&c->alarm);
    alarm_clear(&c->expiry);
    TAILQ_REMOVE(&c->client->calls, c, link);
    arena_free(c->arena);
}

static void respond(struct call *c, struct chunk chunk)
{
    const struct api_faults *f = faults_of(c);
    struct chunk *k = xmalloc(sizeof(*k));

    *k = chunk;
    c->client->is_idle = false;
    k->is_late = c->is_watching && clock_now() < f->lag_until &&
                 (f->lag_kind < 0 || f->lag_kind == c->target.kind);
    k->at += clock_now() + usual_delay(c) + (k->is_late ? f->lag : 0);
    k->at = c->last_at = later_of(k->at, c->last_at);
    if (c->client->process->is_command)
        event_active(&c->ready, EV_READ, 0);
    else if (STAILQ_EMPTY(&c->chunks))
        alarm_set(&c->alarm, k->at);
    STAILQ_INSERT_TAIL(&c->chunks, k, link);
}

static bool is_view(const struct call *c)
{
    int kind = c->target.kind;

    return kind >= 0 && kind != OBJ_SERVICE_BGP_STATUS && str_empty(c->target.name) &&
           (c->target.is_watch || (kind != OBJ_POD && !str_empty(c->target.version)));
}

static void note_loss(struct call *c)
{
    if (!c->is_view || c->is_lost)
        return;
    c->is_lost = true;
    c->client->lost[c->target.kind]++;
    c->client->lost_at = clock_now();
}

static void fail(struct call *c, int code, int64_t delay)
{
    note_loss(c);
    while (!STAILQ_EMPTY(&c->chunks))
        drop_chunk(c);
    c->is_sent = c->is_watching = false;
    c->last_at = 0;
    respond(c, (struct chunk){.at = delay, .is_last = true, .code = code});
}

static void hand_over(struct call *c, const struct chunk *k)
{
    if (c->is_lost) /* a process that was paused begins its backoff only now */
        c->client->lost_at = clock_now();
    if (k->status != 0)
        c->handlers.head(c->arg, &(struct kube_response){k->status, -1, ""});
    if (k->body.len > 0 && !c->is_cancelled)
        c->handlers.data(c->arg, k->body.chars, k->body.len);
    if (k->is_last && !c->is_cancelled)
        c->handlers.end(c->arg, &(struct kube_end){k->code, k->code < 0 ? strerror(-k->code) : ""});
    c->is_cancelled |= k->is_last;
}

static void on_ready(evutil_socket_t fd, short what, void *arg)
{
    struct call *c = arg;
    const struct chunk *k;

    (void)fd;
    (void)what;
    c->is_handled = true;
    while (!c->is_cancelled && (k = STAILQ_FIRST(&c->chunks)) != NULL && k->at <= clock_now()) {
        hand_over(c, k);
        drop_chunk(c);
    }
    c->is_handled = false;
    if (c->is_cancelled)
        call_free(c);
    else if (!STAILQ_EMPTY(&c->chunks))
        alarm_set(&c->alarm, STAILQ_FIRST(&c->chunks)->at);
}

/* --- requests --- */

static void serve_write(struct call *c, struct chunk *k)
{
    const struct api_faults *f = faults_of(c);
    const struct process *p = c->client->process;
    bool is_lease = c->target.kind == KIND_LEASE;
    bool is_hit = !is_lease && clock_now() < f->writes_until && chance_percent(f->write_percent);

    if (!is_hit || f->write_fault == WRITE_UNHEARD)
        k->status = api_serve(&k->body, &c->target, &c->request, p);
    else
        k->status = api_refuse(&k->body, f->write_fault == WRITE_FAILS       ? 500
                                         : f->write_fault == WRITE_CONFLICTS ? 409
                                                                             : 403);
    if (!is_lease)
        TRACE(TRACE_DETAILS, p->options.name, "%s %s: %u %.*s", c->request.method, c->request.path,
              k->status, (int)c->request.body_len, (const char *)c->request.body);
    if (is_hit && f->write_fault == WRITE_UNHEARD) {
        text_done(&k->body);
        *k = (struct chunk){.is_last = true, .code = -ECONNRESET};
    }
    if (!is_lease && state.on_write != NULL)
        state.on_write(p, c->request.path);
}

static void on_expiry(struct alarm *a)
{
    struct call *c = container_of(a, struct call, expiry);

    if (c->is_watching)
        respond(c, (struct chunk){.is_last = true});
    c->is_watching = false;
}

static void serve(struct call *c)
{
    const char *timeout = strstr(c->request.path, "timeoutSeconds=");
    struct chunk k = {.status = 200, .is_last = true};

    c->is_sent = false;
    if (!str_eq(c->request.method, "GET")) {
        serve_write(c, &k);
    } else if (c->target.is_watch && c->target.kind >= 0) {
        c->is_watching = api_watch_begin(&k.body, &c->target, c->client->compacted);
        k.is_last = !c->is_watching;
        if (k.is_last)
            note_loss(c);
        else if (timeout != NULL)
            alarm_set(&c->expiry,
                      clock_now() + SECONDS(strtol(strchr(timeout, '=') + 1, NULL, 10)));
    } else {
        k.status = api_serve(&k.body, &c->target, &c->request, NULL);
    }
    respond(c, k);
}

static void on_alarm(struct alarm *a)
{
    struct call *c = container_of(a, struct call, alarm);
    const struct chunk *k = STAILQ_FIRST(&c->chunks);
    bool passes = !is_silent(c->client->process->options.host) || (k != NULL && k->code < 0);

    if (passes)
        c->silent_since = 0;
    if (c->is_cancelled) {
        if (passes && clock_now() >= faults_of(c)->refused_until)
            serve(c);
        call_free(c);
    } else if (!passes) {
        c->silent_since = c->silent_since != 0 ? c->silent_since : clock_now();
        alarm_set(a, clock_now() + RETRY_NS);
        if (clock_now() - c->silent_since > DEAD_NS)
            fail(c, -ETIMEDOUT, 0);
    } else if (!c->is_sent) {
        event_active(&c->ready, EV_READ, 0);
    } else if (clock_now() < faults_of(c)->refused_until) {
        fail(c, -ECONNREFUSED, earlier_of(PATIENCE_NS, faults_of(c)->refused_until - clock_now()));
    } else {
        serve(c);
    }
}

static void on_change(const struct api_change *change)
{
    for (struct api_client *l = LIST_FIRST(&state.clients); l != NULL; l = LIST_NEXT(l, link)) {
        for (struct call *c = TAILQ_FIRST(&l->calls); c != NULL; c = TAILQ_NEXT(c, link)) {
            struct text body = {0};

            if (c->is_watching && c->target.kind == change->last->kind)
                api_watch_event(&body, &c->target, change);
            if (body.len > 0)
                respond(c, (struct chunk){.body = body});
        }
    }
}

/* --- kube/kube_client.h --- */

struct kube_request kube_request_copy(struct arena *a, const struct kube_request *q)
{
    struct kube_request copy = *q;

    copy.method = arena_strdup(a, q->method);
    copy.path = arena_strdup(a, q->path);
    copy.accept = NULL;
    copy.content_type = arena_strdup(a, q->content_type != NULL ? q->content_type : "");
    copy.body = q->body_len > 0 ? arena_memdup(a, q->body, q->body_len) : "";
    return copy;
}

struct kube_call *kube_call_start(struct kube_client *client, const struct kube_request *request,
                                  const struct kube_handlers *handlers, void *arg)
{
    struct arena *a = arena_new();
    struct call *c = arena_alloc(a, sizeof(*c));

    c->client = container_of(client, struct api_client, real);
    c->arena = a;
    c->request = kube_request_copy(a, request);
    c->target = api_target_parse(request, a);
    c->handlers = *handlers;
    c->arg = arg;
    c->alarm.fn = on_alarm;
    c->expiry.fn = on_expiry;
    c->is_sent = true;
    STAILQ_INIT(&c->chunks);
    (void)evtimer_assign(&c->ready, client->options.base, on_ready, c);
    TAILQ_INSERT_TAIL(&c->client->calls, c, link);
    c->is_view = is_view(c);
    if (c->is_view) {
        c->client->is_idle = false;
        c->client->kinds |= 1U << c->target.kind;
        c->client->lost[c->target.kind] -= c->client->lost[c->target.kind] > 0;
    }
    if (c->client->process->is_command) {
        c->target.object_at = view_at;
        serve(c);
    } else {
        alarm_set(&c->alarm, clock_now() + usual_delay(c));
    }
    return (struct kube_call *)c;
}

/* A request that is on its way still arrives. */
static void call_abandon(struct call *c)
{
    c->is_cancelled = true;
    c->is_watching = false;
    if (!c->is_sent && !c->is_handled)
        call_free(c);
}

void kube_call_cancel(struct kube_call *call)
{
    struct call *c = (struct call *)call;

    (void)event_del(&c->ready);
    call_abandon(c);
}

int __wrap_kube_config_load(struct kube_config **ret, const struct kube_environment *env,
                            struct err *err);
int __wrap_kube_config_load(struct kube_config **ret, const struct kube_environment *env,
                            struct err *err)
{
    (void)env, (void)err;
    *ret = xcalloc(1, sizeof(**ret));
    (*ret)->host = "simulation";
    return 0;
}

int kube_client_new(struct kube_client **ret, const struct kube_client_options *options,
                    struct err *err)
{
    struct api_client *l = xcalloc(1, sizeof(*l));

    (void)err;
    l->real.options = *options;
    (void)snprintf(l->real.stats.server, sizeof(l->real.stats.server), "%s:443",
                   ip_format(API_SERVER_IP).s);
    TAILQ_INIT(&l->real.fetches);
    TAILQ_INIT(&l->calls);
    l->process = process_current();
    l->process->api = l;
    LIST_INSERT_HEAD(&state.clients, l, link);
    *ret = &l->real;
    return 0;
}

/* The client stays allocated for its requests that are on their way. */
struct kube_client *kube_client_free(struct kube_client *client)
{
    struct api_client *l;

    if (client == NULL)
        return NULL;
    l = container_of(client, struct api_client, real);
    kube_fetches_free(client);
    for (struct call *c = TAILQ_FIRST(&l->calls); c != NULL; c = TAILQ_NEXT(c, link)) {
        if (!c->is_cancelled)
            (void)event_del(&c->ready);
    }
    api_client_forget(l->process);
    return NULL;
}

void kube_client_throttle(struct kube_client *client, size_t clients)
{
    client->clients = clients;
}

struct kube_client_stats kube_client_stats(const struct kube_client *client)
{
    return client->stats;
}

/* --- for the simulation --- */

void api_clients_start(void)
{
    api_observe(on_change);
}

void api_observe_writes(void (*fn)(const struct process *author, const char *path))
{
    state.on_write = fn;
}

void api_client_forget(struct process *p)
{
    struct api_client *l = TAKE(p->api);

    if (l == NULL)
        return;
    LIST_REMOVE(l, link);
    for (struct call *c = TAILQ_FIRST(&l->calls), *next; c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        call_abandon(c);
    }
}

void api_client_break(const struct process *p, bool compacts)
{
    if (p == NULL || p->api == NULL)
        return;
    if (compacts)
        p->api->compacted = api_version();
    for (struct call *c = TAILQ_FIRST(&p->api->calls); c != NULL; c = TAILQ_NEXT(c, link)) {
        if (!c->is_cancelled)
            fail(c, -ECONNRESET, 0);
    }
}

static void on_ping_timeout(void *arg)
{
    const struct process *p = cluster_process((int)((struct api_faults *)arg - state.faults));

    api_client_break(p, false);
}

void api_client_silence(int host, int64_t duration)
{
    struct api_faults *f = &state.faults[host];

    f->silent_until = later_of(f->silent_until, clock_now() + duration);
    if (duration > DEAD_NS)
        clock_after(DEAD_NS, on_ping_timeout, f);
}

static bool is_late(const struct call *c)
{
    const struct chunk *k = STAILQ_FIRST(&c->chunks);

    return !c->is_watching || (k != NULL && (k->is_late || k->at < clock_now() || k->status != 0));
}

bool api_client_is_behind(const struct process *p)
{
    struct api_client *l = p->api;
    bool is_idle = true;

    if (l == NULL || l->kinds == 0 || p->state != PROCESS_RUNS)
        return true;
    for (int kind = 0; clock_now() < l->lost_at + BACKOFF_NS && kind < API_KINDS; kind++) {
        if (l->lost[kind] > 0)
            return true;
    }
    if (l->is_idle)
        return false;
    for (const struct call *c = TAILQ_FIRST(&l->calls); c != NULL; c = TAILQ_NEXT(c, link)) {
        if (c->is_view && !c->is_cancelled && is_late(c))
            return true;
        is_idle = is_idle && (!c->is_view || STAILQ_EMPTY(&c->chunks));
    }
    l->is_idle = is_idle;
    return false;
}

bool api_client_can_write(const struct process *p)
{
    int host = p->options.host;

    return !is_silent(host) && clock_now() >= state.faults[host].refused_until &&
           clock_now() >= state.faults[host].writes_until;
}

bool api_client_watches(const struct process *p, enum object_kind kind)
{
    return p->api != NULL && (p->api->kinds & 1U << kind) != 0;
}
