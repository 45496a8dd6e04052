/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the client, which delivers bytes, with the reflectors, which decide what to request and
 * what to do with each object.
 *
 * Each selection is a subscription: a reflector and its stream, the one request in progress.
 */
#include "kube/kube_watch.h"

#include "base/log.h"
#include "base/map.h"
#include "base/mono.h"
#include "base/text.h"
#include "base/timer.h"
#include "kube/kube_api.h"
#include "kube/kube_nodes_fsm.h"
#include "kube/kube_proto.h"
#include "kube/kube_reflector.h"
#include "kube/kube_rollback.h"
#include "kube/kube_scan.h"

#include <event2/util.h>
#include <stdlib.h>
#include <string.h>

#define AS_METADATA ";as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
#define AS_METADATA_LIST ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"
#define ACCEPT_METADATA "application/json" AS_METADATA
#define ACCEPT_METADATA_PROTOBUF_WATCH KUBE_PROTO_TYPE AS_METADATA "," ACCEPT_METADATA
#define ACCEPT_METADATA_PROTOBUF_LIST KUBE_PROTO_TYPE AS_METADATA_LIST "," KUBE_ACCEPT_METADATA_LIST
#define WHOLE_AGAIN_NS NS_PER_SEC
#define WHOLE_REFUSALS_MAX 3
#define ACCEPT_PROTOBUF_WATCH KUBE_PROTO_TYPE ";stream=watch,application/json"
#define ACCEPT_PROTOBUF_LIST KUBE_PROTO_TYPE ",application/json"

enum { STATUS_BODY_MAX = 64 << 10 };

struct stream {
    struct kube_call *call; /* NULL: no request in progress */
    struct kube_scan *scan;
    uint64_t serial; /* distinguishes it from earlier ones */
    bool is_watch;
    bool is_metadata;
    unsigned status; /* 0: no response yet */
    int64_t retry_after_ns;
    struct text error_body; /* body of a non-2xx response */
};

struct subscription {
    struct kube_watch *watch;
    struct kube_selection selection;
    struct kube_reflector *reflector;
    struct timer timer;
    struct stream stream;
    struct map unseen; /* while a complete set arrives: "namespace\0name" of the stored objects
                          that were not in it yet; the values are the keys, owned */
    uint64_t lists, watches, events, undecodable;
    uint64_t changed;         /* the highest resource version of an object or a deletion */
    uint64_t arrived;         /* the resource version of the event that is being handled, or 0 */
    struct kube_fetch *whole; /* the request for selection.whole; NULL: none */
    struct timer whole_timer; /* delay before its retry */
    unsigned whole_refusals;  /* consecutive 403 responses */
    bool is_whole_old;        /* it has changed since it was requested, or was not read yet */
    unsigned last_status;
    bool is_complete;
    bool is_partly_stored; /* only metadata is stored; full objects are pending */
    struct kube_lack lack;
    struct kube_nodes_fsm nodes; /* with selection.prefers_metadata */
};

struct kube_watch {
    struct kube_watch_options options;
    struct subscription *subscriptions;
    size_t count;
    struct arena *scratch; /* for the current event or item */
    struct kube_rollback rollback;
    bool is_synced;
};

static const char *kind_name(const struct subscription *s)
{
    return object_kind_name(s->selection.kind);
}

/* --- the store --- */

static bool filters_changes(const struct subscription *s)
{
    return s->selection.is_unstored && !str_empty(s->selection.field_selector) &&
           s->watch->options.is_selected != NULL;
}

static void report_change(struct subscription *s, const struct object *old,
                          const struct object *new, const struct kube_item *item)
{
    struct kube_change change = {
        .kind = s->selection.kind,
        .before = old,
        .after = new,
        .json = item != NULL ? item->bytes : NULL,
        .json_len = item != NULL ? item->len : 0,
    };

    if (filters_changes(s) && s->arrived > s->changed &&
        s->watch->options.is_selected(s->watch->options.arg, &change))
        s->changed = s->arrived;
    s->watch->options.changed(s->watch->options.arg, &change);
}

static void drop_unstored(struct subscription *s, const char *namespace, const char *name)
{
    const struct object old = {
        .kind = s->selection.kind,
        .meta = {.namespace = namespace, .name = name, .uid = "", .resource_version = ""},
    };

    report_change(s, &old, NULL, NULL);
}

