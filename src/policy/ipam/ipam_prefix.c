/* SPDX-License-Identifier: Apache-2.0 */
/* Held and requested addresses in pools that follow a prefix (model/followed_prefix.h). */
#include "ipam/ipam_int.h"

void claim_set_had(const struct ipam *m, struct claim *c, struct ipam_held held, struct arena *a)
{
    struct ip *ips;

    c->had = held;
    if (!m->cfg->follows_prefixes || held.count == 0)
        return;
    if (str_empty(held.pool))
        held.pool = annotation_find(&c->service->meta, ANNOTATION_FROM_POOL);
    ips = arena_memdup(a, held.addrs, held.count * sizeof(*ips));
    snapshot_renumber(m->cfg, ips, held.count, held.pool != NULL ? held.pool : c->pool);
    c->had.addrs = ips;
}

static bool has_any_of(const struct ipam *m, size_t pool, const struct ip *ips, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (ipam_pool_index(m, ips[i]) == (int)pool)
            return true;
    }
    return false;
}

/* How well a pool with the host part fits; the later, the better. */
enum fit {
    FIT_NONE,
    FIT_REFUSES, /* the refusal names the pool */
    FIT_SERVES,
    FIT_AUTO,
    FIT_LISTED,
    FIT_HAS_OTHERS, /* of its several addresses, which it would lose in another pool */
    FIT_HAS_IT,
    FIT_OTHER_REQUEST,
    FIT_REQUESTED,
};

static enum fit fit_of(const struct ipam *m, const struct claim *c, struct ip host, size_t pool)
{
    const struct pool *p = &m->cfg->pools[pool];
    struct ip ip = followed_prefix_apply(p->follows.now, host);
    const char *other;

    if (!pool_has_host_part(p, host))
        return FIT_NONE;
    if (str_eq(p->name, c->pool))
        return FIT_REQUESTED;
    if (!pool_serves(p, &c->service->meta))
        return FIT_REFUSES;
    if (has_any_of(m, pool, c->ips, c->ip_count))
        return FIT_OTHER_REQUEST;
    if (ips_have(c->had.addrs, c->had.count, ip))
        return FIT_HAS_IT;
    if (c->parts > 1 && has_any_of(m, pool, c->had.addrs, c->had.count))
        return FIT_HAS_OTHERS;
    if (reserve_listed(m, ip, c->owner, &other) == LISTED_FOR_IT)
        return FIT_LISTED;
    return p->auto_assign ? FIT_AUTO : FIT_SERVES;
}

static struct ip completed(const struct ipam *m, const struct claim *c, struct ip host)
{
    enum fit best = FIT_NONE;
    struct ip ip = host;

    if (host.family != IP_V6 || host.hi != 0 || ipam_pool_index(m, host) >= 0)
        return host;
    for (size_t i = 0; i < m->cfg->pool_count; i++) {
        enum fit fit = fit_of(m, c, host, m->ranking[i]);

        if (fit <= best)
            continue;
        best = fit;
        ip = followed_prefix_apply(m->cfg->pools[m->ranking[i]].follows.now, host);
    }
    return ip;
}

void claim_complete_request(const struct ipam *m, struct claim *c, struct arena *a)
{
    struct ip *ips;

    if (!m->cfg->follows_prefixes || c->ip_count == 0)
        return;
    c->ips = ips = arena_memdup(a, c->ips, c->ip_count * sizeof(*ips));
    for (size_t i = 0; i < c->ip_count; i++)
        ips[i] = completed(m, c, ips[i]);
}
