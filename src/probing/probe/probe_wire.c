/* SPDX-License-Identifier: Apache-2.0 */
/* Encoding of frames, then decoding. */
#include "probe/probe_wire.h"

#include "base/ip_wire.h"
#include "base/wire.h"
#include "l2/arp_wire.h"
#include "l2/ndp_wire.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>

enum {
    HOP_LIMIT = 64,
    NDP_SOLICIT = 135,
    NDP_ADVERT = 136,
    NDP_HOP_LIMIT = 255,
    NDP_OPT_SOURCE_MAC = 1,
    NDP_SOLICIT_LEN = 32, /* with its option */
    IP4_LEN = 20,         /* without options */
    TCP_LEN = 20,
    TCP_FIN = 1,
    TCP_SYN = 2,
    TCP_RST = 4,
    TCP_ACK = 16,
    ICMP4_UNREACHABLE = 3,
    ICMP6_UNREACHABLE = 1,
};

static void write_head6(struct wr *w, const struct ip ends[2], uint16_t len, uint8_t next,
                        uint8_t hop_limit)
{
    wr_u16(w, ETH_P_IPV6);
    wr_u32(w, UINT32_C(6) << 28); /* no traffic class, no flow label */
    wr_u16(w, len);
    wr_u8(w, next);
    wr_u8(w, hop_limit);
    wr_ip(w, ends[0]);
    wr_ip(w, ends[1]);
}

/* --- address resolution --- */

static size_t write_arp(uint8_t ret[PROBE_FRAME_MAX], const struct probe_source *from,
                        struct ip target)
{
    struct arp_packet p = {.op = ARP_REQUEST, .sender_ip = from->ip, .target_ip = target};

    memset(p.eth_to, 0xff, ETH_ALEN);
    memcpy(p.eth_from, from->mac, ETH_ALEN);
    memcpy(p.sender_mac, from->mac, ETH_ALEN);
    arp_write(ret, &p);
    return ARP_FRAME_LEN;
}

static size_t write_solicitation(uint8_t ret[PROBE_FRAME_MAX], const struct probe_source *from,
                                 struct ip target)
{
    struct wr w = wr_to(ret, PROBE_FRAME_MAX);
    struct ip group = ndp_group(target);
    size_t icmp, checksum;

    wr_u16(&w, 0x3333); /* RFC 2464 section 7 */
    wr_u32(&w, (uint32_t)group.lo);
    wr_bytes(&w, from->mac, ETH_ALEN);
    write_head6(&w, (const struct ip[]){from->ip, group}, NDP_SOLICIT_LEN, IPPROTO_ICMPV6,
                NDP_HOP_LIMIT);
    icmp = w.len;
    wr_u8(&w, NDP_SOLICIT);
    wr_u8(&w, 0);
    checksum = wr_hole16(&w);
    wr_u32(&w, 0);
    wr_ip(&w, target);
    wr_u8(&w, NDP_OPT_SOURCE_MAC);
    wr_u8(&w, 1);
    wr_bytes(&w, from->mac, ETH_ALEN);
    assert(!w.bad);
    wr_fill16(&w, checksum, ndp_checksum(from->ip, group, ret + icmp, NDP_SOLICIT_LEN));
    return w.len;
}

size_t probe_write_request(uint8_t ret[PROBE_FRAME_MAX], const struct probe_source *from,
                           struct ip target)
{
    return target.family == IP_V4 ? write_arp(ret, from, target)
                                  : write_solicitation(ret, from, target);
}

/* --- segments --- */

static void write_head4(struct wr *w, const struct probe_source *from, struct ip to, uint8_t ttl)
{
    size_t start, checksum;

    wr_u16(w, ETH_P_IP);
    start = w->len;
    wr_u8(w, 4 << 4 | IP4_LEN / 4);
    wr_u8(w, 0);
    wr_u16(w, IP4_LEN + TCP_LEN);
    wr_u16(w, 0);
    wr_u16(w, 0x4000); /* do not fragment */
    wr_u8(w, ttl);
    wr_u8(w, IPPROTO_TCP);
    checksum = wr_hole16(w);
    wr_ip(w, from->ip);
    wr_ip(w, to);
    wr_fill16(w, checksum, sum_to_checksum(rd_sum(rd_from(w->start + start, IP4_LEN))));
}

