/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ip_list.h"

#include "base/mem.h"

#include <stdlib.h>

void ip_list_add(struct ip_list *l, struct ip ip)
{
    l->items = array_grow(l->items, &l->cap, l->count + 1, sizeof(*l->items));
    l->items[l->count++] = ip;
}

void ip_list_sort(struct ip_list *l)
{
    size_t kept = 1;

    if (l->count == 0)
        return;
    qsort(l->items, l->count, sizeof(*l->items), ip_cmp_ptr);
    for (size_t i = 1; i < l->count; i++) {
        if (!ip_eq(l->items[i], l->items[kept - 1]))
            l->items[kept++] = l->items[i];
    }
    l->count = kept;
}

bool ip_list_has(const struct ip_list *l, struct ip ip)
{
    return l->count > 0 && bsearch(&ip, l->items, l->count, sizeof(ip), ip_cmp_ptr) != NULL;
}

bool ip_list_eq(const struct ip_list *a, const struct ip_list *b)
{
    bool is_same = a->count == b->count;

    for (size_t i = 0; is_same && i < a->count; i++)
        is_same = ip_eq(a->items[i], b->items[i]);
    return is_same;
}

void ip_list_done(struct ip_list *l)
{
    free(l->items);
    *l = (struct ip_list){0};
}
