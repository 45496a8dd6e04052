/* SPDX-License-Identifier: Apache-2.0 */
#include "ipam/kept_wire.h"

#include "base/duration.h"
#include "base/mono.h"
#include "ipam/ipam_int.h"

#include <string.h>

/* Retention of addresses that are in no pool: a pool that is being renamed reappears soon. */
#define WITHOUT_POOL_NS (3600 * NS_PER_SEC)

/* The next word of the line, NULL: none. */
static char *next_word(char **at)
{
    char *word = *at + strspn(*at, " ");
    size_t len = strcspn(word, " ");

    if (len == 0)
        return NULL;
    *at = word + len;
    if (**at != '\0')
        *(*at)++ = '\0';
    return word;
}

static bool parse_addresses(struct kept_line *ret, char *list)
{
    char *rest = list, *word;

    while ((word = strsep(&rest, ",")) != NULL) {
        if (ret->count == SERVICE_MAX_ADDRS || !ip_parse(&ret->ips[ret->count++], word))
            return false;
    }
    return true;
}

static bool parse_line(struct kept_line *ret, char *line)
{
    char *service = next_word(&line), *addresses = next_word(&line), *since = next_word(&line);

    *ret = (struct kept_line){.service = service, .since_ns = INT64_MAX};
    return service != NULL && strchr(service, '/') != NULL && addresses != NULL &&
           parse_addresses(ret, addresses) &&
           (since == NULL || timestamp_parse(&ret->since_ns, since));
}

bool kept_wire_next(struct kept_line *ret, const char **at, struct arena *a)
{
    while (**at != '\0') {
        size_t len = strcspn(*at, "\n");
        char *line = arena_strndup(a, *at, len);

        *at += len + ((*at)[len] == '\n' ? 1 : 0);
        if (parse_line(ret, line))
            return true;
    }
    return false;
}

void kept_wire_add(struct text *t, const struct kept_line *line, const char *since)
{
    text_add(t, line->service);
    for (size_t i = 0; i < line->count; i++)
        text_printf(t, "%c%s", i == 0 ? ' ' : ',', ip_format(line->ips[i]).s);
    if (since != NULL)
        text_printf(t, " %s", since);
    text_add(t, "\n");
}

bool kept_line_renumber(struct kept_line *line, const struct ipam *m, const struct snapshot *before)
{
    const struct kept_line old = *line;
    const struct pool *from;

    if (m->cfg == NULL || !m->cfg->follows_prefixes)
        return false;
    from = before != NULL ? snapshot_pool_of(before, line->ips, line->count) : NULL;
    snapshot_renumber(m->cfg, line->ips, line->count, from != NULL ? from->name : NULL);
    for (size_t i = 0; i < line->count; i++) {
        if (!ip_eq(line->ips[i], old.ips[i]))
            return true;
    }
    return false;
}

int64_t kept_line_time_ns(const struct kept_line *line, const struct ipam *m)
{
    for (size_t i = 0; i < line->count; i++) {
        int pool = ipam_pool_index(m, line->ips[i]);

        if (pool >= 0)
            return m->cfg->pools[pool].keep_ns;
    }
    return WITHOUT_POOL_NS;
}

/* Of several lines for a Service, the first counts. */
void kept_wire_apply(struct ipam *m, const char *text)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct kept_line line;

    while (kept_wire_next(&line, &text, a)) {
        (void)kept_line_renumber(&line, m, NULL);
        if (kept_line_time_ns(&line, m) > 0 &&
            map_find_str(&m->reserves.kept, line.service) == NULL)
            ipam_keep(m, line.service, line.ips, line.count, line.since_ns);
    }
}
