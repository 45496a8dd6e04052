/* SPDX-License-Identifier: Apache-2.0 */
#include "peering/share_wire.h"

#include "base/ip_wire.h"

#include <errno.h>

enum { VERSION = 1, SESSION_MIN = 19, ROUTE_MIN = 19, COMMUNITY_LEN = 13 }; /* sizes in bytes */
enum { HAS_BFD = 0x80 };

/* --- writing --- */

static void write_count(struct wr *w, size_t count)
{
    w->bad = w->bad || count > UINT16_MAX;
    wr_u16(w, (uint16_t)count);
}

static void write_route(struct wr *w, const struct share_route *route)
{
    const struct ip ip = route->prefix.addr;

    wr_u8(w, (uint8_t)ip.family);
    wr_ip(w, ip);
    wr_u8(w, route->prefix.len);
    wr_u32(w, route->local_pref);
    wr_u32(w, route->med);
    wr_u8(w, route->prepend);
    wr_u16(w, route->weight);
    write_count(w, route->community_count);
    for (size_t i = 0; i < route->community_count; i++) {
        wr_u8(w, (uint8_t)route->communities[i].kind);
        wr_u32(w, route->communities[i].a);
        wr_u32(w, route->communities[i].b);
        wr_u32(w, route->communities[i].c);
    }
}

static void write_bfd(struct wr *w, const struct bfd_params *bfd)
{
    wr_u32(w, bfd->receive_us);
    wr_u32(w, bfd->transmit_us);
    wr_u32(w, bfd->echo_us);
    wr_u8(w, bfd->multiplier);
    wr_u8(w, bfd->min_ttl);
    wr_u8(w, bfd->echo);
    wr_u8(w, bfd->passive);
}

void share_write(struct wr *w, const struct share_message *m)
{
    wr_u8(w, VERSION);
    write_count(w, m->count);
    for (size_t i = 0; i < m->count; i++) {
        const struct share_session *s = &m->sessions[i];

        wr_u64(w, s->id);
        wr_u64(w, s->settings);
        wr_u8(w, (uint8_t)(s->stance | (s->bfd.multiplier != 0 ? HAS_BFD : 0)));
        write_count(w, s->route_count);
        for (size_t k = 0; k < s->route_count; k++)
            write_route(w, &s->routes[k]);
        if (s->bfd.multiplier != 0)
            write_bfd(w, &s->bfd);
    }
}

/* --- reading --- */

/* Fails unless that many items of at least `item_len` bytes can follow. */
static bool read_count(size_t *ret, struct rd *r, size_t item_len)
{
    *ret = rd_u16(r);
    return !r->bad && *ret <= r->left / item_len;
}

static bool read_prefix(struct prefix *ret, struct rd *r)
{
    uint8_t family = rd_u8(r);
    struct ip ip = rd_ip(r, family == IP_V4 ? IP_V4 : IP_V6);
    uint8_t len = rd_u8(r);

    if (ip.family != family || len > ip_bits(ip.family))
        return false;
    *ret = prefix_of(ip, len);
    return ip_eq(ret->addr, ip);
}

static bool read_communities(struct share_route *route, struct rd *r, struct arena *a)
{
    struct bgp_community *all;

    if (!read_count(&route->community_count, r, COMMUNITY_LEN))
        return false;
    route->communities = all = arena_calloc(a, route->community_count, sizeof(*all));
    for (size_t i = 0; i < route->community_count; i++) {
        uint8_t kind = rd_u8(r);

        if (kind > BGP_COMMUNITY_EXTENDED)
            return false;
        all[i].kind = (enum bgp_community_kind)kind;
        all[i].a = rd_u32(r);
        all[i].b = rd_u32(r);
        all[i].c = rd_u32(r);
        if (i > 0 && bgp_community_cmp(all[i - 1], all[i]) >= 0)
            return false;
    }
    return true;
}

static bool read_route(struct share_route *route, struct rd *r, struct arena *a)
{
    if (!read_prefix(&route->prefix, r))
        return false;
    route->local_pref = rd_u32(r);
    route->med = rd_u32(r);
    route->prepend = rd_u8(r);
    route->weight = rd_u16(r);
    return read_communities(route, r, a);
}

static bool read_bfd(struct bfd_params *bfd, struct rd *r)
{
    uint8_t echo, passive;

    bfd->receive_us = rd_u32(r);
    bfd->transmit_us = rd_u32(r);
    bfd->echo_us = rd_u32(r);
    bfd->multiplier = rd_u8(r);
    bfd->min_ttl = rd_u8(r);
    echo = rd_u8(r);
    passive = rd_u8(r);
    bfd->echo = echo != 0;
    bfd->passive = passive != 0;
    return bfd->multiplier != 0 && bfd->receive_us != 0 && bfd->transmit_us != 0 &&
           (bfd->echo_us != 0 || echo == 0) && echo <= 1 && passive <= 1;
}

static bool read_session(struct share_session *s, struct rd *r, struct arena *a)
{
    struct share_route *routes;
    uint8_t stance;

    s->id = rd_u64(r);
    s->settings = rd_u64(r);
    stance = rd_u8(r);
    if ((stance & ~HAS_BFD) > SHARE_OCCUPIES || !read_count(&s->route_count, r, ROUTE_MIN))
        return false;
    s->stance = (enum share_stance)(stance & ~HAS_BFD);
    s->routes = routes = arena_calloc(a, s->route_count, sizeof(*routes));
    for (size_t i = 0; i < s->route_count; i++) {
        if (!read_route(&routes[i], r, a))
            return false;
    }
    return (stance & HAS_BFD) == 0 || read_bfd(&s->bfd, r);
}

int share_read(struct share_message *ret, struct rd r, struct arena *a)
{
    struct share_session *sessions;
    size_t count;

    if (rd_u8(&r) != VERSION || !read_count(&count, &r, SESSION_MIN))
        return -EBADMSG;
    sessions = arena_calloc(a, count, sizeof(*sessions));
    for (size_t i = 0; i < count; i++) {
        if (!read_session(&sessions[i], &r, a))
            return -EBADMSG;
    }
    if (!rd_done(&r))
        return -EBADMSG;
    *ret = (struct share_message){sessions, count};
    return 0;
}

const struct share_session *share_find(const struct share_message *m, uint64_t id)
{
    for (size_t i = 0; i < m->count; i++) {
        if (m->sessions[i].id == id)
            return &m->sessions[i];
    }
    return NULL;
}
