/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_writes.h"

#include "base/mem.h"
#include "fake_server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const json_t *metadata_of(const json_t *object)
{
    return json_object_get(object, "metadata");
}

/* Takes ownership of the object. */
static unsigned put(const char *path, unsigned status, json_t *object, char **ret_body)
{
    CLEANUP(xfreep) char *json = NULL;

    json_object_del(json_object_get(object, "metadata"), "resourceVersion");
    json = json_dumps(object, JSON_COMPACT);
    json_decref(object);
    server_put(path, json);
    *ret_body = json_dumps(server_object(path), JSON_COMPACT);
    return status;
}

static unsigned refuse(unsigned status, char **ret_body)
{
    *ret_body = xstrdup("");
    return status;
}

static unsigned create(const char *collection, const json_t *body, char **ret_body)
{
    const char *name = json_string_value(json_object_get(metadata_of(body), "name"));
    CLEANUP(xfreep) char *path = xasprintf("%s/%s", collection, name);
    json_t *object;

    if (server_object(path) != NULL)
        return refuse(409, ret_body);
    object = json_deep_copy(body);
    json_object_set_new(json_object_get(object, "metadata"), "uid", json_string(path));
    return put(path, 201, object, ret_body);
}

/* A write of the object keeps its status, and vice versa. The annotations of a Service can be
 * written with either. */
static unsigned replace(const char *path, const json_t *old, const json_t *body, bool of_status,
                        char **ret_body)
{
    json_t *object = json_deep_copy(of_status ? old : body);
    json_t *annotations = json_object_get(metadata_of(body), "annotations");
    json_t *status = json_object_get(of_status ? body : old, "status");

    if (!json_equal(json_object_get(metadata_of(old), "resourceVersion"),
                    json_object_get(metadata_of(body), "resourceVersion"))) {
        json_decref(object);
        return refuse(409, ret_body);
    }
    json_object_del(object, "status");
    if (status != NULL)
        json_object_set(object, "status", status);
    if (of_status && strstr(path, "/services/") != NULL) {
        json_object_del(json_object_get(object, "metadata"), "annotations");
        if (annotations != NULL)
            json_object_set(json_object_get(object, "metadata"), "annotations", annotations);
    }
    return put(path, 200, object, ret_body);
}

/* All conditions belong to one manager here. */
static unsigned apply(const char *path, const json_t *old, const json_t *body, char **ret_body)
{
    json_t *object = json_deep_copy(old), *status = json_object_get(object, "status");
    json_t *wanted = json_object_get(body, "status");

    if (status != NULL)
        json_object_update(status, wanted);
    else
        json_object_set(object, "status", wanted);
    return put(path, 200, object, ret_body);
}

static unsigned merge(const char *path, const json_t *old, const json_t *body, char **ret_body)
{
    json_t *object = json_deep_copy(old), *patch = json_deep_copy(body);

    json_object_update_recursive(object, patch);
    json_decref(patch);
    return put(path, 200, object, ret_body);
}

static unsigned change(const char *method, char *path, const json_t *body, char **ret_body)
{
    char *end = strrchr(path, '/');
    bool of_status = str_eq(end, "/status");
    const json_t *old;

    if (of_status)
        *end = '\0';
    old = server_object(path);
    if (old == NULL)
        return refuse(404, ret_body);
    if (str_eq(method, "GET")) {
        *ret_body = json_dumps(old, JSON_COMPACT);
        return 200;
    }
    if (str_eq(method, "PUT"))
        return replace(path, old, body, of_status, ret_body);
    assert_string_equal(method, "PATCH");
    return of_status ? apply(path, old, body, ret_body) : merge(path, old, body, ret_body);
}

unsigned server_write(const char *line, char **ret_body)
{
    CLEANUP(xfreep) char *copy = xstrdup(line);
    char *rest = copy, *method = strsep(&rest, " "), *path = strsep(&rest, " ");
    json_t *body = json_loads(rest, 0, NULL);
    unsigned status;

    path[strcspn(path, "?")] = '\0';
    status = str_eq(method, "POST") ? create(path, body, ret_body)
                                    : change(method, path, body, ret_body);
    json_decref(body);
    return status;
}
