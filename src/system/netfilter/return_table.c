/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table for IPv4, with one interface; the one for IPv6 differs only in the type of addresses:
 *
 *     table ip steellb_return {
 *         set addresses { type ipv4_addr; flags interval; elements = { 198.18.0.0/24 } }
 *         chain requests {
 *             type filter hook prerouting priority mangle;
 *             iifname eth1 ct direction original ip daddr @addresses ip saddr SUBNET
 *                 ether saddr != ROUTER ct mark set ct mark & MASK accept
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
#include "netfilter/return_table.h"

#include "netfilter/nft_rule.h"

#include <net/if.h> /* before the kernel's headers */

#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>

#define TABLE "steellb_return"
#define SET "addresses"

uint32_t return_mark(size_t i)
{
    return (uint32_t)(i + 1) << 12;
}

/* --- the set of addresses --- */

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
    uint8_t first[16], end[16];
    const size_t len = netlink_write_ip(first, prefix_first(p));
    const struct nft_element interval[] = {
        {.key = first, .key_len = len},
        {.key = end, .key_len = len, .flags = NFT_SET_ELEM_INTERVAL_END},
    };

    (void)netlink_write_ip(end, prefix_last(p)); /* same length */
    nft_add_elements(b, SET, interval, step(end, len) ? 2 : 1);
}

/* --- rules --- */

enum { ORIGINAL, REPLY }; /* enum ip_conntrack_dir, which is not for user space */

static void if_direction(struct nft_batch *b, uint8_t direction)
{
    nft_load_ct(b, NFT_KEY, NFT_CT_DIRECTION);
    nft_if_equal(b, &direction, sizeof(direction));
}

static void if_request(struct nft_batch *b, enum ip_family family, uint32_t ifindex)
{
    char name[IF_NAMESIZE] = "";

    b->chain = "requests";
    /* A saved ruleset with "iif" does not load before the interface exists. */
    if (if_indextoname(ifindex, name) != NULL) {
        nft_load_meta(b, NFT_KEY, NFT_META_IIFNAME);
        nft_if_equal(b, name, sizeof(name));
    } else {
        nft_load_meta(b, NFT_KEY, NFT_META_IIF);
        nft_if_equal(b, &ifindex, sizeof(ifindex));
    }
    if_direction(b, ORIGINAL);
    nft_load_destination(b, NFT_KEY, family);
    nft_if_in(b, SET);
}

static void set_mark(struct nft_batch *b, uint32_t mark)
{
    nft_load_ct(b, NFT_KEY, NFT_CT_MARK);
    nft_bitwise(b, ~RETURN_MARKS, mark);
    nft_store_ct(b, NFT_CT_MARK);
}

static void if_source(struct nft_batch *b, uint32_t op, struct ip ip)
{
    uint8_t bytes[16];

    nft_load_source(b, NFT_KEY, ip.family);
    nft_if(b, op, bytes, netlink_write_ip(bytes, ip));
}

/* Each request decides again, since a client may follow a redirect within a connection. */
static void put_direct_rule(struct nft_batch *b, const struct return_link *l, struct prefix subnet)
{
    if_request(b, subnet.addr.family, l->ifindex);
    if_source(b, NFT_CMP_GTE, prefix_first(subnet));
    if_source(b, NFT_CMP_LTE, prefix_last(subnet));
    for (size_t i = 0; i < l->mac_count; i++) {
        nft_load_payload(b, NFT_KEY, NFT_PAYLOAD_LL_HEADER, MAC_LEN, MAC_LEN);
        nft_if(b, NFT_CMP_NEQ, l->macs[i], MAC_LEN);
    }
    set_mark(b, 0);
    nft_verdict(b, NF_ACCEPT);
}

static void put_request_rules(struct nft_batch *b, enum ip_family family,
                              const struct return_link *l, uint32_t mark)
{
    for (size_t i = 0; i < l->subnet_count; i++)
        put_direct_rule(b, l, l->subnets[i]);
    if_request(b, family, l->ifindex);
    set_mark(b, mark);
    nft_end(b);
}

static void put_reply_rule(struct nft_batch *b, const char *chain, uint32_t mark)
{
    b->chain = chain;
    if_direction(b, REPLY);
    nft_if_ct_bits(b, NFT_CT_MARK, RETURN_MARKS, mark);
    nft_load_meta(b, NFT_KEY, NFT_META_MARK);
    nft_bitwise(b, ~RETURN_MARKS, mark);
    nft_store_meta(b, NFT_META_MARK);
    nft_end(b);
}

/* --- the table --- */

struct content {
    enum ip_family family;
    const struct return_link *links;
    const struct prefix *addresses;
    size_t count;
};

static void fill(struct nft_batch *b, const void *arg)
{
    const struct content *c = arg;

    nft_add_set(b, &(struct nft_set){.name = SET, .key = "a", .flags = NFT_SET_INTERVAL},
                c->family);
    for (size_t i = 0; i < c->count; i++) {
        if (c->addresses[i].addr.family == c->family)
            put_prefix(b, c->addresses[i]);
    }
    nft_add_base_chain(b, "requests", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_MANGLE);
    nft_add_base_chain(b, "replies", "route", NF_INET_LOCAL_OUT, NF_IP_PRI_MANGLE);
    for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
        if (c->links[i].ifindex == 0)
            continue;
        put_request_rules(b, c->family, &c->links[i], return_mark(i));
        put_reply_rule(b, "requests", return_mark(i));
        put_reply_rule(b, "replies", return_mark(i));
    }
}

static bool is_any(const struct return_link links[RETURN_INTERFACES_MAX])
{
    for (size_t i = 0; i < RETURN_INTERFACES_MAX; i++) {
        if (links[i].ifindex != 0)
            return true;
    }
    return false;
}

int return_table_write(struct mnl_socket *nl, enum ip_family family,
                       const struct return_link links[RETURN_INTERFACES_MAX],
                       const struct prefix *addresses, size_t count)
{
    const struct content c = {family, links, addresses, count};

    return nft_replace_table(nl, TABLE, nft_family(family), is_any(links) ? fill : NULL, &c);
}
