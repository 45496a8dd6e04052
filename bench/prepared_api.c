/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A stand-in for the API server of a cluster that is too large for one in Python: HTTP/2 over TLS,
 * with all answers prepared.
 *
 *     prepared_api PORT CERTIFICATE KEY FOLDER
 *
 * The folder has a file for each resource: RESOURCE.json with one object a line, or RESOURCE.pb
 * with the whole list as protobuf. Resources without a file are empty. Lists, watches and
 * watch-lists are served, and each Service by name. A write to the status of a Service is kept, and
 * reaches the watches of Services; all other writes are echoed. "ready" is printed
 * when the port is open, and "written" when every Service has been written. A line "RESOURCE JSON"
 * on stdin sends an ADDED event to the watches.
 */
#include <arpa/inet.h>
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <event2/listener.h>
#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"

enum { OUTPUT_ENOUGH = 256 << 10, STREAMS_MAX = 250, WINDOW = 8 << 20 };

#define FIRST_VERSION 1000000 /* above those of all objects in the folder */

/* --- what is served --- */

/* An object of a .json file, or a Service after a write. */
struct document {
    char *path; /* owned: "NAMESPACE/NAME" */
    struct text json;
    bool is_written;
};

struct resource {
    char *name;
    struct text proto;         /* the whole list; empty: there is none */
    struct text list, initial; /* the same as JSON, and as the events of a watch-list */
    struct map by_path;        /* struct document */
    size_t written;            /* number of documents with is_written */
};

struct peer;

struct server {
    struct event_base *base;
    SSL_CTX *tls;
    const char *folder;
    struct map resources;
    LIST_HEAD(, stream) watches;
    LIST_HEAD(, peer) peers;
    uint64_t version;
};

/* Bytes to send. If `owned` is NULL, they belong to a resource. */
struct piece {
    STAILQ_ENTRY(piece) link;
    const char *bytes;
    char *owned;
    size_t len;
};

struct stream {
    LIST_ENTRY(stream) link, watch_link;
    struct peer *peer;
    int32_t id;
    const struct resource *watched; /* NULL: no watch */
    struct text method, path, body;
    STAILQ_HEAD(, piece) pieces;
};

struct peer {
    LIST_ENTRY(peer) link;
    struct server *server;
    struct bufferevent *socket;
    nghttp2_session *session;
    LIST_HEAD(, stream) streams;
};

static void tell(const char *line)
{
    puts(line);
    fflush(stdout);
}

/* --- reading the folder --- */

static void read_file(struct text *ret, const char *folder, const char *name, const char *ending)
{
    CLEANUP(xfreep) char *path = xasprintf("%s/%s.%s", folder, name, ending);
    FILE *file = fopen(path, "re");
    char piece[4096];
    size_t len;

    if (file == NULL)
        return;
    while ((len = fread(piece, 1, sizeof(piece), file)) > 0)
        text_add_n(ret, piece, len);
    (void)fclose(file); /* it was only read */
}

/* The text of the first member of that name. */
static char *member(const char *json, const char *name)
{
    CLEANUP(xfreep) char *key = xasprintf("\"%s\":\"", name);
    const char *at = strstr(json, key);

    return at == NULL ? xstrdup("") : xstrndup(at + strlen(key), strcspn(at + strlen(key), "\""));
}

static struct document *keep(struct resource *r, const char *path, const char *json, size_t len)
{
    struct document *d = map_find_str(&r->by_path, path);

    if (d == NULL) {
        d = xcalloc(1, sizeof(*d));
        d->path = xstrdup(path);
        map_put_str(&r->by_path, d->path, d);
    }
    d->json.len = 0;
    text_add_n(&d->json, json, len);
    return d;
}

