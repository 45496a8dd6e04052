/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules keep the bucket, and then the peer's mark, in the packet's priority, because nft cannot
 * load a rule that has a hash in a key. Every path resets the priority, because it selects a queue.
 *
 * The map has an element for each single bucket, or one for a whole block of buckets with the same
 * target. The numbers of the blocks follow those of the single buckets.
 */
#include "tables/relay_balancing.h"

#include "base/ip_wire.h"
#include "base/mem.h"
#include "tables/relay_rule.h"
#include "tables/relay_steering.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <linux/netfilter.h>
#include <stdlib.h>
#include <string.h>

#define BALANCED_SET "balanced"

enum { KEY_MAX = 16 + 2 * 4 };
enum { SEED = 0x534c42 }; /* all nodes and releases must hash alike */

bool relay_has_balancing(const struct relay_table *t)
{
    for (size_t i = 0; relay_has_steering(t) && i < t->port_count; i++) {
        if (t->ports[i].buckets != NULL)
            return true;
    }
    return false;
}

/* --- sets --- */

static struct wr write_key(uint8_t key[KEY_MAX], const struct relay_port *p)
{
    struct wr w = wr_to(key, KEY_MAX);

    wr_ip(&w, p->ip);
    wr_u32(&w, (uint32_t)p->port << 16);
    return w;
}

static void put_target(struct nft_batch *b, const struct relay_table *t, const struct relay_port *p,
                       uint32_t number, uint8_t peer)
{
    uint8_t key[KEY_MAX];
    struct wr w = write_key(key, p);
    uint32_t mark;

    if (peer == RELAY_NO_PEER)
        return;
    mark = relay_mark_of(&t->peers.hosts[peer]);
    wr_bytes(&w, &number, sizeof(number));
    nft_add_elements(b, RELAY_BUCKET_MAP,
                     &(struct nft_element){key, &mark, w.len, sizeof(mark), RELAY_LEASE_MS, 0}, 1);
}

static void put_buckets(struct nft_batch *b, const struct relay_table *t,
                        const struct relay_port *p)
{
    for (uint32_t first = 0; first < RELAY_BUCKETS; first += RELAY_BLOCK) {
        const bool is_whole =
            memcmp(&p->buckets[first], &p->buckets[first + 1], RELAY_BLOCK - 1) == 0;

        if (is_whole)
            put_target(b, t, p, RELAY_BUCKETS + first / RELAY_BLOCK, p->buckets[first]);
        for (uint32_t i = first; !is_whole && i < first + RELAY_BLOCK; i++)
            put_target(b, t, p, i, p->buckets[i]);
    }
}

void relay_balancing_put_sets(struct nft_batch *b, const struct relay_table *t)
{
    static const struct nft_set sets[] = {
        {BALANCED_SET, "ap", NULL, NFT_SET_TIMEOUT, 0, 0},
        {RELAY_BUCKET_MAP, "apc", "c", NFT_SET_TIMEOUT, 0, 0},
    };

    for (size_t i = 0; i < ARRAY_SIZE(sets); i++) {
        nft_add_set(b, &sets[i], t->family);
        nft_delete_element(b, sets[i].name, NULL);
    }
    for (const struct relay_port *p = t->ports; p < t->ports + t->port_count; p++) {
        uint8_t key[KEY_MAX];
        const struct nft_element e = {
            .key = key, .key_len = write_key(key, p).len, .timeout_ms = RELAY_LEASE_MS};

        /* Skip a repeated port, for which the kernel would reject the whole table. Two Services can
         * claim a port for a moment. */
        if (p->buckets == NULL || (p > t->ports && relay_port_cmp(p - 1, p) == 0))
            continue;
        nft_add_elements(b, BALANCED_SET, &e, 1);
        put_buckets(b, t, p);
    }
}

void relay_balancing_keep(struct relay_table *t, struct rd key, struct rd value)
{
    struct relay_port old = {.ip = rd_ip(&key, t->family), .protocol = IPPROTO_TCP}, *p;
    uint32_t number = 0, mark = 0;

    old.port = (uint16_t)(rd_u32(&key) >> 16);
    rd_copy(&key, &number, sizeof(number));
    rd_copy(&value, &mark, sizeof(mark));
    p = bsearch(&old, t->ports, t->port_count, sizeof(old), relay_port_cmp);
    if (p == NULL || p->buckets == NULL || !p->target.keeps ||
        number >= RELAY_BUCKETS + RELAY_BLOCKS || !rd_done(&key) || !rd_done(&value))
        return;
    for (size_t i = 0; i < t->peers.responsive; i++) {
        if (relay_mark_of(&t->peers.hosts[i]) != mark)
            continue;
        if (number < RELAY_BUCKETS)
            p->buckets[number] = (uint8_t)i;
        else
            memset(&p->buckets[(size_t)(number - RELAY_BUCKETS) * RELAY_BLOCK], (int)i,
                   RELAY_BLOCK);
    }
}

/* --- rules --- */

static uint32_t load_port(struct nft_batch *b, const struct relay_table *t)
{
    return nft_load_destination_port(b, nft_load_destination(b, NFT_KEY, t->family));
}

void relay_if_balanced(struct nft_batch *b, const struct relay_table *t)
{
    nft_if_protocol(b, IPPROTO_TCP);
    load_port(b, t);
    nft_if_in(b, BALANCED_SET);
}

static void if_target_is(struct nft_batch *b, const struct relay_host *peer)
{
    nft_load_meta(b, NFT_KEY, NFT_META_PRIORITY);
    nft_if_equal(b, &(uint32_t){relay_mark_of(peer)}, sizeof(uint32_t));
}

