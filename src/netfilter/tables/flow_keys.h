/* SPDX-License-Identifier: Apache-2.0 */
/* A list of TCP flows that is added to an nftables set, or deleted from it. */
#pragma once

#include "requests/handoff_wire.h"
#include "tables/nft.h"

struct flow_keys {
    enum ip_family family;
    bool has_ports; /* otherwise a key stands for all flows between its two IPs */
    struct wr bytes;
    const char *set;
    uint32_t timeout_ms; /* 0: delete them */
    bool includes_syns;  /* SYNs are dropped too (freeze_table.h) */
};

const char *flow_keys_fields(const struct flow_keys *k); /* as in struct nft_set */
/* Adds the key of a flow. It skips a flow of the other family, and a key without ports that the
 * list already has. */
void flow_keys_add(struct flow_keys *k, struct flow_end from, struct flow_end to);
void flow_keys_put(struct nft_batch *b, const void *keys); /* an nft_fill_fn */