static void drop(struct subscription *s, const char *namespace, const char *name)
{
    CLEANUP(object_freep) struct object *old = NULL;

    if (s->selection.is_unstored) {
        drop_unstored(s, namespace, name);
        return;
    }
    old = store_remove(s->watch->options.store, s->selection.kind, namespace, name);
    if (old != NULL)
        report_change(s, old, NULL, NULL);
}

/* Returns "namespace\0name", the key in `unseen`. */
static char *key_of(const char *namespace, const char *name, size_t *ret_len)
{
    size_t namespace_size = strlen(namespace) + 1, name_len = strlen(name);
    char *key = xmalloc(namespace_size + name_len + 1);

    memcpy(key, namespace, namespace_size);
    memcpy(key + namespace_size, name, name_len + 1);
    *ret_len = namespace_size + name_len;
    return key;
}

static void note_seen(struct subscription *s, const struct kube_item *item)
{
    CLEANUP(xfreep) char *key = NULL;
    size_t len;

    if (s->unseen.count == 0)
        return;
    key = key_of(item->namespace, item->name, &len);
    free(map_del(&s->unseen, key, len));
}

static bool is_known(const struct subscription *s, const struct kube_item *item)
{
    const struct object *known =
        store_find(s->watch->options.store, s->selection.kind, item->namespace, item->name);

    return known != NULL && *item->resource_version != '\0' &&
           strcmp(known->meta.resource_version, item->resource_version) == 0;
}

/* Every speaker reads every Service and Node. To avoid an Event from each, the controller reports
 * Services, and each speaker reports its own Node. */
static void record_event(const struct subscription *s, const struct kube_item *item,
                         const char *error, const char *effect)
{
    const struct kube_watch_options *o = &s->watch->options;
    const struct object about = {
        .kind = s->selection.kind,
        .meta = {.namespace = item->namespace,
                 .name = item->name,
                 .uid = value_get_chars(value_get(item->doc, "metadata"), "uid"),
                 .resource_version = ""},
    };

    if (o->warn == NULL || (about.kind == OBJ_SERVICE && s->selection.is_unstored) ||
        (about.kind == OBJ_NODE && !str_eq(item->name, s->selection.whole)))
        return;
    o->warn(o->warn_arg, &about, arena_printf(s->watch->scratch, "%s. %s", error, effect));
}

static void log_repaired(const struct subscription *s, const struct kube_item *item)
{
    if (item->repaired == NULL)
        return;
    log_warn("replaced a NUL character in an object", F_S("kind", kind_name(s)),
             F_S("namespace", item->namespace), F_S("name", item->name),
             F_S("error", item->repaired));
    record_event(s, item, item->repaired, "It is read as U+FFFD. Remove the character.");
}

static void log_undecodable(struct subscription *s, const struct kube_item *item,
                            const struct err *err)
{
    s->undecodable++;
    log_warn("cannot decode object", F_S("kind", kind_name(s)), F_S("namespace", item->namespace),
             F_S("name", item->name), F_S("error", err_text(err)));
    record_event(s, item, err_text(err), "Changes to this object are ignored until you fix it.");
}

static void put_unstored(struct subscription *s, struct kube_item *item)
{
    CLEANUP(err_done) struct err err = {0};
    const struct object *new;

    if (kube_item_view(&new, s->watch->scratch, item, s->selection.kind, &err) < 0) {
        log_undecodable(s, item, &err);
        return;
    }
    log_repaired(s, item);
    report_change(s, NULL, new, item);
}

/* --- the one object that is read in full --- */

static void note_synced(struct kube_watch *w);
static void whole_request(struct subscription *s);

static void whole_take(struct subscription *s, const struct kube_reply *reply)
{
    CLEANUP(object_freep) struct object *old = NULL;
    CLEANUP(err_done) struct err err = {0};
    struct arena *scratch = s->watch->scratch;
    struct kube_item item = {.namespace = "", .name = s->selection.whole};
    struct object *new;

    if (kube_item_read(&item, scratch, reply->bytes, reply->len, &err) < 0 ||
        kube_item_decode(&new, scratch, &item, s->selection.kind, &err) < 0) {
        log_undecodable(s, &item, &err);
    } else {
        log_repaired(s, &item);
        old = store_swap(s->watch->options.store, new);
        report_change(s, old, new, &item);
    }
    arena_reset(scratch);
}

