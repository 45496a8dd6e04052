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
 *         type nat hook prerouting priority dstnat - 5;
 *         PORT @diverted jump choose
 *     }
 *     chain ping {
 *         type nat hook prerouting priority dstnat + 5;
 *         icmp type echo-request ip daddr @addresses dnat to meta l4proto map @host
 *     }
 *     chain choose {
 *         ip saddr . PORT @clients jump by_client
 *         PORT != @direct return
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
 *         ct status ! confirmed ORIGINAL . ip daddr @dead add @clients { ip saddr . ORIGINAL } drop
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
 * the port.
 *
 * A packet that `notice` drops leaves no entry in connection tracking, so its retransmission is
 * translated anew. If @clients is full, the packet passes.
 *
 * `refuse` skips translated packets, because an endpoint can have an announced address. The hook
 * forward would be too late: before it the kernel sends a redirect, which counts against the rate
 * limit of "port unreachable".
 */
#include "net/address_table.h"

#include "net/nft.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <endian.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_nat.h>
#include <linux/netfilter_ipv4.h>
#include <linux/rtnetlink.h>
#include <stdio.h>

enum {
    TABLE_ROOM = 65536 + 4 * ADDRESS_SLOTS_MAX * 768, /* bytes */
    CHANGE_ROOM = 192,
    PING_ZONE = 21324,
    CLIENTS_MAX = 65535,
    CLIENT_MS = 60000, /* then the proxy checks the client against the source ranges again */
    /* kube-proxy masquerades packets with this mark. With iptables it also accepts them whatever
     * the policy of the chain FORWARD. `source` is for nodes on which it has another mark. */
    PROXY_MARK = 0x4000,
    FIRST = NFT_REG32_00,  /* the same as NFT_REGISTER */
    RESULT = NFT_REG32_04, /* of a map; after NFT_REGISTER */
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

/* Fields: 'a' address, 't' protocol, 'p' port number. */
static const struct {
    const char *name, *key, *value;
    unsigned users; /* enum address_feature */
} sets[ADDRESS_SETS] = {
    [SET_HOST] = {"host", "t", "a", ADDRESS_PING},
    [SET_ADDRESSES] = {"addresses", "a", NULL, ADDRESS_PING | ADDRESS_REFUSE},
    [SET_PORTS] = {"ports", "atp", NULL, ADDRESS_REFUSE},
    [SET_DIVERTED] = {"diverted", "atp", NULL, ADDRESS_DIVERT},
    [SET_DIRECT] = {"direct", "atp", NULL, ADDRESS_DIVERT},
    [SET_LIVE] = {"live", "atp", "ap", ADDRESS_DIVERT},
    [SET_DEAD] = {"dead", "atpa", NULL, ADDRESS_DIVERT},
    [SET_CLIENTS] = {"clients", "aatp", NULL, ADDRESS_DIVERT},
};

bool address_table_has_set(unsigned features, enum address_set set)
{
    return (features & sets[set].users) != 0;
}

static struct name set_name(enum address_set set, enum ip_family family, uint8_t slot)
{
    struct name n = name_of(sets[set].name, family);

    if (slot > 0)
        (void)snprintf(n.s, sizeof(n.s), "%s%d_%d", sets[set].name, (int)family, slot);
    return n;
}

static uint32_t address_len(enum ip_family family)
{
    return ip_bits(family) / 8u;
}

/* The kernel only stores the type; nft(8) needs it to list the set. The numbers are those of nft.
 */
static void put_type(struct nlmsghdr *nlh, const char *fields, enum ip_family family, bool is_key)
{
    enum { IPV4_ADDR = 7, IPV6_ADDR = 8, INET_PROTO = 12, INET_SERVICE = 13, BITS = 6 };
    const uint32_t address = family == IP_V4 ? IPV4_ADDR : IPV6_ADDR;
    uint32_t type = 0, len = 0;

    for (const char *f = fields; *f != '\0'; f++) {
        type = type << BITS | (*f == 'a' ? address : *f == 't' ? INET_PROTO : INET_SERVICE);
        len += *f == 'a' ? address_len(family) : 4;
    }
    nft_put_number(nlh, is_key ? NFTA_SET_KEY_TYPE : NFTA_SET_DATA_TYPE, type);
    nft_put_number(nlh, is_key ? NFTA_SET_KEY_LEN : NFTA_SET_DATA_LEN,
                   type == INET_PROTO ? 1 : len); /* a single field is not padded */
}

static void put_set(struct nft_batch *b, enum address_set set, enum ip_family family, uint8_t slot)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWSET, NLM_F_CREATE);
    struct nlattr *nest;

    mnl_attr_put_strz(nlh, NFTA_SET_NAME, set_name(set, family, slot).s);
    nft_put_number(nlh, NFTA_SET_ID,
                   ((uint32_t)family * ADDRESS_SETS + set) * ADDRESS_SLOTS_MAX + slot);
    put_type(nlh, sets[set].key, family, true);
    if (sets[set].value != NULL) {
        nft_put_number(nlh, NFTA_SET_FLAGS, NFT_SET_MAP);
        put_type(nlh, sets[set].value, family, false);
    }
    if (set != SET_CLIENTS)
        return;
    nft_put_number(nlh, NFTA_SET_FLAGS, NFT_SET_TIMEOUT | NFT_SET_EVAL);
    mnl_attr_put_u64(nlh, NFTA_SET_TIMEOUT, htobe64(CLIENT_MS));
    nest = mnl_attr_nest_start(nlh, NFTA_SET_DESC);
    nft_put_number(nlh, NFTA_SET_DESC_SIZE, CLIENTS_MAX);
    mnl_attr_nest_end(nlh, nest);
}

