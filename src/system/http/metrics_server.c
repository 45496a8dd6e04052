/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A scrape first checks the client's token, then writes the metric families piece by piece: the
 * next piece when the client has received the last one. So a response is never in memory as a
 * whole, and no callback takes long.
 */
#include "http/metrics_server.h"

#include "base/build.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "http/http_server.h"
#include "http/token_gate.h"
#include "kube/kube_api.h"
#include "net/loop.h"

#include <dirent.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

DEFINE_CLEANUP(struct metrics_server, metrics_server_free);

/* --- metrics of the event loop --- */

static void emit_loop(struct exposition *x, unsigned, const void *)
{
    const struct loop_busy *b = loop_busy();

    exposition_durations(x, loop_busy_bounds_ns, b->counts, LOOP_BUSY_BOUNDS, b->sum_ns);
}

static const struct metric_family loop_families[] = {
    {"steellb_loop_busy_seconds", METRIC_HISTOGRAM,
     "Time that the event loop was busy between two polls; meanwhile no packet is answered.",
     emit_loop, 0},
};

struct metric_group loop_metrics_group(void)
{
    return (struct metric_group){loop_families, ARRAY_SIZE(loop_families), NULL};
}

/* --- metrics of the process --- */

enum process_fact { CPU, RESIDENT, VIRTUAL, DESCRIPTORS, DESCRIPTORS_MAX, STARTED };

/* --- metrics of the process: /proc --- */

/* In pages, from proc_pid_statm(5); 0 without /proc. */
static uint64_t memory_pages(enum process_fact which)
{
    unsigned long long total = 0, resident = 0;
    FILE *f = fopen("/proc/self/statm", "re");

    if (f == NULL)
        return 0;
    if (fscanf(f, "%llu %llu", &total, &resident) != 2)
        total = resident = 0;
    (void)fclose(f);
    return which == RESIDENT ? resident : total;
}

static uint64_t count_descriptors(void)
{
    DIR *dir = opendir("/proc/self/fd");
    uint64_t count = 0;

    if (dir == NULL)
        return 0;
    while (readdir(dir) != NULL)
        count++;
    (void)closedir(dir);
    return count - 3; /* ".", ".." and the descriptor of `dir` */
}

/* Seconds since 1970 UTC. Field 22 of proc_pid_stat(5) is in clock ticks since boot; field 2, a
 * name in parentheses, may contain spaces. */
static uint64_t start_time(void)
{
    char line[1024] = "";
    FILE *f = fopen("/proc/self/stat", "re");
    struct timespec now, up;
    const char *field;

    if (f == NULL)
        return 0;
    field = fgets(line, sizeof(line), f) != NULL ? strrchr(line, ')') : NULL;
    (void)fclose(f);
    for (int i = 3; i <= 22 && field != NULL; i++)
        field = strchr(field + 1, ' ');
    if (field == NULL)
        return 0;
    clock_gettime(CLOCK_REALTIME, &now);
    clock_gettime(CLOCK_BOOTTIME, &up);
    return (uint64_t)(now.tv_sec - up.tv_sec) +
           strtoull(field, NULL, 10) / (uint64_t)sysconf(_SC_CLK_TCK);
}

/* --- metrics of the process: values --- */

static int64_t cpu_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return t.tv_sec * NS_PER_SEC + t.tv_nsec;
}

static uint64_t descriptors_max(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
}

static void emit_process(struct exposition *x, unsigned which, const void *)
{
    switch ((enum process_fact)which) {
    case CPU:
        exposition_seconds(x, cpu_ns());
        return;
    case RESIDENT:
    case VIRTUAL:
        exposition_uint(x,
                        memory_pages((enum process_fact)which) * (uint64_t)sysconf(_SC_PAGESIZE));
        return;
    case DESCRIPTORS:
        exposition_uint(x, count_descriptors());
        return;
    case DESCRIPTORS_MAX:
        exposition_uint(x, descriptors_max());
        return;
    case STARTED:
        exposition_uint(x, start_time());
        return;
    }
}