/* After a 404, the watch will report the deletion. A role may permit watch but not get; then all
 * objects are watched in full. A newly started API server also answers 403, but only briefly. */
static void whole_on_reply(void *arg, const struct kube_reply *reply)
{
    struct subscription *s = arg;

    s->whole = NULL;
    s->whole_refusals = reply->status == 403 ? s->whole_refusals + 1 : 0;
    if (s->whole_refusals == WHOLE_REFUSALS_MAX) {
        log_info("reading all objects in full, since reading one is refused",
                 F_S("kind", kind_name(s)), F_S("error", reply->text));
        kube_watch_want_all(s->watch, s->selection.kind);
        return;
    }
    if (reply->status == 200 && reply->code == 0)
        whole_take(s, reply);
    else if (reply->status != 404)
        s->is_whole_old = true;
    if (!s->is_whole_old)
        note_synced(s->watch);
    else
        timer_in(&s->whole_timer, WHOLE_AGAIN_NS);
}

static void whole_on_timer(void *arg)
{
    struct subscription *s = arg;

    if (s->is_whole_old && s->whole == NULL)
        whole_request(s);
}

static void whole_request(struct subscription *s)
{
    CLEANUP(xfreep) char *path = kube_path(s->selection.kind, "", s->selection.whole, NULL);
    const struct kube_request request = {.method = "GET", .path = path};

    s->is_whole_old = false;
    s->whole = kube_fetch_start(s->watch->options.client, &request, whole_on_reply, s);
}

/* If `item` is the metadata of selection.whole, requests the full object and returns true. */
static bool is_read_whole(struct subscription *s, const struct kube_item *item)
{
    if (!s->selection.only_metadata || !str_eq(item->name, s->selection.whole))
        return false;
    if (s->whole != NULL)
        s->is_whole_old = true;
    else
        whole_request(s);
    return true;
}

static void whole_stop(struct subscription *s)
{
    if (s->whole != NULL)
        kube_fetch_cancel(s->whole);
    s->whole = NULL;
    s->is_whole_old = false;
    timer_stop(&s->whole_timer);
}

/* --- Nodes whose changes arrive as metadata --- */

static bool prefers_metadata(const struct subscription *s)
{
    return s->selection.prefers_metadata && !s->selection.only_metadata;
}

static bool wants_metadata(const struct subscription *s, bool is_watch)
{
    return s->selection.only_metadata ||
           (prefers_metadata(s) && is_watch && s->nodes.metadata_suffices);
}

static const struct node *stored_node(const struct subscription *s, const char *name)
{
    const struct object *o = store_find(s->watch->options.store, OBJ_NODE, "", name);

    return o != NULL ? &o->node : NULL;
}

/* Returns false if the event is needed in full, and has only metadata. */
static bool note_node_event(struct subscription *s, const struct kube_watch_event *e)
{
    struct kube_node_write write = kube_node_last_write(e->object.doc);

    if (e->type == KUBE_WATCH_LISTED)
        kube_nodes_on_item(&s->nodes, mono_now(), write);
    else if (e->type == KUBE_WATCH_ADDED || e->type == KUBE_WATCH_MODIFIED)
        kube_nodes_on_event(&s->nodes, mono_now(),
                            kube_node_keeps_status(stored_node(s, e->object.name), write));
    return !s->stream.is_metadata || s->nodes.metadata_suffices;
}

static void complete_node(const struct subscription *s, struct node *new,
                          const struct kube_item *item)
{
    const struct node *stored = stored_node(s, item->name);

    new->written_ns = kube_node_last_write(item->doc).time_ns;
    if (s->stream.is_metadata && stored != NULL)
        kube_node_copy_status(new, stored);
}

/* --- the store: changes --- */

static bool is_new_service(const struct subscription *s, const struct kube_item *item)
{
    return s->selection.kind == OBJ_SERVICE &&
           store_find(s->watch->options.store, OBJ_SERVICE, item->namespace, item->name) == NULL;
}

