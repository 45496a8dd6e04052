/* SPDX-License-Identifier: Apache-2.0 */
/* An IP address on the wire: 4 or 16 bytes in network order, without its family. */
#pragma once

#include "base/ip.h"
#include "base/wire.h"

static inline struct ip rd_ip(struct rd *r, enum ip_family family)
{
    uint8_t bytes[16];

    if (family == IP_V4)
        return ip_v4(rd_u32(r));
    rd_copy(r, bytes, sizeof(bytes));
    return ip_v6(bytes);
}

static inline void wr_ip(struct wr *w, struct ip ip)
{
    if (ip.family == IP_V4) {
        wr_u32(w, ip_to_v4(ip));
    } else {
        wr_u64(w, ip.hi);
        wr_u64(w, ip.lo);
    }
}

/* The same after a byte for the family. IP_NONE is that byte alone. */
static inline struct ip rd_tagged_ip(struct rd *r)
{
    uint8_t family = rd_u8(r);

    if (family == IP_V4 || family == IP_V6)
        return rd_ip(r, (enum ip_family)family);
    r->bad = r->bad || family != IP_NONE;
    return (struct ip){0};
}

static inline void wr_tagged_ip(struct wr *w, struct ip ip)
{
    wr_u8(w, (uint8_t)ip.family);
    if (ip.family != IP_NONE)
        wr_ip(w, ip);
}
