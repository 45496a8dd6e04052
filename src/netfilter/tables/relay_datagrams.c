/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Nobody searches for a UDP flow, because an unknown datagram is usually a new one. Instead, the
 * entry node tells its peers about each flow that lasts, with a copy of one datagram as FOUND.
 *
 * That copy has an inverted destination port. So it reaches no Pod on a node without these rules,
 * and it does not keep an outdated conntrack entry of the flow alive.
 */
#include "tables/relay_datagrams.h"

#include "tables/relay_rule.h"
#include "tables/relay_steering.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>

#define TOLD_SET "udp_told"     /* the flows of this node that its peers know */
#define LEARNED_SET "udp_flows" /* the flows of peers, each with the mark of its peer */
/* The same flows without a mark, so that a new flow needs one lookup instead of one for each
 * peer. */
#define ELSEWHERE_SET "udp_elsewhere"

enum {
    /* The low 16 bits are small, because the kernel sizes the empty set by them. */
    FLOWS_MAX = 132096,
    TELL_MS = 30000,
    LEARNED_MS = TELL_MS + 120000, /* conntrack keeps an idle flow for two minutes */
    COPIES_PER_SECOND = 20000,
    DNS_PORT = 53,
    FRAGMENT_AT = 6, /* in the IPv4 header */
};

static void load_flow_at(struct nft_batch *b, const struct relay_table *t,
                         const struct relay_host *peer)
{
    relay_set_mark(b, relay_mark_of(peer));
    nft_load_meta(b, relay_load_tuple(b, t->family, IPPROTO_UDP), NFT_META_MARK);
}

static void if_flow_in(struct nft_batch *b, const struct relay_table *t, const char *set)
{
    relay_load_tuple(b, t->family, IPPROTO_UDP);
    nft_if_in(b, set);
}

/* --- the entry node --- */

static void put_tell(struct nft_batch *b, const struct relay_table *t)
{
    uint32_t peers = 0;

    for (size_t i = 0; i < t->peers.responsive; i++)
        peers += t->peers.takes_udp[i];
    if (peers == 0)
        return;

    /* Tell only about flows that last. Conntrack marks a flow as assured if it has had a reply, and
     * still has packets after 2 s. */
    nft_if_ct_bits(b, NFT_CT_STATUS, IPS_ASSURED, 0);
    nft_verdict(b, NF_ACCEPT);

    if_flow_in(b, t, TOLD_SET);
    nft_verdict(b, NF_ACCEPT);

    /* Skip DNS. A resolver may reuse its port, and is better off with a new Pod than with a
     * pause. */
    nft_if_to_port(b, IPPROTO_UDP, DNS_PORT);
    nft_verdict(b, NF_ACCEPT);

    relay_if_above(b, COPIES_PER_SECOND / peers, COPIES_PER_SECOND / peers);
    nft_verdict(b, NF_ACCEPT);

    /* The rule stops here if the set is full. */
    relay_load_tuple(b, t->family, IPPROTO_UDP);
    nft_change_set(b, NFT_DYNSET_OP_ADD, TOLD_SET);
    nft_go(b, NFT_GOTO, "udp_copy");
}

static void put_copy(struct nft_batch *b, const struct relay_table *t)
{
    relay_invert_port(b);
    relay_set_message_type(b, RELAY_TTL_FOUND);
    nft_end(b);

    for (size_t i = 0; i < t->peers.responsive; i++) {
        if (!t->peers.takes_udp[i])
            continue;
        relay_copy_to(b, t, &t->peers.hosts[i]);
        nft_end(b);
    }
    relay_invert_port(b);
    relay_finish(b);
}

/* --- the other nodes --- */

static void put_learn(struct nft_batch *b, const struct relay_table *t)
{
    relay_invert_port(b);
    nft_end(b);

    for (size_t i = 0; i < t->peers.count; i++) {
        relay_if_from(b, &t->peers.hosts[i]);
        load_flow_at(b, t, &t->peers.hosts[i]);
        nft_change_set(b, NFT_DYNSET_OP_UPDATE, LEARNED_SET);
        relay_load_tuple(b, t->family, IPPROTO_UDP);
        nft_change_set(b, NFT_DYNSET_OP_UPDATE, ELSEWHERE_SET);
        nft_verdict(b, NF_DROP);
    }
    nft_verdict(b, NF_DROP);
}

/* Steers or accepts a datagram whose flow no peer keeps. */
static void put_new(struct nft_batch *b, const struct relay_table *t)
{
    if (relay_has_steering(t))
        relay_steer(b, t, RELAY_TTL_DONE);
    nft_verdict(b, NF_ACCEPT);
}

/* Sends a client's datagram to the peer that has its flow. That does not renew the learned flow, so
 * it is forgotten if its packets do not reach the entry node. */
