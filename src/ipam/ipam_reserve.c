/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Addresses that are reserved for a Service: those that the annotation of their pool lists, and
 * those that are kept for a Service that had them (steellb.io/keep). The search for a free address
 * skips both.
 */
#include "base/text.h"
#include "ipam/ipam_int.h"

#include <stdlib.h>
#include <string.h>

/* --- listed addresses: two indexes of the snapshot's reservations --- */

static int by_address(const void *a, const void *b)
{
    const struct reservation *const *x = a, *const *y = b;

    return ip_cmp((*x)->ip, (*y)->ip);
}

/* Orders by Service, then by address. */
static int by_service(const void *a, const void *b)
{
    const struct reservation *const *x = a, *const *y = b;
    int c = strcmp((*x)->service, (*y)->service);

    return c != 0 ? c : ip_cmp((*x)->ip, (*y)->ip);
}

static void index_listed(struct reserves *r, const struct snapshot *cfg)
{
    size_t n = 0;

    for (size_t i = 0; i < cfg->pool_count; i++)
        r->listed_count += cfg->pools[i].reserved_count;
    r->by_address = xcalloc(r->listed_count, sizeof(*r->by_address));
    r->by_service = xcalloc(r->listed_count, sizeof(*r->by_service));
    for (size_t i = 0; i < cfg->pool_count; i++) {
        for (size_t k = 0; k < cfg->pools[i].reserved_count; k++)
            r->by_address[n++] = &cfg->pools[i].reserved[k];
    }
    if (n == 0)
        return;
    memcpy(r->by_service, r->by_address, n * sizeof(*r->by_service));
    qsort(r->by_address, n, sizeof(*r->by_address), by_address);
    qsort(r->by_service, n, sizeof(*r->by_service), by_service);
}

/* Binary search: the index of the first entry not less than `key`, or the number of entries. */
static size_t first_from(const struct reserves *r, const struct reservation **sorted,
                         const struct reservation *key, int (*order)(const void *, const void *))
{
    size_t low = 0, high = r->listed_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (order(&sorted[middle], &key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The index of the first reservation of the address, or its insertion point. */
static size_t first_with(const struct reserves *r, struct ip ip)
{
    return first_from(r, r->by_address, &(struct reservation){.ip = ip}, by_address);
}

static bool is_listed(const struct ipam *m, struct ip ip)
{
    size_t i = first_with(&m->reserves, ip);

    return i < m->reserves.listed_count && ip_eq(m->reserves.by_address[i]->ip, ip);
}

enum listed reserve_listed(const struct ipam *m, struct ip ip, const char *service,
                           const char **ret_other)
{
    const struct reserves *r = &m->reserves;
    size_t first = first_with(r, ip), i = first;

    for (; i < r->listed_count && ip_eq(r->by_address[i]->ip, ip); i++) {
        if (str_eq(r->by_address[i]->service, service))
            return LISTED_FOR_IT;
    }
    if (i == first)
        return LISTED_NOT;
    *ret_other = r->by_address[first]->service;
    return LISTED_FOR_OTHERS;
}

/* The index of the first reservation of the Service, or its insertion point. */
static size_t first_listed(const struct reserves *r, const char *service)
{
    return first_from(r, r->by_service, &(struct reservation){.service = service}, by_service);
}

/* --- kept addresses --- */

void ipam_forget(struct ipam *m, const char *service)
{
    struct kept *k = map_del_str(&m->reserves.kept, service);

    for (size_t i = 0; k != NULL && i < k->count; i++) {
        if (!is_listed(m, k->ips[i]))
            ipam_hold_back(m, k->ips[i], false);
    }
    free(k);
}

void ipam_keep(struct ipam *m, const char *service, const struct ip *ips, size_t count,
               int64_t since_ns)
{
    size_t size = strlen(service) + 1;
    struct kept *k = xcalloc(1, sizeof(*k) + size);

    ipam_forget(m, service);
    k->since_ns = since_ns;
    k->count = count;
    memcpy(k->ips, ips, count * sizeof(*ips));
    memcpy(k->service, service, size);
    (void)map_put_str(&m->reserves.kept, k->service, k);
    for (size_t i = 0; i < count; i++)
        ipam_hold_back(m, ips[i], true);
}

struct ip reserve_oldest_kept(const struct ipam *m, size_t pool, enum ip_family family)
{
    const struct kept *oldest = NULL;
    struct ip ret = {0};

    MAP_EACH (&m->reserves.kept, e) {
        const struct kept *k = e->value;

        if (oldest != NULL && k->since_ns >= oldest->since_ns)
            continue;
        for (size_t i = 0; i < k->count; i++) {
            if (k->ips[i].family != family || !ipam_is_free_in(m, k->ips[i], pool) ||
                is_listed(m, k->ips[i]))
                continue;
            oldest = k;
            ret = k->ips[i];
        }
    }
    return ret;
}

/* --- listed and kept addresses --- */

size_t reserve_of(const struct ipam *m, const char *service, struct ip *ret, size_t max)
{
    const struct reserves *r = &m->reserves;
    const struct kept *k = map_find_str(&r->kept, service);
    size_t n = 0;

    for (size_t i = first_listed(r, service);
         i < r->listed_count && n < max && str_eq(r->by_service[i]->service, service); i++)
        ret[n++] = r->by_service[i]->ip;
    for (size_t i = 0; k != NULL && i < k->count && n < max; i++)
        ret[n++] = k->ips[i];
    return n;
}

void reserves_set_snapshot(struct ipam *m)
{
    struct reserves *r = &m->reserves;

    index_listed(r, m->cfg);
    for (size_t i = 0; i < r->listed_count; i++)
        ipam_hold_back(m, r->by_address[i]->ip, true);
    MAP_EACH (&r->kept, e) {
        const struct kept *k = e->value;

        for (size_t i = 0; i < k->count; i++)
            ipam_hold_back(m, k->ips[i], true);
    }
}

void reserves_drop_snapshot(struct reserves *r)
{
    free(r->by_address);
    free(r->by_service);
    r->by_address = r->by_service = NULL;
    r->listed_count = 0;
}

void reserves_done(struct reserves *r)
{
    reserves_drop_snapshot(r);
    MAP_EACH (&r->kept, e)
        free(e->value);
    map_done(&r->kept);
}

struct ipam_reserved ipam_pool_reserved(const struct ipam *m, const struct pool *p)
{
    struct ipam_reserved r = {0};
    size_t pool = (size_t)(p - m->cfg->pools);

    for (size_t i = 0; i < p->reserved_count; i++)
        r.listed += ipam_is_free_in(m, p->reserved[i].ip, pool) ? 1 : 0;
    MAP_EACH (&m->reserves.kept, e) {
        const struct kept *k = e->value;

        for (size_t i = 0; i < k->count; i++)
            r.kept += ipam_is_free_in(m, k->ips[i], pool) && !is_listed(m, k->ips[i]) ? 1 : 0;
    }
    return r;
}
