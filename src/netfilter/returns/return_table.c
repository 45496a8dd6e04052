/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table for IPv4, with the routers of one interface. IPv6 differs only in the type of
 * addresses.
 *
 *     table ip steellb_return {
 *         set addresses { type ipv4_addr; flags interval, timeout; elements = { 198.18.0.0/24 } }
 *         set owner { type mark; flags timeout; elements = { HASH } }
 *         chain requests {
 *             type filter hook prerouting priority mangle;
 *             ip ttl 12 ct direction original ct status confirmed ip saddr SUBNET accept
 *             iifname eth1 ct direction original ip daddr @addresses ip saddr SUBNET
 *                 ether saddr != ROUTER ct mark set ct mark & MASK accept
 *             iifname eth1 ct direction original ip daddr @addresses
 *                 ct mark set ct mark & MASK | 0x1000 accept
 *         }
 *         chain forwarded_replies {
 *             type filter hook prerouting priority 300;
 *             ct direction reply ct mark & 0x3000 == 0x1000 ct original ip daddr @addresses
 *                 meta mark set meta mark & MASK | 0x1000
 *         }
 *         chain replies {
 *             type route hook output priority mangle;
 *             (the last rule again)
 *         }
 *     }
 *
 * MASK is ~0x3000: the other bits of a mark stay. A gateway has a set of its own, and needs only
 * the last rule of `requests`. The elements of all sets expire.
 *
 * Priority mangle is after connection tracking, and before destination NAT, so requests still have
 * the Service's address. A chain of type route looks for the route again when the mark has changed.
 * Replies get their mark after the reverse path checks of firewalls, which would otherwise look for
 * the Pod in the table of the way.
 */
#include "returns/return_table.h"

#include "base/hash.h"
#include "tables/relay_rule.h"

#include <net/if.h> /* before the kernel's headers */

#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter_ipv4.h>

#define TABLE "steellb_return"
#define OWNER_SET "owner"

enum { AFTER_FIREWALLS = 300 };

/* --- sets --- */

static const char *set_of(const struct return_table *t, size_t place)
{
    static const char *const gateways[RETURN_WAYS_MAX] = {"gateway_1", "gateway_2", "gateway_3"};

    return t->ways[place].is_gateway ? gateways[place] : "addresses";
}

static void put_empty_set(struct nft_batch *b, const struct nft_set *set, enum ip_family family)
{
    nft_add_set(b, set, family);
    nft_delete_element(b, set->name, NULL);
}

static void put_sets(struct nft_batch *b, const void *arg)
{
    const struct return_table *t = arg;
    const struct nft_element owner = {
        .key = &t->owner, .key_len = sizeof(t->owner), .timeout_ms = RELAY_LEASE_MS};
    bool has_shared_set = false;

    put_empty_set(b, &(struct nft_set){.name = OWNER_SET, .key = "m", .flags = NFT_SET_TIMEOUT},
                  t->family);
    nft_add_elements(b, OWNER_SET, &owner, 1);
    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        const struct return_way *way = &t->ways[i];
        const struct nft_set set = {
            .name = set_of(t, i), .key = "a", .flags = NFT_SET_INTERVAL | NFT_SET_TIMEOUT};

        if (way->ifindex == 0 || (has_shared_set && !way->is_gateway))
            continue;
        has_shared_set |= !way->is_gateway;
        put_empty_set(b, &set, t->family);
        for (size_t k = 0; k < way->address_count; k++)
            nft_add_prefix(b, set.name, way->addresses[k], RELAY_LEASE_MS);
    }
}

/* --- rules --- */

enum { ORIGINAL, REPLY }; /* enum ip_conntrack_dir, which is not for user space */

static void if_direction(struct nft_batch *b, uint8_t direction)
{
    nft_load_ct(b, NFT_KEY, NFT_CT_DIRECTION);
    nft_if_equal(b, &direction, sizeof(direction));
}