static void add_line(struct resource *r, const char *line, size_t len)
{
    CLEANUP(xfreep) char *json = xstrndup(line, len);
    CLEANUP(xfreep) char *namespace = member(json, "namespace");
    CLEANUP(xfreep) char *name = member(json, "name");
    CLEANUP(xfreep) char *path = xasprintf("%s/%s", namespace, name);

    text_printf(&r->list, "%s%s", r->by_path.count > 0 ? "," : "", json);
    text_printf(&r->initial, "{\"type\":\"ADDED\",\"object\":%s}\n", json);
    (void)keep(r, path, json, len);
}

static struct resource *resource_of(struct server *s, const char *name)
{
    CLEANUP(text_done) struct text lines = {0};
    struct resource *r = map_find_str(&s->resources, name);

    if (r != NULL)
        return r;
    r = xcalloc(1, sizeof(*r));
    r->name = xstrdup(name);
    map_put_str(&s->resources, r->name, r);
    read_file(&r->proto, s->folder, name, "pb");
    read_file(&lines, s->folder, name, "json");
    text_printf(&r->list,
                "{\"apiVersion\":\"v1\",\"kind\":\"List\",\"metadata\":{\"resourceVersion\":\"%d\"}"
                ",\"items\":[",
                FIRST_VERSION);
    for (const char *at = text_str(&lines), *end; (end = strchr(at, '\n')) != NULL; at = end + 1)
        add_line(r, at, (size_t)(end - at));
    text_add(&r->list, "]}");
    text_printf(&r->initial,
                "{\"type\":\"BOOKMARK\",\"object\":{\"apiVersion\":\"v1\",\"kind\":\"Bookmark\","
                "\"metadata\":{\"resourceVersion\":\"%d\",\"annotations\":{"
                "\"k8s.io/initial-events-end\":\"true\"}}}}\n",
                FIRST_VERSION);
    return r;
}

/* --- streams --- */

static void stream_add(struct stream *s, const char *bytes, size_t len, char *owned_take)
{
    struct piece *p = xcalloc(1, sizeof(*p));

    *p = (struct piece){.bytes = bytes, .owned = owned_take, .len = len};
    STAILQ_INSERT_TAIL(&s->pieces, p, link);
}

static void stream_free(struct stream *s)
{
    while (!STAILQ_EMPTY(&s->pieces)) {
        struct piece *p = STAILQ_FIRST(&s->pieces);

        STAILQ_REMOVE_HEAD(&s->pieces, link);
        free(p->owned);
        free(p);
    }
    LIST_REMOVE(s, link);
    if (s->watched != NULL)
        LIST_REMOVE(s, watch_link);
    text_done(&s->method);
    text_done(&s->path);
    text_done(&s->body);
    free(s);
}

static ssize_t on_room(nghttp2_session *session, int32_t id, uint8_t *to, size_t room,
                       uint32_t *flags, nghttp2_data_source *source, void *arg)
{
    struct stream *s = source->ptr;
    size_t done = 0;

    (void)session;
    (void)id;
    (void)arg;
    while (done < room && !STAILQ_EMPTY(&s->pieces)) {
        struct piece *p = STAILQ_FIRST(&s->pieces);
        size_t len = p->len < room - done ? p->len : room - done;

        memcpy(to + done, p->bytes, len);
        done += len;
        p->bytes += len;
        p->len -= len;
        if (p->len > 0)
            break;
        STAILQ_REMOVE_HEAD(&s->pieces, link);
        free(p->owned);
        free(p);
    }
    if (STAILQ_EMPTY(&s->pieces) && s->watched == NULL)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return done == 0 && s->watched != NULL ? NGHTTP2_ERR_DEFERRED : (ssize_t)done;
}

static nghttp2_nv header(const char *name, const char *value)
{
    union {
        const char *read;
        uint8_t *bytes;
    } n = {name}, v = {value}; /* nghttp2 copies both and writes to neither */

    return (nghttp2_nv){
        .name = n.bytes, .value = v.bytes, .namelen = strlen(name), .valuelen = strlen(value)};
}

static void answer(struct stream *s, const char *status, const char *type)
{
    const nghttp2_nv headers[] = {header(":status", status), header("content-type", type)};
    nghttp2_data_provider body = {.source.ptr = s, .read_callback = on_room};

    if (nghttp2_submit_response(s->peer->session, s->id, headers, ARRAY_SIZE(headers), &body) != 0)
        abort(); /* fails only without memory */
}

