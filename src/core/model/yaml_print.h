/* SPDX-License-Identifier: Apache-2.0 */
/* Writes YAML. */
#pragma once

#include <jansson.h>

#include "base/text.h"

/* Prints a YAML document with exactly the bytes that Kubernetes' Go programs write: sorted keys,
 * numbers in them ordered by value, and quotes only where a string would have another meaning. */
void yaml_print(struct text *t, json_t *doc);
