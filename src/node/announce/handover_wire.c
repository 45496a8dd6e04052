/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/handover_wire.h"

#include "base/ip_wire.h"

#include <errno.h>

#define MAGIC UINT32_C(0x534c424f) /* "SLBO" */
enum { FLAG_STANCE = 7, FLAG_ASKS = 8, FLAG_BGP = 16, FLAG_V6 = 32, FLAG_HELD = 64 };

void handover_write_header(struct wr *w, const struct handover_header *h)
{
    wr_u32(w, MAGIC);
    wr_u32(w, h->sender);
    wr_u16(w, h->partition_size);
    wr_u8(w, VIEW_KINDS);
    for (size_t i = 0; i < VIEW_KINDS; i++) {
        wr_u64(w, h->view.changed[i]);
        wr_u64(w, h->view.current[i]);
    }
}

int handover_read_header(struct handover_header *ret, struct rd *r)
{
    struct handover_header h = {0};
    size_t kinds;

    if (rd_u32(r) != MAGIC)
        return -ENOMSG;
    h.sender = rd_u32(r);
    h.partition_size = rd_u16(r);
    kinds = rd_u8(r);
    for (size_t i = 0; i < kinds && i < VIEW_KINDS; i++) {
        h.view.changed[i] = rd_u64(r);
        h.view.current[i] = rd_u64(r);
    }
    if (kinds > VIEW_KINDS)
        rd_skip(r, (kinds - VIEW_KINDS) * 2 * sizeof(uint64_t));
    if (r->bad)
        return -EBADMSG;
    *ret = h;
    return 0;
}

void handover_write_statement(struct wr *w, const struct handover_statement *s)
{
    wr_u8(w, (uint8_t)(s->stance | (s->asks ? FLAG_ASKS : 0) | (s->is_bgp ? FLAG_BGP : 0) |
                       (s->ip.family == IP_V6 ? FLAG_V6 : 0) | (s->is_held ? FLAG_HELD : 0)));
    wr_u8(w, s->route_len);
    wr_ip(w, s->ip);
}

int handover_read_statement(struct handover_statement *ret, struct rd *r)
{
    uint8_t flags = rd_u8(r);
    struct handover_statement s = {
        .stance = (enum handover_stance)(flags & FLAG_STANCE),
        .asks = (flags & FLAG_ASKS) != 0,
        .is_bgp = (flags & FLAG_BGP) != 0,
        .is_held = (flags & FLAG_HELD) != 0,
        .route_len = rd_u8(r),
    };

    s.ip = rd_ip(r, (flags & FLAG_V6) != 0 ? IP_V6 : IP_V4);
    if (r->bad || s.route_len > ip_bits(s.ip.family))
        return -EBADMSG;
    *ret = s;
    return 0;
}
