/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the existing objects for admission: most of them anew for each question, since a watch may
 * not have received an object that was admitted a moment ago. */
#pragma once

#include <event2/event.h>

#include "kube/kube_client.h"
#include "model/store.h"
#include "webhook/admission.h"

struct admission_lists;

struct admission_lists_options { /* all borrowed until `fn` is called */
    struct kube_client *client;
    struct store *store;   /* receives the objects */
    const char *namespace; /* of MetalLB */
    unsigned needed;       /* kinds, as in struct admission_needs */
    unsigned wanted;       /* the same; a failure to read them is ignored */
    unsigned whole;        /* kinds other than MetalLB's that are read completely, not only their
                              metadata */
};

/* `error` NULL: all needed kinds were read. `is_complete`: the wanted ones, too. */
typedef void (*admission_lists_fn)(void *arg, const char *error, bool is_complete);

/* Reads all kinds in parallel. `fn` is called once, from the loop. At least one kind is
 * required. */
struct admission_lists *admission_lists_start(const struct admission_lists_options *options,
                                              admission_lists_fn fn, void *arg);
void admission_lists_cancel(struct admission_lists *l); /* before `fn` was called */

/* Watches the kinds that are only used for warnings: reading them for each question would take too
 * long. */
struct admission_watch;

/* All arguments are borrowed. */
struct admission_watch *admission_watch_new(struct event_base *base, struct kube_client *client,
                                            const char *namespace);
struct admission_watch *admission_watch_free(struct admission_watch *w);

/* NULL until the watch has received all objects. */
struct store *admission_watch_store(const struct admission_watch *w);
