/* SPDX-License-Identifier: Apache-2.0 */
#include "http/health.h"

#include "base/mem.h"
#include "base/text.h"
#include "http/http_server.h"

#include <event2/buffer.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

enum { BODY_MAX = 4096, BODIES_MAX = 128 << 10 };

struct health {
    struct http_server *http;
    struct health_check required; /* zero: none */
};

/* --- responses --- */

static void respond(struct evhttp_request *request, int code, const char *body)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    struct evbuffer *buffer = evbuffer_new();

    (void)evhttp_add_header(headers, "Content-Type", "text/plain; charset=utf-8");
    (void)evhttp_add_header(headers, "X-Content-Type-Options", "nosniff");
    (void)evbuffer_add(buffer, body, strlen(body)); /* these fail only without memory */
    evhttp_send_reply(request, code, NULL, buffer);
    evbuffer_free(buffer);
}

/* True for "verbose" with or without a value. libevent's parser rejects names without one. */
static bool is_verbose(const char *query)
{
    static const char name[] = "verbose";

    for (; query != NULL; query = strchr(query, '&')) {
        query += *query == '&';
        if (strncmp(query, name, strlen(name)) == 0 && strchr("=&", query[strlen(name)]) != NULL)
            return true; /* strchr also finds the terminating NUL */
    }
    return false;
}

/* In the format of controller-runtime, which omits the reasons. */
static void add_check(struct text *list, const char *name, const char *fault)
{
    if (fault == NULL)
        text_printf(list, "[+]%s ok\n", name);
    else
        text_printf(list, "[-]%s failed: %s\n", name, fault);
}

static const char *fault_of(const struct health_check *check)
{
    return check->fault != NULL ? check->fault(check->arg) : NULL;
}

/* The result of all checks of /healthz or /readyz: one that is named like the path and never fails,
 * and the required one. */
static void respond_all(struct evhttp_request *request, const char *name,
                        const struct health_check *required)
{
    const char *query = evhttp_uri_get_query(evhttp_request_get_evhttp_uri(request));
    const char *fault = fault_of(required);
    CLEANUP(text_done) struct text list = {0};

    if (fault == NULL && !is_verbose(query)) {
        respond(request, HTTP_OK, "ok");
        return;
    }
    add_check(&list, name, NULL);
    if (required->name != NULL)
        add_check(&list, required->name, fault);
    text_printf(&list, "healthz check %s\n", fault == NULL ? "passed" : "failed");
    respond(request, fault == NULL ? HTTP_OK : HTTP_INTERNAL, text_str(&list));
}

static void respond_one(struct evhttp_request *request, const struct health_check *check)
{
    const char *fault = fault_of(check);
    CLEANUP(text_done) struct text line = {0};

    if (fault == NULL) {
        respond(request, HTTP_OK, "ok");
        return;
    }
    text_printf(&line, "internal server error: %s\n", fault);
    respond(request, HTTP_INTERNAL, text_str(&line));
}

/* Handles "/readyz" and "/readyz/", and below it each check by its name. */
static void on_request(void *arg, struct evhttp_request *request)
{
    const struct health *h = arg;
    const struct health_check none = {0};
    const struct {
        const char *name;
        const struct health_check *required;
    } kinds[] = {{"healthz", &none}, {"readyz", &h->required}};
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));

    for (size_t i = 0; path != NULL && i < ARRAY_SIZE(kinds); i++) {
        const char *name = kinds[i].name, *rest;

        if (path[0] != '/' || strncmp(path + 1, name, strlen(name)) != 0)
            continue;
        rest = path + 1 + strlen(name);
        if (str_eq(rest, "") || str_eq(rest, "/"))
            respond_all(request, name, kinds[i].required);
        else if (rest[0] == '/' && str_eq(rest + 1, name))
            respond_one(request, &none);
        else if (rest[0] == '/' && str_eq(rest + 1, kinds[i].required->name))
            respond_one(request, kinds[i].required);
        else
            continue;
        return;
    }
    respond(request, HTTP_NOTFOUND, "404 page not found\n");
}

void health_require(struct health *h, const struct health_check *check)
{
    if (h != NULL)
        h->required = *check;
}

int health_new(struct health **ret, struct event_base *base, const char *address, uint16_t port,
               struct err *err)
{
    CLEANUP(health_freep) struct health *h = NULL;
    int r;

    if (port == 0) {
        *ret = NULL;
        return 0;
    }
    h = xcalloc(1, sizeof(*h));
    r = http_server_new(&h->http,
                        &(struct http_server_options){
                            .base = base,
                            .address = address,
                            .port = port,
                            .what = "probes",
                            .body_max = BODY_MAX,
                            .bodies_max = BODIES_MAX,
                            .request = on_request,
                            .arg = h,
                        },
                        err);
    if (r < 0)
        return r;
    *ret = TAKE(h);
    return 0;
}

struct health *health_free(struct health *h)
{
    if (h == NULL)
        return NULL;
    http_server_free(h->http);
    free(h);
    return NULL;
}
