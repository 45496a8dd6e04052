/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table, with the rules for IPv4. PORT stands for "ip daddr . meta l4proto . th dport", and
 * ORIGINAL for the same fields before any translation. The first three chains also exist on the
 * hook output, for clients on this host.
 *
 *     chain zone {
 *         type filter hook prerouting priority raw;
 *         icmp type echo-request ip daddr @addresses ct original zone set 21324
 *     }
 *     chain divert {
 *         type nat hook prerouting priority dstnat - 1;
 *         PORT @diverted jump choose
 *     }
 *     chain ping {
 *         type nat hook prerouting priority dstnat + 5;
 *         icmp type echo-request ip daddr @addresses dnat to meta l4proto map @host
 *     }
 *     chain choose {
 *         ip saddr . PORT != @clients return
 *         PORT @sticky goto by_client
 *         numgen random mod 32 == 0 mark set mark | 0x4000 dnat to PORT map @live_31
 *         ...
 *         numgen random mod 1 == 0 mark set mark | 0x4000 dnat to PORT map @live
 *     }
 *     chain by_client {
 *         (the same 32 rules, with "jhash ip saddr" instead of "numgen random")
 *     }
 *     chain refuse {
 *         type filter hook prerouting priority dstnat + 10;
 *         ct state new meta l4proto tcp ip daddr @addresses PORT != @ports fib daddr type != local
 *             ct status ! dnat reject with tcp reset
 *         (the same for UDP and SCTP, with "port unreachable")
 *     }
 *     chain notice {
 *         type filter hook postrouting priority srcnat - 10;
 *         ct status ! confirmed ORIGINAL . ip daddr . ct reply proto-src @dead
 *             add @clients { ip saddr . ORIGINAL } drop
 *     }
 *     chain source {
 *         type nat hook postrouting priority srcnat + 5;
 *         ct status dnat ORIGINAL @diverted masquerade fully-random
 *     }
 *
 * Connection tracking remembers the translation of a running ping. In a zone of its own, that entry
 * is found only while the address is announced, and an older entry without a translation is not.
 *
 * The endpoints of a port are in the first maps, one in each. The rule of the n-th map takes one in
 * n of the remaining connections, so all endpoints get the same share. The lookups in the other
 * maps fail before they set the mark.
 *
 * Administrators save their firewall with "nft list ruleset", and one rule that nft cannot read
 * back makes the whole file fail. So no key contains a random number or a hash, for which nft has
 * no named type. Rules with ORIGINAL exist once for each protocol, from which nft takes the type of
 * the port. They must not use "th dport", because nft would then list them without the protocol.
 *
 * kube-proxy masquerades packets with the mark. With iptables it also accepts them whatever the
 * policy of the chain FORWARD. `source` is for nodes on which it has another mark than ours.
 *
 * A translated packet skips the later NAT chains, and with IPVS the input chains. These may refuse
 * the client, so it is diverted only after they have let it pass on its way to a dead endpoint.
 * `divert` runs as late as it can. At the priority of kube-proxy, the chain that was created last
 * would run first.
 *
 * A packet that `notice` drops leaves no entry in connection tracking, so its retransmission is
 * translated anew. If @clients is full, the packet passes.
 *
 * `refuse` skips translated packets, because an endpoint can have an announced address. The hook
 * forward would be too late: before it the kernel sends a redirect, which counts against the rate
 * limit of "port unreachable".
 */
#include "tables/address_table.h"

#include "tables/nft_rule.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_nat.h>
#include <linux/netfilter_ipv4.h>
#include <linux/rtnetlink.h>
#include <stdio.h>

enum {
    PING_ZONE = 21324,
    CLIENTS_MAX = 65535,
    /* How long a client stays in @clients. After that, it has to pass the rules of the node and
     * of the proxy again. */
    CLIENT_MS = 60000,
};

static const uint8_t protocols[] = {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP};

/* --- sets --- */

struct name {
    char s[24];
};

static struct name name_of(const char *word, enum ip_family family)
{
    struct name n;

    (void)snprintf(n.s, sizeof(n.s), "%s%d", word, (int)family);
    return n;
}

static struct name set_name(enum address_set set, enum ip_family family, uint8_t slot)
{
    struct name n = name_of(address_sets[set].name, family);

