/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/path_mtu_wire.h"

#include "base/ip_wire.h"

#include <errno.h>
#include <linux/icmp.h>
#include <netinet/icmp6.h>
#include <netinet/in.h>
#include <string.h>

enum {
    V4_HEADER = 20,
    V6_HEADER = 40,
    ICMP_HEADER = 8,
    PORTS = 8, /* of the packet that was too big, with the sequence number of TCP */
    FRAGMENT_MASK = 0x1fff,
};

static const uint8_t magic[4] = {'S', 'L', 'B', 'M'};

/* --- reading --- */

/* The source address of the quoted packet; IP_NONE when it is cut off before the ports. */
static struct ip source_of(struct rd quoted, enum ip_family family)
{
    uint8_t first = rd_u8(&quoted);
    size_t header = family == IP_V4 ? (size_t)(first & 0xf) * 4 : V6_HEADER;

    if (first >> 4 != family || header < V4_HEADER || quoted.left + 1 < header + PORTS)
        return (struct ip){0};
    rd_skip(&quoted, family == IP_V4 ? 11 : 7);
    return rd_ip(&quoted, family);
}

static int read_quoted(struct path_mtu_error *ret, struct rd r)
{
    if (r.bad || !ip_eq(source_of(r, ret->address.family), ret->address))
        return -EBADMSG;
    ret->quoted = r.pos;
    ret->quoted_len = r.left < PATH_MTU_QUOTED_MAX ? r.left : PATH_MTU_QUOTED_MAX;
    return 0;
}

static int read_v4(struct path_mtu_error *ret, struct rd r)
{
    size_t header = (size_t)(rd_u8(&r) & 0xf) * 4;
    uint8_t hops, protocol, type, code;
    uint16_t len, fragment;

    rd_skip(&r, 1);
    len = rd_u16(&r);
    rd_skip(&r, 2);
    fragment = rd_u16(&r);
    hops = rd_u8(&r);
    protocol = rd_u8(&r);
    rd_skip(&r, 2);
    ret->router = rd_ip(&r, IP_V4);
    ret->address = rd_ip(&r, IP_V4);
    if (r.bad || header < V4_HEADER || len < header)
        return -EBADMSG;
    if (protocol != IPPROTO_ICMP || (fragment & FRAGMENT_MASK) != 0 || hops <= PATH_MTU_HOPS)
        return -ENOMSG;
    rd_skip(&r, header - V4_HEADER);
    if (r.left > len - header)
        r.left = len - header; /* without the padding of Ethernet */
    type = rd_u8(&r);
    code = rd_u8(&r);
    rd_skip(&r, 4);
    ret->mtu = rd_u16(&r);
    if (!r.bad && (type != ICMP_DEST_UNREACH || code != ICMP_FRAG_NEEDED))
        return -ENOMSG;
    return read_quoted(ret, r);
}

static int read_v6(struct path_mtu_error *ret, struct rd r)
{
    uint8_t next, hops, type;
    uint16_t len;

    rd_skip(&r, 4);
    len = rd_u16(&r);
    next = rd_u8(&r);
    hops = rd_u8(&r);
    ret->router = rd_ip(&r, IP_V6);
    ret->address = rd_ip(&r, IP_V6);
    if (r.bad)
        return -EBADMSG;
    if (next != IPPROTO_ICMPV6 || hops <= PATH_MTU_HOPS)
        return -ENOMSG;
    if (r.left > len)
        r.left = len;
    type = rd_u8(&r);
    rd_skip(&r, 3);
    ret->mtu = rd_u32(&r);
    if (!r.bad && type != ICMP6_PACKET_TOO_BIG)
        return -ENOMSG;
    return read_quoted(ret, r);
}

int path_mtu_read(struct path_mtu_error *ret, const uint8_t *packet, size_t len)
{
    struct rd r = rd_from(packet, len);

    *ret = (struct path_mtu_error){0};
    if (len == 0)
        return -EBADMSG;
    if (packet[0] >> 4 == 4)
        return read_v4(ret, r);
    return packet[0] >> 4 == 6 ? read_v6(ret, r) : -ENOMSG;
}

int path_mtu_read_message(struct path_mtu_error *ret, const uint8_t *bytes, size_t len)
{
    if (len < sizeof(magic) || memcmp(bytes, magic, sizeof(magic)) != 0)
        return -ENOMSG;
    return path_mtu_read(ret, bytes + sizeof(magic), len - sizeof(magic));
}

/* --- writing --- */

static void write_v4_header(struct wr *w, const struct path_mtu_error *e, uint8_t hops)
{
    size_t start = w->len, checksum;

    wr_u8(w, 4 << 4 | V4_HEADER / 4);
    wr_u8(w, 0);
    wr_u16(w, (uint16_t)(V4_HEADER + ICMP_HEADER + e->quoted_len));
    wr_zeros(w, 4);
    wr_u8(w, hops);
    wr_u8(w, IPPROTO_ICMP);
    checksum = wr_hole16(w);
    wr_ip(w, e->router);
    wr_ip(w, e->address);
    if (!w->bad)
        wr_fill16(w, checksum, sum_to_checksum(rd_sum(rd_from(w->start + start, V4_HEADER))));
}

static void write_v6_header(struct wr *w, const struct path_mtu_error *e, uint8_t hops)
{
    wr_u32(w, UINT32_C(6) << 28);
    wr_u16(w, (uint16_t)(ICMP_HEADER + e->quoted_len));
    wr_u8(w, IPPROTO_ICMPV6);
    wr_u8(w, hops);
    wr_ip(w, e->router);
    wr_ip(w, e->address);
}

void path_mtu_write(struct wr *w, const struct path_mtu_error *e, uint8_t hops)
{
    bool is_v4 = e->address.family == IP_V4;
    uint32_t sum = 0;
    size_t start, checksum;

    if (is_v4)
        write_v4_header(w, e, hops);
    else
        write_v6_header(w, e, hops);
    start = w->len;
    wr_u8(w, is_v4 ? ICMP_DEST_UNREACH : ICMP6_PACKET_TOO_BIG);
    wr_u8(w, is_v4 ? ICMP_FRAG_NEEDED : 0);
    checksum = wr_hole16(w);
    wr_u32(w, e->mtu); /* 16 bits in IPv4, after 16 that are unused */
    wr_bytes(w, e->quoted, e->quoted_len);
    if (w->bad)
        return;
    if (!is_v4) /* the pseudo-header, RFC 8200 section 8.1 */
        sum = rd_sum(rd_from(w->start + start - 2 * sizeof(struct in6_addr),
                             2 * sizeof(struct in6_addr))) +
              (uint32_t)(w->len - start) + IPPROTO_ICMPV6;
    wr_fill16(w, checksum,
              sum_to_checksum(sum + rd_sum(rd_from(w->start + start, w->len - start))));
}

void path_mtu_write_message(struct wr *w, const struct path_mtu_error *e)
{
    wr_bytes(w, magic, sizeof(magic));
    path_mtu_write(w, e, 0xff);
}
