/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a Kustomize patch may change a Service or an object of metallb.io. The objects
 * need not be known, so every doubt counts as a yes. */
#pragma once

#include <jansson.h>

/* `target` may be NULL. `body` is one document of the patch: an object, a list of JSON patch
 * operations, or a string if it cannot be parsed. */
bool patch_concerns_us(const json_t *target, const json_t *body);
/* Does it select Deployments, and nothing from which a Service is known to come? */
bool patch_is_for_workload(const json_t *target);
/* Whether it may select an object of this kind. */
bool patch_may_select_kind(const json_t *target, const json_t *body, const char *kind);
/* Whether it deletes or renames a Namespace. */
bool patch_removes_a_namespace(const json_t *target, const json_t *body);
/* The only name that it can select, or NULL. */
const char *patch_selected_name(const json_t *target, const json_t *body);
/* For a patch whose object is not known. `kind` is a regular expression, or "" for any kind. */
bool patch_may_change_an_ip(const char *kind, const json_t *body);
