/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An index of the pools with autoAssign by the Services that they may serve, so that a search does
 * not visit the pools of other tenants. A pool is listed under each of its namespaces, or else
 * under a label that each of its selectors requires, or else for all Services. pool_serves has the
 * last word.
 */
#include "ipam/ipam_int.h"

#include "base/search.h"

#include <stdlib.h>
#include <string.h>

/* Neither is a valid key of a label. */
#define KEY_NAMESPACE " "
#define KEY_ALL ""
#define VALUE_ANY " " /* no valid value either */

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

/* An expression that holds only for objects with its key; NULL if there is none. */
static const struct selector_expr *requiring_expr(const struct selector *s)
{
    const struct selector_expr *found = NULL;

    for (size_t i = 0; i < s->expr_count; i++) {
        if (str_eq(s->exprs[i].op, "In"))
            return &s->exprs[i];
        found = str_eq(s->exprs[i].op, "Exists") ? &s->exprs[i] : found;
    }
    return found;
}

static bool needs_label(const struct selector_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i].labels.count == 0 && requiring_expr(&list->items[i]) == NULL)
            return false;
    }
    return list->count > 0;
}

/* Only counts while there is no array. */
static void add(struct ipam *m, const char *key, const char *value, size_t rank)
{
    if (m->scopes != NULL)
        m->scopes[m->scope_count] = (struct scope){key, value, rank};
    m->scope_count++;
}

static void add_selector(struct ipam *m, const struct selector *s, size_t rank)
{
    const struct selector_expr *e = requiring_expr(s);

    if (s->labels.count > 0) {
        add(m, s->labels.items[0].key, s->labels.items[0].value, rank);
    } else if (str_eq(e->op, "Exists")) {
        add(m, e->key, VALUE_ANY, rank);
    } else {
        for (size_t i = 0; i < e->values.count; i++)
            add(m, e->key, e->values.items[i], rank);
    }
}

static void add_pool(struct ipam *m, const struct pool *p, size_t rank)
{
    if (p->is_scoped && p->by_namespace) {
        for (size_t i = 0; i < p->namespaces.count; i++)
            add(m, KEY_NAMESPACE, p->namespaces.items[i], rank);
    } else if (p->is_scoped && needs_label(&p->service_selectors)) {
        for (size_t i = 0; i < p->service_selectors.count; i++)
            add_selector(m, &p->service_selectors.items[i], rank);
    } else {
        add(m, KEY_ALL, "", rank);
    }
}

static void add_pools(struct ipam *m, struct scope *scopes)
{
    m->scopes = scopes;
    m->scope_count = 0;
    for (size_t rank = 0; rank < m->cfg->pool_count; rank++) {
        if (m->cfg->pools[m->ranking[rank]].auto_assign)
            add_pool(m, &m->cfg->pools[m->ranking[rank]], rank);
    }
}

void scopes_init(struct ipam *m)
{
    add_pools(m, NULL);
    add_pools(m, arena_calloc(m->arena, m->scope_count, sizeof(*m->scopes)));
    if (m->scope_count > 1)
        qsort(m->scopes, m->scope_count, sizeof(*m->scopes), scope_cmp);
}

/* The first rank under the key and value of `from`, from its rank on; at most `limit`. */
static size_t next_under(const struct ipam *m, struct scope from, size_t limit)
{
    const struct scope *s;
    size_t i;

    if (limit == from.rank)
        return limit;
    i = lower_bound(&from, m->scopes, m->scope_count, sizeof(from), scope_cmp);
    if (i == m->scope_count)
        return limit;
    s = &m->scopes[i];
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
            rank = next_under(m, (struct scope){l->key, VALUE_ANY, from}, rank);
        }
    }
    return rank;
}
