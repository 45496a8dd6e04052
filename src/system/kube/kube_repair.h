/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API server accepts text and numbers that C strings and jansson cannot represent. These
 * functions replace such values, so that the rest of the object can be used. Pure.
 */
#pragma once

#include "model/value.h"

/* Like value_new_text, but each byte that is not UTF-8 becomes U+FFFD, as in the server's JSON. */
struct value *kube_repair_text(struct arena *a, const char *chars, size_t len);

/* Replaces each NUL in the keys and strings of the document with U+FFFD. */
void kube_repair_nuls(struct arena *a, struct value *doc);

/*
 * Like json_loadb. If that fails, NULs and invalid UTF-8 become U+FFFD. Huge numbers and deeply
 * nested values become a fraction, which no decoder accepts in a field that it uses. Returns NULL
 * for invalid JSON. The result must not be written back to the server as a whole.
 */
json_t *kube_repair_load(const char *bytes, size_t len, size_t flags, json_error_t *error);