/* --- expressions --- */

/* A rule for one family. The fields that are loaded, one after the other, are the next key. */
struct rule_writer {
    struct nlmsghdr *nlh;
    struct nlattr *list;
    enum ip_family family;
    uint32_t next; /* register */
    uint8_t slot;  /* of the next lookup */
};

static struct rule_writer begin(struct nft_batch *b, const char *chain, enum ip_family family)
{
    const uint8_t protocol = family == IP_V4 ? NFPROTO_IPV4 : NFPROTO_IPV6;
    struct rule_writer w = {.list = nft_begin_rule(b, chain), .family = family, .next = FIRST};

    w.nlh = b->last;
    nft_put_meta(w.nlh, NFT_META_NFPROTO, false);
    nft_put_equals(w.nlh, &protocol, sizeof(protocol));
    return w;
}

static void end(const struct rule_writer *w)
{
    mnl_attr_nest_end(w->nlh, w->list);
}

static uint32_t take_register(struct rule_writer *w, uint32_t len)
{
    uint32_t first = w->next;

    w->next += (len + 3) / 4;
    return first;
}

static void load_payload(struct rule_writer *w, uint32_t base, uint32_t offset, uint32_t len)
{
    struct nft_expression e = nft_open(w->nlh, "payload");

    nft_put_number(w->nlh, NFTA_PAYLOAD_DREG, take_register(w, len));
    nft_put_number(w->nlh, NFTA_PAYLOAD_BASE, base);
    nft_put_number(w->nlh, NFTA_PAYLOAD_OFFSET, offset);
    nft_put_number(w->nlh, NFTA_PAYLOAD_LEN, len);
    nft_close(w->nlh, e);
}

static void load_source(struct rule_writer *w)
{
    load_payload(w, NFT_PAYLOAD_NETWORK_HEADER, w->family == IP_V4 ? 12 : 8,
                 address_len(w->family));
}

static void load_destination(struct rule_writer *w)
{
    load_payload(w, NFT_PAYLOAD_NETWORK_HEADER, w->family == IP_V4 ? 16 : 24,
                 address_len(w->family));
}

static void load_protocol(struct rule_writer *w)
{
    struct nft_expression e = nft_open(w->nlh, "meta");

    nft_put_number(w->nlh, NFTA_META_KEY, NFT_META_L4PROTO);
    nft_put_number(w->nlh, NFTA_META_DREG, take_register(w, 1));
    nft_close(w->nlh, e);
}

