/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_server.h"

#include "base/map.h"
#include "base/mem.h"

#include <event2/event_struct.h>
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

#define END_OF_LIST                                                                                \
    "{\"type\":\"BOOKMARK\",\"object\":{\"metadata\":{\"resourceVersion\":\"1\",\"annotations\":{" \
    "\"k8s.io/initial-events-end\":\"true\"}}}}\n"

struct kube_client {
    struct event turn; /* in every turn of the loop, since its descriptor is always readable */
    int fd;
};

/* A list or a watch. */
struct kube_call {
    struct kube_call *next;
    char *collection;
    bool is_watch, wants_objects; /* a watch that begins with all objects */
    const struct kube_handlers *handlers;
    void *arg;
    bool has_begun;
    uint64_t since; /* the last change included in its initial objects */
};

struct change {
    uint64_t number;
    char *path;
    const char *type;
    json_t *object;
};

struct kube_fetch {
    struct kube_fetch *next;
    char *method, *path, *body;
    kube_reply_fn done;
    void *arg;
    bool is_held; /* not in the list, but in fake_server.requests */
};

struct fake_server fake_server;

static struct {
    json_t *objects; /* by path */
    json_int_t version;
    uint64_t last_change;
    struct change *news; /* changes not yet sent to watches, with `is_slow` */
    size_t news_count, news_cap;
    struct kube_call *calls;
    struct kube_fetch *fetches; /* not processed yet */
    json_t *told;               /* the texts of Events by their names */
    json_t *missed; /* by collection: [type, object] of each change since its watch was cancelled */
} server;

/* --- objects and watches --- */

/* The collection of an object: in its namespace, or with `all` in all of them. */
static char *collection_of(const char *path, bool all)
{
    char *copy = xstrndup(path, (size_t)(strrchr(path, '/') - path));
    char *namespaces = strstr(copy, "/namespaces/"), *rest;

    if (!all || namespaces == NULL)
        return copy;
    rest = strchr(namespaces + strlen("/namespaces/"), '/');
    memmove(namespaces, rest, strlen(rest) + 1);
    return copy;
}

static bool is_in(const char *collection, const char *path)
{
    CLEANUP(xfreep) char *here = collection_of(path, false);
    CLEANUP(xfreep) char *everywhere = collection_of(path, true);

    return strcmp(collection, here) == 0 || strcmp(collection, everywhere) == 0;
}

static bool is_shown(const struct kube_call *c, const char *path)
{
    return is_in(c->collection, path);
}

static void say(const struct kube_call *c, const char *type, const json_t *object)
{
    CLEANUP(xfreep) char *json = json_dumps(object, JSON_COMPACT);
    CLEANUP(xfreep) char *line = xasprintf("{\"type\":\"%s\",\"object\":%s}\n", type, json);

    c->handlers->data(c->arg, line, strlen(line));
}

/* A handler may cancel its call, and start others. */
static void tell_all(const struct change *change)
{
    const char *collection;
    json_t *missed;

    json_object_foreach(server.missed, collection, missed)
    {
        if (is_in(collection, change->path))
            json_array_append_new(missed, json_pack("[s, O]", change->type, change->object));
    }
    for (struct kube_call *c = server.calls, *next; c != NULL; c = next) {
        next = c->next;
        if (c->has_begun && c->since < change->number && is_shown(c, change->path))
            say(c, change->type, change->object);
    }
    fake_server.busy++;
}

static void change_done(struct change *change)
{
    free(change->path);
    json_decref(change->object);
}

bool server_tell(void)
{
    struct change change;

    if (server.news_count == 0)
        return false;
    change = server.news[0];
    memmove(server.news, server.news + 1, --server.news_count * sizeof(*server.news));
    tell_all(&change);
    change_done(&change);
    return true;
}

void server_lose_last(void)
{
    change_done(&server.news[--server.news_count]);
}

