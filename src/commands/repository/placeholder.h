/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the placeholders that another program would replace. SKIP_NONE means that there is none. */
#pragma once

#include "manifest/manifest_load.h"

enum skip_reason placeholder_in_text(const char *text);
enum skip_reason placeholder_in(const json_t *value);
/* Looks only at the fields that a load balancer reads. */
enum skip_reason placeholder_of_object(const json_t *doc);

/* Whether SOPS has encrypted the kind, name or namespace. */
bool placeholder_hides_name(const json_t *doc);
/* Returns a copy without the ciphertext in its name and namespace, for messages. */
json_t *placeholder_mask_name(const json_t *doc);