static void load_port(struct rule_writer *w)
{
    load_destination(w);
    load_protocol(w);
    load_payload(w, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2);
}

static void load_original(struct rule_writer *w, uint32_t key, uint32_t len)
{
    struct nft_expression e = nft_open(w->nlh, "ct");

    nft_put_number(w->nlh, NFTA_CT_KEY, key);
    mnl_attr_put_u8(w->nlh, NFTA_CT_DIRECTION, IP_CT_DIR_ORIGINAL);
    nft_put_number(w->nlh, NFTA_CT_DREG, take_register(w, len));
    nft_close(w->nlh, e);
}

static void load_original_port(struct rule_writer *w)
{
    load_original(w, w->family == IP_V4 ? NFT_CT_DST_IP : NFT_CT_DST_IP6, address_len(w->family));
    load_protocol(w);
    load_original(w, NFT_CT_PROTO_DST, 2);
}

/* Both write a number below `count` into NFT_REGISTER. */
static void draw_at_random(struct rule_writer *w, uint32_t count)
{
    struct nft_expression e = nft_open(w->nlh, "numgen");

    nft_put_number(w->nlh, NFTA_NG_DREG, NFT_REGISTER);
    nft_put_number(w->nlh, NFTA_NG_MODULUS, count);
    nft_put_number(w->nlh, NFTA_NG_TYPE, NFT_NG_RANDOM);
    nft_close(w->nlh, e);
}

static void draw_by_client(struct rule_writer *w, uint32_t count)
{
    struct nft_expression e;

    load_source(w);
    e = nft_open(w->nlh, "hash");
    nft_put_number(w->nlh, NFTA_HASH_SREG, FIRST);
    nft_put_number(w->nlh, NFTA_HASH_DREG, NFT_REGISTER);
    nft_put_number(w->nlh, NFTA_HASH_LEN, address_len(w->family));
    nft_put_number(w->nlh, NFTA_HASH_MODULUS, count);
    nft_put_number(w->nlh, NFTA_HASH_SEED, count); /* differs between rules, not nodes */
    nft_put_number(w->nlh, NFTA_HASH_TYPE, NFT_HASH_JENKINS);
    nft_close(w->nlh, e);
    w->next = FIRST;
}

/* The rule goes on if the key is in the set, or with NFT_LOOKUP_F_INV if it is not. */
static void look_up(struct rule_writer *w, enum address_set set, uint32_t flags)
{
    nft_put_lookup(w->nlh, set_name(set, w->family, w->slot).s, FIRST, flags,
                   sets[set].value != NULL ? RESULT : 0);
    w->next = FIRST;
}

static void put_dnat(const struct rule_writer *w, bool has_port)
{
    struct nft_expression e = nft_open(w->nlh, "nat");

    nft_put_number(w->nlh, NFTA_NAT_TYPE, NFT_NAT_DNAT);
    nft_put_number(w->nlh, NFTA_NAT_FAMILY, w->family == IP_V4 ? NFPROTO_IPV4 : NFPROTO_IPV6);
    nft_put_number(w->nlh, NFTA_NAT_REG_ADDR_MIN, RESULT);
    if (has_port)
        nft_put_number(w->nlh, NFTA_NAT_REG_PROTO_MIN, RESULT + address_len(w->family) / 4);
    nft_close(w->nlh, e);
}

static void put_is_protocol(const struct rule_writer *w, uint8_t protocol)
{
    nft_put_meta(w->nlh, NFT_META_L4PROTO, false);
    nft_put_equals(w->nlh, &protocol, sizeof(protocol));
}

static void put_ct_bit(const struct rule_writer *w, uint32_t key, uint32_t bit, bool is_set)
{
    const uint32_t value = is_set ? bit : 0;

    nft_put_ct(w->nlh, key, false);
    nft_put_bitwise(w->nlh, bit, 0);
    nft_put_equals(w->nlh, &value, sizeof(value));
}

/* --- ping, and other ports --- */

static struct rule_writer begin_ping(struct nft_batch *b, const char *chain, enum ip_family family)
{
    const uint8_t echo_request = family == IP_V4 ? 8 : 128;
    struct rule_writer w = begin(b, chain, family);