static const struct metric_family process_families[] = {
    {"process_cpu_seconds_total", METRIC_COUNTER,
     "Processor time that the process has used, in the kernel and outside it.", emit_process, CPU},
    {"process_resident_memory_bytes", METRIC_GAUGE, "Memory of the process that is in RAM (RSS).",
     emit_process, RESIDENT},
    {"process_virtual_memory_bytes", METRIC_GAUGE, "Address space that the process has mapped.",
     emit_process, VIRTUAL},
    {"process_open_fds", METRIC_GAUGE, "Files and sockets that the process has open.", emit_process,
     DESCRIPTORS},
    {"process_max_fds", METRIC_GAUGE, "Limit on open files and sockets (RLIMIT_NOFILE).",
     emit_process, DESCRIPTORS_MAX},
    {"process_start_time_seconds", METRIC_GAUGE, "When the process began, as Unix time.",
     emit_process, STARTED},
};

struct metric_group process_metrics_group(void)
{
    return (struct metric_group){process_families, ARRAY_SIZE(process_families), NULL};
}

/* --- metrics of the configuration --- */

enum fact { UPDATES, ERRORS, LOADED, STALE };

static uint64_t value_of(const struct config_facts *f, enum fact which)
{
    switch (which) {
    case UPDATES:
        return f->updates;
    case ERRORS:
        return f->errors;
    case LOADED:
        return f->is_loaded;
    case STALE:
        return f->is_stale;
    }
    return 0;
}

static void emit_config(struct exposition *x, unsigned which, const void *owner)
{
    const struct config_metrics *m = owner;
    struct config_facts facts = {0};

    m->read(m->arg, &facts);
    exposition_uint(x, value_of(&facts, (enum fact)which));
}

static const struct metric_family config_families[] = {
    {"metallb_k8s_client_updates_total", METRIC_COUNTER,
     "Changes of objects that came from the API server.", emit_config, UPDATES},
    {"metallb_k8s_client_update_errors_total", METRIC_COUNTER,
     "Unreadable objects, rejected configurations, and failed writes of a Service's status.",
     emit_config, ERRORS},
    {"metallb_k8s_client_config_loaded_bool", METRIC_GAUGE,
     "0 until the process has a valid configuration, then 1.", emit_config, LOADED},
    {"metallb_k8s_client_config_stale_bool", METRIC_GAUGE,
     "1 while the cluster's configuration is rejected and an earlier one stays in effect, else 0.",
     emit_config, STALE},
};

struct metric_group config_metrics_group(const struct config_metrics *owner)
{
    return (struct metric_group){config_families, ARRAY_SIZE(config_families), owner};
}

/* --- metrics of the watches --- */

enum watch_fact { AGE, EVENTS, LISTS, WATCHES, UNDECODABLE };

static struct kube_watch_stats watch_stats(const struct cluster *c, size_t i)
{
    return kube_watch_stats(c->watch, i, mono_now());
}

static size_t watch_count(const struct cluster *c)
{
    return c->watch != NULL ? kube_watch_count(c->watch) : 0;
}

static void emit_watch(struct exposition *x, enum watch_fact which,
                       const struct kube_watch_stats *s)
{
    const char *resource = kube_plural(s->kind);

    switch (which) {
    case AGE:
        if (s->last_event_age_ns >= 0)
            exposition_seconds(x, s->last_event_age_ns, {"resource", resource});
        return;
    case EVENTS:
        exposition_uint(x, s->events, {"resource", resource});
        return;
    case LISTS:
        exposition_uint(x, s->lists, {"resource", resource});
        return;
    case WATCHES:
        exposition_uint(x, s->watches, {"resource", resource});
        return;
    case UNDECODABLE:
        exposition_uint(x, s->undecodable, {"resource", resource});
        return;
    }
}

static void emit_watches(struct exposition *x, unsigned which, const void *owner)
{
    const struct cluster *c = owner;

    for (size_t i = 0; i < watch_count(c); i++) {
        struct kube_watch_stats s = watch_stats(c, i);

        emit_watch(x, (enum watch_fact)which, &s);
    }
}

/* --- metrics of the connection to the API server --- */