static void put_stored(struct subscription *s, struct kube_item *item)
{
    CLEANUP(object_freep) struct object *old = NULL;
    CLEANUP(err_done) struct err err = {0};
    struct object *new;

    if ((is_known(s, item) && !s->is_partly_stored) || is_read_whole(s, item))
        return;
    if (kube_item_decode(&new, s->watch->scratch, item, s->selection.kind, &err) < 0) {
        log_undecodable(s, item, &err);
        new = is_new_service(s, item) ? kube_item_salvage_service(s->watch->scratch, item) : NULL;
        if (new == NULL)
            return;
    } else {
        log_repaired(s, item);
    }
    if (prefers_metadata(s))
        complete_node(s, &new->node, item);
    old = store_swap(s->watch->options.store, new);
    report_change(s, old, new, item);
}

static void put(struct subscription *s, struct kube_item *item)
{
    note_seen(s, item);
    if (s->selection.is_unstored)
        put_unstored(s, item);
    else
        put_stored(s, item);
}

static void forget_unseen(struct subscription *s)
{
    MAP_EACH (&s->unseen, e)
        free(e->value);
    map_done(&s->unseen);
}

/* A kube_name_fn. */
static void add_unseen(void *arg, const char *namespace, const char *name)
{
    struct subscription *s = arg;
    size_t len;
    char *key;

    if (!str_empty(s->selection.namespace) && strcmp(namespace, s->selection.namespace) != 0)
        return;
    key = key_of(namespace, name, &len);
    free(map_put(&s->unseen, key, len, key));
}

static void begin_replacing(struct subscription *s)
{
    const struct kube_watch_options *o = &s->watch->options;
    struct object_list all;

    forget_unseen(s);
    if (s->selection.is_unstored) {
        if (o->each_cached != NULL)
            o->each_cached(o->arg, s->selection.kind, add_unseen, s);
        return;
    }
    all = store_list(o->store, s->selection.kind);
    for (size_t i = 0; i < all.count; i++)
        add_unseen(s, all.items[i]->meta.namespace, all.items[i]->meta.name);
}

static void finish_replacing(struct subscription *s)
{
    MAP_EACH (&s->unseen, e) {
        const char *namespace = e->value;

        drop(s, namespace, namespace + strlen(namespace) + 1);
    }
    forget_unseen(s);
    s->is_partly_stored = false;
}

static bool is_awaited(const struct subscription *s)
{
    if (s->is_complete && s->whole == NULL && !s->is_whole_old)
        return false;
    switch (s->selection.need) {
    case KUBE_NEEDED:
        return true;
    case KUBE_NEEDED_IF_ANY:
        return s->lack.status == 0;
    case KUBE_NEEDED_BY_NONE:
        return false;
    }
    return true;
}

static bool are_all_synced(const struct kube_watch *w)
{
    for (size_t i = 0; i < w->count; i++) {
        if (is_awaited(&w->subscriptions[i]))
            return false;
    }
    return true;
}

static void note_synced(struct kube_watch *w)
{
    if (w->is_synced || !are_all_synced(w))
        return;
    w->is_synced = true;
    w->options.synced(w->options.arg);
}

static void note_complete(struct subscription *s)
{
    const struct kube_watch_options *o = &s->watch->options;
    bool is_news = !s->is_complete;

    s->is_complete = true;
    kube_lack_end(&s->lack, kind_name(s));
    if (is_news && o->completed != NULL)
        o->completed(o->arg, s->selection.kind);
    note_synced(s->watch);
}

static void note_refused(struct subscription *s, const struct reflect_action *a)
{
    const struct kube_watch_options *o = &s->watch->options;
    bool is_news = s->lack.status == 0;

    s->is_complete = false;
    if (is_news && s->selection.loss != NULL)
        log_info(s->selection.loss, F_S("kind", kind_name(s)), F_U("status", a->status));
    if (s->selection.is_of_others || s->selection.loss != NULL)
        s->lack.status = a->status;
    else
        kube_lack_begin(&s->lack, kind_name(s), a->status, a->text);
    if (is_news && o->refused != NULL)
        o->refused(o->arg);
    note_synced(s->watch);
}

/* --- actions of the reflector --- */

static void stream_end(struct stream *stream)
{
    stream->call = NULL;
    stream->scan = kube_scan_free(stream->scan);
    text_done(&stream->error_body);
    stream->status = 0;
}