static void note_change(const char *path, const char *type, json_t *object)
{
    struct change change = {.number = ++server.last_change, .type = type};

    change.path = xstrdup(path);
    change.object = json_incref(object);
    if (!fake_server.is_slow) {
        tell_all(&change);
        change_done(&change);
        return;
    }
    server.news =
        array_grow(server.news, &server.news_cap, server.news_count + 1, sizeof(*server.news));
    server.news[server.news_count++] = change;
}

json_t *server_object(const char *path)
{
    return json_object_get(server.objects, path);
}

void server_put(const char *path, const char *json)
{
    json_t *object = json_loads(json, 0, NULL), *metadata = json_object_get(object, "metadata");
    bool is_new = json_object_get(server.objects, path) == NULL;

    if (metadata == NULL)
        fail_msg("no object: %s", json);
    if (json_object_get(metadata, "resourceVersion") == NULL) {
        CLEANUP(xfreep) char *version = xasprintf("%lld", (long long)++server.version);

        json_object_set_new(metadata, "resourceVersion", json_string(version));
    }
    if (server.objects == NULL)
        server.objects = json_object();
    json_object_set_new(server.objects, path, object);
    note_change(path, is_new ? "ADDED" : "MODIFIED", object);
}

void server_delete(const char *path)
{
    json_t *object = json_incref(json_object_get(server.objects, path));

    if (object == NULL)
        return;
    json_object_del(server.objects, path);
    note_change(path, "DELETED", object);
    json_decref(object);
}

static struct kube_call *call_free(struct kube_call *c)
{
    struct kube_call **at = &server.calls;

    while (*at != c)
        at = &(*at)->next;
    *at = c->next;
    free(c->collection);
    free(c);
    return NULL;
}

void server_expire(void)
{
    static const char expired[] = "{\"type\":\"ERROR\",\"object\":{\"kind\":\"Status\","
                                  "\"code\":410,\"reason\":\"Expired\"}}\n";

    while (server.news_count > 0)
        server_lose_last();
    for (struct kube_call *c = server.calls, *next; c != NULL; c = next) {
        next = c->next;
        if (c->has_begun)
            c->handlers->data(c->arg, expired, strlen(expired));
    }
}

static void list(struct kube_call *c)
{
    const struct kube_end end = {.text = ""};
    json_t *items = json_array(), *all, *object;
    CLEANUP(xfreep) char *json = NULL;
    const char *path;

    json_object_foreach(server.objects, path, object)
    {
        if (is_shown(c, path))
            json_array_append(items, object);
    }
    all = json_pack("{s:o, s:{s:s}}", "items", items, "metadata", "resourceVersion", "1");
    json = json_dumps(all, JSON_COMPACT);
    json_decref(all);
    c->handlers->data(c->arg, json, strlen(json));
    c->handlers->end(c->arg, &end);
    call_free(c);
}

static void refuse(struct kube_call *c, unsigned code, const char *reason)
{
    CLEANUP(xfreep)
    char *status = xasprintf(
        "{\"kind\":\"Status\",\"code\":%u,\"reason\":\"%s\",\"message\":\"no\"}", code, reason);
    const struct kube_response answer = {.status = code, .retry_after_ns = -1, .warning = ""};
    const struct kube_end end = {.text = ""};

    c->handlers->head(c->arg, &answer);
    c->handlers->data(c->arg, status, strlen(status));
    c->handlers->end(c->arg, &end);
    call_free(c);
}

/* A client cancels a watch that has been silent for minutes, and resumes it after a pause. */
static void catch_up(const struct kube_call *c)
{
    json_t *missed = json_incref(json_object_get(server.missed, c->collection));

    json_object_del(server.missed, c->collection);
    for (size_t i = 0; c->is_watch && !c->wants_objects && i < json_array_size(missed); i++) {
        const json_t *change = json_array_get(missed, i);

        say(c, json_string_value(json_array_get(change, 0)), json_array_get(change, 1));
    }
    json_decref(missed);
}

