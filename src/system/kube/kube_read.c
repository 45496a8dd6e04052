/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_read.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"
#include "kube/kube_scan.h"

#include <errno.h>
#include <stdlib.h>

/* --- the connection of a command --- */

NODISCARD static int access_open(struct kube_access *ret, struct kube_client_options options,
                                 const char *kubeconfig, const char *context, struct err *err)
{
    struct kube_environment env = kube_environment_of_command(kubeconfig);
    struct kube_access a = {0};
    int r;

    env.context = context;
    r = kube_config_load(&a.config, &env, err);
    if (r < 0)
        return r;
    options.config = a.config;
    options.user_agent = "steellb";
    r = kube_client_new(&a.client, &options, err);
    if (r < 0) {
        kube_config_free(a.config);
        return r;
    }
    *ret = a;
    return 0;
}

int kube_access_open(struct kube_access *ret, struct event_base *base, const char *kubeconfig,
                     const char *context, struct err *err)
{
    return access_open(ret, (struct kube_client_options){.base = base}, kubeconfig, context, err);
}

int kube_access_open_alert(struct kube_access *ret, struct event_base *base, const char *kubeconfig,
                           const char *context, struct err *err)
{
    const struct kube_client_options options = {
        .base = base, .ping_interval_ns = 2 * NS_PER_SEC, .ping_timeout_ns = 4 * NS_PER_SEC};

    return access_open(ret, options, kubeconfig, context, err);
}

void kube_access_close(struct kube_access *a)
{
    kube_client_free(a->client); /* before the configuration, which it borrows */
    kube_config_free(a->config);
    *a = (struct kube_access){0};
}

/* --- lists --- */

#define PAGE "500"

struct kube_list {
    struct kube_client *client;
    enum object_kind kind;
    struct text path; /* of the first page */
    const char *accept;
    struct kube_list_handlers handlers;
    struct store *store; /* of kube_list_into, whose only handler is `end` */
    void *arg;
    struct kube_fetch *fetch; /* NULL once the list has ended */
    struct kube_scan *scan;   /* of the current page */
};

NODISCARD static int take_item(struct kube_list *l, const char *bytes, size_t len, struct err *err)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct kube_item item = {.namespace = "", .name = ""};
    struct object *o = NULL;
    int r = kube_item_read(&item, a, bytes, len, err);

    if (r < 0 && l->store != NULL)
        return r;
    if (r == 0)
        r = kube_item_decode(&o, a, &item, l->kind, err);
    if (l->store == NULL && r == 0)
        l->handlers.object(l->arg, o);
    else if (l->store == NULL)
        l->handlers.undecodable(l->arg, item.namespace, item.name, err_text(err));
    else if (r == 0)
        store_put_take(l->store, o);
    else
        log_warn("cannot decode object", F_S("kind", object_kind_name(l->kind)),
                 F_S("name", item.name), F_S("error", err_text(err)));
    return 0;
}

static int list_on_body(void *arg, const char *bytes, size_t len, struct err *err)
{
    struct kube_list *l = arg;
    int r;

    kube_scan_feed(l->scan, bytes, len);
    while ((r = kube_scan_next(l->scan, &bytes, &len, err)) > 0) {
        r = take_item(l, bytes, len, err);
        if (r < 0)
            break;
    }
    return r;
}

static void ask(struct kube_list *l, const char *continue_token);

/* Returns 1 if it has asked for another page. */
NODISCARD static int finish_page(struct kube_list *l, struct err *err)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct kube_list_meta meta;
    size_t len;
    const char *rest = kube_scan_rest(l->scan, &len);
    int r = kube_scan_finish(l->scan, err);

    if (r < 0 || l->store == NULL)
        return r;
    r = kube_list_meta_read(&meta, a, rest, len, err);
    if (r < 0 || *meta.continue_token == '\0')
        return r;
    ask(l, meta.continue_token);
    return 1;
}