static void cancel(struct subscription *s)
{
    if (s->stream.call != NULL)
        kube_call_cancel(s->stream.call);
    stream_end(&s->stream);
}

static void on_head(void *arg, const struct kube_response *response);
static void on_data(void *arg, const char *bytes, size_t len);
static void on_end(void *arg, const struct kube_end *end);

static const struct kube_handlers handlers = {.head = on_head, .data = on_data, .end = on_end};

static const char *accept_of(const struct subscription *s, bool is_watch)
{
    if (s->selection.as_protobuf && wants_metadata(s, is_watch))
        return is_watch ? ACCEPT_METADATA_PROTOBUF_WATCH : ACCEPT_METADATA_PROTOBUF_LIST;
    if (s->selection.as_protobuf)
        return is_watch ? ACCEPT_PROTOBUF_WATCH : ACCEPT_PROTOBUF_LIST;
    if (!s->selection.only_metadata)
        return NULL;
    return is_watch ? ACCEPT_METADATA : KUBE_ACCEPT_METADATA_LIST;
}

static void start(struct subscription *s, const struct reflect_action *a)
{
    struct kube_request request = {
        .method = "GET",
        .path = a->path,
        .accept = accept_of(s, a->is_watch),
        /* Nodes are large, and shrink to a quarter. */
        .uncompressed = s->selection.as_protobuf && s->selection.kind != OBJ_NODE,
        .stall_ns = a->stall_ns,
    };
    struct stream *stream = &s->stream;

    stream_end(stream);
    stream->is_watch = a->is_watch;
    stream->is_metadata = wants_metadata(s, a->is_watch);
    stream->serial++;
    stream->scan = kube_scan_new(a->is_watch ? KUBE_SCAN_WATCH : KUBE_SCAN_LIST, SIZE_MAX);
    *(a->is_watch ? &s->watches : &s->lists) += 1;
    stream->call = kube_call_start(s->watch->options.client, &request, &handlers, s);
}

static void log_action(const struct subscription *s, const struct reflect_action *a)
{
    if (a->is_warning)
        log_warn(a->text, F_S("kind", kind_name(s)));
    else
        log_debug(a->text, F_S("kind", kind_name(s)));
}

static void act(struct subscription *s, const struct reflect_action *a)
{
    switch (a->kind) {
    case REFLECT_START:
        start(s, a);
        break;
    case REFLECT_CANCEL:
        cancel(s);
        break;
    case REFLECT_BEGIN:
        s->changed = 0; /* versions go back if the server was restored from a backup */
        begin_replacing(s);
        break;
    case REFLECT_REPLACED:
        finish_replacing(s);
        note_complete(s);
        break;
    case REFLECT_ABANDON:
        forget_unseen(s);
        break;
    case REFLECT_REFUSED:
        note_refused(s, a);
        break;
    case REFLECT_LOG:
        log_action(s, a);
        break;
    }
}

static void act_all(struct subscription *s)
{
    struct reflect_action a;

    while (kube_reflector_next(s->reflector, &a))
        act(s, &a);
}

static void use(struct subscription *s, struct kube_item *item, enum reflect_use how)
{
    s->arrived = how != REFLECT_IGNORE ? kube_version_number(item->resource_version) : 0;
    if (!filters_changes(s) && s->arrived > s->changed)
        s->changed = s->arrived;
    switch (how) {
    case REFLECT_PUT:
        put(s, item);
        break;
    case REFLECT_DELETE:
        drop(s, item->namespace, item->name);
        break;
    case REFLECT_IGNORE:
        act_all(s); /* a bookmark may complete the set */
        break;
    }
    s->arrived = 0;
}

static void on_timer(void *arg)
{
    struct subscription *s = arg;
    struct mono now = mono_now();

    kube_reflector_tick(s->reflector, now);
    act_all(s);
    timer_at(&s->timer, kube_reflector_deadline(s->reflector));
}

/* --- outages --- */

static void note_outage(struct kube_watch *w)
{
    for (size_t i = 0; i < w->count; i++)
        kube_rollback_on_outage(&w->rollback, kube_version_number(kube_reflector_version(
                                                  w->subscriptions[i].reflector)));
}

