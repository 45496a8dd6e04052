/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses of a pool that belong to one Service: the annotations steellb.io/reserve, which lists
 * them, and steellb.io/keep, which reserves all that were in use. */
#include "config/config_int.h"

#include "base/duration.h"
#include "model/several.h"

#include <stdlib.h>
#include <string.h>

#define FORM "write ADDRESS=NAMESPACE/NAME, with commas between"

/* The next entry, without blanks around it; "" when two commas follow each other. NULL: none. */
static const char *next_entry(struct builder *b, const char **at)
{
    const char *start = *at;
    size_t len = strcspn(start, ",\n");

    if (*start == '\0')
        return NULL;
    *at += start[len] == '\0' ? len : len + 1;
    return arena_trimmed(b->scratch, start, len);
}

/* Is it NAMESPACE/NAME? */
static bool names_service(const char *text)
{
    const char *slash = strchr(text, '/');

    return slash != NULL && slash > text && slash[1] != '\0' && strchr(slash + 1, '/') == NULL &&
           strpbrk(text, " \t=") == NULL;
}

static bool parse_entry(struct subject *s, struct reservation *ret, const char *entry)
{
    struct arena *scratch = s->b->scratch;
    size_t len = strcspn(entry, "=");
    const char *service = entry[len] == '=' ? entry + len + 1 : "";

    service = arena_trimmed(scratch, service, strlen(service));
    if (!names_service(service) || !ip_parse(&ret->ip, arena_trimmed(scratch, entry, len))) {
        subject_warn(s, "annotation " ANNOTATION_RESERVE " has %s, which reserves nothing; " FORM,
                     config_quote(s->b, entry));
        return false;
    }
    ret->service = arena_strdup(s->b->arena, service);
    return true;
}

/* Warns and returns false if the address is outside the pool or the Service has too many
 * reservations. `seen` counts them by family and Service. A shared address is listed once per
 * Service. */
static bool may_reserve(struct subject *s, const struct pool *p, struct map *seen,
                        const struct reservation *r)
{
    const char *service;
    uintptr_t count;

    if (!pool_contains(p, r->ip)) {
        subject_warn(s, "annotation " ANNOTATION_RESERVE " has %s, which is not in this pool",
                     ip_format(r->ip).s);
        return false;
    }
    service = arena_printf(s->b->scratch, "%d %s", r->ip.family, r->service);
    count = (uintptr_t)map_find_str(seen, service);
    if (count == SERVICE_PARTS_MAX) {
        subject_warn(s,
                     "annotation " ANNOTATION_RESERVE " has %s for %s, which reserves nothing: a "
                     "Service has at most %d addresses of each family",
                     ip_format(r->ip).s, r->service, SERVICE_PARTS_MAX);
        return false;
    }
    (void)map_put_str(seen, service, (void *)(count + 1));
    return true;
}

static void add_reserved(struct subject *s, struct pool *p)
{
    const char *list = label_find(&s->o->meta.annotations, ANNOTATION_RESERVE), *at = list, *entry;
    CLEANUP(map_done) struct map seen = {0};
    struct reservation *all;
    size_t room = 1;

    if (list == NULL)
        return;
    for (const char *c = list; *c != '\0'; c++)
        room += *c == ',' || *c == '\n';
    p->reserved = all = arena_calloc(s->b->arena, room, sizeof(*all));
    while ((entry = next_entry(s->b, &at)) != NULL) {
        struct reservation *r = &all[p->reserved_count];

        if (*entry != '\0' && parse_entry(s, r, entry) && may_reserve(s, p, &seen, r))
            p->reserved_count++;
    }
}

static void add_keep(struct subject *s, struct pool *p)
{
    const char *value = label_find(&s->o->meta.annotations, ANNOTATION_KEEP);

    if (value == NULL || (duration_parse(&p->keep_ns, value) && p->keep_ns >= 0))
        return;
    p->keep_ns = 0;
    subject_warn(s,
                 "annotation " ANNOTATION_KEEP " is %s, so no address is kept; write a duration "
                 "such as 720h",
                 config_quote(s->b, value));
}

void config_add_reservations(struct subject *s, struct pool *p)
{
    add_reserved(s, p);
    add_keep(s, p);
}