    if (slot > 0)
        (void)snprintf(n.s, sizeof(n.s), "%s%d_%d", address_sets[set].name, (int)family, slot);
    return n;
}

static void put_set(struct nft_batch *b, enum address_set set, enum ip_family family, uint8_t slot)
{
    const struct name name = set_name(set, family, slot);
    struct nft_set s = {
        .name = name.s, .key = address_sets[set].key, .value = address_sets[set].value};

    if (set == SET_CLIENTS) {
        s.flags = NFT_SET_TIMEOUT | NFT_SET_EVAL;
        s.timeout_ms = CLIENT_MS;
        s.size_max = CLIENTS_MAX;
    }
    nft_add_set(b, &s, family);
}

/* --- expressions --- */

static void load_port(struct nft_batch *b, uint32_t reg, enum ip_family family)
{
    reg = nft_load_destination(b, reg, family);
    reg = nft_load_meta(b, reg, NFT_META_L4PROTO);
    nft_load_destination_port(b, reg);
}

static uint32_t load_original_port(struct nft_batch *b, uint32_t reg, enum ip_family family)
{
    reg = nft_load_original_destination(b, reg, family);
    reg = nft_load_meta(b, reg, NFT_META_L4PROTO);
    return nft_load_original_port(b, reg);
}

/* Both load a number below `count`. */
static void draw_at_random(struct nft_batch *b, enum ip_family, uint32_t count)
{
    nft_open(b, "numgen");
    nft_put_u32(b, NFTA_NG_DREG, NFT_KEY);
    nft_put_u32(b, NFTA_NG_MODULUS, count);
    nft_put_u32(b, NFTA_NG_TYPE, NFT_NG_RANDOM);
    nft_close(b);
}

static void draw_by_client(struct nft_batch *b, enum ip_family family, uint32_t count)
{
    /* Each rule has its own seed, the same on all nodes. */
    nft_hash_source(b, family, count, count);
}

static void if_announced(struct nft_batch *b, enum ip_family family)
{
    nft_load_destination(b, NFT_KEY, family);
    nft_if_in(b, set_name(SET_ADDRESSES, family, 0).s);
}

/* --- ping, and other ports --- */

static void if_ping(struct nft_batch *b, enum ip_family family)
{
    const uint8_t echo_request = family == IP_V4 ? 8 : 128;

    nft_if_family(b, family);
    nft_if_protocol(b, family == IP_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
    nft_load_payload(b, NFT_KEY, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1);
    nft_if_equal(b, &echo_request, sizeof(echo_request));
    if_announced(b, family);
}

static void put_zone(struct nft_batch *b, enum ip_family family)
{
    const uint16_t zone = PING_ZONE;

    if_ping(b, family);
    nft_load(b, NFT_KEY, &zone, sizeof(zone));
    nft_open(b, "ct");
    nft_put_u32(b, NFTA_CT_KEY, NFT_CT_ZONE);
    nft_put_u8(b, NFTA_CT_DIRECTION, IP_CT_DIR_ORIGINAL);
    nft_put_u32(b, NFTA_CT_SREG, NFT_KEY);
    nft_close(b);
    nft_end(b);
}

static void put_ping(struct nft_batch *b, enum ip_family family)
{
    if_ping(b, family);
    nft_load_meta(b, NFT_KEY, NFT_META_L4PROTO);
    nft_if_in_map(b, set_name(SET_HOST, family, 0).s);
    nft_dnat(b, family, NFT_RESULT, 0);
    nft_end(b);
}

static void if_not_local(struct nft_batch *b)
{
    const uint32_t local = RTN_LOCAL;

    nft_open(b, "fib");
    nft_put_u32(b, NFTA_FIB_DREG, NFT_KEY);
    nft_put_u32(b, NFTA_FIB_RESULT, NFT_FIB_RESULT_ADDRTYPE);
    nft_put_u32(b, NFTA_FIB_FLAGS, NFTA_FIB_F_DADDR);
    nft_close(b);
    nft_if(b, NFT_CMP_NEQ, &local, sizeof(local));
}

static void put_refusal(struct nft_batch *b, enum ip_family family)
{
    const uint32_t is_new = NF_CT_STATE_BIT(IP_CT_NEW);

    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        nft_if_family(b, family);
        /* Refuse only new connections. An invalid packet must not end a connection that another
         * rule translates. */
        nft_if_ct_bits(b, NFT_CT_STATE, is_new, is_new);
        nft_if_protocol(b, protocols[i]);
        if_announced(b, family);
        load_port(b, NFT_KEY, family);
        nft_if_not_in(b, set_name(SET_PORTS, family, 0).s);
        if_not_local(b);
        nft_if_ct_bits(b, NFT_CT_STATUS, IPS_DST_NAT, 0);
        nft_refuse(b, protocols[i] == IPPROTO_TCP);
    }
}