static void on_rollback(void *arg)
{
    struct kube_watch *w = arg;

    for (size_t i = 0; i < w->count; i++) {
        struct subscription *s = &w->subscriptions[i];

        kube_reflector_reset(s->reflector, mono_now());
        act_all(s);
        timer_at(&s->timer, kube_reflector_deadline(s->reflector));
    }
}

/* One kind has recovered from server errors, so the others need not wait for up to a minute. */
static void retry_failed(struct kube_watch *w, struct mono now)
{
    for (size_t i = 0; i < w->count; i++) {
        struct subscription *s = &w->subscriptions[i];

        if (s->last_status < 500)
            continue;
        kube_reflector_retry_soon(s->reflector, now);
        timer_at(&s->timer, kube_reflector_deadline(s->reflector));
    }
}

/* --- responses of the server --- */

static void pass_garbage(struct subscription *s, const struct err *err)
{
    kube_reflector_on_garbage(s->reflector, mono_now(), err_text(err));
    act_all(s);
}

static void pass_event(struct subscription *s, struct kube_watch_event *e)
{
    static const enum reflect_event types[] = {
        [KUBE_WATCH_ADDED] = REFLECT_ADDED,
        [KUBE_WATCH_MODIFIED] = REFLECT_MODIFIED,
        [KUBE_WATCH_DELETED] = REFLECT_DELETED,
        [KUBE_WATCH_BOOKMARK] = REFLECT_BOOKMARK,
    };
    struct kube_status status;

    switch (e->type) {
    case KUBE_WATCH_ADDED:
    case KUBE_WATCH_MODIFIED:
    case KUBE_WATCH_DELETED:
    case KUBE_WATCH_BOOKMARK:
        use(s, &e->object,
            kube_reflector_on_event(s->reflector, mono_now(), types[e->type],
                                    e->object.resource_version, e->ends_initial_events));
        break;
    case KUBE_WATCH_ERROR:
        status = kube_status_of(e->object.doc);
        kube_reflector_on_error_event(s->reflector, mono_now(), status.code, status.reason,
                                      status.message, status.retry_after_ns);
        act_all(s);
        break;
    case KUBE_WATCH_UNKNOWN:
        log_warn("watch event of an unknown type", F_S("kind", kind_name(s)));
        break;
    case KUBE_WATCH_LISTED:
        use(s, &e->object, kube_reflector_on_item(s->reflector, mono_now()));
        break;
    }
}

static void pass_node_event(struct subscription *s, struct kube_watch_event *e)
{
    if (note_node_event(s, e))
        pass_event(s, e);
    if (s->stream.call == NULL || s->stream.is_metadata == wants_metadata(s, s->stream.is_watch))
        return;
    log_debug(s->nodes.metadata_suffices ? "watching metadata" : "watching whole objects",
              F_S("kind", kind_name(s)), F_S("name", e->object.name));
    kube_reflector_rewatch(s->reflector, mono_now());
    act_all(s);
}

/* Processes the next event. Returns false if there is none, or it is invalid. */
static bool pass_next(struct subscription *s, struct kube_bytes *bytes)
{
    CLEANUP(err_done) struct err err = {0};
    struct arena *scratch = s->watch->scratch;
    struct kube_watch_event e;
    int r = kube_scan_event(s->stream.scan, bytes, scratch, s->selection.kind, &e, &err);

    if (r == 0)
        return false;
    s->events++;
    if (r > 0 && prefers_metadata(s))
        pass_node_event(s, &e);
    else if (r > 0)
        pass_event(s, &e);
    else
        pass_garbage(s, &err); /* ends the stream */
    arena_reset(scratch);
    return r > 0;
}

static bool is_success(unsigned status)
{
    return status / 100 == 2;
}

static void on_head(void *arg, const struct kube_response *response)
{
    struct subscription *s = arg;
    struct mono now = mono_now();

    if (s->last_status >= 500 && is_success(response->status))
        retry_failed(s->watch, now);
    s->stream.status = s->last_status = response->status;
    s->stream.retry_after_ns = response->retry_after_ns;
    if (!is_success(response->status))
        return; /* wait for the body, which has the reason */
    if (str_empty(s->selection.field_selector))
        kube_rollback_on_success(&s->watch->rollback, s->selection.kind, s->selection.namespace);
    kube_reflector_on_response(s->reflector, now, response->status, "", "", -1);
    act_all(s);
    timer_at(&s->timer, kube_reflector_deadline(s->reflector));
}

