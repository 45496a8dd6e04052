/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Frames, then the responder.
 *
 * IPv6 extension headers before ICMPv6 are not parsed: neighbours do not send them, RFC 6980
 * forbids the only relevant one (fragmentation), and the kernel's filter does not accept them.
 */
#include "l2/ndp_wire.h"

#include "base/wire.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>

enum {
    NDP_SOLICIT = 135,
    NDP_ADVERT = 136,
    NDP_ICMP_LEN = 32, /* an advertisement with its option */
    NDP_OPT_SOURCE_MAC = 1,
    NDP_OPT_TARGET_MAC = 2,
    NDP_HOP_LIMIT = 255,
};
#define NDP_FLAG_SOLICITED (UINT32_C(1) << 30)
#define NDP_FLAG_OVERRIDE (UINT32_C(1) << 29)

static struct ip read_ip(struct rd *r)
{
    uint8_t bytes[16];

    rd_copy(r, bytes, sizeof(bytes));
    return ip_v6(bytes);
}

static void write_ip(struct wr *w, struct ip ip)
{
    uint8_t bytes[16];

    ip_to_v6(ip, bytes);
    wr_bytes(w, bytes, sizeof(bytes));
}

uint16_t ndp_checksum(struct ip from, struct ip to, const uint8_t *icmp, size_t len)
{
    uint8_t pseudo[40]; /* RFC 8200 section 8.1 */
    struct wr w = wr_to(pseudo, sizeof(pseudo));

    write_ip(&w, from);
    write_ip(&w, to);
    wr_u32(&w, (uint32_t)len);
    wr_u32(&w, IPPROTO_ICMPV6);
    return sum_to_checksum(rd_sum(rd_from(pseudo, sizeof(pseudo))) + rd_sum(rd_from(icmp, len)));
}

static void read_options(struct rd *r, struct ndp_solicit *s)
{
    while (r->left > 0) {
        uint8_t type = rd_u8(r);
        uint8_t units = rd_u8(r); /* in units of 8 bytes, including type and length */
        struct rd body;

        if (units == 0) { /* RFC 4861 section 4.6: must be discarded */
            r->bad = true;
            return;
        }
        body = rd_sub(r, (size_t)units * 8 - 2);
        if (type != NDP_OPT_SOURCE_MAC || body.left != ETH_ALEN)
            continue; /* other options are ignored, including nonces (RFC 7527) */
        rd_copy(&body, s->source_mac, ETH_ALEN);
        s->has_source_mac = true;
    }
}

static int read_icmp(struct rd icmp, struct ndp_solicit *s)
{
    uint8_t type;

    s->checksum_ok = ndp_checksum(s->from, s->to, icmp.pos, icmp.left) == 0;
    type = rd_u8(&icmp);
    s->code = rd_u8(&icmp);
    rd_skip(&icmp, 2 + 4); /* checksum, reserved */
    if (!icmp.bad && type != NDP_SOLICIT)
        return -ENOMSG;
    s->target = read_ip(&icmp);
    read_options(&icmp, s);
    return rd_done(&icmp) ? 0 : -EBADMSG;
}

/* Reads the headers up to the ICMPv6 message, which are the same for all types. */
static int read_head(struct rd r, struct ndp_solicit *s, struct rd *ret_icmp)
{
    uint16_t ethertype, payload_len;
    uint8_t version, next;
    struct rd icmp;

    rd_copy(&r, s->eth_to, ETH_ALEN);
    rd_copy(&r, s->eth_from, ETH_ALEN);
    ethertype = rd_u16(&r);
    version = (uint8_t)(rd_u32(&r) >> 28);
    payload_len = rd_u16(&r);
    next = rd_u8(&r);
    s->hop_limit = rd_u8(&r);
    s->from = read_ip(&r);
    s->to = read_ip(&r);
    icmp = rd_sub(&r, payload_len); /* further bytes are padding */
    if (icmp.bad)
        return -EBADMSG;
    if (ethertype != ETH_P_IPV6 || version != 6 || next != IPPROTO_ICMPV6)
        return -ENOMSG;
    *ret_icmp = icmp;
    return 0;
}

