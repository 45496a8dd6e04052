/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces kube/kube_client.c and kube/kube_fetch.c: an API server in the loop of the process.
 * Watches show the objects that a test puts. Other requests are recorded, and answered as the
 * server would do it, but do not change the objects; those that contain `holds` wait for the test,
 * which may let them change the objects (fake_writes.h).
 */
#pragma once

#include <jansson.h>

#include "base/text.h"
#include "kube/kube_client.h"

struct server_request {
    char *line;               /* "PATCH PATH BODY" */
    struct kube_fetch *fetch; /* NULL: answered, or cancelled */
};

struct fake_server {
    struct server_request *requests; /* those that were held, in order */
    size_t count, cap;
    const char *holds;       /* a part of the path; NULL: none */
    const char *passes;      /* a part of paths that do not wait, although they contain `holds` */
    const char *late;        /* the watch of this collection sends nothing; NULL: none */
    const char *forbidden;   /* the collection that may not be read; NULL: none */
    bool is_slow;            /* watch events wait for server_tell */
    bool has_no_watch_lists; /* as before Kubernetes 1.32 */
    struct text calls;       /* the paths of all lists and watches, one a line */
    struct text events;      /* "web Normal nodeAssigned: why", one a line, with repetitions */
    const char *pods;        /* the items of lists of Pods; NULL: none */
    unsigned busy;           /* counts the server's actions */
    void (*each_turn)(void); /* called in each turn of the loop; NULL: none */
};

extern struct fake_server fake_server;

/* Creates or replaces "/api/v1/namespaces/default/services/web". The server sets the resource
 * version, unless there is one. */
void server_put(const char *path, const char *json);
void server_delete(const char *path);    /* may be unknown */
json_t *server_object(const char *path); /* borrowed, not to be changed; NULL: none */
/* With `is_slow`: sends the oldest pending change to the watches; false if there is none. */
bool server_tell(void);
void server_lose_last(void); /* drops the watch event of the newest change */
/* Drops the pending changes, and ends all watches with 410, so that their clients list again. */
void server_expire(void);
void server_answer(size_t request, int code, unsigned status, const char *body);
void server_reset(void); /* forgets objects and requests */
