/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Start reading at put_arriving. Each paragraph of a chain's function is one rule.
 *
 * The table has no owner, so it outlives the speaker. No packet gets past the first chain once the
 * elements of @addresses have expired.
 *
 * The output of `nft list ruleset` must load again, even early in a boot. So interfaces appear only
 * as strings, and there are no maps: nft 1.0.6 aborts on a map whose key is an IPv6 flow.
 */
#include "relay/relay_table.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <endian.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter_ipv4.h>
#include <net/if_arp.h>

enum {
    FIXED_ROOM = 32768, /* bytes */
    PEER_ROOM = 4096,
    ADDRESS_ROOM = 160,
    FLOWS_MAX = 263168, /* the kernel sizes the empty set by the low 16 bits */
    FLOW_IDLE_MS = 900000,
    TEST_LEASE_MS = RELAY_LEASE_MS - 10000, /* peers must stop asking before the rules expire */
    ASKS_PER_SECOND = 20000,
    TCP_FIN = 1,
    TCP_SYN = 2,
    TCP_RST = 4,
    TCP_ACK = 16,
    KEY = NFT_REG32_00, /* the same as NFT_REGISTER */
};

struct writer {
    struct nft_batch *b;
    const struct relay_table *t;
    bool is_v4;
    uint32_t address_len;
    const char *chain;
    struct nlattr *rule; /* NULL between rules */
};

const char *relay_counter_name(enum relay_counter c)
{
    static const char *const names[RELAY_COUNTERS] = {"forwarded", "unknown", "dropped"};

    return names[c];
}

uint8_t relay_table_protocol(enum ip_family family)
{
    return family == IP_V4 ? NFPROTO_IPV4 : NFPROTO_IPV6;
}

/* --- rules: the first expression begins one, and a verdict ends it --- */

static struct nlmsghdr *rule(struct writer *w)
{
    if (w->rule == NULL)
        w->rule = nft_begin_rule(w->b, w->chain);
    return w->b->last;
}

static void end(struct writer *w)
{
    mnl_attr_nest_end(w->b->last, w->rule);
    w->rule = NULL;
}

static void verdict(struct writer *w, int32_t code)
{
    nft_put_verdict(rule(w), code, NULL);
    end(w);
}

static void go(struct writer *w, int32_t how, const char *chain)
{
    nft_put_verdict(rule(w), how, chain);
    end(w);
}

/* --- matches --- */

static void compare(struct writer *w, uint32_t op, const void *value, size_t len)
{
    nft_put_compare(rule(w), op, value, len);
}

/* Returns the next free register. */
static uint32_t load(struct writer *w, uint32_t reg, uint32_t base, uint32_t offset, uint32_t len)
{
    struct nft_expression e = nft_open(rule(w), "payload");

    nft_put_number(rule(w), NFTA_PAYLOAD_DREG, reg);
    nft_put_number(rule(w), NFTA_PAYLOAD_BASE, base);
    nft_put_number(rule(w), NFTA_PAYLOAD_OFFSET, offset);
    nft_put_number(rule(w), NFTA_PAYLOAD_LEN, len);
    nft_close(rule(w), e);
    return reg + (len + 3) / 4;
}

static void load_meta(struct writer *w, uint32_t reg, uint32_t key)
{
    struct nft_expression e = nft_open(rule(w), "meta");

    nft_put_number(rule(w), NFTA_META_KEY, key);
    nft_put_number(rule(w), NFTA_META_DREG, reg);
    nft_close(rule(w), e);
}

static uint32_t load_source(struct writer *w, uint32_t reg)
{
    return load(w, reg, NFT_PAYLOAD_NETWORK_HEADER, w->is_v4 ? 12 : 8, w->address_len);
}

static uint32_t load_destination(struct writer *w, uint32_t reg)
{
    return load(w, reg, NFT_PAYLOAD_NETWORK_HEADER, w->is_v4 ? 16 : 24, w->address_len);
}