static void begin(struct kube_call *c)
{
    const struct kube_response answer = {.status = 200, .retry_after_ns = -1, .warning = ""};
    const char *path;
    json_t *object;

    c->has_begun = true;
    c->since = server.last_change;
    fake_server.busy++;
    if (str_eq(c->collection, fake_server.forbidden)) {
        refuse(c, 403, "Forbidden");
        return;
    }
    if (c->wants_objects && fake_server.has_no_watch_lists) {
        refuse(c, 422, "Invalid");
        return;
    }
    c->handlers->head(c->arg, &answer);
    catch_up(c);
    if (!c->is_watch) {
        list(c);
        return;
    }
    if (!c->wants_objects)
        return;
    json_object_foreach(server.objects, path, object)
    {
        if (is_shown(c, path))
            say(c, "ADDED", object);
    }
    c->handlers->data(c->arg, END_OF_LIST, strlen(END_OF_LIST));
}

struct kube_call *kube_call_start(struct kube_client *c, const struct kube_request *request,
                                  const struct kube_handlers *handlers, void *arg)
{
    struct kube_call *call = xcalloc(1, sizeof(*call));

    (void)c;
    text_printf(&fake_server.calls, "%s\n", request->path);
    call->is_watch = strstr(request->path, "watch=1") != NULL;
    call->wants_objects = strstr(request->path, "sendInitialEvents") != NULL;
    call->collection = xstrndup(request->path, strcspn(request->path, "?"));
    call->handlers = handlers;
    call->arg = arg;
    call->next = server.calls;
    server.calls = call;
    return call;
}

void kube_call_cancel(struct kube_call *call)
{
    if (server.missed == NULL)
        server.missed = json_object();
    if (call->has_begun)
        json_object_set_new(server.missed, call->collection, json_array());
    call_free(call);
}

/* --- requests --- */

static void reply(kube_reply_fn done, void *arg, int code, unsigned status, const char *body)
{
    const struct kube_reply r = {
        .code = code,
        .status = status,
        .text = code != 0 || status >= 300 ? "no" : "",
        .reason = "",
        .bytes = body,
        .len = strlen(body),
        .retry_after_ns = -1,
    };

    fake_server.busy++;
    done(arg, &r);
}

