/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services with several addresses (model/service_parts.h). Each decision divides the addresses that
 * the Service has and requests into parts anew. A request belongs to the part that has its address,
 * wherever that stands in the status, so the result depends on the objects alone.
 */
#include "ipam/ipam_int.h"

#include <string.h>

/* Parts in the order of the status. It may have more than the Service wants. */
struct draft {
    struct part parts[SERVICE_MAX_ADDRS];
    size_t count;
    struct part_addresses asked[SERVICE_PARTS_MAX];
    bool is_placed[SERVICE_PARTS_MAX]; /* a part has this request */
    size_t asked_count;
};

static size_t count_common(struct part_addresses asked, const struct ip *ips, size_t count)
{
    size_t common = 0;

    for (size_t i = 0; i < asked.count; i++)
        common += ips_have(ips, count, asked.ips[i]) ? 1 : 0;
    return common;
}

static void place(struct draft *d, size_t request, struct part *p)
{
    p->asked = d->asked[request];
    d->is_placed[request] = true;
}

/* The index of the request that has the address and is met completely; else `asked_count`. */
static size_t met_request(const struct draft *d, struct ip ip, struct ipam_held had)
{
    for (size_t i = 0; i < d->asked_count; i++) {
        if (ips_have(d->asked[i].ips, d->asked[i].count, ip) &&
            count_common(d->asked[i], had.addrs, had.count) == d->asked[i].count)
            return i;
    }
    return d->asked_count;
}

/* The part that already has the other address of the pair, or NULL. */
static struct part *part_for(struct draft *d, struct ip ip, size_t request)
{
    const struct ip *asked = request < d->asked_count ? d->asked[request].ips : NULL;

    for (size_t i = asked == NULL && d->count > 0 ? d->count - 1 : 0; i < d->count; i++) {
        struct part *p = &d->parts[i];

        if (p->asked.ips == asked && p->held_count == 1 && p->held[0].family != ip.family)
            return p;
    }
    return NULL;
}

static void add_held(struct draft *d, struct ipam_held had)
{
    had.count = had.count < SERVICE_MAX_ADDRS ? had.count : SERVICE_MAX_ADDRS;
    for (size_t i = 0; i < had.count; i++) {
        struct ip ip = had.addrs[i];
        size_t request = met_request(d, ip, had);
        struct part *p = part_for(d, ip, request);

        if (ip.family == IP_NONE || ips_have(had.addrs, i, ip))
            continue;
        if (p == NULL)
            p = &d->parts[d->count++];
        p->held[p->held_count++] = ip;
        if (request < d->asked_count)
            place(d, request, p);
    }
}

/* A request for a pair of which the Service has one address replaces the part with that one. */
static void place_overlapping(struct draft *d)
{
    for (size_t k = 0; k < d->asked_count; k++) {
        for (struct part *p = d->parts; p < d->parts + d->count && !d->is_placed[k]; p++) {
            if (p->asked.count == 0 && count_common(d->asked[k], p->held, p->held_count) > 0)
                place(d, k, p);
        }
    }
}

/* Drops the last parts that are not requested. */
static void shorten(struct draft *d, size_t count)
{
    for (size_t i = d->count; d->count > count && i-- > 0;) {
        if (d->parts[i].asked.count > 0)
            continue;
        memmove(&d->parts[i], &d->parts[i + 1], (--d->count - i) * sizeof(*d->parts));
        d->parts[d->count] = (struct part){0};
    }
}

/* A new request gets a new part. If there is no room, it replaces an address that is not requested:
 * the one at its own position, or the first. */
static void place_new(struct draft *d, size_t request, size_t count)
{
    size_t i = request;

    if (d->count < count) {
        i = d->count++;
    } else if (d->parts[i].asked.count > 0) {
        for (i = 0; d->parts[i].asked.count > 0;)
            i++;
    }
    place(d, request, &d->parts[i]);
}

void parts_match(struct part ret[SERVICE_PARTS_MAX], size_t count, const struct claim *c)
{
    struct draft d = {0};

    for (size_t at = 0, len; at < c->ip_count; at += len) {
        len = service_parts_first_len(c->ips + at, c->ip_count - at);
        d.asked[d.asked_count++] = (struct part_addresses){c->ips + at, len};
    }
    add_held(&d, c->had);
    place_overlapping(&d);
    shorten(&d, count);
    for (size_t k = 0; k < d.asked_count; k++) {
        if (!d.is_placed[k])
            place_new(&d, k, count);
    }
    memcpy(ret, d.parts, count * sizeof(*ret));
}

/* It does not depend on whether the requested addresses are free: otherwise the others would have
 * to move when another Service releases one. */
const char *parts_pool(const struct ipam *m, const struct claim *c)
{
    const char *name = c->pool;

    for (size_t i = 0; i < c->ip_count && str_empty(c->pool); i++) {
        int pool = ipam_pool_index(m, c->ips[i]);

        if (pool < 0 || !pool_serves(&m->cfg->pools[pool], &c->service->meta) ||
            (stack_of_family(c->ips[i].family) & c->families) == 0)
            continue;
        if (ips_have(c->had.addrs, c->had.count, c->ips[i]))
            return m->cfg->pools[pool].name;
        if (str_empty(name))
            name = m->cfg->pools[pool].name;
    }
    return name;
}
