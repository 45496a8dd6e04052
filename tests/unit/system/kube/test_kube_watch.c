/* SPDX-License-Identifier: Apache-2.0 */
/* The watch with a simulated client, which has one call at a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <event2/event.h>
#include <stdlib.h>
#include <string.h>

#include "../net/fake_clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "kube/kube_watch.h"

struct kube_client {
    struct kube_call *call; /* the call in progress */
    char *path, *accept;
    struct kube_fetch *fetch; /* NULL: none */
};

struct kube_call {
    struct kube_client *client;
    const struct kube_handlers *handlers;
    void *arg;
};

struct kube_call *kube_call_start(struct kube_client *c, const struct kube_request *request,
                                  const struct kube_handlers *handlers, void *arg)
{
    assert_null(c->call);
    free(c->path);
    free(c->accept);
    c->path = xstrdup(request->path);
    c->accept = xstrdup(request->accept != NULL ? request->accept : "");
    c->call = xcalloc(1, sizeof(*c->call));
    *c->call = (struct kube_call){c, handlers, arg};
    return c->call;
}

void kube_call_cancel(struct kube_call *call)
{
    call->client->call = NULL;
    free(call);
}

struct kube_fetch {
    struct kube_client *client;
    char *path;
    kube_reply_fn done;
    void *arg;
};

struct kube_fetch *kube_fetch_start(struct kube_client *c, const struct kube_request *request,
                                    kube_reply_fn done, void *arg)
{
    assert_null(c->fetch);
    c->fetch = xcalloc(1, sizeof(*c->fetch));
    *c->fetch = (struct kube_fetch){c, xstrdup(request->path), done, arg};
    return c->fetch;
}

void kube_fetch_cancel(struct kube_fetch *f)
{
    f->client->fetch = NULL;
    free(f->path);
    free(f);
}

struct world {
    struct kube_client client;
    struct event_base *base;
    struct store *store;
    struct kube_watch *watch;
    struct text told;
    bool is_unstored; /* the selection does not use the store */
    bool keeps;       /* the caller keeps data of the objects */
    unsigned completed;
};

static void on_changed(void *arg, const struct kube_change *change)
{
    struct world *w = arg;
    const struct object *o = change->after != NULL ? change->after : change->before;

    text_printf(&w->told, "%s%s %s", w->told.len > 0 ? ", " : "",
                change->after == NULL    ? "gone"
                : change->before == NULL ? "new"
                                         : "change",
                o->meta.name);
    assert_true((change->after == NULL) == (change->json == NULL));
    if (change->json != NULL)
        text_printf(&w->told, " %.*s", (int)change->json_len, change->json);
    assert_ptr_equal(store_find(w->store, change->kind, o->meta.namespace, o->meta.name),
                     w->is_unstored ? NULL : change->after);
}

/* The caller keeps data of "a" and "b". */
static void each_cached(void *arg, enum object_kind kind, kube_name_fn fn, void *fn_arg)
{
    struct world *w = arg;

    assert_true(w->is_unstored);
    assert_int_equal(kind, OBJ_POD);
    if (!w->keeps)
        return;
    fn(fn_arg, "n", "a");
    fn(fn_arg, "n", "b");
    fn(fn_arg, "elsewhere", "b"); /* not of this selection */
}

static bool is_selected(void *arg, const struct kube_change *change)
{
    (void)arg;
    return str_eq((change->after != NULL ? change->after : change->before)->meta.name, "a");
}

static void on_synced(void *arg)
{
    struct world *w = arg;

    text_printf(&w->told, "%ssynced", w->told.len > 0 ? ", " : "");
}

static void on_completed(void *arg, enum object_kind kind)
{
    struct world *w = arg;

    assert_true(kube_watch_has_all(w->watch, kind));
    w->completed++;
}

static void world_start(struct world *w, const struct kube_selection *selection, bool needs_latest)
{
    struct kube_watch_options options = {
        .client = &w->client,
        .selections = selection,
        .selection_count = 1,
        .needs_latest = needs_latest,
        .changed = on_changed,
        .synced = on_synced,
        .completed = on_completed,
        .each_cached = each_cached,
        .is_selected = is_selected,
        .arg = w,
    };

    *w = (struct world){.base = event_base_new(), .store = store_new()};
    w->is_unstored = selection->is_unstored;
    options.base = w->base;
    options.store = w->store;
    w->watch = kube_watch_new(&options);
}