static void list_on_reply(void *arg, const struct kube_reply *reply)
{
    CLEANUP(err_done) struct err err = {0};
    struct kube_list *l = arg;
    struct kube_list_end end = {.code = reply->code, .status = reply->status, .text = reply->text};

    l->fetch = NULL;
    if (end.code == 0 && end.status / 100 != 2) {
        end.code = -EACCES;
    } else if (end.code == 0) {
        end.code = finish_page(l, &err);
        end.text = end.code < 0 ? err_text(&err) : "";
    }
    if (end.code <= 0)
        l->handlers.end(l->arg, &end);
}

static void ask(struct kube_list *l, const char *continue_token)
{
    CLEANUP(text_done) struct text path = {0};
    struct kube_request request = {.method = "GET", .accept = l->accept};

    text_add(&path, text_str(&l->path));
    if (*continue_token != '\0')
        kube_path_add(&path, "continue", continue_token);
    request.path = text_str(&path);
    kube_scan_free(l->scan);
    l->scan = kube_scan_new(KUBE_SCAN_LIST, SIZE_MAX);
    l->fetch = kube_fetch_start(l->client, &request, list_on_reply, l);
    kube_fetch_stream(l->fetch, list_on_body);
}

static struct kube_list *list_new(struct kube_client *client, enum object_kind kind,
                                  const char *namespace, void *arg)
{
    CLEANUP(xfreep) char *path = kube_path(kind, namespace, NULL, NULL);
    struct kube_list *l = xmalloc(sizeof(*l));

    *l = (struct kube_list){.client = client, .kind = kind, .arg = arg};
    text_add(&l->path, path);
    return l;
}

struct kube_list *kube_list_new(struct kube_client *client, enum object_kind kind,
                                const char *namespace, const char *name,
                                const struct kube_list_handlers *handlers, void *arg)
{
    struct kube_list *l = list_new(client, kind, namespace, arg);
    CLEANUP(xfreep) char *selector = name != NULL ? xasprintf("metadata.name=%s", name) : NULL;

    l->handlers = *handlers;
    if (selector != NULL)
        kube_path_add(&l->path, "fieldSelector", selector);
    ask(l, "");
    return l;
}

struct kube_list *kube_list_into(const struct kube_list_options *o, kube_list_end_fn end, void *arg)
{
    struct kube_list *l = list_new(o->client, o->kind, o->namespace, arg);

    l->handlers.end = end;
    l->store = o->store;
    l->accept = o->only_metadata ? KUBE_ACCEPT_METADATA_LIST : NULL;
    kube_path_add(&l->path, "limit", PAGE);
    ask(l, "");
    return l;
}

struct kube_list *kube_list_free(struct kube_list *l)
{
    if (l == NULL)
        return NULL;
    if (l->fetch != NULL)
        kube_fetch_cancel(l->fetch);
    kube_scan_free(l->scan);
    text_done(&l->path);
    free(l);
    return NULL;
}

/* --- one object --- */

#define FIRST_PAUSE_NS NS_PER_SEC
#define LONGEST_PAUSE_NS (60 * NS_PER_SEC)
#define SETTLE_NS (100 * NS_PER_MS) /* changes often come in groups */
#define WATCH_S "3600"
#define WATCH_STALL_NS (3660 * NS_PER_SEC) /* longer than the server's timeout */

struct kube_object_watch {
    struct kube_object_watch_options options;
    char *collection;
    char *selector;
    struct kube_fetch *reading; /* either this or `watching` */
    struct kube_call *watching;
    struct timer timer; /* time of the next read */
    int64_t pause_ns;   /* after the next failure */
};

void kube_object_watch_schedule(struct kube_object_watch *l, int64_t ns)
{
    timer_in(&l->timer, ns);
}

static void stop(struct kube_object_watch *l)
{
    if (l->reading != NULL)
        kube_fetch_cancel(TAKE(l->reading));
    if (l->watching != NULL)
        kube_call_cancel(TAKE(l->watching));
}

/* --- one object: the watch --- */

