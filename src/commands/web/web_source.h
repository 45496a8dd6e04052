/* SPDX-License-Identifier: Apache-2.0 */
/* The objects that the page shows, with their plan, and what is observed about them. */
#pragma once

#include <jansson.h>

#include "cli/input.h"
#include "diagnose/plan_steps.h"

enum web_kind { WEB_CLUSTER, WEB_RUN, WEB_FILES };

struct web_source;

/* `key` is the web_key of a Service. */
struct web_source_ops {
    void (*update)(struct web_source *s);
    /* Adds the steps that the plan does not have. */
    void (*complete)(const struct web_source *s, struct plan_steps *h);
    json_t *(*history)(const struct web_source *s, const char *key); /* null: it has none */
    /* Sets ret->files to the objects after the change. Returns the plan before it, or NULL with
     * `err`. *ret must be zeroed before, and passed to question_done in any case. */
    const struct plan *(*change)(struct question *ret, const struct web_source *s,
                                 const struct path_list *files, struct err *err);
    void (*free)(struct web_source *s);
};

/* The first member of each source. Call ops->update before reading it: after the event loop has
 * run, the plan may point to objects that are gone. */
struct web_source {
    const struct web_source_ops *ops;
    enum web_kind kind;
    const struct cli_options *options; /* borrowed */
    char *name;
    struct input in;  /* `plan` is NULL until the objects were read */
    char *unreadable; /* why the files cannot be read; `in` is the last reading. Or NULL */
    char *old;        /* why the objects may be out of date, or NULL */
    int64_t old_since_s;
    json_t *speaker; /* WEB_RUN: its last status (status/announce_status.h), or NULL */

    /* WEB_CLUSTER calls it when an update would change something; the others must be polled. */
    void (*changed)(void *arg);
    void *arg;
};

struct event_base;

/* Each borrows the options, and fails with `err` if there is nothing to show. */
NODISCARD int web_cluster_new(struct web_source **ret, struct event_base *base,
                              const struct cli_options *o, struct err *err);
NODISCARD int web_run_new(struct web_source **ret, const struct cli_options *o, struct err *err);
struct web_source *web_files_new(const struct cli_options *o); /* sets `unreadable` instead */

struct web_source *web_source_free(struct web_source *s);
DEFINE_CLEANUP(struct web_source, web_source_free);

/* --- for the sources --- */

/* `text` NULL: it is up to date. Returns whether that is a change. */
bool web_source_set_old(struct web_source *s, const char *text);
/* Takes over a new reading, or with an error in `err` keeps the last one. */
void web_source_take(struct web_source *s, struct input *in, const struct err *err);

/* With faults in the configuration, the processes go on with the last valid one, which no plan
 * shows. The verdict is then taken from who announces. */
void web_follow_announcers(const struct web_source *s, struct plan_steps *h);

/* Converts the changes of cli/status_history.h for the page, without those of other parts than
 * `key`. Accepts NULL, which gives null. */
json_t *web_history_take(json_t *changes_take, const char *key);

/* A message of the parser up to its first quotation, which might be a password. The caller frees
 * it. */
char *web_unquoted(const char *message);

/* Compact JSON, which has no line break. The caller frees it. */
char *web_dump_take(json_t *document_take);

/* The Service with that index, also a part, as "namespace/name". */
const char *web_key(const struct plan *p, size_t service, struct arena *a);

/* The nodes that announce the Service. There are none if its verdict says so, although a node may
 * still report it. */
struct announcers web_announcers(const struct web_source *s, const struct plan_steps *h);