static void world_init(struct world *w, const struct kube_selection *selection)
{
    world_start(w, selection, false);
}

static void world_done(struct world *w)
{
    kube_watch_free(w->watch);
    assert_null(w->client.call);
    assert_null(w->client.fetch);
    store_free(w->store);
    event_base_free(w->base);
    text_done(&w->told);
    free(w->client.path);
    free(w->client.accept);
}

static void assert_told(struct world *w, const char *want)
{
    assert_string_equal(text_str(&w->told), want);
    text_done(&w->told);
}

static void say_head(struct world *w, unsigned status)
{
    struct kube_response answer = {.status = status, .retry_after_ns = -1, .warning = ""};

    w->client.call->handlers->head(w->client.call->arg, &answer);
}

/* Sends the body in two pieces. */
static void say(struct world *w, const char *body)
{
    size_t len = strlen(body), half = len / 2;
    struct kube_call *call = w->client.call;

    call->handlers->data(call->arg, body, half);
    if (w->client.call == call)
        call->handlers->data(call->arg, body + half, len - half);
}

static void say_end(struct world *w, int code)
{
    struct kube_call *call = w->client.call;
    struct kube_end end = {code, code != 0 ? "broken" : ""};

    w->client.call = NULL;
    call->handlers->end(call->arg, &end);
    free(call);
}

static const struct kube_selection namespaces = {.kind = OBJ_NAMESPACE, .only_metadata = true};
static const struct kube_selection pods = {.kind = OBJ_POD, .namespace = "n"};

#define POD(name_, version_)                                                                       \
    "{\"metadata\":{\"name\":\"" name_ "\",\"namespace\":\"n\",\"resourceVersion\":\"" version_    \
    "\"}}"
#define EVENT(type_, object_) "{\"type\":\"" type_ "\",\"object\":" object_ "}\n"
#define END                                                                                        \
    EVENT("BOOKMARK", "{\"metadata\":{\"resourceVersion\":\"9\",\"annotations\":{\"k8s.io/"        \
                      "initial-events-end\":\"true\"}}}")
#define NO_WATCH_LIST "{\"kind\":\"Status\",\"message\":\"no WatchList\",\"code\":422}"

/* The answer to a request for one object. */
static void reply(struct world *w, const char *path, unsigned status, const char *body)
{
    const struct kube_reply reply = {
        .status = status, .text = "", .reason = "", .bytes = body, .len = strlen(body)};
    struct kube_fetch *f = w->client.fetch;

    assert_non_null(f);
    assert_string_equal(f->path, path);
    w->client.fetch = NULL;
    f->done(f->arg, &reply);
    free(f->path);
    free(f);
}

static void let_time_pass(struct world *w)
{
    fake_clock.ns += 10 * NS_PER_MS;
    event_base_loop(w->base, EVLOOP_NONBLOCK);
}

static void wait_for_call(struct world *w)
{
    while (w->client.call == NULL)
        let_time_pass(w);
}

static void test_watch_list(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &pods);
    assert_int_equal(strncmp(w.client.path, "/api/v1/namespaces/n/pods?watch=1&", 34), 0);
    assert_string_equal(w.client.accept, "");
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("a", "1")) EVENT("ADDED", POD("b", "2")));
    assert_told(&w, "new a " POD("a", "1") ", new b " POD("b", "2"));
    assert_false(kube_watch_is_synced(w.watch));
    say(&w, END);
    assert_told(&w, "synced");
    assert_true(kube_watch_is_synced(w.watch));
    say(&w, EVENT("MODIFIED", POD("a", "1")));
    assert_told(&w, ""); /* the store has this version */
    say(&w, EVENT("MODIFIED", POD("a", "10")) EVENT("DELETED", POD("b", "11")));
    assert_told(&w, "change a " POD("a", "10") ", gone b");
    say(&w, EVENT("DELETED", POD("b", "11")));
    assert_told(&w, "");
    world_done(&w);
}

