/* SPDX-License-Identifier: Apache-2.0 */
/* Synchronous requests to the API server: each call runs the event loop until the response has
 * arrived. */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "base/err.h"
#include "base/macro.h"
#include "cli/cluster_access.h"

#define ADOPT_FIELD_MANAGER "steellb-adopt" /* owner of the fields that sync_api_apply writes */

struct sync_api;

/* Connects on the first request. */
NODISCARD int sync_api_open(struct sync_api **ret, const struct cluster_access *access,
                            struct err *err);
/* Says on stderr which cluster the command is about to change. */
void sync_api_name_cluster(const struct sync_api *a, const char *command);
struct sync_api *sync_api_close(struct sync_api *a); /* accepts NULL, returns NULL */
DEFINE_CLEANUP(struct sync_api, sync_api_close);

/*
 * Returns 0 and the object, which the caller owns. -ENOENT: the object or its kind does not exist;
 * -ESTALE: it was changed or replaced; -EACCES: refused for another reason; other codes: no
 * response, or a temporary error.
 */
NODISCARD int sync_api_get(struct sync_api *a, const char *path, json_t **ret, struct err *err);
/* Calls `fn` for each object of a collection, which is read in pages. The object is borrowed. */
NODISCARD int sync_api_each(struct sync_api *a, const char *path,
                            void (*fn)(void *arg, json_t *object), void *arg, struct err *err);
/* Applies a merge patch (RFC 7396). */
NODISCARD int sync_api_patch(struct sync_api *a, const char *path, const json_t *patch,
                             json_t **ret, struct err *err);
/* Creates or updates an object by server-side apply. Takes over fields of other managers. */
NODISCARD int sync_api_apply(struct sync_api *a, const char *path, const json_t *object,
                             struct err *err);
/* Reads plain text, such as a log; the caller frees it. */
NODISCARD int sync_api_text(struct sync_api *a, const char *path, char **ret, struct err *err);
/* Deletes the object if it has this uid; NULL accepts any. */
NODISCARD int sync_api_delete(struct sync_api *a, const char *path, const char *uid,
                              struct err *err);

void sync_api_pause(struct sync_api *a, int64_t ns);
