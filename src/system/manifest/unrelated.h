/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes invalid files and objects of a repository that do not concern load balancing. They are
 * usually templates for sed or a similar tool, whose placeholders have no fixed syntax. */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* For a file that is neither YAML nor JSON. `bytes` must not be NULL. */
bool unrelated_is_file(const void *bytes, size_t len);

/* Whether a document of a file with "{{" concerns load balancing and has a syntax error, although
 * it has no "{{" itself, except in comments. */
bool unrelated_hides_mistake(const char *bytes, size_t len);

/* False for every valid object. */
bool unrelated_is_object(const json_t *doc);
