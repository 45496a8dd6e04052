/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/subnet_list.h"

#include "base/mem.h"

#include <stdlib.h>

static struct prefix subnet_of(struct host_ip a)
{
    return prefix_of(a.ip, a.len);
}

void subnet_list_add(struct subnet_list *l, struct ip ip, uint8_t len)
{
    l->items = array_grow(l->items, &l->cap, l->count + 1, sizeof(*l->items));
    l->items[l->count++] = (struct host_ip){ip, len};
}

void subnet_list_done(struct subnet_list *l)
{
    free(l->items);
    *l = (struct subnet_list){0};
}

bool subnet_list_overlaps(const struct subnet_list *l, struct prefix p)
{
    for (size_t i = 0; i < l->count; i++) {
        if (prefix_overlaps(subnet_of(l->items[i]), p))
            return true;
    }
    return false;
}

/* Whether one of the first `count` entries contains the whole subnet of `a`. */
static bool covers(const struct subnet_list *l, size_t count, struct host_ip a)
{
    for (size_t i = count; i-- > 0;) {
        if (l->items[i].len <= a.len && prefix_contains(subnet_of(l->items[i]), a.ip))
            return true;
    }
    return false;
}

enum worth { NEEDED, USEFUL, OTHER_SUBNET, SPARE };

static enum worth worth_of(const struct subnet_list *l, size_t i, const struct subnet_list *pools)
{
    struct host_ip a = l->items[i];

    if (!covers(l, i, a))
        return subnet_list_overlaps(pools, subnet_of(a)) ? NEEDED : OTHER_SUBNET;
    return subnet_list_overlaps(pools, prefix_of(a.ip, ip_bits(a.ip.family))) ? USEFUL : SPARE;
}

void subnet_list_order(struct subnet_list *l, const struct subnet_list *pools)
{
    CLEANUP(xfreep) enum worth *worths = xcalloc(l->count + 1, sizeof(*worths));
    struct subnet_list ordered = {0};

    for (size_t i = 0; i < l->count; i++) {
        worths[i] = worth_of(l, i, pools);
        ordered.needed += worths[i] == NEEDED;
        ordered.useful += worths[i] <= USEFUL;
    }
    for (unsigned worth = NEEDED; worth <= SPARE; worth++) {
        for (size_t i = 0; i < l->count; i++) {
            if (worths[i] == worth)
                subnet_list_add(&ordered, l->items[i].ip, l->items[i].len);
        }
    }
    subnet_list_done(l);
    *l = ordered;
}

/* Shortens the prefix of `a` until it contains `b`, unless it would then overlap `foreign`. */
static void widen(struct host_ip *a, struct host_ip b, const struct subnet_list *foreign)
{
    uint8_t len = a->len < b.len ? a->len : b.len;

    if (a->ip.family != b.ip.family)
        return;
    while (!prefix_contains(prefix_of(a->ip, len), b.ip))
        len--;
    if (len < a->len && !subnet_list_overlaps(foreign, prefix_of(a->ip, len)))
        a->len = len;
}

void subnet_list_summarize(struct subnet_list *l, const struct subnet_list *pools)
{
    CLEANUP(subnet_list_done) struct subnet_list foreign = {0};

    for (size_t i = 0; i < pools->count; i++) {
        if (!covers(l, l->needed, pools->items[i]))
            subnet_list_add(&foreign, pools->items[i].ip, pools->items[i].len);
    }
    for (size_t i = 0; i < l->needed; i++) {
        if (covers(l, i, l->items[i]))
            continue;
        for (size_t k = i + 1; k < l->needed; k++)
            widen(&l->items[i], l->items[k], &foreign);
    }
    subnet_list_order(l, pools);
}
