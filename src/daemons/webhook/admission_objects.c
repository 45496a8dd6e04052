/* SPDX-License-Identifier: Apache-2.0 */
#include "webhook/admission_objects.h"

#include "base/log.h"
#include "base/text.h"
#include "kube/kube_read.h"
#include "kube/kube_watch.h"

#include <stdlib.h>

/* --- lists --- */

struct list {
    struct admission_lists *owner;
    enum object_kind kind;
    struct kube_list *reading; /* NULL: not in progress */
};

struct admission_lists {
    unsigned needed;
    admission_lists_fn fn;
    void *arg;
    struct list lists[OBJECT_KINDS];
    bool is_incomplete;
};

void admission_lists_cancel(struct admission_lists *l)
{
    for (size_t i = 0; i < OBJECT_KINDS; i++)
        kube_list_free(l->lists[i].reading);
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
        if (l->lists[i].reading != NULL)
            return false;
    }
    return true;
}

static void on_end(void *arg, const struct kube_list_end *result)
{
    struct list *list = arg;
    struct admission_lists *l = list->owner;
    const char *kind = object_kind_name(list->kind);

    list->reading = kube_list_free(list->reading);
    if (result->code < 0 && (l->needed & 1u << list->kind) != 0) {
        CLEANUP(xfreep)
        char *text = xasprintf("%s\nfailed to get existing %s objects", result->text, kind);

        end(l, text);
        return;
    }
    if (result->code < 0) {
        l->is_incomplete = true;
        log_warn("cannot read objects: admission warnings may be missing", F_S("kind", kind),
                 F_S("error", result->text));
    }
    if (is_ended(l))
        end(l, NULL);
}

struct admission_lists *admission_lists_start(const struct admission_lists_options *o,
                                              admission_lists_fn fn, void *arg)
{
    struct admission_lists *l = xmalloc(sizeof(*l));
    struct kube_list_options what = {
        .client = o->client, .store = o->store, .namespace = o->namespace};

    *l = (struct admission_lists){.needed = o->needed, .fn = fn, .arg = arg};
    for (unsigned i = 0; i < OBJECT_KINDS; i++) {
        what.kind = (enum object_kind)i;
        what.namespace = what.kind == OBJ_SERVICE ? "" : o->namespace;
        what.only_metadata = !object_kind_is_config(what.kind) && (o->whole & 1u << i) == 0;
        l->lists[i] = (struct list){.owner = l, .kind = what.kind};
        if (((o->needed | o->wanted) & 1u << i) != 0)
            l->lists[i].reading = kube_list_into(&what, on_end, &l->lists[i]);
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
static void on_change(void *, const struct kube_change *)
{
}

static void on_synced(void *)
{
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