/* An incomplete list removes nothing; a complete one removes the objects that it lacks. */
static void test_replace(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &pods);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("a", "1")) EVENT("ADDED", POD("b", "2")) END);
    assert_told(&w, "new a " POD("a", "1") ", new b " POD("b", "2") ", synced");
    say(&w, EVENT("ERROR", "{\"code\":410,\"reason\":\"Expired\",\"message\":\"old\"}"));
    assert_null(w.client.call);
    wait_for_call(&w);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("c", "3")));
    say_end(&w, -ECONNRESET);
    assert_told(&w, "new c " POD("c", "3"));
    wait_for_call(&w);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("b", "2")) END);
    assert_told(&w, "gone a, gone c");
    world_done(&w);
}

/* The same for an unstored kind. */
static void test_unstored(void **state)
{
    (void)state;
    static const struct kube_selection passing = {
        .kind = OBJ_POD, .namespace = "n", .is_unstored = true};
    struct world w;

    world_init(&w, &passing);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("a", "1")) EVENT("ADDED", POD("b", "2")) END);
    assert_told(&w, "new a " POD("a", "1") ", new b " POD("b", "2") ", synced");
    w.keeps = true;
    say(&w, EVENT("MODIFIED", POD("b", "3")) EVENT("DELETED", POD("c", "4")));
    assert_told(&w, "new b " POD("b", "3") ", gone c");
    say(&w, EVENT("ERROR", "{\"code\":410,\"reason\":\"Expired\",\"message\":\"old\"}"));
    wait_for_call(&w);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("b", "3")) END);
    assert_told(&w, "new b " POD("b", "3") ", gone a");
    world_done(&w);
}

static void test_list(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &pods);
    say_head(&w, 422);
    say(&w, NO_WATCH_LIST);
    say_end(&w, 0);
    assert_string_equal(w.client.path, "/api/v1/namespaces/n/pods?resourceVersion=0");
    say_head(&w, 200);
    say(&w, "{\"items\":[" POD("a", "1") "," POD("b", "2") "],\"metadata\":{\"resourceVersion\":"
                                                           "\"7\"}}");
    assert_told(&w, "new a " POD("a", "1") ", new b " POD("b", "2"));
    say_end(&w, 0);
    assert_told(&w, "synced");
    assert_non_null(strstr(w.client.path, "&resourceVersion=7&"));
    world_done(&w);
}

/* Version 0 would allow a cache of any age. */
static void test_latest_list(void **state)
{
    (void)state;
    struct world w;

    world_start(&w, &pods, true);
    assert_null(strstr(w.client.path, "resourceVersion="));
    say_head(&w, 422);
    say(&w, NO_WATCH_LIST);
    say_end(&w, 0);
    assert_string_equal(w.client.path, "/api/v1/namespaces/n/pods");
    world_done(&w);
}

/* A truncated list is incomplete, even if the connection ended without an error. */
static void test_cut_list(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &pods);
    say_head(&w, 422);
    say(&w, NO_WATCH_LIST);
    say_end(&w, 0);
    say_head(&w, 200);
    say(&w, "{\"metadata\":{\"resourceVersion\":\"7\"},\"items\":[" POD("a", "1"));
    say_end(&w, 0);
    assert_told(&w, "new a " POD("a", "1"));
    assert_null(w.client.call);
    assert_false(kube_watch_is_synced(w.watch));
    world_done(&w);
}

/* The last good version stays in the store, also after a complete list. */
static void test_undecodable(void **state)
{
    (void)state;
    static const char odd[] =
        "{\"metadata\":{\"name\":\"a\",\"namespace\":\"n\",\"resourceVersion\":\"5\"},\"spec\":7}";
    struct world w;

    world_init(&w, &pods);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("a", "1")) END);
    text_done(&w.told);
    say_end(&w, -ECONNRESET);
    wait_for_call(&w);
    say_head(&w, 200);
    say(&w, EVENT("ERROR", "{\"code\":410,\"reason\":\"Expired\",\"message\":\"old\"}"));
    wait_for_call(&w);
    say_head(&w, 200);
    {
        CLEANUP(xfreep) char *line = xasprintf("{\"type\":\"ADDED\",\"object\":%s}\n" END, odd);

        say(&w, line);
    }
    assert_told(&w, "");
    assert_int_equal(kube_watch_stats(w.watch, 0, mono_now()).undecodable, 1);
    assert_non_null(store_find(w.store, OBJ_POD, "n", "a"));
    world_done(&w);
}