int ndp_read(struct ndp_solicit *ret, const uint8_t *frame, size_t len)
{
    struct ndp_solicit s = {0};
    struct rd icmp;
    int e = read_head(rd_from(frame, len), &s, &icmp);

    if (e == 0)
        e = read_icmp(icmp, &s);
    if (e < 0)
        return e;
    *ret = s;
    return 0;
}

int ndp_read_unsolicited(struct ndp_unsolicited *ret, const uint8_t *frame, size_t len)
{
    struct ndp_solicit s = {0};
    struct rd icmp;
    int e = read_head(rd_from(frame, len), &s, &icmp);
    uint8_t type, code;
    uint32_t flags;
    bool valid;

    if (e < 0)
        return e;
    valid = s.hop_limit == NDP_HOP_LIMIT && ndp_checksum(s.from, s.to, icmp.pos, icmp.left) == 0;
    type = rd_u8(&icmp);
    code = rd_u8(&icmp);
    rd_skip(&icmp, 2); /* checksum */
    flags = rd_u32(&icmp);
    s.target = read_ip(&icmp);
    if (icmp.bad)
        return -EBADMSG;
    if (!valid || type != NDP_ADVERT || code != 0 || (flags & NDP_FLAG_SOLICITED) != 0)
        return -ENOMSG;
    memcpy(ret->eth_from, s.eth_from, ETH_ALEN);
    ret->target = s.target;
    return 0;
}

void ndp_write(uint8_t ret[NDP_ADVERT_LEN], const struct ndp_advert *a)
{
    struct wr w = wr_to(ret, NDP_ADVERT_LEN);
    size_t icmp, checksum;

    wr_bytes(&w, a->eth_to, ETH_ALEN);
    wr_bytes(&w, a->mac, ETH_ALEN);
    wr_u16(&w, ETH_P_IPV6);
    wr_u32(&w, UINT32_C(6) << 28); /* no traffic class, no flow label */
    wr_u16(&w, NDP_ICMP_LEN);
    wr_u8(&w, IPPROTO_ICMPV6);
    wr_u8(&w, NDP_HOP_LIMIT);
    write_ip(&w, a->from);
    write_ip(&w, a->to);
    icmp = w.len;
    wr_u8(&w, NDP_ADVERT);
    wr_u8(&w, 0);
    checksum = wr_hole16(&w);
    wr_u32(&w, (a->solicited ? NDP_FLAG_SOLICITED : 0) | (a->override ? NDP_FLAG_OVERRIDE : 0));
    write_ip(&w, a->target);
    wr_u8(&w, NDP_OPT_TARGET_MAC);
    wr_u8(&w, 1);
    wr_bytes(&w, a->mac, ETH_ALEN);
    assert(!w.bad && w.len == NDP_ADVERT_LEN);
    wr_fill16(&w, checksum, ndp_checksum(a->from, a->to, ret + icmp, NDP_ICMP_LEN));
}

/* --- the responder --- */

/*
 * There are three kinds of solicitations (RFC 4861 section 7.2.2, RFC 4862 section 5.4.2):
 *
 *   resolution       to the solicited-node group, with the sender's link-layer address
 *   reachability     to the address itself, usually without that option
 *   duplicate probe  to the group, from the unspecified address
 *
 * The first two are answered to the sender with the Solicited flag. The third is answered to all
 * nodes without Solicited and with Override (RFC 4861 section 7.2.4), upon which the sender does
 * not use the address.
 *
 * Solicited answers do not have the Override flag, as in MetalLB: a late answer of the old owner
 * must not replace the new one in a neighbour's cache.
 *
 * All advertisements come from the target address, as those of Linux do: ndisc6 ignores others.
 */

static const uint8_t all_nodes_mac[ETH_ALEN] = {0x33, 0x33, 0, 0, 0, 1};
static const uint8_t zero_mac[ETH_ALEN] = {0};
static const struct ip all_nodes = {.hi = UINT64_C(0xff02) << 48, .lo = 1, .family = IP_V6};

enum { NDP_HOP_LIMIT_NEEDED = 255 };

