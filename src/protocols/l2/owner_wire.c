/* SPDX-License-Identifier: Apache-2.0 */
#include "l2/owner_wire.h"

#include "base/ip_wire.h"
#include "base/wire.h"
#include "l2/arp_wire.h"
#include "l2/ndp_wire.h"

#include <assert.h>
#include <netinet/in.h>
#include <string.h>

enum {
    TAG_BASE = 0x5240,
    SOLICIT = 135 << 8, /* type and code */
    ADVERT = 136 << 8,
    ICMP_ON_LINK = IPPROTO_ICMPV6 << 8 | 255, /* next header and hop limit */
    OPTION_SOURCE_MAC = 1 << 8 | 1,           /* type and length */
    OPTION_NONCE = 14 << 8 | 1,
    ICMP_AT = 54,
    FLAGS_SOLICITED = 0x40,
};

static void write_tag(struct wr *w, struct owner_tag tag)
{
    wr_u16(w, (uint16_t)(TAG_BASE + (int)tag.rank));
    wr_u32(w, tag.node);
}

static size_t write_probe(uint8_t ret[OWNER_FRAME_MAX], const struct owner_question *q)
{
    struct arp_packet p = {.op = ARP_REQUEST, .sender_ip = ip_v4(0), .target_ip = q->ip};
    struct wr tag = wr_to(p.target_mac, MAC_LEN);

    memset(p.eth_to, 0xff, MAC_LEN);
    memcpy(p.eth_from, q->mac, MAC_LEN);
    memcpy(p.sender_mac, q->mac, MAC_LEN);
    write_tag(&tag, q->tag);
    arp_write(ret, &p);
    return ARP_FRAME_LEN;
}

/* It has a source IP, because the answer to a duplicate address probe would go to all hosts. */
static size_t write_solicitation(uint8_t ret[OWNER_FRAME_MAX], const struct owner_question *q)
{
    struct wr w = wr_to(ret, OWNER_FRAME_MAX);
    struct ip group = ndp_group(q->ip);
    size_t checksum;

    wr_u16(&w, 0x3333); /* RFC 2464 section 7 */
    wr_u32(&w, (uint32_t)group.lo);
    wr_bytes(&w, q->mac, MAC_LEN);
    wr_u16(&w, ETH_P_IPV6);
    wr_u32(&w, UINT32_C(6) << 28);
    wr_u16(&w, OWNER_FRAME_MAX - ICMP_AT);
    wr_u16(&w, ICMP_ON_LINK);
    wr_ip(&w, q->source);
    wr_ip(&w, group);
    wr_u16(&w, SOLICIT);
    checksum = wr_hole16(&w);
    wr_u32(&w, 0);
    wr_ip(&w, q->ip);
    wr_u16(&w, OPTION_SOURCE_MAC);
    wr_bytes(&w, q->mac, MAC_LEN);
    wr_u16(&w, OPTION_NONCE);
    write_tag(&w, q->tag);
    assert(!w.bad && w.len == OWNER_FRAME_MAX);
    wr_fill16(&w, checksum, ndp_checksum(q->source, group, ret + ICMP_AT, w.len - ICMP_AT));
    return w.len;
}

size_t owner_write_question(uint8_t ret[OWNER_FRAME_MAX], const struct owner_question *q)
{
    return q->ip.family == IP_V4 ? write_probe(ret, q) : write_solicitation(ret, q);
}

/* Reads up to the flags of a Neighbor Discovery message. Returns its type and code, or 0. */
static uint16_t read_nd_head(struct rd *r, uint8_t ret_mac[MAC_LEN])
{
    uint16_t ethertype, next, type;

    rd_skip(r, MAC_LEN);
    rd_copy(r, ret_mac, MAC_LEN);
    ethertype = rd_u16(r);
    rd_skip(r, 6); /* version to payload length */
    next = rd_u16(r);
    rd_skip(r, 32); /* source and destination */
    type = rd_u16(r);
    rd_skip(r, 2); /* checksum */
    return ethertype == ETH_P_IPV6 && next == ICMP_ON_LINK ? type : 0;
}

static bool read_tag(struct owner_tag *ret, struct rd r)
{
    int rank = rd_u16(&r) - TAG_BASE;
    uint32_t node = rd_u32(&r);

    if (r.bad || rank < 0 || rank > RANK_CONNECTED_HAS)
        return false;
    *ret = (struct owner_tag){(enum owner_rank)rank, node};
    return true;
}

bool owner_read_tag(struct owner_tag *ret, const uint8_t *frame, size_t len)
{
    struct rd r = rd_from(frame, len);
    struct arp_packet p;
    uint8_t mac[MAC_LEN];

    if (arp_read(&p, frame, len) == 0)
        return p.op == ARP_REQUEST && ip_to_v4(p.sender_ip) == 0 &&
               read_tag(ret, rd_from(p.target_mac, MAC_LEN));
    if (read_nd_head(&r, mac) != SOLICIT)
        return false;
    rd_skip(&r, 4 + 16); /* reserved, target */
    if (rd_u16(&r) != OPTION_SOURCE_MAC)
        return false;
    rd_skip(&r, MAC_LEN);
    return rd_u16(&r) == OPTION_NONCE && read_tag(ret, r);
}

bool owner_read_answer(struct owner_answer *ret, const uint8_t *frame, size_t len)
{
    struct rd r = rd_from(frame, len);
    struct owner_answer a;
    struct arp_packet p;
    uint8_t target[16];

    if (arp_read(&p, frame, len) == 0) {
        if (p.op != ARP_REPLY || ip_to_v4(p.target_ip) != 0)
            return false;
        memcpy(ret->mac, p.eth_from, MAC_LEN);
        ret->ip = p.sender_ip;
        return true;
    }
    /* A host sets the Override flag for its own IP, and a router sets the Router flag. */
    if (read_nd_head(&r, a.mac) != ADVERT || rd_u8(&r) != FLAGS_SOLICITED)
        return false;
    rd_skip(&r, 3);
    rd_copy(&r, target, sizeof(target));
    if (r.bad)
        return false;
    a.ip = ip_v6(target);
    *ret = a;
    return true;
}