static const char *text_at(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

/* A repeated Event is a PATCH of the first one. */
static void note_event(const struct kube_fetch *f)
{
    json_t *event = json_loads(f->body, 0, NULL);
    const json_t *about = json_object_get(event, "involvedObject");
    const char *name = strrchr(f->path, '/') + 1;

    if (server.told == NULL)
        server.told = json_object();
    if (about != NULL) {
        CLEANUP(xfreep)
        char *text = xasprintf("%s %s %s: %s", text_at(about, "name"), text_at(event, "type"),
                               text_at(event, "reason"), text_at(event, "message"));

        name = text_at(json_object_get(event, "metadata"), "name");
        json_object_set_new(server.told, name, json_string(text));
    }
    text_printf(&fake_server.events, "%s\n", text_at(server.told, name));
    json_decref(event);
}

static void answer_as_usual(const struct kube_fetch *f)
{
    CLEANUP(xfreep) char *pods = NULL;

    if (strstr(f->path, "/events") != NULL)
        note_event(f);
    if (strcmp(f->method, "POST") == 0) {
        reply(f->done, f->arg, 0, 201, f->body);
    } else if (strcmp(f->method, "GET") != 0) {
        reply(f->done, f->arg, 0, 200, "{}");
    } else if (strstr(f->path, "/pods?") != NULL) {
        pods = xasprintf("{\"items\":[%s]}", fake_server.pods != NULL ? fake_server.pods : "");
        reply(f->done, f->arg, 0, 200, pods);
    } else {
        reply(f->done, f->arg, 0, 200, "{\"metadata\":{\"uid\":\"1\",\"resourceVersion\":\"1\"}}");
    }
}

static void take(struct kube_fetch *f)
{
    struct kube_fetch **at = &server.fetches;

    while (*at != f)
        at = &(*at)->next;
    *at = f->next;
}

static void fetch_free(struct kube_fetch *f)
{
    free(f->method);
    free(f->path);
    free(f->body);
    free(f);
}

static void hold(struct kube_fetch *f)
{
    fake_server.requests = array_grow(fake_server.requests, &fake_server.cap, fake_server.count + 1,
                                      sizeof(*fake_server.requests));
    fake_server.requests[fake_server.count++] = (struct server_request){
        .line = xasprintf("%s %s %s", f->method, f->path, f->body), .fetch = f};
    f->is_held = true;
    fake_server.busy++;
}

void server_answer(size_t request, int code, unsigned status, const char *body)
{
    struct kube_fetch *f;

    assert_true(request < fake_server.count);
    f = TAKE(fake_server.requests[request].fetch);
    assert_non_null(f);
    reply(f->done, f->arg, code, status, body);
    fetch_free(f);
}

static bool contains(const char *path, const char *part)
{
    return part != NULL && strstr(path, part) != NULL;
}

static void serve(struct kube_fetch *f)
{
    take(f);
    if (contains(f->path, fake_server.holds) && !contains(f->path, fake_server.passes)) {
        hold(f);
        return;
    }
    answer_as_usual(f);
    fetch_free(f);
}

struct kube_fetch *kube_fetch_start(struct kube_client *c, const struct kube_request *request,
                                    kube_reply_fn done, void *arg)
{
    struct kube_fetch *f = xcalloc(1, sizeof(*f)), **at = &server.fetches;

    (void)c;
    f->method = xstrdup(request->method);
    f->path = xstrdup(request->path);
    f->body = xstrndup(request->body != NULL ? request->body : "", request->body_len);
    f->done = done;
    f->arg = arg;
    while (*at != NULL)
        at = &(*at)->next;
    *at = f;
    return f;
}

void kube_fetch_cancel(struct kube_fetch *f)
{
    if (!f->is_held)
        take(f);
    for (size_t i = 0; f->is_held && i < fake_server.count; i++) {
        if (fake_server.requests[i].fetch == f)
            fake_server.requests[i].fetch = NULL;
    }
    fetch_free(f);
}

/* --- the client --- */

static void on_turn(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    (void)arg;
    if (fake_server.each_turn != NULL)
        fake_server.each_turn();
    for (struct kube_call *c = server.calls, *next; c != NULL; c = next) {
        next = c->next;
        if (!c->has_begun &&
            (fake_server.late == NULL || strstr(c->collection, fake_server.late) == NULL))
            begin(c);
    }
    while (server.fetches != NULL)
        serve(server.fetches);
}

int kube_client_new(struct kube_client **ret, const struct kube_client_options *options,
                    struct err *err)
{
    struct kube_client *c = xcalloc(1, sizeof(*c));

    (void)err;
    c->fd = eventfd(1, EFD_CLOEXEC);
    assert_true(c->fd >= 0);
    (void)event_assign(&c->turn, options->base, c->fd, EV_READ | EV_PERSIST, on_turn, c);
    /* Lowest priority, so that it does not starve other events. */
    event_priority_set(&c->turn, event_base_get_npriorities(options->base) - 1);
    (void)event_add(&c->turn, NULL);
    *ret = c;
    return 0;
}

struct kube_client *kube_client_free(struct kube_client *c)
{
    if (c == NULL)
        return NULL;
    while (server.calls != NULL)
        call_free(server.calls);
    while (server.fetches != NULL)
        kube_fetch_cancel(server.fetches);
    event_del(&c->turn);
    close(c->fd);
    free(c);
    return NULL;
}

void kube_client_throttle(struct kube_client *c, size_t clients)
{
    (void)c;
    (void)clients;
}

struct kube_client_stats kube_client_stats(const struct kube_client *c)
{
    (void)c;
    return (struct kube_client_stats){.connected = true};
}

void server_reset(void)
{
    json_decref(server.objects);
    json_decref(server.told);
    json_decref(server.missed);
    while (server.news_count > 0)
        server_lose_last();
    free(server.news);
    memset(&server, 0, sizeof(server)); /* calls are left only by a test that failed */
    for (size_t i = 0; i < fake_server.count; i++)
        free(fake_server.requests[i].line);
    free(fake_server.requests);
    text_done(&fake_server.events);
    text_done(&fake_server.calls);
    fake_server = (struct fake_server){0};
}