static void test_garbage(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &pods);
    say_head(&w, 200);
    say(&w, "<html>");
    assert_null(w.client.call);
    wait_for_call(&w);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", "{\"a\":tru}") EVENT("ADDED", POD("a", "1")));
    assert_null(w.client.call);
    assert_told(&w, "");
    world_done(&w);
}

static void test_metadata(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &namespaces);
    assert_string_equal(w.client.accept,
                        "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1");
    say_head(&w, 200);
    say(&w, EVENT("ADDED", "{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"meta.k8s.io/v1\","
                           "\"metadata\":{\"name\":\"x\",\"labels\":{\"a\":\"b\"}}}") END);
    assert_int_equal(store_find(w.store, OBJ_NAMESPACE, "", "x")->meta.labels.count, 1);
    world_done(&w);
}

/* A refused type does not delay `synced`, and is read once it is available. */
static void test_refused(void **state)
{
    (void)state;
    static const enum kube_need needs[] = {KUBE_NEEDED, KUBE_NEEDED_IF_ANY, KUBE_NEEDED_BY_NONE};

    for (size_t i = 0; i < ARRAY_SIZE(needs); i++) {
        struct kube_selection selection = pods;
        struct world w;

        selection.need = needs[i];
        world_init(&w, &selection);
        say_head(&w, 404);
        say(&w, "404 page not found");
        say_end(&w, 0);
        assert_told(&w, needs[i] == KUBE_NEEDED ? "" : "synced");
        assert_false(kube_watch_has_all(w.watch, OBJ_POD));
        assert_int_equal(w.completed, 0);
        wait_for_call(&w);
        say_head(&w, 200);
        say(&w, EVENT("ADDED", POD("a", "1")) END);
        assert_told(&w, needs[i] == KUBE_NEEDED ? "new a " POD("a", "1") ", synced"
                                                : "new a " POD("a", "1"));
        assert_true(kube_watch_has_all(w.watch, OBJ_POD));
        assert_int_equal(w.completed, 1);
        world_done(&w);
    }
}

/* --- Nodes as metadata --- */

#define NODE(name_, version_, more_)                                                               \
    "{\"metadata\":{\"name\":\"" name_ "\",\"resourceVersion\":\"" version_ "\"}" more_ "}"
#define NODE_LIST(items_) "{\"metadata\":{\"resourceVersion\":\"5\"},\"items\":[" items_ "]}"
#define OFFLINE                                                                                    \
    ",\"status\":{\"conditions\":[{\"type\":\"NetworkUnavailable\",\"status\":\"True\"}]}"

static const struct kube_selection nodes = {
    .kind = OBJ_NODE, .only_metadata = true, .as_protobuf = true, .whole = "ours"};

static bool is_offline(const struct world *w, const char *name)
{
    return store_find(w->store, OBJ_NODE, "", name)->node.network_unavailable;
}

static void test_one_object_is_read_in_full(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &nodes);
    assert_non_null(strstr(w.client.accept, "protobuf;as=PartialObjectMetadataList;"));
    say_head(&w, 200);
    say(&w, NODE_LIST(NODE("ours", "1", "") "," NODE("other", "2", "")));
    assert_told(&w, "new other " NODE("other", "2", ""));
    say_end(&w, 0);
    assert_non_null(strstr(w.client.accept, "protobuf;as=PartialObjectMetadata;"));
    assert_told(&w, ""); /* not synced */
    reply(&w, "/api/v1/nodes/ours", 503, "");
    assert_told(&w, "");
    while (w.client.fetch == NULL)
        let_time_pass(&w); /* again, after a second */
    reply(&w, "/api/v1/nodes/ours", 200, NODE("ours", "1", OFFLINE));
    assert_told(&w, "new ours " NODE("ours", "1", OFFLINE) ", synced");
    assert_true(is_offline(&w, "ours"));

    say_head(&w, 200);
    say(&w, EVENT("MODIFIED", NODE("ours", "6", "")) EVENT("MODIFIED", NODE("ours", "7", "")));
    reply(&w, "/api/v1/nodes/ours", 200, NODE("ours", "6", ""));
    assert_told(&w, "change ours " NODE("ours", "6", ""));
    while (w.client.fetch == NULL)
        let_time_pass(&w); /* it has changed since it was requested */
    reply(&w, "/api/v1/nodes/ours", 404, "{}");
    say(&w, EVENT("DELETED", NODE("ours", "8", "")));
    assert_told(&w, "gone ours");
    world_done(&w);
}