const char *ndp_result_name(enum ndp_result result)
{
    switch (result) {
    case NDP_ANSWER:
        return "answer";
    case NDP_DROP_MALFORMED:
        return "malformed";
    case NDP_DROP_OTHER:
        return "not a solicitation";
    case NDP_DROP_HOP_LIMIT:
        return "hop limit";
    case NDP_DROP_CHECKSUM:
        return "checksum";
    case NDP_DROP_CODE:
        return "code";
    case NDP_DROP_TARGET:
        return "multicast target";
    case NDP_DROP_PROBE:
        return "bad duplicate-address probe";
    case NDP_DROP_ETH_DESTINATION:
        return "ethernet destination";
    case NDP_DROP_SENDER:
        return "sender address";
    case NDP_DROP_ANNOUNCE_IP:
        return "announce IP";
    case NDP_DROP_INTERFACE:
        return "not-match-interface";
    }
    return "";
}

struct ip ndp_group(struct ip ip)
{
    return (struct ip){
        .hi = UINT64_C(0xff02) << 48,
        .lo = UINT64_C(0x1ff) << 24 | (ip.lo & 0xffffff),
        .family = IP_V6,
    };
}

static bool is_multicast(struct ip ip)
{
    return ip.hi >> 56 == 0xff;
}

static bool is_unspecified(struct ip ip)
{
    return ip.hi == 0 && ip.lo == 0;
}

static bool is_station(const uint8_t *mac, const uint8_t *own)
{
    return (mac[0] & 1) == 0 && memcmp(mac, zero_mac, ETH_ALEN) != 0 &&
           memcmp(mac, own, ETH_ALEN) != 0;
}

/* The checks of RFC 4861 section 7.1.1, in its order. */
static enum ndp_result ndp_validate(const struct ndp_solicit *s)
{
    if (s->hop_limit != NDP_HOP_LIMIT_NEEDED)
        return NDP_DROP_HOP_LIMIT; /* passed a router, so it was forged outside the link */
    if (!s->checksum_ok)
        return NDP_DROP_CHECKSUM;
    if (s->code != 0)
        return NDP_DROP_CODE;
    if (is_multicast(s->target))
        return NDP_DROP_TARGET;
    if (is_unspecified(s->from) && (s->has_source_mac || !ip_eq(s->to, ndp_group(s->target))))
        return NDP_DROP_PROBE;
    return NDP_ANSWER;
}

static struct ndp_advert ndp_answer(const struct ndp_responder *n, const struct ndp_solicit *s)
{
    struct ndp_advert a = {.from = s->target, .target = s->target};

    if (is_unspecified(s->from))
        return ndp_unsolicited(n, s->target);
    memcpy(a.eth_to, s->has_source_mac ? s->source_mac : s->eth_from, ETH_ALEN);
    memcpy(a.mac, n->mac, ETH_ALEN);
    a.to = s->from;
    a.solicited = true;
    return a;
}

enum ndp_result ndp_respond(const struct ndp_responder *n, const uint8_t *frame, size_t len,
                            struct ndp_advert *ret)
{
    struct ndp_solicit s;
    enum ndp_result result;
    int r = ndp_read(&s, frame, len);

    if (r < 0)
        return r == -ENOMSG ? NDP_DROP_OTHER : NDP_DROP_MALFORMED;
    result = ndp_validate(&s);
    if (result != NDP_ANSWER)
        return result;
    if ((s.eth_to[0] & 1) == 0 && memcmp(s.eth_to, n->mac, ETH_ALEN) != 0)
        return NDP_DROP_ETH_DESTINATION;
    if (is_multicast(s.from) || !is_station(s.eth_from, n->mac) ||
        (s.has_source_mac && !is_station(s.source_mac, n->mac)))
        return NDP_DROP_SENDER;
    result = n->lookup(n->arg, s.target);
    if (result == NDP_ANSWER)
        *ret = ndp_answer(n, &s);
    return result;
}

struct ndp_advert ndp_unsolicited(const struct ndp_responder *n, struct ip target)
{
    struct ndp_advert a = {.from = target, .to = all_nodes, .target = target, .override = true};

    memcpy(a.eth_to, all_nodes_mac, ETH_ALEN);
    memcpy(a.mac, n->mac, ETH_ALEN);
    return a;
}
