/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the objects in a response body that arrives in pieces, so that no list is ever in memory as
 * a whole. Pure. */
#pragma once

#include "kube/kube_wire.h"

enum kube_scan_kind {
    KUBE_SCAN_WATCH, /* one JSON value per line, or protobuf messages with a length prefix */
    KUBE_SCAN_LIST,  /* one list object, as JSON or protobuf; returns its items one by one */
};

struct kube_scan;

/* An object larger than `max` is an error: -EMSGSIZE. Pass SIZE_MAX for an API server: the size
 * of its objects is a setting, and an error would hide all objects after the large one. */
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
