/* SPDX-License-Identifier: Apache-2.0 */
/* Finds likely mistakes in a file, to supplement a parser's error or as warnings. */
#pragma once

#include <jansson.h>

#include "base/err.h"
#include "manifest/manifest_documents.h"
#include "model/fault.h"

/* Adds the likely cause and a remedy to an error: the text is neither YAML nor JSON (-EBADMSG), or
 * has a document that is not an object (-EINVAL). */
void hint_at_cause(const struct input_bytes *s, struct err *err);

/* Warns about the first no-break space where a blank is needed: YAML treats it as a letter. */
void hint_at_blanks(const struct input_bytes *s, struct fault_list *warnings);

/* Is it a ConfigMap with the configuration of MetalLB up to 0.12? Its name does not matter. */
bool hint_is_old_config(const json_t *doc);

/* Warns about such a ConfigMap. */
void hint_at_old_config(const json_t *doc, const char *file, struct fault_list *warnings);
