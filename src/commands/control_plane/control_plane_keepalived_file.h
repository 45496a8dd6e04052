/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The syntax of keepalived.conf(5): one statement per line, some with a block in braces.
 *
 * `include` is followed, and parameters of one line are expanded. Conditional lines (`@host`) all
 * count, because the result is for every node; a parameter that is defined by one is not expanded.
 * Parameters of several lines, ~SEQ and ~LST are not expanded either, and remain as statements.
 */
#pragma once

#include "manifest/manifest_documents.h"

struct arena;

struct keepalived_statement {
    const char **words; /* at least one */
    size_t count;
    const char *file;
    unsigned line;
    struct keepalived_statement *block, *next; /* the first one in its braces; the one after it */
};

/* Does a line begin with a keyword of keepalived? */
bool keepalived_is_file(const struct input_bytes *file);

/* `ret` gets the first statement, or NULL; all are in the arena. An `include` remains as a
 * statement if its files cannot be read, or if `file` has no path. */
NODISCARD int keepalived_parse(struct keepalived_statement **ret, const struct input_bytes *file,
                               struct arena *a, struct err *err);
bool keepalived_is_include(const struct keepalived_statement *s);
