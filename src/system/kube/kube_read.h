/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reading without a watch of the kind: the connection of a command, the list of all objects of a
 * kind, and a single object with its changes. The speaker and the controller use kube_watch.
 */
#pragma once

#include <event2/event.h>
#include <jansson.h>

#include "kube/kube_client.h"
#include "kube/kube_config.h"
#include "model/store.h"

/* --- the connection of a command --- */

struct kube_access {
    struct kube_config *config;
    struct kube_client *client; /* connects on the first request */
};

/* `kubeconfig` "": the one that kubectl would use; `context` NULL: the current one. */
NODISCARD int kube_access_open(struct kube_access *ret, struct event_base *base,
                               const char *kubeconfig, const char *context, struct err *err);
/* The same for a command that shows the loss of the server: it takes seconds to notice that. */
NODISCARD int kube_access_open_alert(struct kube_access *ret, struct event_base *base,
                                     const char *kubeconfig, const char *context, struct err *err);
void kube_access_close(struct kube_access *a); /* accepts a zeroed one */

/* --- lists --- */

struct kube_list_end {
    int code;         /* 0: the list is complete; else a negative errno as in kube_end; -EACCES
                         with `status` when the server refused */
    unsigned status;  /* HTTP status; 0: no response */
    const char *text; /* one line for logs; "" when complete */
};

typedef void (*kube_list_end_fn)(void *arg, const struct kube_list_end *end);

struct kube_list_handlers {
    void (*object)(void *arg, struct object *o_take);
    /* An object that cannot be decoded; the list continues. */
    void (*undecodable)(void *arg, const char *namespace, const char *name, const char *text);
    kube_list_end_fn end; /* called once, last */
};

struct kube_list;

/* `namespace` "": all namespaces; `name` NULL: all names. The response is decoded object by object,
 * so the whole list is never in memory. Handlers are called from the loop; only `end` may free
 * the list. */
struct kube_list *kube_list_new(struct kube_client *client, enum object_kind kind,
                                const char *namespace, const char *name,
                                const struct kube_list_handlers *handlers, void *arg);

struct kube_list_options {
    struct kube_client *client;
    struct store *store; /* receives the objects */
    enum object_kind kind;
    const char *namespace;
    bool only_metadata;
};

/* The same in pages, and into a store. An object that cannot be decoded is logged and skipped, as
 * in a watch; one that is not JSON ends the list. */
struct kube_list *kube_list_into(const struct kube_list_options *o, kube_list_end_fn end,
                                 void *arg);

/* To be called before its client is freed. Cancels the list without calling `end`. */
struct kube_list *kube_list_free(struct kube_list *l);

/* --- one object --- */

/*
 * Reads one object at once and again after each change, without keeping it. For a few objects that
 * change rarely.
 *
 * A watch on the object only tells that it has changed. It ends after an hour, and then the object
 * is read, too.
 */
struct kube_object_watch;

struct kube_object_watch_options {
    struct event_base *base;
    struct kube_client *client;
    const char *collection; /* "/api/v1/namespaces/metallb-system/secrets"; copied, as `name` */
    const char *name;
    /* Called from the loop; `object` NULL: it does not exist. Must not free the watch. */
    void (*seen)(void *arg, const json_t *object);
    /* The read failed and will be retried after a growing pause. Must not free the watch. */
    void (*failed)(void *arg, const char *text);
    void *arg;
};

struct kube_object_watch *kube_object_watch_new(const struct kube_object_watch_options *options);
struct kube_object_watch *kube_object_watch_free(struct kube_object_watch *l);

/* Reads the object again in `ns`. A read that is still in progress then is cancelled. */
void kube_object_watch_schedule(struct kube_object_watch *l, int64_t ns);
