/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files that the page sends, one after the other:
 *
 *     length of the name 4 | name | length of the content 4 | content
 */
#pragma once

#include "base/macro.h"
#include "base/mem.h"
#include "base/wire.h"

enum { WEB_BYTES_MAX = 32 << 20, WEB_FILES_MAX = 4096, WEB_NAME_MAX = 4096 };

struct web_upload {
    const char **names;
    struct rd *contents; /* point into the input */
    size_t count;
};

/* 0; -EBADMSG; -E2BIG for more than WEB_FILES_MAX. Arrays and names are in `a`. */
NODISCARD int web_upload_read(struct web_upload *ret, struct rd in, struct arena *a);