static void answer_json(struct stream *s, const char *status, const char *json, size_t len)
{
    char *copy = memcpy(xmalloc(len + 1), json, len);

    stream_add(s, copy, len, copy);
    answer(s, status, "application/json");
}

/* --- requests --- */

struct target {
    char resource[64], path[256]; /* path: "NAMESPACE/NAME", "" for a collection */
    bool is_status;
};

/* /api/v1 or /apis/GROUP/VERSION, then [namespaces/NAMESPACE/]RESOURCE[/NAME[/SUBRESOURCE]] */
static struct target target_of(const char *url)
{
    CLEANUP(xfreep) char *path = xstrndup(url, strcspn(url, "?"));
    char *words[10] = {NULL}, *rest = path;
    struct target t = {0};
    size_t n = 0, at;
    const char *namespace = "";

    while (n < ARRAY_SIZE(words) && (words[n] = strsep(&rest, "/")) != NULL)
        n++;
    at = n > 1 && str_eq(words[1], "api") ? 3 : 4;
    if (n > at + 2 && str_eq(words[at], "namespaces")) {
        namespace = words[at + 1];
        at += 2;
    }
    if (at >= n)
        return t;
    snprintf(t.resource, sizeof(t.resource), "%s", words[at]);
    if (at + 1 < n)
        snprintf(t.path, sizeof(t.path), "%s/%s", namespace, words[at + 1]);
    t.is_status = at + 2 < n && str_eq(words[at + 2], "status");
    return t;
}

static void watch(struct server *server, struct stream *s, const struct resource *r)
{
    s->watched = r;
    LIST_INSERT_HEAD(&server->watches, s, watch_link);
    if (strstr(text_str(&s->path), "sendInitialEvents=true") != NULL)
        stream_add(s, r->initial.chars, r->initial.len, NULL);
    answer(s, "200", "application/json");
}

static void get(struct server *server, struct stream *s, const struct target *t)
{
    static const char missing[] = "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"code\":404}";
    const struct resource *r = resource_of(server, t->resource);
    const struct document *d = map_find_str(&r->by_path, t->path);

    if (d != NULL) {
        answer_json(s, "200", d->json.chars, d->json.len);
    } else if (*t->path != '\0') {
        answer_json(s, "404", missing, sizeof(missing) - 1);
    } else if (strstr(text_str(&s->path), "watch=1") != NULL) {
        watch(server, s, r);
    } else {
        const struct text *list = r->proto.len > 0 ? &r->proto : &r->list;

        stream_add(s, list->chars, list->len, NULL);
        answer(s, "200",
               r->proto.len > 0 ? "application/vnd.kubernetes.protobuf" : "application/json");
    }
}

static void tell_watches(struct server *server, const struct resource *r, const char *type,
                         const char *json)
{
    struct stream *s;

    LIST_FOREACH(s, &server->watches, watch_link)
    {
        char *event;

        if (s->watched != r)
            continue;
        event = xasprintf("{\"type\":\"%s\",\"object\":%s}\n", type, json);
        stream_add(s, event, strlen(event), event);
        (void)nghttp2_session_resume_data(s->peer->session, s->id); /* fails if it still sends */
    }
}

/* Stores and returns the request body, with the next resource version. */
static void put_service(struct server *server, struct stream *s, const struct target *t)
{
    static const char member_name[] = "\"resourceVersion\":\"";
    const char *json = text_str(&s->body), *at = strstr(json, member_name);
    CLEANUP(text_done) struct text new = {0};
    struct resource *r = resource_of(server, t->resource);
    struct document *d;

    if (at == NULL)
        abort(); /* the controller must send a resourceVersion */
    at += sizeof(member_name) - 1;
    text_add_n(&new, json, (size_t)(at - json));
    text_printf(&new, "%llu%s", (unsigned long long)++server->version, at + strcspn(at, "\""));
    d = keep(r, t->path, new.chars, new.len);
    r->written += !d->is_written;
    if (!d->is_written && r->written == r->by_path.count)
        tell("written");
    d->is_written = true;
    tell_watches(server, r, "MODIFIED", new.chars);
    answer_json(s, "200", new.chars, new.len);
}

