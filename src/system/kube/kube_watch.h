/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a store in sync with the API server: one reflector per selection; objects are decoded one
 * at a time.
 *
 * An object that cannot be decoded is logged with its name and the field; the store keeps its last
 * good version. A Service without one is stored without that field. Values outside the schema are
 * ignored, since the server validates objects.
 */
#pragma once

#include <event2/event.h>

#include "base/mono.h"
#include "kube/kube_client.h"
#include "model/store.h"

enum kube_need {
    KUBE_NEEDED,         /* `synced` waits for the complete set */
    KUBE_NEEDED_IF_ANY,  /* the same, unless the server refuses it (no such type or no
                            permission) */
    KUBE_NEEDED_BY_NONE, /* `synced` does not wait for it: it is only used for reports */
};

/* The objects to watch. Two selections of one kind must have different namespaces, neither of them
 * "". */
struct kube_selection {
    enum object_kind kind;
    const char *namespace;      /* "" for all; all strings are borrowed until kube_watch_free */
    const char *field_selector; /* "" or NULL: none */
    const char *label_selector;
    bool only_metadata; /* request PartialObjectMetadata, until kube_watch_want_all */
    const char *whole;  /* with only_metadata: the name of the one object that is read in full
                           whenever it changes, or all are if that is refused; NULL: none */
    bool is_unstored;   /* not put into the store: the caller keeps what it needs */
    /* Only for Services, EndpointSlices and Nodes: cheaper for client and server, but changes have
     * no `json`. The initial set is requested as a list, which takes a third of the time of a
     * watch-list with ten thousand objects. */
    bool as_protobuf;
    /* Only for stored Nodes, as protobuf: changes arrive as metadata while that shows that their
     * status is the stored one (kube_nodes_fsm.h). The caller sees no difference. */
    bool prefers_metadata;
    enum kube_need need;
    bool is_of_others; /* a type of another project, whose absence is not reported */
    /* Set if a supported setup refuses it. This sentence says what is lost, and replaces the
     * warning. */
    const char *loss;
};

typedef void (*kube_name_fn)(void *arg, const char *namespace, const char *name);

struct kube_change {
    enum object_kind kind;
    const struct object *before, *after; /* `before` NULL: created; `after` NULL: deleted */
    const char *json; /* `after` as the server sent it, without managedFields; NULL when deleted or
                         received as protobuf */
    size_t json_len;
};

struct kube_watch_options {
    struct event_base *base;
    struct kube_client *client;
    struct store *store;
    const struct kube_selection *selections;
    size_t selection_count;
    bool needs_latest; /* the first sets have every write that was confirmed before */
    /*
     * Called after the store has changed. `before` and the bytes are valid during the call. An
     * object that arrives again with the resource version that the store has is not reported. The
     * handler must not change the store or free the watch.
     */
    void (*changed)(void *arg, const struct kube_change *change);
    void (*synced)(void *arg); /* called once, when every needed selection is complete */
    /* The set of this kind is complete, for the first time or after a refusal. May be NULL. */
    void (*completed)(void *arg, enum object_kind kind);
    void (*refused)(void *arg); /* kube_watch_is_refused has become true for a kind; may be NULL */
    /*
     * For selections with is_unstored; NULL if no data is kept. Before a complete set arrives, the
     * caller must call `fn` with the name of each object of which it keeps data, so that deleted
     * ones are detected. `changed` then reports every object with `before` NULL and an `after` that
     * is valid during the call; a deletion has a `before` with only the names, and is also reported
     * for objects that the caller never saw.
     */
    void (*each_cached)(void *arg, enum object_kind kind, kube_name_fn fn, void *fn_arg);
    /*
     * For selections with is_unstored and a field selector, which an old server refuses. Called
     * before `changed`: does the object match the selector, or did it before? Other changes do not
     * count for kube_position.changed, so that all clients agree on it. May be NULL.
     */
    bool (*is_selected)(void *arg, const struct kube_change *change);
    void *arg;
    /* Records an Event about an object that was not read as it is. `about` has only its kind and
     * identity. May be NULL. */
    void (*warn)(void *warn_arg, const struct object *about, const char *message);
    void *warn_arg;
};

struct kube_watch;

struct kube_watch *kube_watch_new(const struct kube_watch_options *options);
struct kube_watch *kube_watch_free(struct kube_watch *w);
DEFINE_CLEANUP(struct kube_watch, kube_watch_free);

/* Requests whole objects of that kind from now on, where only_metadata was set. The stored ones are
 * replaced as they arrive; `synced`, if it was not called yet, waits for them. */
void kube_watch_want_all(struct kube_watch *w, enum object_kind kind);

bool kube_watch_is_synced(const struct kube_watch *w);
/* True when the store has all objects of that kind. */
bool kube_watch_has_all(const struct kube_watch *w, enum object_kind kind);
/* True when the permission or the resource type is missing. */
bool kube_watch_is_refused(const struct kube_watch *w, enum object_kind kind);

/*
 * How far a watch has come, in resource versions; 0: unknown. Those of one kind are numbers that
 * grow with each change, which Kubernetes guarantees since 1.35 and etcd has always done.
 */
struct kube_position {
    uint64_t changed; /* of the last change that was reported */
    uint64_t current; /* all changes up to here were reported */
};
struct kube_position kube_watch_position(const struct kube_watch *w, enum object_kind kind);

struct kube_watch_stats {
    enum object_kind kind;
    bool synced;
    bool is_live;              /* the set is complete, and the server reports its changes */
    bool only_metadata;        /* as in struct kube_selection, until kube_watch_want_all */
    unsigned last_status;      /* of the last response; 0: none yet */
    unsigned refusal;          /* HTTP status, with kube_watch_is_refused; otherwise 0 */
    int64_t last_event_age_ns; /* -1: none yet */
    uint64_t lists, watches, events, undecodable;
};
size_t kube_watch_count(const struct kube_watch *w); /* the number of selections */
struct kube_watch_stats kube_watch_stats(const struct kube_watch *w, size_t i, struct mono now);
