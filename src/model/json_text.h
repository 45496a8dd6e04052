/* SPDX-License-Identifier: Apache-2.0 */
/* JSON strings of names that may contain any bytes: files, folders, interfaces. */
#pragma once

#include <jansson.h>

/* A new reference. In text that is not UTF-8, every byte above 0x7f becomes '?'. */
json_t *json_text(const char *s);
const char *json_member_text(const json_t *object, const char *key); /* "" if it is no string */
