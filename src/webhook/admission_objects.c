/* SPDX-License-Identifier: Apache-2.0 */
/* Lists, then the watch. */
#include "webhook/admission_objects.h"

#include "base/log.h"
#include "base/text.h"
#include "kube/kube_api.h"
#include "kube/kube_scan.h"
#include "kube/kube_watch.h"

#include <stdlib.h>

/* --- lists --- */

#define PAGE "500"

struct list {
    struct admission_lists *owner;
    enum object_kind kind;
    struct kube_fetch *fetch; /* NULL: not in progress */
};

struct admission_lists {
    struct admission_lists_options options;
    admission_lists_fn fn;
    void *arg;
    struct list lists[OBJECT_KINDS];
    bool is_incomplete;
};

void admission_lists_cancel(struct admission_lists *l)
{
    for (size_t i = 0; i < OBJECT_KINDS; i++) {
        if (l->lists[i].fetch != NULL)
            kube_fetch_cancel(l->lists[i].fetch);
    }
    free(l);
}

/* Frees the lists and reports the result. */
static void end(struct admission_lists *l, const char *error)
{
    admission_lists_fn fn = l->fn;
    void *arg = l->arg;
    bool is_complete = !l->is_incomplete;

    admission_lists_cancel(l);
    fn(arg, error, is_complete);
}

static bool is_ended(const struct admission_lists *l)
{
    for (size_t i = 0; i < OBJECT_KINDS; i++) {
        if (l->lists[i].fetch != NULL)
            return false;
    }
    return true;
}

/* --- lists: responses --- */

/* Skips an object that cannot be decoded, as speaker and controller do. */
NODISCARD static int put(struct list *list, const char *text, size_t len, struct err *err)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct kube_item item;
    struct object *o;
    int r = kube_item_read(&item, a, text, len, err);

    if (r < 0)
        return r;
    if (kube_item_decode(&o, a, &item, list->kind, err) == 0)
        store_put_take(list->owner->options.store, o);
    else
        log_warn("cannot decode object", F_S("kind", object_kind_name(list->kind)),
                 F_S("name", item.name), F_S("error", err_text(err)));
    return 0;
}

/* *ret_next: the token of the next page, "" after the last one; the caller frees it. */
NODISCARD static int put_page(struct list *list, const struct kube_reply *reply, char **ret_next,
                              struct err *err)
{
    CLEANUP(kube_scan_freep)
    struct kube_scan *scan = kube_scan_new(KUBE_SCAN_LIST, KUBE_OBJECT_MAX);
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct kube_list_meta meta;
    const char *text;
    size_t len;
    int r;

    kube_scan_feed(scan, reply->bytes, reply->len);
    while ((r = kube_scan_next(scan, &text, &len, err)) > 0) {
        r = put(list, text, len, err);
        if (r < 0)
            return r;
    }
    if (r == 0)
        r = kube_scan_finish(scan, err);
    if (r < 0)
        return r;
    text = kube_scan_rest(scan, &len);
    r = kube_list_meta_read(&meta, a, text, len, err);
    if (r < 0)
        return r;
    *ret_next = xstrdup(meta.continue_token);
    return 0;
}

/* --- lists: requests --- */

static void ask(struct list *list, const char *next);

static void fail(struct list *list, const char *error)
{
    struct admission_lists *l = list->owner;
    CLEANUP(xfreep) char *text = NULL;

    if ((l->options.needed & 1u << list->kind) == 0) {
        l->is_incomplete = true;
        log_warn("cannot read objects: admission warnings may be missing",
                 F_S("kind", object_kind_name(list->kind)), F_S("error", error));
        if (is_ended(l))
            end(l, NULL);
        return;
    }
    text = xasprintf("%s\nfailed to get existing %s objects", error, object_kind_name(list->kind));
    end(l, text);
}

static void on_reply(void *arg, const struct kube_reply *reply)
{
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(xfreep) char *next = NULL;
    struct list *list = arg;

    list->fetch = NULL;
    if (reply->code != 0 || reply->status != 200)
        fail(list, reply->text);
    else if (put_page(list, reply, &next, &err) < 0)
        fail(list, err_text(&err));
    else if (*next != '\0')
        ask(list, next);
    else if (is_ended(list->owner))
        end(list->owner, NULL);
}

static void ask(struct list *list, const char *next)
{
    struct admission_lists *l = list->owner;
    bool is_whole = object_kind_is_config(list->kind) || (l->options.whole & 1u << list->kind) != 0;
    CLEANUP(text_done) struct text path = {0};
    CLEANUP(xfreep) char *base = kube_path(list->kind, l->options.namespace, NULL, NULL);
    struct kube_request request = {
        .method = "GET",
        .accept = is_whole ? NULL : KUBE_ACCEPT_METADATA_LIST,
    };

    text_add(&path, base);
    kube_path_add(&path, "limit", PAGE);
    if (*next != '\0')
        kube_path_add(&path, "continue", next);
    request.path = text_str(&path);
    list->fetch = kube_fetch_start(l->options.client, &request, on_reply, list);
}

struct admission_lists *admission_lists_start(const struct admission_lists_options *options,
                                              admission_lists_fn fn, void *arg)
{
    struct admission_lists *l = xcalloc(1, sizeof(*l));
    unsigned kinds = options->needed | options->wanted;

    l->options = *options;
    l->fn = fn;
    l->arg = arg;
    for (unsigned i = 0; i < OBJECT_KINDS; i++) {
        l->lists[i] = (struct list){.owner = l, .kind = (enum object_kind)i};
        if ((kinds & 1u << i) != 0)
            ask(&l->lists[i], "");
    }
    return l;
}

/* --- the watch --- */

/* The kinds that admission_needs.watched may contain. */
static const enum object_kind kinds[] = {
    OBJ_L2_ADVERTISEMENT, OBJ_BGP_ADVERTISEMENT, OBJ_BGP_PEER, OBJ_BFD_PROFILE, OBJ_COMMUNITY,
};

struct admission_watch {
    struct store *store;
    struct kube_watch *watch;
};

/* Nothing to do: the next question uses the store. */
static void on_change(void *arg, const struct kube_change *change)
{
    (void)arg;
    (void)change;
}

static void on_synced(void *arg)
{
    (void)arg;
}

struct admission_watch *admission_watch_new(struct event_base *base, struct kube_client *client,
                                            const char *namespace)
{
    struct admission_watch *w = xcalloc(1, sizeof(*w));
    struct kube_selection selections[ARRAY_SIZE(kinds)];
    struct kube_watch_options options = {
        .base = base,
        .client = client,
        .selections = selections,
        .selection_count = ARRAY_SIZE(kinds),
        .changed = on_change,
        .synced = on_synced,
    };

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
        selections[i] = (struct kube_selection){.kind = kinds[i], .namespace = namespace};
    w->store = store_new();
    options.store = w->store;
    w->watch = kube_watch_new(&options);
    return w;
}

struct admission_watch *admission_watch_free(struct admission_watch *w)
{
    if (w == NULL)
        return NULL;
    kube_watch_free(w->watch);
    store_free(w->store);
    free(w);
    return NULL;
}

struct store *admission_watch_store(const struct admission_watch *w)
{
    return kube_watch_is_synced(w->watch) ? w->store : NULL;
}
