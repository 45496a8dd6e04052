/* SPDX-License-Identifier: Apache-2.0 */
#include "run/absent.h"

enum { ABSENT_LIMIT = 256 };

struct ip_list ips_of_removed(const struct plan *before, const struct plan *after)
{
    struct ip_list all = {0};

    for (size_t i = 0; i < before->count; i++) {
        const struct ipam_service *s = &before->allocations[i];

        if (plan_find(after, s->service->meta.namespace, part_service(s->service)) >= 0)
            continue;
        for (size_t k = 0; k < s->verdict.addr_count; k++)
            ip_list_add(&all, s->verdict.addrs[k]);
    }
    ip_list_sort(&all);
    return all;
}

static bool has_any(const struct holding *h, const struct ip_list *ips)
{
    for (size_t i = 0; i < h->count; i++) {
        if (ip_list_has(ips, h->addrs[i]))
            return true;
    }
    return false;
}

struct holdings absent_untaken(const struct holdings *absent, const struct holdings *assigned,
                               struct arena *a)
{
    CLEANUP(ip_list_done) struct ip_list taken = holdings_ips(assigned);
    struct holding *items = arena_calloc(a, absent->count, sizeof(*items));
    size_t count = 0;

    for (size_t i = 0; i < absent->count; i++) {
        if (!has_any(&absent->items[i], &taken))
            items[count++] = absent->items[i];
    }
    return (struct holdings){items, count};
}

struct holdings absent_after(const struct holdings *awaited, const struct holdings *assigned,
                             size_t known, struct arena *a)
{
    const size_t limit =
        known > assigned->count + ABSENT_LIMIT ? known - assigned->count : ABSENT_LIMIT;
    struct holding *items = arena_calloc(a, limit, sizeof(*items));
    size_t count = 0;

    for (size_t i = 0; i < awaited->count && count < limit; i++) {
        if (holdings_find(assigned, awaited->items[i].service) != NULL)
            continue;
        items[count] = awaited->items[i];
        items[count].is_announced = false;
        items[count++].service = arena_strdup(a, awaited->items[i].service);
    }
    return (struct holdings){.items = items, .count = count};
}
