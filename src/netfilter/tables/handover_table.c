/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table, for a node 192.0.2.1 that is shutting down:
 *
 *     table ip steellb_stray_HASH {
 *         chain arriving {
 *             type filter hook prerouting priority mangle;
 *             ip daddr 192.0.2.10 tcp dport 6443 tcp flags & syn == 0 ct state invalid,new
 *                 dup to 192.0.2.1 drop
 *         }
 *     }
 *
 * Priority mangle is after connection tracking, and before destination NAT.
 */
#include "tables/handover_table.h"

#include "tables/nft_rule.h"

#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>

enum {
    TCP_SYN = 2,
    CT_STATES = 1 | 8, /* NF_CT_STATE_INVALID_BIT and that of IP_CT_NEW */
};

struct content {
    const struct dnat_rule *all;
    size_t count;
    struct ip to;
};

static void put_rule(struct nft_batch *b, const struct dnat_rule *f, struct ip to)
{
    nft_if_to(b, f->ip);
    nft_if_to_port(b, PROTOCOL_TCP, f->port);
    nft_if_tcp_flags(b, TCP_SYN, 0);
    nft_if_ct_any(b, NFT_CT_STATE, CT_STATES);
    nft_load_ip(b, NFT_KEY, to);
    nft_open(b, "dup");
    nft_put_u32(b, NFTA_DUP_SREG_ADDR, NFT_KEY);
    nft_close(b);
    nft_verdict(b, NF_DROP);
}

static void fill(struct nft_batch *b, const void *arg)
{
    const struct content *c = arg;

    nft_add_base_chain(b, "arriving", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_MANGLE);
    for (size_t i = 0; i < c->count; i++) {
        if (c->all[i].count > 0 && c->all[i].protocol == PROTOCOL_TCP &&
            c->all[i].ip.family == c->to.family)
            put_rule(b, &c->all[i], c->to);
    }
}

int handover_table_write(struct mnl_socket *nl, const char *table, const struct dnat_rule *all,
                         size_t count, struct handover_target to)
{
    const struct content v4 = {all, count, to.v4}, v6 = {all, count, to.v6};
    const bool has_v4 = to.v4.family != IP_NONE, has_v6 = to.v6.family != IP_NONE;
    int r = nft_replace_table(nl, table, NFPROTO_IPV4, has_v4 ? fill : NULL, &v4);
    int r6 = nft_replace_table(nl, table, NFPROTO_IPV6, has_v6 ? fill : NULL, &v6);

    return r < 0 ? r : has_v6 ? r6 : 0;
}
