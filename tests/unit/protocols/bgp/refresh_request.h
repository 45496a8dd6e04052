/* SPDX-License-Identifier: Apache-2.0 */
/* Writes a router's ROUTE-REFRESH message (RFC 2918). The speaker never sends one. */
#pragma once

#include "bgp/bgp_wire.h"

static inline void refresh_write(struct wr *w, enum bgp_family family)
{
    size_t len_at = bgp_message_begin(w, BGP_ROUTE_REFRESH);

    wr_u16(w, bgp_family_afi(family));
    wr_u8(w, 0);
    wr_u8(w, BGP_SAFI_UNICAST);
    bgp_message_end(w, len_at);
}