/* Each object may end the stream and start another one. */
static void on_data(void *arg, const char *bytes, size_t len)
{
    struct subscription *s = arg;
    struct stream *stream = &s->stream;
    struct kube_bytes rest = {bytes, len};
    uint64_t serial = stream->serial;

    if (!is_success(stream->status)) {
        if (stream->error_body.len + len <= STATUS_BODY_MAX)
            text_add_n(&stream->error_body, bytes, len);
        return;
    }
    while (rest.left > 0 && stream->serial == serial && stream->call != NULL && pass_next(s, &rest))
        ;
    timer_at(&s->timer, kube_reflector_deadline(s->reflector));
}

/* Parses the Status object of a response; NULL when it has none. */
static const struct value *status_of(struct arena *a, const struct text *body)
{
    CLEANUP(err_done) struct err err = {0};
    struct value *doc;

    if (!kube_proto_is(text_str(body), body->len))
        return value_parse_json(a, text_str(body), body->len, 0, NULL);
    return kube_proto_read(&doc, a, text_str(body), body->len, &err) == 0 ? doc : NULL;
}

static void refuse(struct subscription *s, struct mono now)
{
    const struct stream *stream = &s->stream;
    struct arena *scratch = s->watch->scratch;
    struct kube_status status = kube_status_of(status_of(scratch, &stream->error_body));
    CLEANUP(xfreep) char *plain = xasprintf("HTTP status %u", stream->status);
    const char *text = *status.message != '\0' ? status.message : plain;
    int64_t after = stream->retry_after_ns >= 0 ? stream->retry_after_ns : status.retry_after_ns;

    kube_reflector_on_response(s->reflector, now, stream->status, status.reason, text, after);
    arena_reset(scratch);
}

static void end_list(struct subscription *s, struct mono now)
{
    CLEANUP(err_done) struct err err = {0};
    struct kube_list_meta meta;
    const char *rest;
    size_t len;
    int r = kube_scan_finish(s->stream.scan, &err);

    if (r == 0) {
        rest = kube_scan_rest(s->stream.scan, &len);
        r = kube_list_meta_read(&meta, s->watch->scratch, rest, len, &err);
    }
    if (r == 0)
        kube_reflector_on_end(s->reflector, now, 0, "", meta.resource_version, meta.continue_token);
    else
        kube_reflector_on_end(s->reflector, now, r, err_text(&err), "", "");
    arena_reset(s->watch->scratch);
}

static void end_watch(struct subscription *s, struct mono now)
{
    CLEANUP(err_done) struct err err = {0};
    int r = kube_scan_finish(s->stream.scan, &err);

    kube_reflector_on_end(s->reflector, now, r, r < 0 ? err_text(&err) : "", "", "");
}

static void on_end(void *arg, const struct kube_end *end)
{
    struct subscription *s = arg;
    struct stream *stream = &s->stream;
    struct mono now = mono_now();

    stream->call = NULL;
    if (end->code != 0 || stream->status >= 500)
        note_outage(s->watch);
    if (end->code != 0)
        kube_reflector_on_end(s->reflector, now, end->code, end->text, "", "");
    else if (!is_success(stream->status))
        refuse(s, now);
    else if (stream->is_watch)
        end_watch(s, now);
    else
        end_list(s, now);
    act_all(s);
    timer_at(&s->timer, kube_reflector_deadline(s->reflector));
}

/* --- lifecycle --- */

static void subscription_start(struct subscription *s, struct kube_watch *w,
                               const struct kube_selection *what)
{
    const char *namespace = what->namespace != NULL ? what->namespace : "";
    CLEANUP(xfreep) char *path = kube_path(what->kind, namespace, NULL, NULL);
    struct kube_reflector_options options = {
        .path = path,
        .field_selector = what->field_selector,
        .label_selector = what->label_selector,
        .lists = what->as_protobuf,
        .needs_latest = w->options.needs_latest,
        .may_lack = what->need != KUBE_NEEDED,
        .may_come = what->is_of_others,
    };
    struct mono now = mono_now();

    evutil_secure_rng_get_bytes(&options.seed, sizeof(options.seed));
    s->nodes.random = ~options.seed;
    s->watch = w;
    s->selection = *what;
    s->reflector = kube_reflector_new(&options);
    timer_init(&s->timer, w->options.base, LOOP_PRIORITY_USUAL, on_timer, s);
    timer_init(&s->whole_timer, w->options.base, LOOP_PRIORITY_USUAL, whole_on_timer, s);
    kube_reflector_start(s->reflector, now);
    act_all(s);
    timer_at(&s->timer, kube_reflector_deadline(s->reflector));
}

