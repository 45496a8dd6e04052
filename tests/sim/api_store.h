/* SPDX-License-Identifier: Apache-2.0 */
/* The objects of the API server, and every change that was made to them. */
#pragma once

#include "model/object.h"
#include "process.h"

#include <jansson.h>

#define HOME_NAMESPACE "metallb-system"

/* A kind is an enum object_kind, or this. */
enum { KIND_LEASE = OBJECT_KINDS, API_KINDS };

/* One version of an object. It never changes, and is never freed. */
struct api_object {
    int kind;
    const char *namespace, *name; /* "": no namespace */
    json_t *json;
    char *text;
    size_t len;
};

struct api_change {
    const struct api_object *before, *after; /* NULL: created; deleted */
    const struct api_object *last;           /* `new`, or `old` with the version of the deletion */
    const struct process *author;            /* NULL: a user, or Kubernetes */
};

typedef void (*api_change_fn)(const struct api_change *change);
void api_observe(api_change_fn fn);

const struct api_object *api_find(int kind, const char *namespace, const char *name);
const struct api_object *api_at(int kind, size_t index); /* NULL after the last */

/* Creates or replaces an object, and sets its uid and versions. An equal one changes nothing. */
const struct api_object *api_put(int kind, json_t *json_take, const struct process *author);
void api_delete(const struct api_object *o, const struct process *author); /* accepts NULL */

/* Changes are numbered from 1; that is the resource version. */
size_t api_version(void);
const struct api_change *api_change_at(size_t version);

/* An object with apiVersion, kind and names. */
json_t *api_new_object(enum object_kind kind, const char *namespace, const char *name);

/* The member at a path such as "spec.type", or NULL; the string there, or "". */
json_t *json_at(const json_t *json, const char *path);
const char *json_text_at(const json_t *json, const char *path);
const char *json_annotation(const json_t *json, const char *key); /* NULL: absent */
void json_merge(json_t *to, json_t *patch);                       /* RFC 7386 */
