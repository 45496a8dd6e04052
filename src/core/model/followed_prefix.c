/* SPDX-License-Identifier: Apache-2.0 */
#include "model/followed_prefix.h"

#include "base/duration.h"
#include "base/text.h"

#include <string.h>

enum { HOST_BITS = 64 };

static bool read_prefix(struct prefix *ret, const char *text)
{
    return prefix_parse(ret, text) && ret->addr.family == IP_V6 && ret->len == HOST_BITS;
}

struct followed_prefix followed_prefix_of(const struct object *pool)
{
    const char *interface = label_find(&pool->meta.annotations, ANNOTATION_PREFIX_FROM);
    const char *value = label_find(&pool->meta.annotations, ANNOTATION_PREFIX);
    struct followed_prefix f = {.interface = interface != NULL ? interface : ""};
    CLEANUP(xfreep) char *text = xstrdup(value != NULL && interface != NULL ? value : "");
    char *former = strchr(text, ' '), *until = strchr(text, '@');

    if (former != NULL)
        *former++ = '\0';
    if (until != NULL)
        *until++ = '\0';
    if (!read_prefix(&f.now, text)) {
        f.now = (struct prefix){0};
    } else if (former == NULL || until == NULL || !read_prefix(&f.former, former) ||
               !timestamp_parse(&f.until_ns, until)) {
        f.former = (struct prefix){0};
        f.until_ns = 0;
    }
    return f;
}

struct ip followed_prefix_apply(struct prefix p, struct ip host)
{
    return (struct ip){.family = IP_V6, .hi = p.addr.hi, .lo = host.lo};
}
