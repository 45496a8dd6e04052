/* SPDX-License-Identifier: Apache-2.0 */
/* The connection of a command, lists, then single objects. */
#include "kube/kube_read.h"

#include "base/mem.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"
#include "kube/kube_client_int.h"
#include "kube/kube_scan.h"

#include <errno.h>
#include <stdlib.h>

/* --- the connection of a command --- */

int kube_access_open(struct kube_access *ret, struct event_base *base, const char *kubeconfig,
                     const char *context, struct err *err)
{
    struct kube_environment env = kube_environment_of_command(kubeconfig);
    struct kube_client_options options = {.base = base, .user_agent = "steellb"};
    struct kube_access a = {0};
    int r;

    env.context = context;
    r = kube_config_load(&a.config, &env, err);
    if (r < 0)
        return r;
    options.config = a.config;
    r = kube_client_new(&a.client, &options, err);
    if (r < 0) {
        kube_config_free(a.config);
        return r;
    }
    *ret = a;
    return 0;
}

void kube_access_close(struct kube_access *a)
{
    kube_client_free(a->client); /* before the configuration, which it borrows */
    kube_config_free(a->config);
    *a = (struct kube_access){0};
}

/* --- lists --- */

enum { STATUS_BODY_MAX = 64 << 10 };

struct kube_list {
    enum object_kind kind;
    const struct kube_list_handlers *handlers;
    void *arg;
    struct kube_client *client;
    char *path;             /* owned */
    struct kube_call *call; /* NULL once it has ended */
    struct timer again;     /* the pause that the server has requested */
    unsigned tries;
    int64_t retry_after_ns;
    struct kube_scan *scan;
    unsigned status;   /* 0 before the head */
    struct text error; /* body of a non-2xx response */
};

static bool is_success(const struct kube_list *l)
{
    return l->status / 100 == 2;
}

static void finish(struct kube_list *l, int code, const char *text)
{
    const struct kube_list_end end = {.code = code, .status = l->status, .text = text};

    l->call = NULL;
    l->handlers->end(l->arg, &end);
}

static void list_on_head(void *arg, const struct kube_response *response)
{
    struct kube_list *l = arg;

    l->status = response->status;
    l->retry_after_ns = response->retry_after_ns;
}

static void take_item(struct kube_list *l, const char *bytes, size_t len)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    struct kube_item item;
    struct object *o = NULL;

    if (kube_item_read(&item, a, bytes, len, &err) < 0)
        l->handlers->undecodable(l->arg, "", "", err_text(&err));
    else if (kube_item_decode(&o, a, &item, l->kind, &err) < 0)
        l->handlers->undecodable(l->arg, item.namespace, item.name, err_text(&err));
    else
        l->handlers->object(l->arg, o);
}

static void list_on_data(void *arg, const char *bytes, size_t len)
{
    struct kube_list *l = arg;
    CLEANUP(err_done) struct err err = {0};
    const char *item;
    size_t item_len;
    int r;

    if (!is_success(l)) {
        if (l->error.len + len <= STATUS_BODY_MAX)
            text_add_n(&l->error, bytes, len);
        return;
    }
    kube_scan_feed(l->scan, bytes, len);
    while ((r = kube_scan_next(l->scan, &item, &item_len, &err)) > 0)
        take_item(l, item, item_len);
    if (r < 0) {
        kube_call_cancel(l->call);
        finish(l, r, err_text(&err));
    }
}

static void wait_for_retry(struct kube_list *l)
{
    l->call = NULL;
    text_done(&l->error);
    timer_in(&l->again, l->retry_after_ns);
}

static void list_on_end(void *arg, const struct kube_end *end)
{
    struct kube_list *l = arg;
    CLEANUP(err_done) struct err err = {0};
    struct kube_refusal refusal;
    int r;

    if (end->code != 0) {
        finish(l, end->code, end->text);
    } else if (is_success(l)) {
        r = kube_scan_finish(l->scan, &err);
        finish(l, r, r < 0 ? err_text(&err) : "");
    } else if (kube_is_to_wait(l->status, l->retry_after_ns, l->tries)) {
        wait_for_retry(l);
    } else {
        refusal = kube_refusal_read(l->status, text_str(&l->error), l->error.len);
        finish(l, -EACCES, refusal.text);
        kube_refusal_done(&refusal);
    }
}

static const struct kube_handlers call_handlers = {list_on_head, list_on_data, list_on_end};

static void ask(struct kube_list *l)
{
    const struct kube_request request = {.method = "GET", .path = l->path};

    l->tries++;
    l->status = 0;
    l->retry_after_ns = -1;
    l->call = kube_call_start(l->client, &request, &call_handlers, l);
}

static void on_again(void *arg)
{
    ask(arg);
}

struct kube_list *kube_list_new(struct kube_client *client, enum object_kind kind,
                                const char *namespace, const char *name,
                                const struct kube_list_handlers *handlers, void *arg)
{
    struct kube_list *l = xcalloc(1, sizeof(*l));

    l->client = client;
    l->path = kube_path(kind, namespace, NULL, NULL);
    if (name != NULL) {
        CLEANUP(xfreep) char *selector = xasprintf("metadata.name=%s", name);
        struct text path = {0};

        text_add(&path, l->path);
        kube_path_add(&path, "fieldSelector", selector);
        free(l->path);
        l->path = text_take(&path);
    }
    l->kind = kind;
    l->handlers = handlers;
    l->arg = arg;
    l->scan = kube_scan_new(KUBE_SCAN_LIST, KUBE_OBJECT_MAX);
    timer_init(&l->again, client->options.base, LOOP_PRIORITY_USUAL, on_again, l);
    ask(l);
    return l;
}

struct kube_list *kube_list_free(struct kube_list *l)
{
    if (l == NULL)
        return NULL;
    if (l->call != NULL)
        kube_call_cancel(l->call);
    timer_stop(&l->again);
    kube_scan_free(l->scan);
    text_done(&l->error);
    free(l->path);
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

static void watch_on_data(void *arg, const char *bytes, size_t len)
{
    struct kube_object_watch *l = arg;

    (void)bytes;
    (void)len;
    kube_call_cancel(TAKE(l->watching));
    kube_object_watch_schedule(l, SETTLE_NS);
}

static void watch_on_end(void *arg, const struct kube_end *end)
{
    struct kube_object_watch *l = arg;

    (void)end;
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