/* An RBAC role may permit only list and watch. */
static void test_all_are_read_in_full_when_get_is_refused(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &nodes);
    say_head(&w, 200);
    say(&w, NODE_LIST(NODE("ours", "1", "")));
    say_end(&w, 0);
    for (int i = 0; i < 3; i++) {
        while (w.client.fetch == NULL)
            let_time_pass(&w);
        assert_non_null(strstr(w.client.accept, "PartialObjectMetadata"));
        reply(&w, "/api/v1/nodes/ours", 403, "{}");
    }
    assert_null(w.client.fetch);
    assert_null(strstr(w.client.accept, "PartialObjectMetadata"));
    say_head(&w, 200);
    say(&w, NODE_LIST(NODE("ours", "1", OFFLINE)));
    say_end(&w, 0);
    assert_told(&w, "new ours " NODE("ours", "1", OFFLINE) ", synced");
    assert_true(is_offline(&w, "ours"));
    world_done(&w);
}

static void test_all_are_read_in_full_when_they_are_wanted(void **state)
{
    (void)state;
    struct world w;

    world_init(&w, &nodes);
    say_head(&w, 200);
    say(&w, NODE_LIST(NODE("ours", "1", "") "," NODE("other", "2", "")));
    text_done(&w.told);
    kube_watch_want_all(w.watch, OBJ_NODE); /* ends both requests */
    assert_null(w.client.fetch);
    assert_null(strstr(w.client.accept, "PartialObjectMetadata"));
    say_head(&w, 200);
    say(&w, NODE_LIST(NODE("ours", "1", "") "," NODE("other", "2", OFFLINE)));
    say_end(&w, 0);
    /* the same version, but now the full object */
    assert_told(&w, "new ours " NODE("ours", "1", "") ", change other " NODE("other", "2",
                                                                             OFFLINE) ", synced");
    assert_true(is_offline(&w, "other"));
    say_head(&w, 200);
    say(&w, EVENT("MODIFIED", NODE("other", "2", ""))); /* known */
    assert_told(&w, "");
    kube_watch_want_all(w.watch, OBJ_NODE); /* no effect */
    assert_non_null(w.client.call);
    assert_told(&w, "");
    world_done(&w);
}

/* The speaker asks for whole Nodes at each change of an L2Advertisement. */
static void test_whole_objects_are_listed_only_once(void **state)
{
    static const struct kube_selection metadata = {
        .kind = OBJ_NODE, .only_metadata = true, .as_protobuf = true};
    struct world w;

    (void)state;
    world_init(&w, &metadata);
    for (unsigned lists = 1; lists <= 2; lists++) {
        assert_false(kube_watch_has_all(w.watch, OBJ_NODE));
        say_head(&w, 200);
        say(&w, NODE_LIST(NODE("other", "2", "")));
        say_end(&w, 0);
        kube_watch_want_all(w.watch, OBJ_POD);
        assert_int_equal(kube_watch_stats(w.watch, 0, mono_now()).lists, lists);
        kube_watch_want_all(w.watch, OBJ_NODE);
        assert_int_equal(kube_watch_stats(w.watch, 0, mono_now()).lists, 2);
    }
    assert_true(kube_watch_has_all(w.watch, OBJ_NODE));
    world_done(&w);
}

