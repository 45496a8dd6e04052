/* SPDX-License-Identifier: Apache-2.0 */
#include "web/web_wire.h"

#include <errno.h>
#include <string.h>

int web_upload_read(struct web_upload *ret, struct rd in, struct arena *a)
{
    struct web_upload u = {.names = arena_calloc(a, WEB_FILES_MAX, sizeof(*u.names)),
                           .contents = arena_calloc(a, WEB_FILES_MAX, sizeof(*u.contents))};

    while (in.left > 0) {
        const struct rd name = rd_sub(&in, rd_u32(&in));
        const struct rd content = rd_sub(&in, rd_u32(&in));

        if (in.bad || name.left == 0 || name.left > WEB_NAME_MAX ||
            memchr(name.pos, '\0', name.left) != NULL)
            return -EBADMSG;
        if (u.count == WEB_FILES_MAX)
            return -E2BIG;
        u.names[u.count] = arena_strndup(a, (const char *)name.pos, name.left);
        u.contents[u.count++] = content;
    }
    *ret = u;
    return 0;
}
