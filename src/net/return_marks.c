/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table for IPv4, with one interface; the one for IPv6 differs only in the type of addresses:
 *
 *     table ip steellb_return {
 *         set addresses { type ipv4_addr; flags interval; elements = { 198.18.0.0/24 } }
 *         chain requests {
 *             type filter hook prerouting priority mangle;
 *             iifname eth1 ct direction original ip daddr @addresses
 *                 ct mark set ct mark & MASK | 0x1000
 *             ct direction reply ct mark & 0x3000 == 0x1000 meta mark set meta mark & MASK | 0x1000
 *         }
 *         chain replies {
 *             type route hook output priority mangle;
 *             (the last rule again)
 *         }
 *     }
 *
 * MASK is ~0x3000: the other bits of a mark stay.
 *
 * Priority mangle is after connection tracking, and before destination NAT, so requests still have
 * the Service's address. A chain of type route looks for the route again when the mark has changed.
 */
#include "net/return_marks.h"

#include "net/nft.h"

#include <net/if.h> /* before the kernel's headers */

#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>

#define TABLE "steellb_return"
#define SET "addresses"

enum {
    FIXED_ROOM = 8192, /* bytes for all messages but those of addresses */
    ADDRESS_ROOM = 256,
    SET_ID = 1,
    /* Data types of the nft program, so that it prints the keys as addresses. */
    NFT_TYPE_IPADDR = 7,
    NFT_TYPE_IP6ADDR = 8,
};

uint32_t return_mark(size_t i)
{
    return (uint32_t)(i + 1) << 12;
}

/* --- the set of addresses --- */

static void put_set(struct nft_batch *b, enum ip_family family)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWSET, NLM_F_CREATE);

    mnl_attr_put_strz(nlh, NFTA_SET_NAME, SET);
    nft_put_number(nlh, NFTA_SET_ID, SET_ID);
    nft_put_number(nlh, NFTA_SET_FLAGS, NFT_SET_INTERVAL);
    nft_put_number(nlh, NFTA_SET_KEY_TYPE, family == IP_V4 ? NFT_TYPE_IPADDR : NFT_TYPE_IP6ADDR);
    nft_put_number(nlh, NFTA_SET_KEY_LEN, ip_bits(family) / 8);
}

static void put_element(struct nlmsghdr *nlh, const uint8_t bytes[16], size_t len, uint32_t flags)
{
    struct nlattr *nest = mnl_attr_nest_start(nlh, NFTA_LIST_ELEM);

    nft_put_value(nlh, NFTA_SET_ELEM_KEY, bytes, len);
    nft_put_number(nlh, NFTA_SET_ELEM_FLAGS, flags);
    mnl_attr_nest_end(nlh, nest);
}

/* Increments the address; false on overflow. */
static bool step(uint8_t bytes[16], size_t len)
{
    while (len > 0 && ++bytes[len - 1] == 0)
        len--;
    return len > 0;
}

/* An interval is two elements: its first address, and the one after its last with an end flag. */
static void put_prefix(struct nft_batch *b, struct prefix p)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWSETELEM, NLM_F_CREATE);
    struct nlattr *list;
    uint8_t bytes[16];
    size_t len;

    mnl_attr_put_strz(nlh, NFTA_SET_ELEM_LIST_SET, SET);
    list = mnl_attr_nest_start(nlh, NFTA_SET_ELEM_LIST_ELEMENTS);
    len = netlink_write_ip(bytes, prefix_first(p));
    put_element(nlh, bytes, len, 0);
    (void)netlink_write_ip(bytes, prefix_last(p)); /* same length */
    if (step(bytes, len))
        put_element(nlh, bytes, len, NFT_SET_ELEM_INTERVAL_END);
    mnl_attr_nest_end(nlh, list);
}

/* --- rules --- */