enum client_fact { CONNECTED, CONNECTS, CALLS, PING_TIMEOUTS };

static uint64_t client_value(const struct kube_client_stats *s, enum client_fact which)
{
    switch (which) {
    case CONNECTED:
        return s->connected;
    case CONNECTS:
        return s->connects;
    case CALLS:
        return s->calls;
    case PING_TIMEOUTS:
        return s->ping_timeouts;
    }
    return 0;
}

static void emit_client(struct exposition *x, unsigned which, const void *owner)
{
    const struct cluster *c = owner;
    struct kube_client_stats s = kube_client_stats(c->client);

    exposition_uint(x, client_value(&s, (enum client_fact)which));
}

static const struct metric_family cluster_families[] = {
    {"steellb_kube_watch_last_event_age_seconds", METRIC_GAUGE,
     "Time since the last event or bookmark of a watch.", emit_watches, AGE},
    {"steellb_kube_watch_events_total", METRIC_COUNTER, "Events of a watch.", emit_watches, EVENTS},
    {"steellb_kube_lists_total", METRIC_COUNTER, "Complete lists that were read.", emit_watches,
     LISTS},
    {"steellb_kube_watches_total", METRIC_COUNTER, "Watches that were started.", emit_watches,
     WATCHES},
    {"steellb_kube_undecodable_total", METRIC_COUNTER,
     "Objects that could not be decoded; their last good version stays in use.", emit_watches,
     UNDECODABLE},
    {"steellb_kube_connected", METRIC_GAUGE, "1 while there is a connection to the API server.",
     emit_client, CONNECTED},
    {"steellb_kube_connects_total", METRIC_COUNTER,
     "Connections to the API server that were started.", emit_client, CONNECTS},
    {"steellb_kube_calls_total", METRIC_COUNTER, "Requests to the API server.", emit_client, CALLS},
    {"steellb_kube_ping_timeouts_total", METRIC_COUNTER,
     "Connections to the API server that were closed because a PING was not answered.", emit_client,
     PING_TIMEOUTS},
};

struct metric_group cluster_metrics_group(const struct cluster *owner)
{
    return (struct metric_group){cluster_families, ARRAY_SIZE(cluster_families), owner};
}

/* --- sums --- */

static bool is_update(enum object_kind kind)
{
    switch (kind) {
    case OBJ_SERVICE_L2_STATUS:
    case OBJ_SERVICE_BGP_STATUS:
    case OBJ_CONFIGURATION_STATE:
        return false;
    case OBJ_SERVICE:
    case OBJ_ENDPOINT_SLICE:
    case OBJ_NODE:
    case OBJ_NAMESPACE:
    case OBJ_IP_ADDRESS_POOL:
    case OBJ_L2_ADVERTISEMENT:
    case OBJ_BGP_ADVERTISEMENT:
    case OBJ_BGP_PEER:
    case OBJ_BFD_PROFILE:
    case OBJ_COMMUNITY:
    case OBJ_SECRET:
    case OBJ_CONFIG_MAP:
    case OBJ_GATEWAY:
    case OBJ_FRR_CONFIGURATION:
    case OBJ_POD:
        return true;
    }
    return true;
}

uint64_t cluster_updates(const struct cluster *c)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < watch_count(c); i++) {
        struct kube_watch_stats s = watch_stats(c, i);

        sum += is_update(s.kind) ? s.events : 0;
    }
    return sum;
}

uint64_t cluster_undecodable(const struct cluster *c)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < watch_count(c); i++)
        sum += watch_stats(c, i).undecodable;
    return sum;
}

/* --- metrics of the build --- */

static void emit_build(struct exposition *x, unsigned, const void *)
{
    exposition_uint(x, 1, {"version", build_version()});
}

static const struct metric_family build[] = {
    {"steellb_build_info", METRIC_GAUGE, "1, with the version of the program.", emit_build, 0},
};

struct metric_group build_metrics_group(void)
{
    return (struct metric_group){build, ARRAY_SIZE(build), NULL};
}

/* --- the server --- */

#define METRICS_PATH "/metrics"