static void on_request(struct stream *s)
{
    static const char allowed[] = "{\"status\":{\"authenticated\":true,\"allowed\":true,"
                                  "\"user\":{\"username\":\"reader\"}}}";
    struct server *server = s->peer->server;
    struct target t = target_of(text_str(&s->path));
    const char *method = text_str(&s->method);

    if (str_eq(method, "GET"))
        get(server, s, &t);
    else if (str_eq(method, "PUT") && str_eq(t.resource, "services") && t.is_status)
        put_service(server, s, &t);
    else if (strstr(t.resource, "reviews") != NULL) /* authorizes metrics clients */
        answer_json(s, "201", allowed, sizeof(allowed) - 1);
    else
        answer_json(s, str_eq(method, "POST") ? "201" : "200", text_str(&s->body), s->body.len);
}

/* --- callbacks of nghttp2 --- */

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    struct stream *s;

    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    s = xcalloc(1, sizeof(*s));
    s->peer = arg;
    s->id = frame->hd.stream_id;
    STAILQ_INIT(&s->pieces);
    LIST_INSERT_HEAD(&s->peer->streams, s, link);
    return nghttp2_session_set_stream_user_data(session, s->id, s);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
                     void *arg)
{
    struct stream *s = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

    (void)flags;
    (void)arg;
    if (s == NULL || name_len < 5)
        return 0;
    if (memcmp(name, ":path", 5) == 0)
        text_add_n(&s->path, (const char *)value, value_len);
    else if (name_len == 7 && memcmp(name, ":method", 7) == 0)
        text_add_n(&s->method, (const char *)value, value_len);
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *bytes,
                   size_t len, void *arg)
{
    struct stream *s = nghttp2_session_get_stream_user_data(session, id);

    (void)flags;
    (void)arg;
    if (s != NULL)
        text_add_n(&s->body, (const char *)bytes, len);
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    struct stream *s = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

    (void)arg;
    if (s != NULL && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
        (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA))
        on_request(s);
    return 0;
}

static int on_close(nghttp2_session *session, int32_t id, uint32_t error, void *arg)
{
    struct stream *s = nghttp2_session_get_stream_user_data(session, id);

    (void)error;
    (void)arg;
    if (s != NULL)
        stream_free(s);
    return 0;
}

/* --- connections --- */

static void peer_write(struct peer *p)
{
    struct evbuffer *output = bufferevent_get_output(p->socket);
    const uint8_t *bytes;
    ssize_t n;

    while (evbuffer_get_length(output) < OUTPUT_ENOUGH &&
           (n = nghttp2_session_mem_send(p->session, &bytes)) > 0)
        evbuffer_add(output, bytes, (size_t)n);
}

static void peer_end(struct peer *p)
{
    while (!LIST_EMPTY(&p->streams))
        stream_free(LIST_FIRST(&p->streams));
    LIST_REMOVE(p, link);
    nghttp2_session_del(p->session); /* without callbacks */
    bufferevent_free(p->socket);
    free(p);
}

static void on_readable(struct bufferevent *socket, void *arg)
{
    struct evbuffer *input = bufferevent_get_input(socket);
    struct peer *p = arg;
    size_t len = evbuffer_get_length(input);
    ssize_t n = nghttp2_session_mem_recv(p->session, evbuffer_pullup(input, -1), len);

    if (n < 0) {
        peer_end(p);
        return;
    }
    evbuffer_drain(input, (size_t)n);
    peer_write(p);
}

static void on_writable(struct bufferevent *socket, void *arg)
{
    (void)socket;
    peer_write(arg);
}