enum mac_offset { RECEIVER = 0, SENDER = MAC_LEN };

static uint32_t load_mac(struct writer *w, enum mac_offset which)
{
    nft_put_meta(rule(w), NFT_META_IIFTYPE, false);
    compare(w, NFT_CMP_EQ, &(uint16_t){ARPHRD_ETHER}, sizeof(uint16_t));
    return load(w, KEY, NFT_PAYLOAD_LL_HEADER, which, MAC_LEN);
}

static void if_from(struct writer *w, const struct relay_host *peer)
{
    load_mac(w, SENDER);
    compare(w, NFT_CMP_EQ, peer->mac, MAC_LEN);
}

static void if_protocol(struct writer *w, uint8_t protocol)
{
    nft_put_meta(rule(w), NFT_META_L4PROTO, false);
    compare(w, NFT_CMP_EQ, &protocol, 1);
}

/* Matches only TCP. */
static uint32_t load_flow(struct writer *w)
{
    uint32_t reg;

    if_protocol(w, IPPROTO_TCP);
    reg = load_destination(w, load_source(w, KEY));
    reg = load(w, reg, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 2);
    return load(w, reg, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2);
}

static uint32_t ttl_offset(const struct writer *w)
{
    return w->is_v4 ? 8 : 7;
}

static void if_ttl(struct writer *w, uint32_t op, uint8_t ttl)
{
    load(w, KEY, NFT_PAYLOAD_NETWORK_HEADER, ttl_offset(w), 1);
    compare(w, op, &ttl, 1);
}

static void if_ct(struct writer *w, uint32_t key, uint32_t bit)
{
    nft_put_ct(rule(w), key, false);
    nft_put_bitwise(rule(w), bit, 0);
    compare(w, NFT_CMP_NEQ, &(uint32_t){0}, sizeof(uint32_t));
}

static void if_flags(struct writer *w, uint8_t mask, uint8_t value)
{
    if_protocol(w, IPPROTO_TCP);
    nft_put_tcp_flags(rule(w), mask, value);
}

enum lookup { IS_IN, IS_NOT_IN };

static void look_up(struct writer *w, enum lookup how, const char *set)
{
    nft_put_lookup(rule(w), set, KEY, how == IS_NOT_IN ? NFT_LOOKUP_F_INV : 0, 0);
}

/* --- actions --- */

static void count_in(struct writer *w, const char *counter)
{
    struct nft_expression e = nft_open(rule(w), "objref");

    nft_put_number(rule(w), NFTA_OBJREF_IMM_TYPE, NFT_OBJECT_COUNTER);
    mnl_attr_put_strz(rule(w), NFTA_OBJREF_IMM_NAME, counter);
    nft_close(rule(w), e);
}

static void count(struct writer *w, enum relay_counter c)
{
    count_in(w, relay_counter_name(c));
}

static void drop_above(struct writer *w, uint32_t per_second)
{
    struct nft_expression e = nft_open(rule(w), "limit");

    mnl_attr_put_u64(rule(w), NFTA_LIMIT_RATE, htobe64(per_second));
    mnl_attr_put_u64(rule(w), NFTA_LIMIT_UNIT, htobe64(1));
    nft_put_number(rule(w), NFTA_LIMIT_BURST, per_second);
    nft_put_number(rule(w), NFTA_LIMIT_FLAGS, NFT_LIMIT_F_INV);
    nft_close(rule(w), e);
    count(w, RELAY_DROPPED);
    verdict(w, NF_DROP);
}

