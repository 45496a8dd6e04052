/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/flow_keys.h"

#include "base/ip_wire.h"

#include <string.h>

const char *flow_keys_fields(const struct flow_keys *k)
{
    return k->has_ports ? "aapp" : "aa";
}

/* Removes the last key if the list already has it. Each renewal of a key leaves dead elements in
 * its hash chain until the transaction ends, and the kernel rejects the transaction with EBUSY if a
 * chain gets too long. */
static void drop_last_if_repeated(struct flow_keys *k)
{
    const size_t len = nft_fields_len(flow_keys_fields(k), k->family);

    for (size_t at = 0; at + len < k->bytes.len; at += len) {
        if (memcmp(k->bytes.start + at, k->bytes.start + k->bytes.len - len, len) == 0) {
            k->bytes.len -= len;
            return;
        }
    }
}

void flow_keys_add(struct flow_keys *k, struct flow_end from, struct flow_end to)
{
    if (from.ip.family != k->family)
        return;
    wr_ip(&k->bytes, from.ip);
    wr_ip(&k->bytes, to.ip);
    if (!k->has_ports) {
        drop_last_if_repeated(k);
        return;
    }
    wr_u32(&k->bytes, (uint32_t)from.port << 16);
    wr_u32(&k->bytes, (uint32_t)to.port << 16);
}

/* Adds each element, deletes it, and adds it again unless it is to be deleted. Just adding an
 * element that exists would not renew it, and just deleting one that does not exist would fail. */
void flow_keys_put(struct nft_batch *b, const void *keys)
{
    const struct flow_keys *k = keys;
    const size_t len = nft_fields_len(flow_keys_fields(k), k->family);

    for (size_t at = 0; at < k->bytes.len; at += len) {
        const struct nft_element e = {
            .key = k->bytes.start + at, .key_len = len, .timeout_ms = k->timeout_ms};

        nft_add_elements(b, k->set, &e, 1);
        nft_delete_element(b, k->set, &e);
        if (k->timeout_ms > 0)
            nft_add_elements(b, k->set, &e, 1);
    }
}