static void load_zero(struct nft_batch *b)
{
    nft_load(b, NFT_KEY, &(uint32_t){0}, sizeof(uint32_t));
}

static void reset_priority(struct nft_batch *b)
{
    load_zero(b);
    nft_store_meta(b, NFT_META_PRIORITY);
}

static void return_if_found(struct nft_batch *b, const struct relay_table *t, uint32_t first,
                            uint32_t count)
{
    nft_if_protocol(b, IPPROTO_TCP);
    nft_hash(b, nft_load_source_port(b, nft_load_source(b, NFT_KEY, t->family)), first, count,
             SEED);
    nft_store_meta(b, NFT_META_PRIORITY);
    nft_load_meta(b, load_port(b, t), NFT_META_PRIORITY);
    nft_if_in_map(b, RELAY_BUCKET_MAP);
    nft_store_result(b, NFT_META_PRIORITY);
    nft_verdict(b, NFT_RETURN);
}

/* Sets the priority to the mark of the peer that has the packet's bucket, or to 0. */
static void put_find(struct nft_batch *b, const struct relay_table *t)
{
    return_if_found(b, t, RELAY_BUCKETS, RELAY_BLOCKS);
    return_if_found(b, t, 0, RELAY_BUCKETS);
    reset_priority(b);
    nft_end(b);
}

/* Adds a rule that looks up the bucket, and begins one that matches if a peer has that bucket. */
static void if_bucket_is_remote(struct nft_batch *b)
{
    nft_go(b, NFT_JUMP, "balance_find");
    nft_load_meta(b, NFT_KEY, NFT_META_PRIORITY);
    nft_if(b, NFT_CMP_NEQ, &(uint32_t){0}, sizeof(uint32_t));
}

static void put_send(struct nft_batch *b, const struct relay_table *t)
{
    for (size_t i = 0; i < t->peers.awaited; i++) {
        if_target_is(b, &t->peers.hosts[i]);
        reset_priority(b);
        relay_set_mark(b, relay_mark_of(&t->peers.hosts[i]));
        relay_send(b, t, &t->peers.hosts[i], true);
    }
    nft_verdict(b, NF_DROP);
}

/* Sends a SYN to the peer that has its bucket, unless it comes from that peer. A node drops a
 * packet that comes back with its own source IP, so its probes must stay here. */
static void put_send_syn(struct nft_batch *b, const struct relay_table *t)
{
    for (size_t i = 0; i < t->peers.awaited; i++) {
        const struct relay_host *peer = &t->peers.hosts[i];

        if_target_is(b, peer);
        relay_if_from(b, peer);
        nft_verdict(b, NFT_RETURN);

        if_target_is(b, peer);
        nft_load_source(b, NFT_KEY, t->family);
        nft_if_ip(b, peer->ip);
        nft_verdict(b, NFT_RETURN);
    }
    relay_set_message_type(b, RELAY_TTL_DONE);
    nft_go(b, NFT_GOTO, "balance_send");
}

/* Deletes any learned flow with the SYN's ports, so that a client that reuses a port does not
 * follow its earlier connection. The keys need the packet's mark, so the original mark is saved in
 * the new conntrack entry meanwhile. */
static void forget_flow(struct nft_batch *b, const struct relay_table *t)
{
    nft_load_meta(b, NFT_KEY, NFT_META_MARK);
    nft_store_ct(b, NFT_CT_MARK);
    nft_end(b);

    for (size_t i = 0; i < t->peers.awaited; i++) {
        relay_load_flow_at(b, t, &t->peers.hosts[i]);
        nft_change_set(b, NFT_DYNSET_OP_DELETE, RELAY_FLOW_SET);
        nft_end(b);
    }

    relay_set_mark(b, 0);
    nft_load_ct(b, NFT_KEY, NFT_CT_MARK);
    nft_store_meta(b, NFT_META_MARK);
    load_zero(b);
    nft_store_ct(b, NFT_CT_MARK);
    nft_end(b);
}

static void put_syn(struct nft_batch *b, const struct relay_table *t)
{
    forget_flow(b, t);

    if_bucket_is_remote(b);
    nft_go(b, NFT_JUMP, "balance_send_syn");

    reset_priority(b);
    nft_verdict(b, NF_ACCEPT);
}

static void put_balance(struct nft_batch *b, const struct relay_table *)
{
    if_bucket_is_remote(b);
    relay_set_message_type(b, RELAY_TTL_DIRECT);
    nft_go(b, NFT_GOTO, "balance_send");
}

/* Delivers a packet of our connection, and notes the IP for a sweep if the connection ends after
 * its bucket has moved. The closed entry would otherwise hide a newer connection with the same
 * ports when the bucket returns. */
static void put_known(struct nft_batch *b, const struct relay_table *t)
{
    relay_if_flags(b, TCP_FIN | TCP_RST, 0);
    relay_finish(b);

    if_bucket_is_remote(b);
    relay_note_moved(b, t);
    nft_end(b);

    reset_priority(b);
    relay_finish(b);
}

void relay_balancing_put_chains(struct nft_batch *b, const struct relay_table *t)
{
    static const struct relay_chain chains[] = {
        {"balance_find", put_find},         {"balance_send", put_send},
        {"balance_send_syn", put_send_syn}, {RELAY_BALANCE_SYN_CHAIN, put_syn},
        {RELAY_BALANCE_CHAIN, put_balance}, {RELAY_BALANCE_KNOWN_CHAIN, put_known},
    };

    relay_put_chains(b, t, chains, ARRAY_SIZE(chains));
}