static void set_ttl(struct writer *w, uint8_t ttl)
{
    struct nft_expression e;

    nft_put_load(rule(w), KEY, &ttl, 1);
    e = nft_open(rule(w), "payload");
    nft_put_number(rule(w), NFTA_PAYLOAD_SREG, KEY);
    nft_put_number(rule(w), NFTA_PAYLOAD_BASE, NFT_PAYLOAD_NETWORK_HEADER);
    nft_put_number(rule(w), NFTA_PAYLOAD_OFFSET, ttl_offset(w));
    nft_put_number(rule(w), NFTA_PAYLOAD_LEN, 1);
    if (w->is_v4) {
        nft_put_number(rule(w), NFTA_PAYLOAD_CSUM_TYPE, NFT_PAYLOAD_CSUM_INET);
        nft_put_number(rule(w), NFTA_PAYLOAD_CSUM_OFFSET, 10);
    }
    nft_close(rule(w), e);
}

/* Sets the meaning of the next copy. "dup" subtracts one from the TTL. */
static void say(struct writer *w, enum relay_ttl meaning)
{
    set_ttl(w, (uint8_t)(meaning + 1));
}

/* The copy leaves where the packet arrived, even if the best route to the peer is another one. */
static void copy_to(struct writer *w, const struct relay_host *peer)
{
    struct nft_expression e;
    uint8_t bytes[16];

    nft_put_load(rule(w), KEY, bytes, netlink_write_ip(bytes, peer->ip));
    load_meta(w, NFT_REG_2, NFT_META_IIF);
    e = nft_open(rule(w), "dup");
    nft_put_number(rule(w), NFTA_DUP_SREG_DEV, NFT_REG_2);
    nft_put_number(rule(w), NFTA_DUP_SREG_ADDR, KEY);
    nft_close(rule(w), e);
}

static void ask(struct writer *w, const struct relay_host *peer)
{
    say(w, RELAY_TTL_ASK);
    copy_to(w, peer);
    verdict(w, NF_DROP);
}

static void bounce(struct writer *w, enum relay_ttl question, enum relay_ttl answer)
{
    if_ttl(w, NFT_CMP_EQ, (uint8_t)question);
    say(w, answer);
    go(w, NFT_GOTO, "bounce");
}

static void finish(struct writer *w)
{
    set_ttl(w, RELAY_TTL_DONE);
    verdict(w, NF_ACCEPT);
}

/* Does not depend on the order of the peers, so that learned flows stay valid. */
static uint32_t mark_of(const struct relay_host *peer)
{
    const uint64_t spread = UINT64_C(0x9e3779b97f4a7c15);

    return (uint32_t)(((peer->ip.hi * spread + (peer->ip.lo >> 32)) * spread >> 32) + peer->ip.lo);
}

static void set_mark(struct writer *w, uint32_t mark)
{
    nft_put_load(rule(w), KEY, &mark, sizeof(mark));
    nft_put_meta(rule(w), NFT_META_MARK, true);
}

/* The rule stops here if the set is full. */
static void change(struct writer *w, uint32_t op, const char *set)
{
    struct nft_expression e = nft_open(rule(w), "dynset");

    mnl_attr_put_strz(rule(w), NFTA_DYNSET_SET_NAME, set);
    nft_put_number(rule(w), NFTA_DYNSET_OP, op);
    nft_put_number(rule(w), NFTA_DYNSET_SREG_KEY, KEY);
    nft_close(rule(w), e);
}

/* Loads a key of @flows. The mark carries the peer, because nft cannot list a constant in a key.
 * Use it only on a packet that will be dropped, so that no delivered packet loses its mark. */
static void load_flow_at(struct writer *w, const struct relay_host *peer)
{
    set_mark(w, mark_of(peer));
    load_meta(w, load_flow(w), NFT_META_MARK);
}

/* Adds or deletes the fact that the sender has this flow. */
static void change_flow_of_sender(struct writer *w, uint32_t op)
{
    for (size_t i = 0; i < w->t->peers.asked; i++) {
        if_from(w, &w->t->peers.hosts[i]);
        load_flow_at(w, &w->t->peers.hosts[i]);
        change(w, op, "flows");
        end(w);
    }
}

/* --- chains that classify a packet --- */