enum {
    BODY_MAX = 4096, /* bodies are ignored */
    BODIES_MAX = 256 << 10,
    CONNECTIONS_MAX = 20, /* anybody can make OpenSSL allocate 200 KiB for a handshake */
    SCRAPES_MAX = 4,      /* responses in progress */
    PIECE_LEN = 16384,    /* a piece ends with the family that exceeds this size */
    REASON_LEN_MAX = 512  /* includes a user name */
};

struct metrics_server {
    struct metric_group *sources; /* owned */
    size_t source_count;
    struct tls_identity *tls; /* NULL: none */
    struct token_gate *gate;  /* NULL: no authentication */
    struct http_server *http;
    unsigned scrapes;
    struct log_limit limit;
    bool is_ending;
};

/* A request, until its response or its connection ends. */
struct scrape {
    struct metrics_server *server;
    struct evhttp_request *request;
    struct token_question *question; /* NULL: not asked yet, or answered */
    bool is_responding;              /* counted in server->scrapes */
    size_t source, family;           /* the next family to write */
};

/* --- end of a scrape --- */

static void drop(struct scrape *s)
{
    if (s->question != NULL)
        token_question_cancel(s->question);
    if (s->is_responding)
        s->server->scrapes--;
    free(s);
}

static void end_scrape(struct scrape *s)
{
    evhttp_connection_set_closecb(evhttp_request_get_connection(s->request), NULL, NULL);
    drop(s);
}

/* When the client closes the connection, we must free the request, which we have not answered yet.
 * When the server is freed, evhttp frees it. */
static void on_closed(struct evhttp_connection *, void *arg)
{
    struct scrape *s = arg;

    if (!s->server->is_ending)
        evhttp_request_free(s->request);
    drop(s);
}

static void refuse(struct scrape *s, int code, const char *text)
{
    struct evhttp_request *request = s->request;

    end_scrape(s);
    http_refuse(request, code, text);
}

/* --- the response --- */

static void free_chars(const void *chars, size_t, void *)
{
    free((void *)(uintptr_t)chars);
}

/* Writes complete families up to PIECE_LEN bytes or to the last one. */
static struct text next_piece(struct scrape *s)
{
    struct text piece = {0};

    while (s->source < s->server->source_count && piece.len < PIECE_LEN) {
        const struct metric_group *from = &s->server->sources[s->source];

        if (s->family < from->count)
            exposition_family(&piece, &from->families[s->family++], from->owner);
        if (s->family >= from->count) {
            s->family = 0;
            s->source++;
        }
    }
    return piece;
}

static void send_next(struct evhttp_connection *, void *arg)
{
    struct scrape *s = arg;
    struct evhttp_request *request = s->request;
    struct text piece = next_piece(s);
    size_t len = piece.len;
    struct evbuffer *out;

    if (len == 0) {
        text_done(&piece);
        end_scrape(s);
        evhttp_send_reply_end(request);
        return;
    }
    out = evbuffer_new();
    if (out == NULL || evbuffer_add_reference(out, text_take(&piece), len, free_chars, NULL) < 0)
        abort(); /* no memory, as in base/mem.c */
    evhttp_send_reply_chunk_with_cb(request, out, send_next, s);
    evbuffer_free(out);
}

#define LOG_INTERVAL_NS (60 * NS_PER_SEC)

static void respond(struct scrape *s)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(s->request);

    if (s->server->scrapes >= SCRAPES_MAX) {
        if (log_limit_pass(&s->server->limit, mono_now().ns, LOG_INTERVAL_NS))
            log_warn("too many scrapes at once, refusing one", F_U("limit", SCRAPES_MAX),
                     F_U("unlogged", s->server->limit.suppressed));
        refuse(s, HTTP_SERVUNAVAIL, "too many scrapes at once");
        return;
    }
    s->server->scrapes++;
    s->is_responding = true;
    (void)evhttp_add_header(headers, "Content-Type",
                            EXPOSITION_CONTENT_TYPE); /* fails only without memory */
    evhttp_send_reply_start(s->request, HTTP_OK, "OK");
    send_next(NULL, s);
}

/* --- authentication --- */