/* A saved ruleset with "iif" does not load before the interface exists. */
static void if_on_link(struct nft_batch *b, const struct return_table *t, size_t place)
{
    nft_load_meta(b, NFT_KEY, NFT_META_IIFNAME);
    nft_if_equal(b, t->links[place].name, IF_NAMESIZE);
}

static void if_request(struct nft_batch *b, const struct return_table *t, size_t place)
{
    if_on_link(b, t, place);
    if_direction(b, ORIGINAL);
    nft_load_destination(b, NFT_KEY, t->family);
    nft_if_in(b, set_of(t, place));
}

static void set_mark(struct nft_batch *b, uint32_t mark)
{
    nft_load_ct(b, NFT_KEY, NFT_CT_MARK);
    nft_bitwise(b, ~RETURN_MARKS, mark);
    nft_store_ct(b, NFT_CT_MARK);
}

static void if_from(struct nft_batch *b, struct prefix subnet)
{
    uint8_t bytes[16];

    nft_load_source(b, NFT_KEY, subnet.addr.family);
    nft_if(b, NFT_CMP_GTE, bytes, netlink_write_ip(bytes, prefix_first(subnet)));
    nft_load_source(b, NFT_KEY, subnet.addr.family);
    nft_if(b, NFT_CMP_LTE, bytes, netlink_write_ip(bytes, prefix_last(subnet)));
}

/* Each request decides again, since a client may follow a redirect within a connection. But one
 * that another node has forwarded comes from the MAC of that node, and decides nothing. */
static void put_direct_rules(struct nft_batch *b, const struct return_table *t, size_t place,
                             struct prefix subnet)
{
    const struct return_link *l = &t->links[place];

    relay_if_ttl(b, NFT_CMP_EQ, RELAY_TTL_DONE);
    if_direction(b, ORIGINAL);
    nft_if_ct_any(b, NFT_CT_STATUS, IPS_CONFIRMED);
    if_from(b, subnet);
    nft_verdict(b, NF_ACCEPT);

    if_request(b, t, place);
    if_from(b, subnet);
    for (size_t i = 0; i < l->mac_count; i++) {
        nft_load_payload(b, NFT_KEY, NFT_PAYLOAD_LL_HEADER, MAC_LEN, MAC_LEN);
        nft_if(b, NFT_CMP_NEQ, l->macs[i], MAC_LEN);
    }
    set_mark(b, 0);
    nft_verdict(b, NF_ACCEPT);
}

static void put_request_rules(struct nft_batch *b, const struct return_table *t, bool of_gateways)
{
    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        if (t->ways[i].ifindex == 0 || t->ways[i].is_gateway != of_gateways)
            continue;
        for (size_t k = 0; !of_gateways && k < t->links[i].subnet_count; k++)
            put_direct_rules(b, t, i, t->links[i].subnets[k]);
        if_request(b, t, i);
        set_mark(b, return_connection_mark(i));
        nft_verdict(b, NF_ACCEPT);
    }
}

static void mark_reply(struct nft_batch *b, const struct return_table *t, size_t place,
                       uint32_t mark)
{
    if_direction(b, REPLY);
    nft_if_ct_bits(b, NFT_CT_MARK, RETURN_MARKS, return_connection_mark(place));
    nft_load_original_destination(b, NFT_KEY, t->family);
    nft_if_in(b, set_of(t, place));
    nft_load_meta(b, NFT_KEY, NFT_META_MARK);
    nft_bitwise(b, ~(RETURN_MARKS | mark), mark);
    nft_store_meta(b, NFT_META_MARK);
    nft_verdict(b, NF_ACCEPT);
}

static void put_reply_rules(struct nft_batch *b, const struct return_table *t, bool are_forwarded)
{
    for (size_t i = 0; i < RETURN_WAYS_MAX; i++) {
        if (are_forwarded && t->links[i].checks_marks) {
            if_on_link(b, t, i);
            mark_reply(b, t, i, return_packet_mark(i, false));
        }
        if (t->ways[i].ifindex != 0)
            mark_reply(b, t, i, return_packet_mark(i, t->ways[i].is_gateway));
    }
}

/* --- the table --- */