/* Runs after connection tracking and before destination NAT. */
static void put_arriving(struct writer *w)
{
    uint8_t test_source[16];

    /* Ordinary traffic sees only this rule. */
    if_ct(w, NFT_CT_STATUS, IPS_CONFIRMED);
    if_ttl(w, NFT_CMP_GT, RELAY_TTL_MAX);
    verdict(w, NF_ACCEPT);

    /* A packet stays on its link, so it meets the same firewall zone, MTU and reverse path. */
    nft_put_meta(rule(w), NFT_META_IIFNAME, false);
    compare(w, NFT_CMP_NEQ, w->t->interface, IFNAMSIZ);
    verdict(w, NF_ACCEPT);

    /* Broadcasts, and frames that only cross a bridge, are not ours to forward. */
    load_mac(w, RECEIVER);
    compare(w, NFT_CMP_NEQ, w->t->mac, MAC_LEN);
    verdict(w, NF_ACCEPT);

    if_ct(w, NFT_CT_STATE, NF_CT_STATE_UNTRACKED_BIT);
    verdict(w, NF_ACCEPT);

    /* The test source is in @addresses, so tests fail when the lease has expired. */
    load_source(w, KEY);
    compare(w, NFT_CMP_EQ, test_source,
            netlink_write_ip(test_source, relay_test_source(w->t->family)));
    load_source(w, KEY);
    look_up(w, IS_IN, "addresses");
    nft_put_is_to_port(rule(w), IPPROTO_TCP, RELAY_TEST_PORT); /* a real host may have that IP */
    if_ct(w, NFT_CT_STATE, NF_CT_STATE_INVALID_BIT);
    go(w, NFT_GOTO, "test");

    count_in(w, RELAY_ARRIVALS);
    load_destination(w, KEY);
    look_up(w, IS_NOT_IN, "addresses");
    verdict(w, NF_ACCEPT);

    if_flags(w, TCP_SYN, 0);
    go(w, NFT_GOTO, "classify");

    /* IPv4's "destination unreachable"; IPv6's, and its "packet too big". */
    if_protocol(w, w->is_v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
    load(w, KEY, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1);
    compare(w, w->is_v4 ? NFT_CMP_EQ : NFT_CMP_LTE, &(uint8_t){w->is_v4 ? 3 : 2}, 1);
    go(w, NFT_GOTO, "classify");
}

static void put_classify(struct writer *w)
{
    if_ttl(w, NFT_CMP_GT, RELAY_TTL_MAX);
    go(w, NFT_GOTO, "stray");

    if_ttl(w, NFT_CMP_LTE, RELAY_TTL_DONE);
    verdict(w, NF_ACCEPT);

    /* Clients can choose their TTL, so it has a meaning only in a frame from a peer. */
    load_mac(w, SENDER);
    look_up(w, IS_NOT_IN, "peers");
    finish(w);

    if_ct(w, NFT_CT_STATUS, IPS_CONFIRMED);
    go(w, NFT_GOTO, "deliver");

    if_ttl(w, NFT_CMP_EQ, RELAY_TTL_FOUND);
    go(w, NFT_GOTO, "learn");

    if_ttl(w, NFT_CMP_EQ, RELAY_TTL_MISS);
    go(w, NFT_GOTO, "ask_next");

    if_ttl(w, NFT_CMP_EQ, RELAY_TTL_GONE);
    go(w, NFT_GOTO, "forget");

    /* A packet outside the TCP window looks unknown. If we said so, the asking node would reset a
     * healthy connection. */
    if_ct(w, NFT_CT_STATE, NF_CT_STATE_INVALID_BIT);
    load_flow(w);
    look_up(w, IS_IN, "served");
    verdict(w, NF_DROP);

    /* The same for the first packet after a move. An ACK of an unknown connection would be new. */
    if (w->t->adopts_connections) {
        if_ct(w, NFT_CT_STATE, NF_CT_STATE_INVALID_BIT);
        if_flags(w, TCP_FIN | TCP_RST | TCP_ACK, TCP_ACK);
        verdict(w, NF_DROP);
    }

    bounce(w, RELAY_TTL_ASK, RELAY_TTL_MISS);
    bounce(w, RELAY_TTL_DIRECT, RELAY_TTL_GONE);
    finish(w);
}

/* A test packet makes two round trips, so that the rules of both nodes send and receive it. */
static void put_test(struct writer *w)
{
    bounce(w, RELAY_TTL_ASK, RELAY_TTL_MISS);
    bounce(w, RELAY_TTL_MISS, RELAY_TTL_DIRECT);
    bounce(w, RELAY_TTL_DIRECT, RELAY_TTL_GONE);
    for (size_t i = 0; i < w->t->peers.count; i++) {
        nft_put_is_to(rule(w), w->t->peers.hosts[i].ip);
        if_ttl(w, NFT_CMP_EQ, RELAY_TTL_GONE);
        if_from(w, &w->t->peers.hosts[i]);
        load_destination(w, load(w, KEY, NFT_PAYLOAD_LL_HEADER, SENDER, MAC_LEN));
        change(w, NFT_DYNSET_OP_UPDATE, RELAY_ECHO_SET);
        end(w);
    }
    verdict(w, NF_DROP);
}

/* --- chains of the node that receives a packet from the client --- */

/* A learned flow takes one hop, and no rate limit applies. */
static void put_stray(struct writer *w)
{
    for (size_t i = 0; i < w->t->peers.asked; i++) {
        const struct relay_host *peer = &w->t->peers.hosts[i];

        load_flow_at(w, peer);
        look_up(w, IS_IN, "flows");
        load_flow_at(w, peer);
        change(w, NFT_DYNSET_OP_UPDATE, "flows");
        set_mark(w, 0);
        say(w, RELAY_TTL_DIRECT);
        copy_to(w, peer);
        count(w, RELAY_FORWARDED);
        verdict(w, NF_DROP);
    }
    go(w, NFT_GOTO, "ask_first");
}

static void put_forget(struct writer *w)
{
    change_flow_of_sender(w, NFT_DYNSET_OP_DELETE);
    go(w, NFT_GOTO, "ask_first");
}

/* A packet above the limit is dropped. The proxy would reset its connection, which may be alive. */
static void put_ask_first(struct writer *w)
{
    if (w->t->peers.asked == 0) {
        go(w, NFT_GOTO, "nobody");
        return;
    }
    drop_above(w, ASKS_PER_SECOND / (uint32_t)w->t->peers.asked);

    set_mark(w, 0); /* after load_flow_at */
    ask(w, &w->t->peers.hosts[0]);
}

/* Only a loop can reach this limit, as when two peers have swapped their IPs. */
static void put_ask_next(struct writer *w)
{
    const struct relay_order *peers = &w->t->peers;

    drop_above(w, 2 * ASKS_PER_SECOND);
    for (size_t i = 1; i < peers->asked; i++) {
        if_from(w, &peers->hosts[i - 1]);
        ask(w, &peers->hosts[i]);
    }
    set_ttl(w, RELAY_TTL_DONE);
    go(w, NFT_GOTO, "nobody");
}

static void put_nobody(struct writer *w)
{
    nft_put_meta(rule(w), NFT_META_L4PROTO, false);
    look_up(w, IS_IN, "hold");
    count(w, RELAY_DROPPED);
    verdict(w, NF_DROP);

    count(w, RELAY_UNKNOWN);
    verdict(w, NF_ACCEPT);
}

static void put_learn(struct writer *w)
{
    change_flow_of_sender(w, NFT_DYNSET_OP_UPDATE);

    count(w, RELAY_FORWARDED);
    verdict(w, NF_DROP);
}

/* --- chains of the node that is asked --- */

static void put_deliver(struct writer *w)
{
    load_flow(w);
    change(w, NFT_DYNSET_OP_UPDATE, "served");
    end(w);

    if_ttl(w, NFT_CMP_EQ, RELAY_TTL_ASK);
    say(w, RELAY_TTL_FOUND);
    go(w, NFT_JUMP, "copy_back");

    finish(w);
}

static void put_bounce(struct writer *w)
{
    go(w, NFT_JUMP, "copy_back");
    verdict(w, NF_DROP);
}

/* "return" prevents a second copy if a saved ruleset was loaded on top of these rules. */
static void put_copy_back(struct writer *w)
{
    for (size_t i = 0; i < w->t->peers.count; i++) {
        if_from(w, &w->t->peers.hosts[i]);
        copy_to(w, &w->t->peers.hosts[i]);
        verdict(w, NFT_RETURN);
    }
}

/* --- sets --- */

struct set {
    const char *name;
    uint32_t type, len;
    uint32_t timeout_ms; /* of a set that the rules fill; 0: the speaker fills it */
};

static void put_set(struct nft_batch *b, const struct set *s, uint32_t id)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWSET, NLM_F_CREATE);
    struct nlattr *nest;

    mnl_attr_put_strz(nlh, NFTA_SET_NAME, s->name);
    nft_put_number(nlh, NFTA_SET_ID, id);
    nft_put_number(nlh, NFTA_SET_KEY_TYPE, s->type);
    nft_put_number(nlh, NFTA_SET_KEY_LEN, s->len);
    nft_put_number(nlh, NFTA_SET_FLAGS, NFT_SET_TIMEOUT | (s->timeout_ms != 0 ? NFT_SET_EVAL : 0));
    if (s->timeout_ms == 0) { /* empty it */
        mnl_attr_put_strz(nft_begin(b, NFT_MSG_DELSETELEM, 0), NFTA_SET_ELEM_LIST_SET, s->name);
        return;
    }
    mnl_attr_put_u64(nlh, NFTA_SET_TIMEOUT, htobe64(s->timeout_ms));
    nest = mnl_attr_nest_start(nlh, NFTA_SET_DESC);
    nft_put_number(nlh, NFTA_SET_DESC_SIZE, FLOWS_MAX);
    mnl_attr_nest_end(nlh, nest);
}