static void on_verdict(void *arg, enum token_verdict verdict, const char *user)
{
    struct scrape *s = arg;
    char text[REASON_LEN_MAX];

    s->question = NULL;
    switch (verdict) {
    case TOKEN_ALLOWED:
        respond(s);
        return;
    case TOKEN_INVALID:
        refuse(s, 401, "Unauthorized");
        return;
    case TOKEN_DENIED:
        (void)snprintf(text, sizeof(text), "Authorization denied for user %s", user); /* or cut */
        refuse(s, 403, text);
        return;
    case TOKEN_REVIEW_FAILED:
        refuse(s, HTTP_INTERNAL, "Authentication failed");
        return;
    case TOKEN_ACCESS_REVIEW_FAILED:
        (void)snprintf(text, sizeof(text), "Authorization for user %s failed", user);
        refuse(s, HTTP_INTERNAL, text);
        return;
    }
}

/* RFC 6750 section 2.1. The scheme is case-insensitive, as in Kubernetes. */
static const char *bearer_token(struct evhttp_request *request)
{
    static const char scheme[] = "Bearer ";
    const char *header =
        evhttp_find_header(evhttp_request_get_input_headers(request), "Authorization");

    if (header == NULL || strncasecmp(header, scheme, strlen(scheme)) != 0)
        return NULL;
    return header + strlen(scheme) + strspn(header + strlen(scheme), " ");
}

static void begin_scrape(struct metrics_server *server, struct evhttp_request *request)
{
    struct scrape *s = xcalloc(1, sizeof(*s));
    struct token_question *question;

    *s = (struct scrape){.server = server, .request = request};
    evhttp_connection_set_closecb(evhttp_request_get_connection(request), on_closed, s);
    if (server->gate == NULL) {
        respond(s);
        return;
    }
    question = token_gate_ask(server->gate, bearer_token(request), on_verdict, s);
    if (question != NULL) /* else it was answered already, and `s` may have been freed */
        s->question = question;
}

static void on_request(void *arg, struct evhttp_request *request)
{
    struct metrics_server *s = arg;
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));

    if (!str_eq(path, METRICS_PATH))
        http_refuse(request, HTTP_NOTFOUND, "404 page not found");
    else if (evhttp_request_get_command(request) != EVHTTP_REQ_GET)
        http_refuse(request, HTTP_BADMETHOD, "Method Not Allowed");
    else if (s->gate != NULL && bearer_token(request) == NULL)
        http_refuse(request, 401, "Unauthorized");
    else
        begin_scrape(s, request);
}

/* --- the server: start and end --- */

int metrics_server_new(struct metrics_server **ret, const struct metrics_server_options *o,
                       struct err *err)
{
    CLEANUP(metrics_server_freep) struct metrics_server *s = NULL;
    struct http_server_options how = {
        .base = o->base,
        .address = o->address,
        .port = o->port,
        .what = "metrics",
        .connections_max = CONNECTIONS_MAX,
        .body_max = BODY_MAX,
        .bodies_max = BODIES_MAX,
        .request = on_request,
    };
    int r;

    if (o->port == 0) {
        *ret = NULL;
        return 0;
    }
    s = xcalloc(1, sizeof(*s));
    s->sources = xcalloc(o->source_count, sizeof(*s->sources));
    memcpy(s->sources, o->sources, o->source_count * sizeof(*s->sources));
    s->source_count = o->source_count;
    if (o->tls != NULL)
        s->tls = tls_identity_new(o->tls);
    if (o->client != NULL)
        s->gate = token_gate_new(o->base, o->client, METRICS_PATH);
    how.tls = s->tls;
    how.arg = s;
    r = http_server_new(&s->http, &how, err);
    if (r < 0)
        return r;
    *ret = TAKE(s);
    return 0;
}

struct metrics_server *metrics_server_free(struct metrics_server *s)
{
    if (s == NULL)
        return NULL;
    s->is_ending = true;
    http_server_free(s->http); /* ends all scrapes */
    token_gate_free(s->gate);
    tls_identity_free(s->tls);
    free(s->sources);
    free(s);
    return NULL;
}
