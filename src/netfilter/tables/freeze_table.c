/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/freeze_table.h"

#include "base/hash.h"
#include "tables/relay_rule.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>

#define FROZEN_SET "frozen"

static struct nft_name name_of(const char *owner, bool has_ports)
{
    struct nft_name name;

    (void)snprintf(name.s, sizeof(name.s), "steellb_freeze_%08x%s",
                   (uint32_t)hash_text(HASH_START, owner), has_ports ? "" : "_ips");
    return name;
}

static void fill(struct nft_batch *b, const void *arg)
{
    static const struct {
        const char *name;
        uint32_t hook;
    } chains[] = {{"arriving", NF_INET_PRE_ROUTING}, {"leaving", NF_INET_LOCAL_OUT}};
    const struct flow_keys *k = arg;

    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_begin(b, NFT_MSG_DELRULE, 0);
    nft_add_set(b, &(struct nft_set){FROZEN_SET, flow_keys_fields(k), NULL, NFT_SET_TIMEOUT, 0, 0},
                k->family);
    for (size_t i = 0; i < ARRAY_SIZE(chains); i++) {
        nft_add_base_chain(b, chains[i].name, "filter", chains[i].hook, NF_IP_PRI_MANGLE - 10);
        nft_if_ct_any(b, NFT_CT_STATUS, IPS_CONFIRMED);
        nft_verdict(b, NF_ACCEPT);

        if (k->has_ports) {
            /* Let SYNs pass, because the entry node may use the port again. */
            if (!k->includes_syns)
                relay_if_flags(b, TCP_SYN, 0);
            relay_load_tuple(b, k->family, IPPROTO_TCP);
        } else {
            nft_if_protocol(b, IPPROTO_TCP);
            nft_load_destination(b, nft_load_source(b, NFT_KEY, k->family), k->family);
        }
        nft_if_in(b, FROZEN_SET);
        nft_verdict(b, NF_DROP);
    }
    flow_keys_put(b, k);
}

int freeze_table_add(struct mnl_socket *nl, const char *owner, struct flow_keys *k)
{
    const struct nft_name name = name_of(owner, k->has_ports);
    int r;

    if (k->bytes.len == 0)
        return 0;
    k->set = FROZEN_SET;
    k->timeout_ms = FREEZE_MS;
    r = nft_change_table(nl, name.s, nft_family(k->family), flow_keys_put, k);
    return r == -ENOENT ? nft_change_table(nl, name.s, nft_family(k->family), fill, k) : r;
}

static void put_deletion(struct nft_batch *b, const void *)
{
    nft_begin(b, NFT_MSG_DELTABLE, 0);
}

/* Deletes the tables of both IP families, either of which may be missing. */
void freeze_table_delete(struct mnl_socket *nl, const char *owner, bool has_ports)
{
    (void)nft_change_table(nl, name_of(owner, has_ports).s, NFPROTO_IPV4, put_deletion, NULL);
    (void)nft_change_table(nl, name_of(owner, has_ports).s, NFPROTO_IPV6, put_deletion, NULL);
}