static void put_element(struct nft_batch *b, const char *set, const void *key, size_t len,
                        uint32_t timeout_ms)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWSETELEM, NLM_F_CREATE);
    struct nlattr *list, *element;

    mnl_attr_put_strz(nlh, NFTA_SET_ELEM_LIST_SET, set);
    list = mnl_attr_nest_start(nlh, NFTA_SET_ELEM_LIST_ELEMENTS);
    element = mnl_attr_nest_start(nlh, NFTA_LIST_ELEM);
    nft_put_value(nlh, NFTA_SET_ELEM_KEY, key, len);
    mnl_attr_put_u64(nlh, NFTA_SET_ELEM_TIMEOUT, htobe64(timeout_ms));
    mnl_attr_nest_end(nlh, element);
    mnl_attr_nest_end(nlh, list);
}

static void put_address(const struct writer *w, struct ip ip, uint32_t timeout_ms)
{
    uint8_t bytes[16];

    if (ip.family == w->t->family)
        put_element(w->b, "addresses", bytes, netlink_write_ip(bytes, ip), timeout_ms);
}

/* The kernel only stores the types. Their numbers are those of nft(8). */
static void put_sets(const struct writer *w)
{
    enum { IPV4 = 7, IPV6 = 8, MAC = 9, PROTOCOL = 12, PORT = 13, MARK = 19, BITS = 6 };
    const uint32_t ip = w->is_v4 ? IPV4 : IPV6, len = w->address_len;
    const uint32_t flow = ((ip << BITS | ip) << BITS | PORT) << BITS | PORT;
    const struct set sets[] = {
        {"addresses", ip, len, 0},
        {"peers", MAC, MAC_LEN, 0},
        {"hold", PROTOCOL, 1, 0},
        {"flows", flow << BITS | MARK, 2 * len + 12, FLOW_IDLE_MS},
        {"served", flow, 2 * len + 8, FLOW_IDLE_MS},
        {RELAY_ECHO_SET, MAC << BITS | ip, 8 + len, RELAY_LEASE_MS},
    };

    for (uint32_t i = 0; i < ARRAY_SIZE(sets); i++)
        put_set(w->b, &sets[i], i);
    put_address(w, relay_test_source(w->t->family), TEST_LEASE_MS);
    for (size_t i = 0; i < w->t->address_count; i++)
        put_address(w, w->t->addresses[i], RELAY_LEASE_MS);
    for (size_t i = 0; i < w->t->peers.count; i++)
        put_element(w->b, "peers", w->t->peers.hosts[i].mac, MAC_LEN, RELAY_LEASE_MS);
    put_element(w->b, "hold", &(uint8_t){IPPROTO_TCP}, 1, w->t->hold_ms);
}

