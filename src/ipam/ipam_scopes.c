/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An index of the pools with autoAssign by the Services that they may serve, so that a search does
 * not visit the pools of other tenants. A pool is listed under each of its namespaces, or else
 * under one label of each of its selectors, or else for all Services. pool_serves has the last
 * word.
 */
#include "ipam/ipam_int.h"

#include <stdlib.h>
#include <string.h>

/* Neither is a valid key of a label. */
#define KEY_NAMESPACE " "
#define KEY_ALL ""

struct scope {
    const char *key, *value; /* of the snapshot */
    size_t rank;
};

static int scope_cmp(const void *a, const void *b)
{
    const struct scope *x = a, *y = b;
    int c = strcmp(x->key, y->key);

    if (c == 0)
        c = strcmp(x->value, y->value);
    return c != 0 ? c : (x->rank > y->rank) - (x->rank < y->rank);
}

static bool needs_label(const struct selector_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].labels.count == 0)
            return false;
    }
    return list->count > 0;
}

static void add_scopes(struct ipam *m, const struct pool *p, size_t rank)
{
    if (p->is_scoped && p->by_namespace) {
        for (size_t i = 0; i < p->namespaces.count; i++)
            m->scopes[m->scope_count++] =
                (struct scope){KEY_NAMESPACE, p->namespaces.items[i], rank};
    } else if (p->is_scoped && needs_label(&p->service_selectors)) {
        for (size_t i = 0; i < p->service_selectors.count; i++) {
            const struct label *l = &p->service_selectors.items[i].labels.items[0];

            m->scopes[m->scope_count++] = (struct scope){l->key, l->value, rank};
        }
    } else {
        m->scopes[m->scope_count++] = (struct scope){KEY_ALL, "", rank};
    }
}

void scopes_init(struct ipam *m)
{
    const struct pool *pools = m->cfg->pools;
    size_t room = 0;

    for (size_t i = 0; i < m->cfg->pool_count; i++)
        room += 1 + pools[i].namespaces.count + pools[i].service_selectors.count;
    m->scopes = arena_calloc(m->arena, room, sizeof(*m->scopes));
    m->scope_count = 0;
    for (size_t rank = 0; rank < m->cfg->pool_count; rank++) {
        if (pools[m->ranking[rank]].auto_assign)
            add_scopes(m, &pools[m->ranking[rank]], rank);
    }
    if (m->scope_count > 1)
        qsort(m->scopes, m->scope_count, sizeof(*m->scopes), scope_cmp);
}

/* The first rank under the key and value of `from`, from its rank on; at most `limit`. */
static size_t next_under(const struct ipam *m, struct scope from, size_t limit)
{
    size_t low = 0, high = m->scope_count;
    const struct scope *s;

    if (limit == from.rank)
        return limit;
    while (low < high) {
        size_t mid = low + (high - low) / 2;

        if (scope_cmp(&m->scopes[mid], &from) < 0)
            low = mid + 1;
        else
            high = mid;
    }
    if (low == m->scope_count)
        return limit;
    s = &m->scopes[low];
    return s->rank < limit && str_eq(s->key, from.key) && str_eq(s->value, from.value) ? s->rank
                                                                                       : limit;
}

bool pool_is_searched(const struct pool *p, const struct meta *service)
{
    return p->auto_assign && pool_serves(p, service);
}

size_t scopes_next(const struct ipam *m, const struct meta *service, size_t rank)
{
    const size_t end = m->cfg->pool_count;

    while (rank < end && !pool_is_searched(&m->cfg->pools[m->ranking[rank]], service)) {
        const size_t from = rank + 1;

        rank = next_under(m, (struct scope){KEY_ALL, "", from}, end);
        rank = next_under(m, (struct scope){KEY_NAMESPACE, service->namespace, from}, rank);
        for (size_t i = 0; i < service->labels.count; i++) {
            const struct label *l = &service->labels.items[i];

            rank = next_under(m, (struct scope){l->key, l->value, from}, rank);
        }
    }
    return rank;
}
