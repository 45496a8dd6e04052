/* SPDX-License-Identifier: Apache-2.0 */
/* The files of the folder `page`; tools/embed-files writes the table. */
#pragma once

#include <stddef.h>

struct web_file {
    const char *name; /* NULL ends the table */
    const char *type;
    const unsigned char *bytes;
    size_t len;
};

extern const struct web_file web_page[];