static void test_lists_again_only_after_a_rollback(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        bool is_restored = i % 2 == 1, first_retry_fails = i < 2;
        struct world w;

        world_init(&w, &pods);
        say_head(&w, 200);
        say(&w, EVENT("ADDED", POD("a", "8")) END);
        assert_told(&w, "new a " POD("a", "8") ", synced");
        if (first_retry_fails)
            say_end(&w, 0);
        say_end(&w, first_retry_fails ? -ECONNREFUSED : -ECONNRESET);
        wait_for_call(&w);
        say_head(&w, 200);
        reply(&w, "/api/v1/namespaces/n/pods?limit=1", 200,
              is_restored ? POD("", "5") : POD("", "9"));
        assert_int_equal(strstr(w.client.path, "resourceVersion=") == NULL, is_restored);
        if (is_restored) {
            say_head(&w, 200);
            say(&w, EVENT("ADDED", POD("b", "2")) END);
            assert_told(&w, "new b " POD("b", "2") ", gone a");
        }
        assert_int_equal(kube_watch_position(w.watch, OBJ_POD).changed, is_restored ? 2 : 8);
        world_done(&w);
    }
}

static void test_position_ignores_objects_outside_the_selector(void **state)
{
    static const struct kube_selection only_a = {.kind = OBJ_POD,
                                                 .namespace = "n",
                                                 .field_selector = "metadata.name=a",
                                                 .is_unstored = true};
    struct world w;

    (void)state;
    world_init(&w, &only_a);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", POD("a", "1")) EVENT("ADDED", POD("b", "2")) END);
    say(&w, EVENT("DELETED", POD("b", "10")));
    assert_int_equal(kube_watch_position(w.watch, OBJ_POD).changed, 1);
    assert_int_equal(kube_watch_position(w.watch, OBJ_POD).current, 10);
    say(&w, EVENT("DELETED", POD("a", "11")));
    assert_int_equal(kube_watch_position(w.watch, OBJ_POD).changed, 11);
    world_done(&w);
}

/* Without a last good version, the IP in its status would be assigned again. */
static void test_undecodable_service(void **state)
{
    const struct kube_selection all = {.kind = OBJ_SERVICE};
    const struct object *o;
    struct world w;

    (void)state;
    world_init(&w, &all);
    say_head(&w, 200);
    say(&w, EVENT("ADDED", "{\"metadata\":{\"name\":\"a\",\"namespace\":\"n\",\"labels\":7},"
                           "\"spec\":{\"type\":\"LoadBalancer\",\"ports\":7},"
                           "\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"192.0.2.1\"}]}}}")
                END);
    o = store_find(w.store, OBJ_SERVICE, "n", "a");
    assert_non_null(o);
    assert_string_equal(o->service.type, "LoadBalancer");
    assert_true(service_status_has(&o->service, ip_v4(0xc0000201)));
    assert_int_equal(kube_watch_stats(w.watch, 0, mono_now()).undecodable, 1);
    world_done(&w);
}

static void test_large_object(void **state)
{
    CLEANUP(xfreep)
    char *large = xasprintf(
        EVENT("ADDED", "{\"metadata\":{\"name\":\"a\",\"namespace\":\"n\"},\"x\":\"%*s\"}") END,
        20 << 20, "");
    struct world w;

    (void)state;
    world_init(&w, &pods);
    say_head(&w, 200);
    say(&w, large);
    assert_true(kube_watch_is_synced(w.watch));
    assert_non_null(store_find(w.store, OBJ_POD, "n", "a"));
    world_done(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_watch_list),
        cmocka_unit_test(test_replace),
        cmocka_unit_test(test_unstored),
        cmocka_unit_test(test_lists_again_only_after_a_rollback),
        cmocka_unit_test(test_position_ignores_objects_outside_the_selector),
        cmocka_unit_test(test_list),
        cmocka_unit_test(test_latest_list),
        cmocka_unit_test(test_cut_list),
        cmocka_unit_test(test_undecodable),
        cmocka_unit_test(test_garbage),
        cmocka_unit_test(test_metadata),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_one_object_is_read_in_full),
        cmocka_unit_test(test_all_are_read_in_full_when_get_is_refused),
        cmocka_unit_test(test_all_are_read_in_full_when_they_are_wanted),
        cmocka_unit_test(test_whole_objects_are_listed_only_once),
        cmocka_unit_test(test_undecodable_service),
        cmocka_unit_test(test_large_object),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