    put_is_protocol(&w, family == IP_V4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
    nft_put_payload(w.nlh, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1);
    nft_put_equals(w.nlh, &echo_request, sizeof(echo_request));
    load_destination(&w);
    look_up(&w, SET_ADDRESSES, 0);
    return w;
}

static void put_zone(struct nft_batch *b, const char *chain, enum ip_family family)
{
    const uint16_t zone = PING_ZONE;
    struct rule_writer w = begin_ping(b, chain, family);
    struct nft_expression e;

    nft_put_load(w.nlh, NFT_REGISTER, &zone, sizeof(zone));
    e = nft_open(w.nlh, "ct");
    nft_put_number(w.nlh, NFTA_CT_KEY, NFT_CT_ZONE);
    mnl_attr_put_u8(w.nlh, NFTA_CT_DIRECTION, IP_CT_DIR_ORIGINAL);
    nft_put_number(w.nlh, NFTA_CT_SREG, NFT_REGISTER);
    nft_close(w.nlh, e);
    end(&w);
}

static void put_ping(struct nft_batch *b, const char *chain, enum ip_family family)
{
    struct rule_writer w = begin_ping(b, chain, family);

    load_protocol(&w);
    look_up(&w, SET_HOST, 0);
    put_dnat(&w, false);
    end(&w);
}

static void put_is_not_local(const struct rule_writer *w)
{
    const uint32_t local = RTN_LOCAL;
    struct nft_expression e = nft_open(w->nlh, "fib");

    nft_put_number(w->nlh, NFTA_FIB_DREG, NFT_REGISTER);
    nft_put_number(w->nlh, NFTA_FIB_RESULT, NFT_FIB_RESULT_ADDRTYPE);
    nft_put_number(w->nlh, NFTA_FIB_FLAGS, NFTA_FIB_F_DADDR);
    nft_close(w->nlh, e);
    nft_put_compare(w->nlh, NFT_CMP_NEQ, &local, sizeof(local));
}

static void put_refusal(struct nft_batch *b, const char *chain, enum ip_family family)
{
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        struct rule_writer w = begin(b, chain, family);
        const bool is_tcp = protocols[i] == IPPROTO_TCP;
        struct nft_expression e;

        /* An invalid packet of a connection that another rule translates must not end it. */
        put_ct_bit(&w, NFT_CT_STATE, NF_CT_STATE_BIT(IP_CT_NEW), true);
        put_is_protocol(&w, protocols[i]);
        load_destination(&w);
        look_up(&w, SET_ADDRESSES, 0);
        load_port(&w);
        look_up(&w, SET_PORTS, NFT_LOOKUP_F_INV);
        put_is_not_local(&w);
        put_ct_bit(&w, NFT_CT_STATUS, IPS_DST_NAT, false);
        e = nft_open(w.nlh, "reject");
        nft_put_number(w.nlh, NFTA_REJECT_TYPE,
                       is_tcp ? NFT_REJECT_TCP_RST : NFT_REJECT_ICMPX_UNREACH);
        if (!is_tcp)
            mnl_attr_put_u8(w.nlh, NFTA_REJECT_ICMP_CODE, NFT_REJECT_ICMPX_PORT_UNREACH);
        nft_close(w.nlh, e);
        end(&w);
    }
}

/* --- endpoints on dead nodes --- */

static void put_choices(struct nft_batch *b, const char *chain, enum ip_family family,
                        void (*draw)(struct rule_writer *w, uint32_t count))
{
    const uint32_t zero = 0;

    for (uint32_t count = ADDRESS_SLOTS_MAX; count > 0; count--) {
        struct rule_writer w = begin(b, chain, family);

        draw(&w, count);
        nft_put_equals(w.nlh, &zero, sizeof(zero));
        w.slot = (uint8_t)(count - 1);
        load_port(&w);
        look_up(&w, SET_LIVE, 0);
        nft_put_meta(w.nlh, NFT_META_MARK, false);
        nft_put_bitwise(w.nlh, ~(uint32_t)PROXY_MARK, PROXY_MARK);
        nft_put_meta(w.nlh, NFT_META_MARK, true);
        put_dnat(&w, true);
        end(&w);
    }
}

