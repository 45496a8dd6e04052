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
#include "net/stray_packets.h"

#include "net/nft.h"

#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>

enum {
    FIXED_ROOM = 1024,
    RULE_ROOM = 1024, /* bytes */
    PROTOCOL_TCP = 6,
    TCP_SYN = 2,
    CT_STATES = 1 | 8, /* NF_CT_STATE_INVALID_BIT and that of IP_CT_NEW */
};

struct content {
    const struct forward *all;
    size_t count;
    struct ip to;
};

/* The register and the mask have bits in common. */
static void put_has_bits(struct nlmsghdr *nlh, uint32_t mask)
{
    nft_put_bitwise(nlh, mask, 0);
    nft_put_compare(nlh, NFT_CMP_NEQ, &(uint32_t){0}, sizeof(uint32_t));
}

static void put_copy_to(struct nlmsghdr *nlh, struct ip to)
{
    struct nft_expression e;
    uint8_t bytes[16];
    size_t len = netlink_write_ip(bytes, to);

    nft_put_load(nlh, NFT_REGISTER, bytes, len);
    e = nft_open(nlh, "dup");
    nft_put_number(nlh, NFTA_DUP_SREG_ADDR, NFT_REGISTER);
    nft_close(nlh, e);
}

static void put_rule(struct nft_batch *b, const struct forward *f, struct ip to)
{
    struct nlattr *list = nft_begin_rule(b, "arriving");
    struct nlmsghdr *nlh = b->last;

    nft_put_is_to(nlh, f->ip);
    nft_put_is_to_port(nlh, PROTOCOL_TCP, f->port);
    nft_put_tcp_flags(nlh, TCP_SYN, 0);
    nft_put_ct(nlh, NFT_CT_STATE, false);
    put_has_bits(nlh, CT_STATES);
    put_copy_to(nlh, to);
    nft_put_verdict(nlh, NF_DROP, NULL);
    mnl_attr_nest_end(nlh, list);
}

static void fill(struct nft_batch *b, const void *arg)
{
    const struct content *c = arg;

    nft_put_chain(b, "arriving", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_MANGLE);
    for (size_t i = 0; i < c->count; i++) {
        if (c->all[i].protocol == PROTOCOL_TCP && c->all[i].ip.family == c->to.family)
            put_rule(b, &c->all[i], c->to);
    }
}

int stray_packets_set(struct mnl_socket *nl, const char *table, const struct forward *all,
                      size_t count, struct relay_target to)
{
    const struct content v4 = {all, count, to.v4}, v6 = {all, count, to.v6};
    const bool has_v4 = to.v4.family != IP_NONE, has_v6 = to.v6.family != IP_NONE;
    size_t room = FIXED_ROOM + count * RULE_ROOM;
    int r = nft_replace_table(nl, table, NFPROTO_IPV4, room, has_v4 ? fill : NULL, &v4);
    int r6 = nft_replace_table(nl, table, NFPROTO_IPV6, room, has_v6 ? fill : NULL, &v6);

    return r < 0 ? r : has_v6 ? r6 : 0;
}