struct kube_watch *kube_watch_new(const struct kube_watch_options *options)
{
    struct kube_watch *w = xcalloc(1, sizeof(*w));

    w->options = *options;
    w->scratch = arena_new();
    w->rollback =
        (struct kube_rollback){.client = options->client, .detected = on_rollback, .arg = w};
    w->count = options->selection_count;
    w->subscriptions = xcalloc(w->count, sizeof(*w->subscriptions));
    for (size_t i = 0; i < w->count; i++)
        subscription_start(&w->subscriptions[i], w, &options->selections[i]);
    return w;
}

struct kube_watch *kube_watch_free(struct kube_watch *w)
{
    if (w == NULL)
        return NULL;
    for (size_t i = 0; i < w->count; i++) {
        struct subscription *s = &w->subscriptions[i];

        cancel(s);
        whole_stop(s);
        timer_stop(&s->timer);
        forget_unseen(s);
        kube_reflector_free(s->reflector);
    }
    kube_rollback_done(&w->rollback);
    free(w->subscriptions);
    arena_free(w->scratch);
    free(w);
    return NULL;
}

void kube_watch_want_all(struct kube_watch *w, enum object_kind kind)
{
    struct mono now = mono_now();

    for (size_t i = 0; i < w->count; i++) {
        struct subscription *s = &w->subscriptions[i];

        if (s->selection.kind != kind || !s->selection.only_metadata)
            continue;
        s->selection.only_metadata = false;
        s->is_complete = false;
        s->is_partly_stored = true;
        whole_stop(s);
        kube_reflector_restart(s->reflector, now);
        act_all(s);
        timer_at(&s->timer, kube_reflector_deadline(s->reflector));
    }
}

/* --- statistics --- */

bool kube_watch_is_synced(const struct kube_watch *w)
{
    return w->is_synced;
}

bool kube_watch_has_all(const struct kube_watch *w, enum object_kind kind)
{
    for (size_t i = 0; i < w->count; i++) {
        if (w->subscriptions[i].selection.kind == kind && !w->subscriptions[i].is_complete)
            return false;
    }
    return true;
}

bool kube_watch_is_refused(const struct kube_watch *w, enum object_kind kind)
{
    for (size_t i = 0; i < w->count; i++) {
        if (w->subscriptions[i].selection.kind == kind && w->subscriptions[i].lack.status != 0)
            return true;
    }
    return false;
}

struct kube_position kube_watch_position(const struct kube_watch *w, enum object_kind kind)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct subscription *s = &w->subscriptions[i];
        uint64_t current;

        if (s->selection.kind != kind)
            continue;
        current = kube_version_number(kube_reflector_version(s->reflector));
        /* While a set arrives, its objects are ahead of the position. */
        return (struct kube_position){s->changed < current ? s->changed : current, current};
    }
    return (struct kube_position){0};
}

size_t kube_watch_count(const struct kube_watch *w)
{
    return w->count;
}

struct kube_watch_stats kube_watch_stats(const struct kube_watch *w, size_t i, struct mono now)
{
    const struct subscription *s = &w->subscriptions[i];
    struct mono last = kube_reflector_last_event(s->reflector);

    return (struct kube_watch_stats){
        .kind = s->selection.kind,
        .synced = kube_reflector_is_synced(s->reflector),
        .is_live = s->is_complete && s->stream.is_watch && is_success(s->stream.status),
        .only_metadata = s->selection.only_metadata,
        .last_status = s->last_status,
        .refusal = s->lack.status,
        .last_event_age_ns = mono_is_set(last) ? mono_sub(now, last) : -1,
        .lists = s->lists,
        .watches = s->watches,
        .events = s->events,
        .undecodable = s->undecodable,
    };
}
