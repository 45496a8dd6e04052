/* SPDX-License-Identifier: Apache-2.0 */
#include "web/web_server.h"

#include "base/sanitizer.h"
#include "web/web_documents.h"
#include "web/web_page.h"
#include "web/web_stream.h"
#include "web/web_wire.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>
#include <netinet/in.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#define POLICY                                                                                     \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src "        \
    "'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                        \
    "require-trusted-types-for 'script'"

enum {
    TOKEN_BYTES = 16,
    TOKEN_LEN = 2 * TOKEN_BYTES,
    HEAD_MAX = 65536,
    SEE_OTHER = 303,
    FORBIDDEN = 403
};

struct token {
    char s[TOKEN_LEN + 1]; /* "": none */
};

struct web_server {
    struct web_source *source;
    struct evhttp *http;
    struct web_stream *stream;
    uint16_t port;
    struct token token, one_time;
};

/* --- responses --- */

static void add_header(struct evhttp_request *request, const char *name, const char *value)
{
    (void)evhttp_add_header(evhttp_request_get_output_headers(request), name,
                            value); /* fails only without memory */
}

static void add_headers(struct evhttp_request *request, const char *type)
{
    add_header(request, "Content-Type", type);
    add_header(request, "Content-Security-Policy", POLICY);
    add_header(request, "X-Content-Type-Options", "nosniff");
    add_header(request, "Cross-Origin-Resource-Policy", "same-origin");
    add_header(request, "Cross-Origin-Opener-Policy", "same-origin");
    add_header(request, "Referrer-Policy", "same-origin"); /* with no-referrer, Origin is "null" */
    add_header(request, "Cache-Control", "no-store");
}

static void respond(struct evhttp_request *request, int status, const char *type, const void *bytes,
                    size_t len)
{
    add_headers(request, type);
    if (evbuffer_add(evhttp_request_get_output_buffer(request), bytes, len) < 0)
        status = HTTP_INTERNAL;
    evhttp_send_reply(request, status, NULL, NULL);
}

static void respond_text(struct evhttp_request *request, int status, const char *text)
{
    respond(request, status, "text/plain; charset=utf-8", text, strlen(text));
}

static void respond_take(struct evhttp_request *request, json_t *document_take)
{
    CLEANUP(xfreep) char *text = document_take != NULL ? web_dump_take(document_take) : NULL;

    if (text != NULL)
        respond(request, HTTP_OK, "application/json", text, strlen(text));
    else
        respond_text(request, HTTP_NOTFOUND, "There is no such Service.\n");
}

static void redirect(const struct web_server *s, struct evhttp_request *request)
{
    CLEANUP(xfreep) char *path = xasprintf("/%s/", s->token.s);

    add_header(request, "Location", path);
    respond_text(request, SEE_OTHER, "");
}

/* --- requests with the token --- */

/* A cluster's plan must follow its store. The others are read again by the stream. */
static const struct web_source *source_now(const struct web_server *s)
{
    if (s->source->kind == WEB_CLUSTER)
        s->source->ops->update(s->source);
    return s->source;
}

static void serve_service(const struct web_server *s, struct evhttp_request *request)
{
    const char *query = evhttp_uri_get_query(evhttp_request_get_evhttp_uri(request)), *key = NULL;
    struct evkeyvalq fields;

    if (evhttp_parse_query_str(query != NULL ? query : "", &fields) == 0)
        key = evhttp_find_header(&fields, "key");
    respond_take(request, key != NULL ? web_service(source_now(s), key) : NULL);
    evhttp_clear_headers(&fields);
}

static void serve_what_if(const struct web_server *s, struct evhttp_request *request)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct evbuffer *body = evhttp_request_get_input_buffer(request);
    CLEANUP(sanitizer_release)
    const uint8_t *bytes = sanitizer_isolate(evbuffer_pullup(body, -1), evbuffer_get_length(body));
    struct web_upload u;
    int r = web_upload_read(&u, rd_from(bytes, bytes != NULL ? evbuffer_get_length(body) : 0), a);

    if (r < 0) {
        respond_text(request, HTTP_BADREQUEST,
                     r == -E2BIG ? "There are too many files.\n" : "The request is malformed.\n");
        return;
    }
    respond_take(request, web_what_if(source_now(s), &(struct path_list){.items = u.names,
                                                                         .contents = u.contents,
                                                                         .count = u.count}));
}

static void serve_file(struct evhttp_request *request, const char *name)
{
    for (const struct web_file *f = web_page; f->name != NULL; f++) {
        if (str_eq(f->name, *name != '\0' ? name : "index.html")) {
            respond(request, HTTP_OK, f->type, f->bytes, f->len);
            return;
        }
    }
    respond_text(request, HTTP_NOTFOUND, "There is no such file.\n");
}

static void serve(struct web_server *s, struct evhttp_request *request, const char *name)
{
    bool is_post = evhttp_request_get_command(request) == EVHTTP_REQ_POST;

    if (is_post != str_eq(name, "what-if")) {
        add_header(request, "Allow", is_post ? "GET" : "POST");
        respond_text(request, HTTP_BADMETHOD, "The method is not allowed.\n");
    } else if (is_post) {
        serve_what_if(s, request);
    } else if (str_eq(name, "service")) {
        serve_service(s, request);
    } else if (str_eq(name, "events")) {
        add_headers(request, "text/event-stream");
        web_stream_add(s->stream, request);
    } else {
        serve_file(request, name);
    }
}