/* --- endpoints on dead nodes --- */

static void put_choices(struct nft_batch *b, enum ip_family family, uint32_t mark,
                        void (*draw)(struct nft_batch *b, enum ip_family family, uint32_t count))
{
    const uint32_t zero = 0;

    for (uint32_t count = ADDRESS_SLOTS_MAX; count > 0; count--) {
        nft_if_family(b, family);
        draw(b, family, count);
        nft_if_equal(b, &zero, sizeof(zero));
        load_port(b, NFT_KEY, family);
        nft_if_in_map(b, set_name(SET_LIVE, family, (uint8_t)(count - 1)).s);
        nft_load_meta(b, NFT_KEY, NFT_META_MARK);
        nft_bitwise(b, ~mark, mark);
        nft_store_meta(b, NFT_META_MARK);
        nft_dnat(b, family, NFT_RESULT, NFT_RESULT + nft_fields_len("a", family) / NFT_REG32_SIZE);
        nft_end(b);
    }
}

static void put_choosing_chains(struct nft_batch *b, enum ip_family family, uint32_t mark)
{
    const struct name choose = name_of("choose", family), by_client = name_of("by_client", family);

    for (int slot = 1; slot < ADDRESS_SLOTS_MAX; slot++)
        put_set(b, SET_LIVE, family, (uint8_t)slot);
    nft_add_chain(b, by_client.s);
    put_choices(b, family, mark, draw_by_client);

    nft_add_chain(b, choose.s);
    nft_if_family(b, family);
    load_port(b, nft_load_source(b, NFT_KEY, family), family);
    nft_if_not_in(b, set_name(SET_CLIENTS, family, 0).s);
    nft_verdict(b, NFT_RETURN);

    nft_if_family(b, family);
    load_port(b, NFT_KEY, family);
    nft_if_in(b, set_name(SET_STICKY, family, 0).s);
    nft_go(b, NFT_GOTO, by_client.s);

    put_choices(b, family, mark, draw_at_random);
    b->chain = NULL;
}

static void put_diversion(struct nft_batch *b, enum ip_family family)
{
    nft_if_family(b, family);
    load_port(b, NFT_KEY, family);
    nft_if_in(b, set_name(SET_DIVERTED, family, 0).s);
    nft_go(b, NFT_JUMP, name_of("choose", family).s);
}

static void put_notice(struct nft_batch *b, enum ip_family family)
{
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        nft_if_family(b, family);
        nft_if_ct_bits(b, NFT_CT_STATUS, IPS_CONFIRMED, 0);
        nft_if_protocol(b, protocols[i]);
        nft_load_translated_port(
            b, nft_load_destination(b, load_original_port(b, NFT_KEY, family), family));
        nft_if_in(b, set_name(SET_DEAD, family, 0).s);
        load_original_port(b, nft_load_source(b, NFT_KEY, family), family);
        nft_change_set(b, NFT_DYNSET_OP_ADD, set_name(SET_CLIENTS, family, 0).s);
        nft_verdict(b, NF_DROP);
    }
}

static void put_masquerade(struct nft_batch *b, enum ip_family family)
{
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        nft_if_family(b, family);
        nft_if_ct_bits(b, NFT_CT_STATUS, IPS_DST_NAT, IPS_DST_NAT);
        nft_if_protocol(b, protocols[i]);
        load_original_port(b, NFT_KEY, family);
        nft_if_in(b, set_name(SET_DIVERTED, family, 0).s);
        nft_open(b, "masq");
        nft_put_u32(b, NFTA_MASQ_FLAGS, NF_NAT_RANGE_PROTO_RANDOM_FULLY);
        nft_close(b);
        nft_end(b);
    }
}