/* Without permission to watch, the object is read every minute. */
static void watch_on_head(void *arg, const struct kube_response *response)
{
    struct kube_object_watch *l = arg;

    if (response->status == 200)
        return;
    kube_call_cancel(TAKE(l->watching));
    kube_object_watch_schedule(l, LONGEST_PAUSE_NS);
}

static void watch_on_data(void *arg, const char *, size_t)
{
    struct kube_object_watch *l = arg;

    kube_call_cancel(TAKE(l->watching));
    kube_object_watch_schedule(l, SETTLE_NS);
}

static void watch_on_end(void *arg, const struct kube_end *)
{
    struct kube_object_watch *l = arg;

    l->watching = NULL;
    kube_object_watch_schedule(l, FIRST_PAUSE_NS);
}

static void watch(struct kube_object_watch *l, const char *version)
{
    static const struct kube_handlers handlers = {watch_on_head, watch_on_data, watch_on_end};
    CLEANUP(text_done) struct text path = {0};
    struct kube_request request = {.method = "GET", .stall_ns = WATCH_STALL_NS};

    text_add(&path, l->collection);
    kube_path_add(&path, "fieldSelector", l->selector);
    kube_path_add(&path, "watch", "true");
    kube_path_add(&path, "resourceVersion", version);
    kube_path_add(&path, "timeoutSeconds", WATCH_S);
    request.path = text_str(&path);
    l->watching = kube_call_start(l->options.client, &request, &handlers, l);
}

/* --- one object: reading --- */

static void fail(struct kube_object_watch *l, const char *text)
{
    kube_object_watch_schedule(l, l->pause_ns);
    l->pause_ns = l->pause_ns * 2 < LONGEST_PAUSE_NS ? l->pause_ns * 2 : LONGEST_PAUSE_NS;
    l->options.failed(l->options.arg, text);
}

/* Reads a list of at most one object: only a list has the resource version from which to watch for
 * an object that does not exist. */
static void on_read(void *arg, const struct kube_reply *reply)
{
    struct kube_object_watch *l = arg;
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(kube_body_done) struct kube_body list = {0};
    const char *version;

    l->reading = NULL;
    if (reply->code < 0 || reply->status != 200) {
        fail(l, reply->text);
        return;
    }
    if (kube_body_read(&list, reply->bytes, reply->len, &err) < 0) {
        fail(l, err_text(&err));
        return;
    }
    version = json_string_value(
        json_object_get(json_object_get(list.value, "metadata"), "resourceVersion"));
    if (version == NULL) {
        fail(l, "the response is not a list");
        return;
    }
    l->pause_ns = FIRST_PAUSE_NS;
    watch(l, version);
    l->options.seen(l->options.arg, json_array_get(json_object_get(list.value, "items"), 0));
}

static void on_timer(void *arg)
{
    struct kube_object_watch *l = arg;
    CLEANUP(text_done) struct text path = {0};

    stop(l);
    text_add(&path, l->collection);
    kube_path_add(&path, "fieldSelector", l->selector);
    l->reading = kube_fetch_start(l->options.client,
                                  &(struct kube_request){.method = "GET", .path = text_str(&path)},
                                  on_read, l);
}

/* --- one object: start and end --- */

struct kube_object_watch *kube_object_watch_new(const struct kube_object_watch_options *options)
{
    struct kube_object_watch *l = xcalloc(1, sizeof(*l));

    l->options = *options;
    l->collection = xstrdup(options->collection);
    l->selector = xasprintf("metadata.name=%s", options->name);
    l->pause_ns = FIRST_PAUSE_NS;
    timer_init(&l->timer, options->base, LOOP_PRIORITY_USUAL, on_timer, l);
    kube_object_watch_schedule(l, 0);
    return l;
}

struct kube_object_watch *kube_object_watch_free(struct kube_object_watch *l)
{
    if (l == NULL)
        return NULL;
    stop(l);
    timer_stop(&l->timer);
    free(l->collection);
    free(l->selector);
    free(l);
    return NULL;
}