static void on_event(struct bufferevent *socket, short what, void *arg)
{
    (void)socket;
    if ((what & (BEV_EVENT_EOF | BEV_EVENT_ERROR)) != 0)
        peer_end(arg);
}

static nghttp2_session *session_new(struct peer *p)
{
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW},
    };
    nghttp2_session_callbacks *callbacks;
    nghttp2_session *session;

    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        abort(); /* fails only without memory */
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    if (nghttp2_session_server_new(&session, callbacks, p) != 0)
        abort(); /* fails only without memory */
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, ARRAY_SIZE(settings));
    nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, WINDOW);
    return session;
}

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *from,
                      int len, void *arg)
{
    struct server *server = arg;
    struct peer *p = xcalloc(1, sizeof(*p));

    (void)listener;
    (void)from;
    (void)len;
    p->server = server;
    LIST_INSERT_HEAD(&server->peers, p, link);
    p->socket = bufferevent_openssl_socket_new(server->base, fd, SSL_new(server->tls),
                                               BUFFEREVENT_SSL_ACCEPTING, BEV_OPT_CLOSE_ON_FREE);
    p->session = session_new(p);
    bufferevent_setwatermark(p->socket, EV_WRITE, OUTPUT_ENOUGH / 2, 0);
    bufferevent_setcb(p->socket, on_readable, on_writable, on_event, p);
    bufferevent_enable(p->socket, EV_READ | EV_WRITE);
    peer_write(p);
}

static void on_line(struct bufferevent *input, void *arg)
{
    struct server *server = arg;
    char *line;

    while ((line = evbuffer_readln(bufferevent_get_input(input), NULL, EVBUFFER_EOL_LF)) != NULL) {
        char *json = line, *name = strsep(&json, " ");
        struct peer *p;

        if (json != NULL)
            tell_watches(server, resource_of(server, name), "ADDED", json);
        LIST_FOREACH(p, &server->peers, link)
        peer_write(p);
        free(line);
    }
}

static int choose_protocol(SSL *ssl, const unsigned char **ret, unsigned char *ret_len,
                           const unsigned char *offered, unsigned len, void *arg)
{
    static const unsigned char h2[] = {2, 'h', '2'};
    unsigned char *chosen;

    (void)ssl;
    (void)arg;
    if (SSL_select_next_proto(&chosen, ret_len, h2, sizeof(h2), offered, len) !=
        OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    *ret = chosen;
    return SSL_TLSEXT_ERR_OK;
}

int main(int argc, char **argv)
{
    struct server server = {.version = FIRST_VERSION};
    struct bufferevent *commands;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    if (argc != 5) {
        fputs("usage: prepared_api PORT CERTIFICATE KEY FOLDER\n", stderr);
        return 2;
    }
    at.sin_port = htons((uint16_t)strtoul(argv[1], NULL, 10));
    server.folder = argv[4];
    server.base = event_base_new();
    server.tls = SSL_CTX_new(TLS_server_method());
    if (SSL_CTX_use_certificate_file(server.tls, argv[2], SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_use_PrivateKey_file(server.tls, argv[3], SSL_FILETYPE_PEM) != 1) {
        fputs("prepared_api: cannot read the certificate and its key\n", stderr);
        return 1;
    }
    SSL_CTX_set_alpn_select_cb(server.tls, choose_protocol, NULL);
    (void)resource_of(&server, "services");
    (void)resource_of(&server, "endpointslices");
    if (evconnlistener_new_bind(server.base, on_accept, &server,
                                LEV_OPT_CLOSE_ON_FREE | LEV_OPT_REUSEABLE, -1,
                                (struct sockaddr *)(void *)&at, sizeof(at)) == NULL) {
        perror("prepared_api: bind");
        return 1;
    }
    commands = bufferevent_socket_new(server.base, STDIN_FILENO, 0);
    bufferevent_setcb(commands, on_line, NULL, NULL, &server);
    bufferevent_enable(commands, EV_READ);
    tell("ready");
    return event_base_dispatch(server.base) < 0;
}
