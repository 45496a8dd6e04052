/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/segment_wire.h"

#include "base/ip_wire.h"

#include <string.h>

enum {
    PROTOCOL_TCP = 6,
    IP4_HEADER = 20,
    TCP_HEADER = 20,
    MSS_OPTION = 4,
    FRAGMENT_OFFSET = 0x1fff
};

/* Returns the length of the TCP segment, or 0 if the packet has none. */
static size_t read_ip(struct segment *s, struct rd *r)
{
    uint8_t first = rd_u8(r);
    size_t header = (size_t)(first & 15) * 4, len;
    bool is_tcp;

    if (first >> 4 == 6) {
        rd_skip(r, 3);
        len = rd_u16(r);
        is_tcp = rd_u8(r) == PROTOCOL_TCP;
        s->ttl = rd_u8(r);
        s->from = rd_ip(r, IP_V6);
        s->to = rd_ip(r, IP_V6);
        return is_tcp ? len : 0;
    }
    rd_skip(r, 1);
    len = rd_u16(r);
    if (first >> 4 != 4 || header < IP4_HEADER || len < header ||
        (rd_u32(r) & FRAGMENT_OFFSET) != 0)
        return 0;
    s->ttl = rd_u8(r);
    is_tcp = rd_u8(r) == PROTOCOL_TCP;
    rd_skip(r, 2);
    s->from = rd_ip(r, IP_V4);
    s->to = rd_ip(r, IP_V4);
    rd_skip(r, header - IP4_HEADER);
    return is_tcp ? len - header : 0;
}

static bool is_request(struct rd payload)
{
    char start[4];

    rd_copy(&payload, start, sizeof(start));
    return memcmp(start, "GET ", 4) == 0 || memcmp(start, "HEAD", 4) == 0 ||
           memcmp(start, "\x16\x03", 2) == 0;
}

bool segment_read(struct segment *ret, const uint8_t *packet, size_t len)
{
    struct rd r = rd_from(packet, len);
    struct segment s = {0};
    size_t tcp_len = read_ip(&s, &r), header;

    s.from_port = rd_u16(&r);
    s.to_port = rd_u16(&r);
    s.sequence = rd_u32(&r);
    s.acknowledged = rd_u32(&r);
    header = (size_t)(rd_u8(&r) >> 4) * 4;
    s.flags = rd_u8(&r);
    rd_skip(&r, 6);
    if (r.bad || header < TCP_HEADER || tcp_len < header)
        return false;
    rd_skip(&r, header - TCP_HEADER);
    s.has_options = header > TCP_HEADER + MSS_OPTION;
    s.payload_len = (uint32_t)(tcp_len - header);
    s.is_request = s.payload_len > 0 && is_request(r);
    *ret = s;
    return true;
}