size_t probe_write_segment(uint8_t ret[PROBE_FRAME_MAX], const struct probe_source *from,
                           const struct probe_segment *s)
{
    struct wr w = wr_to(ret, PROBE_FRAME_MAX);
    size_t address_len = s->to.family == IP_V4 ? 4 : 16, tcp, checksum;
    uint32_t sum = IPPROTO_TCP + TCP_LEN; /* of the pseudo-header, RFC 9293 section 3.1 */
    const uint8_t ttl = s->ttl != 0 ? s->ttl : HOP_LIMIT;

    wr_bytes(&w, s->to_mac, ETH_ALEN);
    wr_bytes(&w, from->mac, ETH_ALEN);
    if (s->to.family == IP_V4)
        write_head4(&w, from, s->to, ttl);
    else
        write_head6(&w, (const struct ip[]){from->ip, s->to}, TCP_LEN, IPPROTO_TCP, ttl);
    tcp = w.len;
    wr_u16(&w, s->from_port);
    wr_u16(&w, s->to_port);
    wr_u32(&w, s->kind == PROBE_SYN ? s->sequence : s->sequence + 1);
    wr_u32(&w, 0);
    wr_u8(&w, TCP_LEN / 4 << 4);
    wr_u8(&w, s->kind == PROBE_SYN ? TCP_SYN : TCP_RST);
    wr_u16(&w, s->kind == PROBE_SYN ? 0xffff : 0); /* window */
    checksum = wr_hole16(&w);
    wr_u16(&w, 0); /* urgent pointer */
    assert(!w.bad);
    sum += rd_sum(rd_from(ret + tcp - 2 * address_len, 2 * address_len + TCP_LEN));
    wr_fill16(&w, checksum, sum_to_checksum(sum));
    return w.len;
}

/* --- received frames --- */

struct packet {
    struct ip from, to;
    uint8_t protocol, hop_limit;
    struct rd body;
};

/* Ignores fragments: a segment without data is never fragmented. */
static int read_packet4(struct rd r, struct packet *p)
{
    uint8_t first = rd_u8(&r);
    size_t header_len = (size_t)(first & 15) * 4;
    uint16_t total, fragment;

    rd_skip(&r, 1);
    total = rd_u16(&r);
    rd_skip(&r, 2);
    fragment = rd_u16(&r);
    p->hop_limit = rd_u8(&r);
    p->protocol = rd_u8(&r);
    rd_skip(&r, 2);
    p->from = rd_ip(&r, IP_V4);
    p->to = rd_ip(&r, IP_V4);
    if (r.bad || first >> 4 != 4 || header_len < IP4_LEN || total < header_len)
        return -EBADMSG;
    rd_skip(&r, header_len - IP4_LEN);
    p->body = r;
    if (r.bad)
        return -EBADMSG;
    return (fragment & 0x3fff) != 0 ? -ENOMSG : 0;
}

static int read_packet6(struct rd r, struct packet *p)
{
    uint8_t version = (uint8_t)(rd_u32(&r) >> 28);

    rd_skip(&r, 2); /* the length: further bytes are padding */
    p->protocol = rd_u8(&r);
    p->hop_limit = rd_u8(&r);
    p->from = rd_ip(&r, IP_V6);
    p->to = rd_ip(&r, IP_V6);
    if (p->protocol == IPPROTO_DSTOPTS) { /* RFC 8200 section 4.6 */
        p->protocol = rd_u8(&r);
        rd_skip(&r, (size_t)rd_u8(&r) * 8 + 6);
    }
    p->body = r;
    return r.bad || version != 6 ? -EBADMSG : 0;
}

static int read_packet(struct rd r, enum ip_family family, struct packet *p)
{
    return family == IP_V4 ? read_packet4(r, p) : read_packet6(r, p);
}

/* An ICMP error quotes the beginning of our own packet. */
static int read_quoted(struct rd r, enum ip_family family, uint16_t mark, struct probe_heard *h)
{
    struct packet p;
    int e = read_packet(r, family, &p);

    if (e < 0)
        return e;
    h->ip = p.to;
    h->from_port = rd_u16(&p.body);
    h->to_port = rd_u16(&p.body);
    h->sequence = rd_u32(&p.body);
    if (p.body.bad)
        return -EBADMSG;
    h->kind = PROBE_HEARD_REJECT;
    return p.protocol == IPPROTO_TCP && h->sequence >> 16 == mark ? 0 : -ENOMSG;
}

/* The option Target Link-Layer Address, if there is one (RFC 4861 section 4.6.1). */
static void read_target_mac(struct rd options, uint8_t mac[ETH_ALEN])
{
    enum { TARGET_ADDRESS = 2, UNIT = 8 };

    while (options.left >= UNIT) {
        uint8_t type = rd_u8(&options), units = rd_u8(&options);

        if (type == TARGET_ADDRESS && units == 1)
            rd_copy(&options, mac, ETH_ALEN);
        if (type == TARGET_ADDRESS || units == 0 || units * (size_t)UNIT - 2 > options.left)
            return;
        rd_skip(&options, units * (size_t)UNIT - 2);
    }
}

