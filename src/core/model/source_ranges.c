/* SPDX-License-Identifier: Apache-2.0 */
#include "model/source_ranges.h"

#include "base/text.h"

#include <stdio.h>
#include <string.h>

bool source_range_parse(struct prefix *ret, const char *text)
{
    char word[64], more;

    return sscanf(text, "%63s %c", word, &more) == 1 && prefix_parse(ret, word);
}

struct string_list source_ranges_declared(const struct object *service, struct arena *a)
{
    const char *value = label_find(&service->meta.annotations, ANNOTATION_SOURCE_RANGES);
    struct string_list list = {0};
    char *rest, *word;

    if (service->service.source_ranges.count > 0 || value == NULL)
        return service->service.source_ranges;
    rest = arena_trimmed(a, value, strlen(value));
    if (*rest == '\0')
        return list;
    list.items = arena_calloc(a, strlen(rest) + 1, sizeof(*list.items));
    while ((word = strsep(&rest, ",")) != NULL)
        list.items[list.count++] = arena_trimmed(a, word, strlen(word));
    return list;
}

const char *source_ranges_find_invalid(struct string_list ranges)
{
    for (size_t i = 0; i < ranges.count; i++) {
        if (!source_range_parse(&(struct prefix){0}, ranges.items[i]))
            return ranges.items[i];
    }
    return NULL;
}

bool source_ranges_restrict(struct string_list ranges, enum ip_family family)
{
    for (size_t i = 0; i < ranges.count; i++) {
        if ((strchr(ranges.items[i], ':') != NULL) == (family == IP_V6))
            return true;
    }
    return false;
}

bool source_ranges_admit(struct string_list ranges, struct ip client)
{
    for (size_t i = 0; i < ranges.count; i++) {
        struct prefix p;

        if (source_range_parse(&p, ranges.items[i]) && prefix_contains(p, client))
            return true;
    }
    return !source_ranges_restrict(ranges, client.family);
}