/* --- the table --- */

static const struct {
    const char *name, *type;
    uint32_t hook;
    int32_t priority;
    unsigned needs; /* the enum address_feature that requires this chain */
    void (*put)(struct nft_batch *b, enum ip_family family);
} chains[] = {
    {"zone", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_RAW, ADDRESS_PING, put_zone},
    {"zone_local", "filter", NF_INET_LOCAL_OUT, NF_IP_PRI_RAW, ADDRESS_PING, put_zone},
    {"ping", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + 5, ADDRESS_PING, put_ping},
    {"ping_local", "nat", NF_INET_LOCAL_OUT, NF_IP_PRI_NAT_DST + 5, ADDRESS_PING, put_ping},
    {"refuse", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + 10, ADDRESS_REFUSE, put_refusal},
    {"divert", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST - 1, ADDRESS_DIVERT, put_diversion},
    {"divert_local", "nat", NF_INET_LOCAL_OUT, NF_IP_PRI_NAT_DST - 1, ADDRESS_DIVERT,
     put_diversion},
    {"notice", "filter", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC - 10, ADDRESS_DIVERT, put_notice},
    {"source", "nat", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC + 5, ADDRESS_DIVERT, put_masquerade},
};

struct contents {
    unsigned features;
    uint32_t mark;
};

static void fill_table(struct nft_batch *b, const void *arg)
{
    static const enum ip_family families[] = {IP_V4, IP_V6};
    const struct contents *c = arg;

    for (size_t f = 0; f < ARRAY_SIZE(families); f++) {
        for (int set = 0; set < ADDRESS_SETS; set++) {
            if (address_table_has_set(c->features, (enum address_set)set))
                put_set(b, (enum address_set)set, families[f], 0);
        }
        if ((c->features & ADDRESS_DIVERT) != 0)
            put_choosing_chains(b, families[f], c->mark);
    }
    for (size_t i = 0; i < ARRAY_SIZE(chains); i++) {
        if ((c->features & chains[i].needs) == 0)
            continue;
        nft_add_base_chain(b, chains[i].name, chains[i].type, chains[i].hook, chains[i].priority);
        for (size_t f = 0; f < ARRAY_SIZE(families); f++)
            chains[i].put(b, families[f]);
    }
}

int address_table_create(struct mnl_socket *nl, const char *table, unsigned features, uint32_t mark)
{
    static const unsigned omissions[] = {0, ADDRESS_REFUSE, ADDRESS_REFUSE | ADDRESS_PING,
                                         ADDRESS_DIVERT, ADDRESS_DIVERT | ADDRESS_REFUSE};
    int r = -EOPNOTSUPP;

    for (size_t i = 0; i < ARRAY_SIZE(omissions); i++) {
        const unsigned rest = features & ~omissions[i];

        if (rest == 0 || (i > 0 && rest == features))
            continue;
        r = nft_replace_table(nl, table, NFPROTO_INET, fill_table, &(struct contents){rest, mark});
        if (r != -ENOENT && r != -EOPNOTSUPP && r != -EINVAL)
            return r < 0 ? r : (int)rest;
    }
    return r;
}

void address_table_delete(struct mnl_socket *nl, const char *table)
{
    (void)nft_replace_table(nl, table, NFPROTO_INET, NULL, NULL); /* nothing else can be done */
}

struct changes {
    const struct address_change *all;
    size_t count;
};

static void fill_changes(struct nft_batch *b, const void *arg)
{
    const struct changes *changes = arg;

    for (size_t i = 0; i < changes->count; i++) {
        const struct address_change *c = &changes->all[i];
        const struct name set = set_name(c->set, c->family, c->slot);
        const struct nft_element e = {.key = c->bytes,
                                      .key_len = c->key_len,
                                      .value = c->bytes + c->key_len,
                                      .value_len = c->value_len};

        if (c->deletes)
            nft_delete_element(b, set.s, &e);
        else
            nft_add_elements(b, set.s, &e, 1);
    }
}

int address_table_change(struct mnl_socket *nl, const char *table,
                         const struct address_change *changes, size_t count)
{
    return nft_change_table(nl, nft_owned_name(table).s, NFPROTO_INET, fill_changes,
                            &(struct changes){changes, count});
}