static void put_stray(struct nft_batch *b, const struct relay_table *t)
{
    relay_load_tuple(b, t->family, IPPROTO_UDP);
    nft_if_not_in(b, ELSEWHERE_SET);
    nft_go(b, NFT_GOTO, "udp_new");

    /* Treat a large datagram that may be fragmented as a new flow. The kernel sets "don't fragment"
     * in every IPv4 copy, and new kernels let no rule clear it. An overlay would then drop the
     * datagram, so its flow is better off with a new Pod. */
    if (t->family == IP_V4 && t->least_mtu < t->mtu) {
        nft_load_payload(b, NFT_KEY, NFT_PAYLOAD_NETWORK_HEADER, FRAGMENT_AT, 2);
        nft_if_equal(b, &(uint16_t){0}, 2);
        relay_if_length(b, NFT_CMP_GT, t->least_mtu);
        relay_if_length(b, NFT_CMP_LTE, t->mtu);
        nft_go(b, NFT_GOTO, "udp_new");
    }

    for (size_t i = 0; i < t->peers.awaited; i++) {
        if (!t->peers.keeps_udp[i])
            continue;
        load_flow_at(b, t, &t->peers.hosts[i]);
        nft_if_in(b, LEARNED_SET);
        relay_send_direct(b, t, &t->peers.hosts[i], true);
    }
    relay_set_mark(b, 0);
    nft_go(b, NFT_GOTO, "udp_new");
}

/* Forgets the flow at the peer that has replied GONE, and looks the flow up again, because another
 * peer may have told of it since. Each GONE removes one element, so this cannot loop. */
static void put_forget(struct nft_batch *b, const struct relay_table *t)
{
    for (size_t i = 0; i < t->peers.count; i++) {
        relay_if_from(b, &t->peers.hosts[i]);
        load_flow_at(b, t, &t->peers.hosts[i]);
        nft_change_set(b, NFT_DYNSET_OP_DELETE, LEARNED_SET);
        nft_end(b);
    }
    relay_set_mark(b, 0);
    relay_set_ttl(b, RELAY_TTL_DONE);
    nft_go(b, NFT_GOTO, "udp_stray");
}

static void put_classify(struct nft_batch *b, const struct relay_table *t)
{
    relay_if_ttl(b, NFT_CMP_GT, RELAY_TTL_MAX);
    nft_go(b, NFT_GOTO, "udp_stray");

    /* Tell the peers about a flow that was steered here, because this node is its entry node. */
    if (relay_has_steering(t)) {
        nft_if_ct_any(b, NFT_CT_STATUS, IPS_CONFIRMED);
        relay_if_ttl(b, NFT_CMP_EQ, RELAY_TTL_DONE);
        relay_if_shared(b, t);
        nft_go(b, NFT_GOTO, RELAY_TELL_CHAIN);
    }

    relay_if_ttl(b, NFT_CMP_LTE, RELAY_TTL_DONE);
    nft_verdict(b, NF_ACCEPT);

    relay_load_mac(b, RELAY_SENDER);
    nft_if_not_in(b, "peers");
    relay_finish(b);

    relay_if_ttl(b, NFT_CMP_EQ, RELAY_TTL_FOUND);
    nft_go(b, NFT_GOTO, "udp_learn");

    nft_if_ct_any(b, NFT_CT_STATUS, IPS_CONFIRMED);
    relay_set_ttl(b, RELAY_TTL_DONE);
    nft_go(b, NFT_GOTO, RELAY_TELL_CHAIN);

    relay_if_ttl(b, NFT_CMP_EQ, RELAY_TTL_GONE);
    nft_go(b, NFT_GOTO, "udp_forget");

    relay_bounce(b, RELAY_TTL_DIRECT, RELAY_TTL_GONE);
    relay_finish(b);
}

void relay_datagrams_put(struct nft_batch *b, const struct relay_table *t)
{
    enum { DYNAMIC = NFT_SET_TIMEOUT | NFT_SET_EVAL };
    static const struct nft_set sets[] = {
        {TOLD_SET, "aapp", NULL, DYNAMIC, TELL_MS, FLOWS_MAX},
        {LEARNED_SET, "aappm", NULL, DYNAMIC, LEARNED_MS, FLOWS_MAX},
        {ELSEWHERE_SET, "aapp", NULL, DYNAMIC, LEARNED_MS, FLOWS_MAX},
    };
    static const struct relay_chain chains[] = {
        {"udp_copy", put_copy},          {RELAY_TELL_CHAIN, put_tell},
        {"udp_learn", put_learn},        {"udp_new", put_new},
        {"udp_stray", put_stray},        {"udp_forget", put_forget},
        {RELAY_UDP_CHAIN, put_classify},
    };

    for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
        nft_add_set(b, &sets[i], t->family);
    /* Tell about all flows again, because there may be a new peer. */
    nft_delete_element(b, TOLD_SET, NULL);
    relay_put_chains(b, t, chains, ARRAY_SIZE(chains));
}