/* --- the table --- */

static void put_counter(struct nft_batch *b, const char *name)
{
    struct nlmsghdr *nlh = nft_begin(b, NFT_MSG_NEWOBJ, NLM_F_CREATE);

    mnl_attr_put_strz(nlh, NFTA_OBJ_NAME, name);
    nft_put_number(nlh, NFTA_OBJ_TYPE, NFT_OBJECT_COUNTER);
    mnl_attr_nest_end(nlh, mnl_attr_nest_start(nlh, NFTA_OBJ_DATA));
}

/* Each chain leads only to those before it. */
static const struct {
    const char *name;
    void (*put)(struct writer *w);
} chains[] = {
    {"copy_back", put_copy_back}, {"bounce", put_bounce},     {"deliver", put_deliver},
    {"learn", put_learn},         {"nobody", put_nobody},     {"ask_next", put_ask_next},
    {"ask_first", put_ask_first}, {"forget", put_forget},     {"stray", put_stray},
    {"test", put_test},           {"classify", put_classify},
};

static void fill(struct nft_batch *b, const void *arg)
{
    const struct relay_table *t = arg;
    struct writer w = {
        .b = b, .t = t, .is_v4 = t->family == IP_V4, .address_len = ip_bits(t->family) / 8u};

    nft_begin(b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
    nft_begin(b, NFT_MSG_DELRULE, 0); /* all rules of the table */
    for (int c = 0; c < RELAY_COUNTERS; c++)
        put_counter(b, relay_counter_name((enum relay_counter)c));
    put_counter(b, RELAY_ARRIVALS);
    put_sets(&w);
    for (size_t i = 0; i < ARRAY_SIZE(chains); i++) {
        w.chain = chains[i].name;
        mnl_attr_put_strz(nft_begin(b, NFT_MSG_NEWCHAIN, NLM_F_CREATE), NFTA_CHAIN_NAME, w.chain);
        chains[i].put(&w);
    }
    w.chain = "arriving";
    nft_put_chain(b, w.chain, "filter", NF_INET_PRE_ROUTING, NF_IP_PRI_MANGLE - 5);
    put_arriving(&w);
}

static void delete_table(struct nft_batch *b, const void *arg)
{
    (void)arg;
    nft_begin(b, NFT_MSG_DELTABLE, 0);
}

int relay_table_write(struct mnl_socket *nl, const struct relay_table *t)
{
    const size_t room = FIXED_ROOM + t->peers.count * PEER_ROOM + t->address_count * ADDRESS_ROOM;
    const uint8_t protocol = relay_table_protocol(t->family);
    int r = nft_change_table(nl, t->name, protocol, room, fill, t);

    /* Outdated rules must not stay. This also removes a table that has another layout. */
    if (r < 0)
        (void)nft_change_table(nl, t->name, protocol, 0, delete_table, NULL);
    return r;
}