static void fill(struct nft_batch *b, const void *arg)
{
    const struct return_table *t = arg;

    put_sets(b, t);
    nft_add_base_chain(b, "requests", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_MANGLE);
    put_request_rules(b, t, true);
    put_request_rules(b, t, false);
    nft_add_base_chain(b, "forwarded_replies", "filter", NF_INET_PRE_ROUTING, AFTER_FIREWALLS);
    put_reply_rules(b, t, true);
    nft_add_base_chain(b, "replies", "route", NF_INET_LOCAL_OUT, NF_IP_PRI_MANGLE);
    put_reply_rules(b, t, false);
}

static void replace_kept(struct nft_batch *b, const void *arg)
{
    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_begin(b, NFT_MSG_DELTABLE, 0);
    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    fill(b, arg);
}

static struct nft_name name_of(bool is_kept)
{
    return is_kept ? (struct nft_name){TABLE} : nft_owned_name(TABLE);
}

int return_table_write(struct mnl_socket *nl, const struct return_table *t)
{
    return t->is_kept ? nft_change_table(nl, TABLE, nft_family(t->family), replace_kept, t)
                      : nft_replace_table(nl, TABLE, nft_family(t->family), fill, t);
}

int return_table_renew(struct mnl_socket *nl, const struct return_table *t)
{
    return nft_change_table(nl, name_of(t->is_kept).s, nft_family(t->family), put_sets, t);
}

uint64_t return_table_hash(const struct return_table *t)
{
    CLEANUP(nft_batch_done) struct nft_batch b = {.table = TABLE, .family = nft_family(t->family)};

    fill(&b, t);
    return hash_bytes(HASH_START, b.w.out.start, b.w.out.len);
}

int return_table_delete(struct mnl_socket *nl, enum ip_family family)
{
    return nft_take_over_table(nl, TABLE, nft_family(family));
}

/* --- reading --- */

struct reading {
    struct return_table_state state;
    uint32_t owner;
};

static void on_rule(void *arg, const struct nlmsghdr *nlh)
{
    const struct rd rule = nft_attributes(nlh);
    uint64_t *hash = arg;

    *hash = hash_bytes(*hash != 0 ? *hash : HASH_START, rule.pos, rule.left);
}

static void on_owner(void *arg, struct rd key)
{
    struct reading *r = arg;
    uint32_t owner = 0;

    rd_copy(&key, &owner, sizeof(owner));
    r->state.is_ours |= owner == r->owner;
    r->state.is_foreign |= owner != r->owner;
}

static void on_owners(void *arg, const struct nlmsghdr *nlh)
{
    relay_keys_read(nft_attributes(nlh), on_owner, arg);
}

/* What cannot be read counts as missing, and is written again. */
static struct return_table_state read_kind(struct mnl_socket *nl, const struct return_table *t,
                                           bool is_kept)
{
    const struct nft_name name = name_of(is_kept);
    struct nft_batch b = {.table = name.s, .family = nft_family(t->family)};
    struct reading r = {.owner = t->owner};

    nft_begin(&b, NFT_MSG_GETTABLE, 0);
    r.state.exists = nft_query(nl, &b, NULL, NULL) == 0;
    if (!r.state.exists)
        return r.state;
    nft_begin(&b, NFT_MSG_GETRULE, NLM_F_DUMP);
    (void)nft_query(nl, &b, on_rule, &r.state.rules_hash);
    nft_begin(&b, NFT_MSG_GETSETELEM, NLM_F_DUMP);
    nft_put_text(&b, NFTA_SET_ELEM_LIST_SET, OWNER_SET);
    (void)nft_query(nl, &b, on_owners, &r);
    return r.state;
}

struct return_table_state return_table_read(struct mnl_socket *nl, const struct return_table *t)
{
    const struct return_table_state other = read_kind(nl, t, !t->is_kept);
    struct return_table_state state = read_kind(nl, t, t->is_kept);

    state.is_foreign |= other.is_foreign;
    state.has_other_kind = other.exists;
    return state;
}