static int read_advertisement(struct rd r, const struct packet *p, struct probe_heard *h)
{
    rd_skip(&r, 4); /* flags, reserved */
    h->ip = rd_ip(&r, IP_V6);
    h->kind = PROBE_HEARD_STATION;
    if (r.bad)
        return -EBADMSG;
    read_target_mac(r, h->mac);
    return p->hop_limit == NDP_HOP_LIMIT ? 0 : -ENOMSG; /* else it passed a router */
}

static enum probe_rejection rejection_of(enum ip_family family, uint8_t code)
{
    enum {
        NO_ROUTE = 0,
        NET_PROHIBITED4 = 9,
        HOST_PROHIBITED4 = 10,
        FILTERED4 = 13,
        FILTERED6 = 1
    };

    if (code == NO_ROUTE)
        return REJECTION_NO_ROUTE;
    if (family == IP_V6 ? code == FILTERED6
                        : code == NET_PROHIBITED4 || code == HOST_PROHIBITED4 || code == FILTERED4)
        return REJECTION_PROHIBITED;
    return REJECTION_OTHER;
}

static int read_icmp(struct packet *p, uint16_t mark, struct probe_heard *h)
{
    enum ip_family family = p->from.family;
    uint8_t type = rd_u8(&p->body), code = rd_u8(&p->body);

    rd_skip(&p->body, 2); /* checksum */
    if (p->body.bad)
        return -EBADMSG;
    if (family == IP_V6 && type == NDP_ADVERT)
        return read_advertisement(p->body, p, h);
    if (type != (family == IP_V4 ? ICMP4_UNREACHABLE : ICMP6_UNREACHABLE))
        return -ENOMSG;
    rd_skip(&p->body, 4);
    h->rejection = rejection_of(family, code);
    return read_quoted(p->body, family, mark, h);
}

static int read_tcp(struct packet *p, uint16_t mark, struct probe_heard *h)
{
    uint16_t from_port = rd_u16(&p->body), to_port = rd_u16(&p->body);
    uint32_t sequence = rd_u32(&p->body), acknowledged = rd_u32(&p->body);
    uint8_t flags;

    rd_skip(&p->body, 1);
    flags = rd_u8(&p->body);
    rd_skip(&p->body, 6); /* window, checksum, urgent pointer */
    if (p->body.bad)
        return -EBADMSG;
    if (flags == TCP_SYN && sequence >> 16 == mark) {
        *h = (struct probe_heard){.kind = PROBE_HEARD_OWN_PROBE,
                                  .ip = p->to,
                                  .source = p->from,
                                  .from_port = from_port,
                                  .to_port = to_port,
                                  .sequence = sequence};
        return 0;
    }
    h->kind = (flags & TCP_RST) != 0 ? PROBE_HEARD_RESET : PROBE_HEARD_ACCEPT;
    h->ip = p->from;
    h->from_port = to_port;
    h->to_port = from_port;
    h->sequence = acknowledged - 1;
    return (flags & TCP_ACK) != 0 && (flags & (TCP_SYN | TCP_RST)) != 0 && (flags & TCP_FIN) == 0 &&
                   h->sequence >> 16 == mark
               ? 0
               : -ENOMSG;
}

static int read_arp(const uint8_t *frame, size_t len, struct probe_heard *h)
{
    struct arp_packet p;
    int e = arp_read(&p, frame, len);

    if (e < 0)
        return e;
    h->kind = PROBE_HEARD_STATION;
    h->ip = p.sender_ip;
    memcpy(h->mac, p.sender_mac, ETH_ALEN);
    return p.op == ARP_REPLY ? 0 : -ENOMSG;
}

static int read_ip_frame(struct rd r, enum ip_family family, uint16_t mark, struct probe_heard *h)
{
    struct packet p = {0};
    int e = read_packet(r, family, &p);

    if (e < 0)
        return e;
    if (p.protocol == IPPROTO_TCP)
        return read_tcp(&p, mark, h);
    if (p.protocol == (family == IP_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6))
        return read_icmp(&p, mark, h);
    return -ENOMSG;
}

int probe_read(struct probe_heard *ret, uint16_t mark, const uint8_t *frame, size_t len)
{
    struct rd r = rd_from(frame, len);
    struct probe_heard h = {0};
    uint16_t ethertype;
    int e;

    rd_skip(&r, ETH_ALEN);
    rd_copy(&r, h.mac, ETH_ALEN); /* unless the message names another, which clients then use */
    ethertype = rd_u16(&r);
    if (r.bad)
        return -EBADMSG;
    if (ethertype == ETH_P_ARP)
        e = read_arp(frame, len, &h);
    else if (ethertype == ETH_P_IP)
        e = read_ip_frame(r, IP_V4, mark, &h);
    else if (ethertype == ETH_P_IPV6)
        e = read_ip_frame(r, IP_V6, mark, &h);
    else
        e = -ENOMSG;
    if (e < 0)
        return e;
    *ret = h;
    return 0;
}