static void put_choosing_chains(struct nft_batch *b, enum ip_family family)
{
    const struct name choose = name_of("choose", family), by_client = name_of("by_client", family);
    struct rule_writer w;

    for (int slot = 1; slot < ADDRESS_SLOTS_MAX; slot++)
        put_set(b, SET_LIVE, family, (uint8_t)slot);
    mnl_attr_put_strz(nft_begin(b, NFT_MSG_NEWCHAIN, NLM_F_CREATE), NFTA_CHAIN_NAME, by_client.s);
    put_choices(b, by_client.s, family, draw_by_client);
    mnl_attr_put_strz(nft_begin(b, NFT_MSG_NEWCHAIN, NLM_F_CREATE), NFTA_CHAIN_NAME, choose.s);
    w = begin(b, choose.s, family);
    load_source(&w);
    load_port(&w);
    look_up(&w, SET_CLIENTS, 0);
    nft_put_verdict(w.nlh, NFT_JUMP, by_client.s);
    end(&w);
    w = begin(b, choose.s, family);
    load_port(&w);
    look_up(&w, SET_DIRECT, NFT_LOOKUP_F_INV);
    nft_put_verdict(w.nlh, NFT_RETURN, NULL);
    end(&w);
    put_choices(b, choose.s, family, draw_at_random);
}

static void put_diversion(struct nft_batch *b, const char *chain, enum ip_family family)
{
    struct rule_writer w = begin(b, chain, family);

    load_port(&w);
    look_up(&w, SET_DIVERTED, 0);
    nft_put_verdict(w.nlh, NFT_JUMP, name_of("choose", family).s);
    end(&w);
}

static void put_notice(struct nft_batch *b, const char *chain, enum ip_family family)
{
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        struct rule_writer w = begin(b, chain, family);
        struct nft_expression e;

        put_ct_bit(&w, NFT_CT_STATUS, IPS_CONFIRMED, false);
        put_is_protocol(&w, protocols[i]);
        load_original_port(&w);
        load_destination(&w);
        look_up(&w, SET_DEAD, 0);
        load_source(&w);
        load_original_port(&w);
        e = nft_open(w.nlh, "dynset");
        mnl_attr_put_strz(w.nlh, NFTA_DYNSET_SET_NAME, name_of(sets[SET_CLIENTS].name, family).s);
        nft_put_number(w.nlh, NFTA_DYNSET_OP, NFT_DYNSET_OP_ADD);
        nft_put_number(w.nlh, NFTA_DYNSET_SREG_KEY, FIRST);
        nft_close(w.nlh, e);
        nft_put_verdict(w.nlh, NF_DROP, NULL);
        end(&w);
    }
}

static void put_masquerade(struct nft_batch *b, const char *chain, enum ip_family family)
{
    for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
        struct rule_writer w = begin(b, chain, family);
        struct nft_expression e;

        put_ct_bit(&w, NFT_CT_STATUS, IPS_DST_NAT, true);
        put_is_protocol(&w, protocols[i]);
        load_original_port(&w);
        look_up(&w, SET_DIVERTED, 0);
        e = nft_open(w.nlh, "masq");
        nft_put_number(w.nlh, NFTA_MASQ_FLAGS, NF_NAT_RANGE_PROTO_RANDOM_FULLY);
        nft_close(w.nlh, e);
        end(&w);
    }
}

/* --- the table --- */