/* --- who may ask --- */

static bool is_our_host(const struct web_server *s, const char *host)
{
    static const char *const names[] = {"127.0.0.1", "localhost"};

    for (size_t i = 0; host != NULL && i < ARRAY_SIZE(names); i++) {
        CLEANUP(xfreep) char *ours = xasprintf("%s:%u", names[i], s->port);

        if (strcasecmp(host, ours) == 0 || (s->port == 80 && strcasecmp(host, names[i]) == 0))
            return true;
    }
    return false;
}

static bool is_from_our_page(const struct web_server *s, struct evhttp_request *request)
{
    static const char scheme[] = "http://";
    const struct evkeyvalq *headers = evhttp_request_get_input_headers(request);
    const char *host = evhttp_find_header(headers, "Host");
    const char *origin = evhttp_find_header(headers, "Origin");

    return is_our_host(s, host) &&
           (origin == NULL || (strncmp(origin, scheme, strlen(scheme)) == 0 &&
                               strcasecmp(origin + strlen(scheme), host) == 0));
}

/* What follows "/TOKEN" in the path, or NULL. Its time does not show how much of the token is
 * right. */
static const char *after_token(const char *path, const struct token *t)
{
    if (path == NULL || t->s[0] == '\0' || strlen(path) < 1 + TOKEN_LEN ||
        CRYPTO_memcmp(path + 1, t->s, TOKEN_LEN) != 0)
        return NULL;
    return path + 1 + TOKEN_LEN;
}

static void on_request(struct evhttp_request *request, void *arg)
{
    struct web_server *s = arg;
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    const char *rest = after_token(path, &s->token);

    if (!is_from_our_page(s, request)) {
        respond_text(request, FORBIDDEN,
                     "This page is served only at the host and port that `steellb web` printed.\n");
    } else if (rest != NULL && *rest == '/') {
        serve(s, request, rest + 1);
    } else if (str_eq(rest, "")) {
        redirect(s, request);
    } else if (after_token(path, &s->one_time) != NULL) {
        s->one_time = (struct token){0};
        redirect(s, request);
    } else {
        respond_text(request, FORBIDDEN,
                     "Use the link that `steellb web` printed; each start makes a new one.\n");
    }
}

/* --- the server --- */

static struct token token_new(void)
{
    unsigned char bytes[TOKEN_BYTES];
    struct token t;

    evutil_secure_rng_get_bytes(bytes, sizeof(bytes));
    for (size_t i = 0; i < TOKEN_BYTES; i++)
        (void)snprintf(&t.s[2 * i], 3, "%02x", bytes[i]); /* it fits */
    return t;
}

char *web_server_link(const struct web_server *s)
{
    return xasprintf("http://127.0.0.1:%u/%s/", s->port, s->token.s);
}

char *web_server_one_time_link(struct web_server *s)
{
    s->one_time = token_new();
    return xasprintf("http://127.0.0.1:%u/%s", s->port, s->one_time.s);
}

/* evhttp_bind_socket would use getaddrinfo, which refuses 127.0.0.1 if the other interfaces have
 * only IPv6 addresses (AI_ADDRCONFIG). */
NODISCARD static int start_listening(struct web_server *s, struct event_base *base, uint16_t port,
                                     struct err *err)
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    struct evconnlistener *listener = evconnlistener_new_bind(
        base, NULL, NULL, LEV_OPT_REUSEABLE | LEV_OPT_CLOSE_ON_EXEC | LEV_OPT_CLOSE_ON_FREE, -1,
        (struct sockaddr *)&address, (int)len);

    if (listener == NULL || evhttp_bind_listener(s->http, listener) == NULL ||
        getsockname(evconnlistener_get_fd(listener), (struct sockaddr *)&address, &len) < 0)
        return err_set(err, -EADDRNOTAVAIL, "cannot listen on 127.0.0.1:%u: %s%s", port,
                       strerror(errno), port != 0 ? "; without --port, a free one is taken" : "");
    s->port = ntohs(address.sin_port);
    return 0;
}

int web_server_new(struct web_server **ret, struct event_base *base, struct web_source *source,
                   uint16_t port, struct err *err)
{
    CLEANUP(web_server_freep) struct web_server *s = xcalloc(1, sizeof(*s));
    int r;

    *s = (struct web_server){.source = source, .http = evhttp_new(base), .token = token_new()};
    if (s->http == NULL)
        return err_set(err, -ENOMEM, "no memory for a server");
    s->stream = web_stream_new(base, source);
    evhttp_set_allowed_methods(s->http, EVHTTP_REQ_GET | EVHTTP_REQ_POST);
    evhttp_set_max_headers_size(s->http, HEAD_MAX); /* cookies of other ports come, too */
    evhttp_set_max_body_size(s->http, WEB_BYTES_MAX);
    evhttp_set_gencb(s->http, on_request, s);
    r = start_listening(s, base, port, err);
    if (r < 0)
        return r;
    *ret = TAKE(s);
    return 0;
}

struct web_server *web_server_free(struct web_server *s)
{
    if (s == NULL)
        return NULL;
    web_stream_free(s->stream);
    if (s->http != NULL)
        evhttp_free(s->http);
    free(s);
    return NULL;
}