static void put_is_to_addresses(struct nlmsghdr *nlh, enum ip_family family)
{
    nft_put_payload(nlh, NFT_PAYLOAD_NETWORK_HEADER, family == IP_V4 ? 16 : 24, /* destination */
                    ip_bits(family) / 8);
    nft_put_lookup(nlh, SET, NFT_REGISTER, 0, 0);
}

static void put_is_direction(struct nlmsghdr *nlh, uint8_t direction)
{
    nft_put_ct(nlh, NFT_CT_DIRECTION, false);
    nft_put_equals(nlh, &direction, sizeof(direction));
}

enum { ORIGINAL, REPLY }; /* enum ip_conntrack_dir, which is not for user space */

static void put_request_rule(struct nft_batch *b, enum ip_family family, uint32_t ifindex,
                             uint32_t mark)
{
    struct nlattr *list = nft_begin_rule(b, "requests");
    struct nlmsghdr *nlh = b->last;
    char name[IF_NAMESIZE] = "";

    /* A saved ruleset with "iif" does not load before the interface exists. */
    if (if_indextoname(ifindex, name) != NULL) {
        nft_put_meta(nlh, NFT_META_IIFNAME, false);
        nft_put_equals(nlh, name, sizeof(name));
    } else {
        nft_put_meta(nlh, NFT_META_IIF, false);
        nft_put_equals(nlh, &ifindex, sizeof(ifindex));
    }
    put_is_direction(nlh, ORIGINAL);
    put_is_to_addresses(nlh, family);
    nft_put_ct(nlh, NFT_CT_MARK, false);
    nft_put_bitwise(nlh, ~RETURN_MARKS, mark);
    nft_put_ct(nlh, NFT_CT_MARK, true);
    mnl_attr_nest_end(nlh, list);
}

static void put_reply_rule(struct nft_batch *b, const char *chain, uint32_t mark)
{
    struct nlattr *list = nft_begin_rule(b, chain);
    struct nlmsghdr *nlh = b->last;

    put_is_direction(nlh, REPLY);
    nft_put_ct(nlh, NFT_CT_MARK, false);
    nft_put_bitwise(nlh, RETURN_MARKS, 0);
    nft_put_equals(nlh, &mark, sizeof(mark));
    nft_put_meta(nlh, NFT_META_MARK, false);
    nft_put_bitwise(nlh, ~RETURN_MARKS, mark);
    nft_put_meta(nlh, NFT_META_MARK, true);
    mnl_attr_nest_end(nlh, list);
}

/* --- the table --- */

struct content {
    enum ip_family family;
    const uint32_t *ifindexes;
    const struct prefix *addresses;
    size_t count;
};

static void fill(struct nft_batch *b, const void *arg)
{
    const struct content *c = arg;

    put_set(b, c->family);
    for (size_t i = 0; i < c->count; i++) {
        if (c->addresses[i].addr.family == c->family)
            put_prefix(b, c->addresses[i]);
    }
    nft_put_chain(b, "requests", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_MANGLE);
    nft_put_chain(b, "replies", "route", NF_INET_LOCAL_OUT, NF_IP_PRI_MANGLE);
    for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
        if (c->ifindexes[i] == 0)
            continue;
        put_request_rule(b, c->family, c->ifindexes[i], return_mark(i));
        put_reply_rule(b, "requests", return_mark(i));
        put_reply_rule(b, "replies", return_mark(i));
    }
}

static bool is_any(const uint32_t ifindexes[RETURN_INTERFACES_MAX])
{
    for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
        if (ifindexes[i] != 0)
            return true;
    }
    return false;
}

int return_marks_set(struct mnl_socket *nl, enum ip_family family,
                     const uint32_t ifindexes[RETURN_INTERFACES_MAX],
                     const struct prefix *addresses, size_t count)
{
    const struct content c = {family, ifindexes, addresses, count};

    return nft_replace_table(nl, TABLE, family == IP_V4 ? NFPROTO_IPV4 : NFPROTO_IPV6,
                             FIXED_ROOM + count * ADDRESS_ROOM, is_any(ifindexes) ? fill : NULL,
                             &c);
}