static const struct {
    const char *name, *type;
    uint32_t hook;
    int32_t priority;
    unsigned needs; /* enum address_feature */
    void (*put)(struct nft_batch *b, const char *chain, enum ip_family family);
} chains[] = {
    {"zone", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_RAW, ADDRESS_PING, put_zone},
    {"zone_local", "filter", NF_INET_LOCAL_OUT, NF_IP_PRI_RAW, ADDRESS_PING, put_zone},
    {"ping", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + 5, ADDRESS_PING, put_ping},
    {"ping_local", "nat", NF_INET_LOCAL_OUT, NF_IP_PRI_NAT_DST + 5, ADDRESS_PING, put_ping},
    {"refuse", "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST + 10, ADDRESS_REFUSE, put_refusal},
    {"divert", "nat", NF_INET_PRE_ROUTING, NF_IP_PRI_NAT_DST - 5, ADDRESS_DIVERT, put_diversion},
    {"divert_local", "nat", NF_INET_LOCAL_OUT, NF_IP_PRI_NAT_DST - 5, ADDRESS_DIVERT,
     put_diversion},
    {"notice", "filter", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC - 10, ADDRESS_DIVERT, put_notice},
    {"source", "nat", NF_INET_POST_ROUTING, NF_IP_PRI_NAT_SRC + 5, ADDRESS_DIVERT, put_masquerade},
};

static void fill_table(struct nft_batch *b, const void *arg)
{
    static const enum ip_family families[] = {IP_V4, IP_V6};
    const unsigned *features = arg;

    for (size_t f = 0; f < ARRAY_SIZE(families); f++) {
        for (int set = 0; set < ADDRESS_SETS; set++) {
            if (address_table_has_set(*features, (enum address_set)set))
                put_set(b, (enum address_set)set, families[f], 0);
        }
        if ((*features & ADDRESS_DIVERT) != 0)
            put_choosing_chains(b, families[f]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(chains); i++) {
        if ((*features & chains[i].needs) == 0)
            continue;
        nft_put_chain(b, chains[i].name, chains[i].type, chains[i].hook, chains[i].priority);
        for (size_t f = 0; f < ARRAY_SIZE(families); f++)
            chains[i].put(b, chains[i].name, families[f]);
    }
}

int address_table_create(struct mnl_socket *nl, const char *table, unsigned features)
{
    static const unsigned omissions[] = {0, ADDRESS_REFUSE, ADDRESS_REFUSE | ADDRESS_PING,
                                         ADDRESS_DIVERT, ADDRESS_DIVERT | ADDRESS_REFUSE};
    int r = -EOPNOTSUPP;

    for (size_t i = 0; i < ARRAY_SIZE(omissions); i++) {
        const unsigned rest = features & ~omissions[i];

        if (rest == 0 || (i > 0 && rest == features))
            continue;
        r = nft_replace_table(nl, table, NFPROTO_INET, TABLE_ROOM, fill_table, &rest);
        if (r != -ENOENT && r != -EOPNOTSUPP && r != -EINVAL)
            return r < 0 ? r : (int)rest;
    }
    return r;
}

void address_table_delete(struct mnl_socket *nl, const char *table)
{
    (void)nft_replace_table(nl, table, NFPROTO_INET, 0, NULL, NULL); /* nothing else can be done */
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
        struct nlmsghdr *nlh = c->deletes ? nft_begin(b, NFT_MSG_DELSETELEM, 0)
                                          : nft_begin(b, NFT_MSG_NEWSETELEM, NLM_F_CREATE);
        struct nlattr *list, *element;

        mnl_attr_put_strz(nlh, NFTA_SET_ELEM_LIST_SET, set_name(c->set, c->family, c->slot).s);
        list = mnl_attr_nest_start(nlh, NFTA_SET_ELEM_LIST_ELEMENTS);
        element = mnl_attr_nest_start(nlh, NFTA_LIST_ELEM);
        nft_put_value(nlh, NFTA_SET_ELEM_KEY, c->bytes, c->key_len);
        if (!c->deletes && c->value_len > 0)
            nft_put_value(nlh, NFTA_SET_ELEM_DATA, c->bytes + c->key_len, c->value_len);
        mnl_attr_nest_end(nlh, element);
        mnl_attr_nest_end(nlh, list);
    }
}

int address_table_change(struct mnl_socket *nl, const char *table,
                         const struct address_change *changes, size_t count)
{
    return nft_change_table(nl, nft_owned_name(table).s, NFPROTO_INET, count * CHANGE_ROOM,
                            fill_changes, &(struct changes){changes, count});
}
