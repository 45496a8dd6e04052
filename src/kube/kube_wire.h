/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses what the API server sends. kube_scan finds the objects in a response body that arrives in
 * pieces, so that no list is ever in memory as a whole; the other functions read the events and
 * objects that it finds. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "base/macro.h"
#include "base/text.h"
#include "model/decode.h"

/* --- finding the objects --- */

enum { KUBE_OBJECT_MAX = 8 << 20 }; /* etcd's limit is 1.5 MiB a request */

enum kube_scan_kind {
    KUBE_SCAN_WATCH, /* one JSON value per line, or protobuf messages with a length prefix */
    KUBE_SCAN_LIST,  /* one list object, as JSON or protobuf; returns its items one by one */
};

struct kube_scan;

/* An object larger than `max` is an error: -EMSGSIZE. */
struct kube_scan *kube_scan_new(enum kube_scan_kind kind, size_t max);
struct kube_scan *kube_scan_free(struct kube_scan *s);
DEFINE_CLEANUP(struct kube_scan, kube_scan_free);

/* Passes the next bytes, which are borrowed until kube_scan_next returns 0. */
void kube_scan_feed(struct kube_scan *s, const char *bytes, size_t len);

/*
 * 1: `ret` has the next object, valid until the next call; 0: more bytes are needed; -EBADMSG or
 * -EMSGSIZE: the scan cannot be used again. Only the bounds of an object are checked: it may still
 * be invalid JSON.
 */
NODISCARD int kube_scan_next(struct kube_scan *s, const char **ret, size_t *ret_len,
                             struct err *err);

/* After the end of the body: 0, or -EBADMSG when it is truncated. */
NODISCARD int kube_scan_finish(struct kube_scan *s, struct err *err);

/* KUBE_SCAN_LIST, after the end of the body: the list object with an empty "items", or the ListMeta
 * message. */
const char *kube_scan_rest(const struct kube_scan *s, size_t *ret_len);

/* --- events and objects --- */

/* An object as a document, with its names. A protobuf object has only the fields that kube_proto
 * reads. Everything is allocated in the arena that is passed. */
struct kube_item {
    struct value *doc;
    const char *bytes; /* the object as received, without metadata.managedFields, which only the
                          server uses; NUL-terminated. NULL: received as protobuf */
    size_t len;
    const char *namespace, *name, *resource_version; /* "" when absent */
};

/* -EBADMSG */
NODISCARD int kube_item_read(struct kube_item *ret, struct arena *a, const char *bytes, size_t len,
                             struct err *err);
/* Removes metadata.managedFields, in place, if the object is formatted as the server sends it.
 * Returns the new length. */
size_t kube_cut_managed_fields(char *json, size_t len);
/* The resource version of an object in JSON, found without parsing the rest. The caller frees it;
 * NULL when there is none. */
char *kube_version_of(const char *json, size_t len);
uint64_t kube_version_number(const char *version); /* 0 for NULL, or if it is no number */
bool kube_version_is_older(const char *version, const char *than); /* by their numbers */
/* An item of a list of `kind`, as JSON or protobuf. -EBADMSG */
NODISCARD int kube_listed_read(struct kube_item *ret, struct arena *a, enum object_kind kind,
                               const char *bytes, size_t len, struct err *err);

enum kube_watch_type {
    KUBE_WATCH_ADDED,
    KUBE_WATCH_MODIFIED,
    KUBE_WATCH_DELETED,
    KUBE_WATCH_BOOKMARK,
    KUBE_WATCH_ERROR, /* the object is a Status */
    KUBE_WATCH_UNKNOWN,
    KUBE_WATCH_LISTED, /* a list item, not a watch event */
};

struct kube_watch_event {
    enum kube_watch_type type;
    struct kube_item object;
    bool ends_initial_events; /* a bookmark with k8s.io/initial-events-end */
};

/* A line of JSON, or a protobuf message. -EBADMSG */
NODISCARD int kube_watch_event_read(struct kube_watch_event *ret, struct arena *a,
                                    const char *event, size_t len, struct err *err);

/* The bytes of a body that were received and not read yet. */
struct kube_bytes {
    const char *at;
    size_t left;
};

/*
 * The next event of a watch, or item of a list of `kind`, instead of kube_scan_feed and
 * kube_scan_next. Consumes input from `bytes`; all of it if the object is incomplete. Returns 1, 0
 * or an error like kube_scan_next; an object that cannot be read is an error, too.
 */
NODISCARD int kube_scan_event(struct kube_scan *s, struct kube_bytes *bytes, struct arena *a,
                              enum object_kind kind, struct kube_watch_event *ret, struct err *err);

/* The metadata of a list, from kube_scan_rest; "" when absent. */
struct kube_list_meta {
    const char *resource_version, *continue_token;
};

/* -EBADMSG */
NODISCARD int kube_list_meta_read(struct kube_list_meta *ret, struct arena *a, const char *bytes,
                                  size_t len, struct err *err);

/*
 * Decodes the typed object, which is allocated on its own and outlives the arena. `kind` is the
 * kind that was requested: items of lists do not contain it, and those of PartialObjectMetadata
 * have another. Values outside the schema are ignored, since the server validates objects. -EINVAL
 * with the field.
 *
 * Omits annotations other than those of metallb.io, metallb.universe.tf and steellb.io (the last
 * applied configuration would double the size of an object), and the uid of an EndpointSlice.
 */
NODISCARD int kube_item_decode(struct object **ret, struct arena *a, struct kube_item *o,
                               enum object_kind kind, struct err *err);
/* The same within the arena; must not be freed. Cheaper for objects that are not kept. */
NODISCARD int kube_item_view(const struct object **ret, struct arena *a, struct kube_item *o,
                             enum object_kind kind, struct err *err);
