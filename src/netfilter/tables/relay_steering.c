/* SPDX-License-Identifier: Apache-2.0 */
#include "tables/relay_steering.h"

#include "base/ip_wire.h"
#include "tables/relay_rule.h"

#include <netinet/in.h> /* before the kernel's headers */

#include <linux/netfilter.h>
#include <stdlib.h>

#define SHARED_SET "shared"   /* all ports that any node may steer */
#define STEERED_SET "steered" /* RELAY_TARGET_SET without the marks of the peers */

enum { KEY_MAX = 16 + 3 * 4 };

/* --- sets --- */

static void put_port(struct nft_batch *b, const struct relay_table *t, const struct relay_port *p)
{
    uint8_t key[KEY_MAX];
    struct wr w = wr_to(key, sizeof(key));
    struct nft_element e = {.key = key, .timeout_ms = RELAY_LEASE_MS};
    uint32_t mark;

    wr_ip(&w, p->ip);
    wr_u32(&w, (uint32_t)p->protocol << 24);
    wr_u32(&w, (uint32_t)p->port << 16);
    e.key_len = w.len;
    nft_add_elements(b, SHARED_SET, &e, 1);
    if (p->target.peer == RELAY_NO_PEER)
        return;
    nft_add_elements(b, STEERED_SET, &e, 1);
    mark = relay_mark_of(&t->peers.hosts[p->target.peer]);
    wr_bytes(&w, &mark, sizeof(mark));
    e.key_len = w.len;
    nft_add_elements(b, RELAY_TARGET_SET, &e, 1);
}

void relay_steering_put_sets(struct nft_batch *b, const struct relay_table *t)
{
    static const struct nft_set sets[] = {
        {SHARED_SET, "atp", NULL, NFT_SET_TIMEOUT, 0, 0},
        {STEERED_SET, "atp", NULL, NFT_SET_TIMEOUT, 0, 0},
        {RELAY_TARGET_SET, "atpm", NULL, NFT_SET_TIMEOUT, 0, 0},
    };

    for (size_t i = 0; i < ARRAY_SIZE(sets); i++) {
        nft_add_set(b, &sets[i], t->family);
        nft_delete_element(b, sets[i].name, NULL);
    }
    for (size_t i = 0; i < t->port_count; i++) {
        if (t->ports[i].buckets == NULL)
            put_port(b, t, &t->ports[i]);
    }
}

int relay_port_cmp(const void *a, const void *b)
{
    const struct relay_port *x = a, *y = b;
    const int c = ip_cmp(x->ip, y->ip);

    return c != 0 ? c : (x->protocol << 16 | x->port) - (y->protocol << 16 | y->port);
}

void relay_steering_keep(struct relay_table *t, struct rd key)
{
    struct relay_port old = {.ip = rd_ip(&key, t->family)}, *p;
    uint32_t mark = 0;

    old.protocol = (uint8_t)(rd_u32(&key) >> 24);
    old.port = (uint16_t)(rd_u32(&key) >> 16);
    rd_copy(&key, &mark, sizeof(mark));
    p = bsearch(&old, t->ports, t->port_count, sizeof(old), relay_port_cmp);
    for (size_t i = 0; p != NULL && p->target.keeps && rd_done(&key) && i < t->peers.awaited; i++) {
        if (relay_mark_of(&t->peers.hosts[i]) == mark)
            p->target.peer = (uint8_t)i;
    }
}

/* --- rules --- */

static uint32_t load_port(struct nft_batch *b, const struct relay_table *t)
{
    const uint32_t reg = nft_load_destination(b, NFT_KEY, t->family);

    return nft_load_destination_port(b, nft_load_meta(b, reg, NFT_META_L4PROTO));
}

void relay_steering_put_chain(struct nft_batch *b, const struct relay_table *t)
{
    nft_add_chain(b, "steer");
    for (size_t i = 0; i < t->peers.awaited; i++) {
        relay_set_mark(b, relay_mark_of(&t->peers.hosts[i]));
        nft_load_meta(b, load_port(b, t), NFT_META_MARK);
        nft_if_in(b, RELAY_TARGET_SET);
        relay_send(b, t, &t->peers.hosts[i], true);
    }
    nft_verdict(b, NF_DROP);
}

/* The copy has a TTL below RELAY_TTL_MAX, so no node steers it again. */
void relay_steer(struct nft_batch *b, const struct relay_table *t, enum relay_ttl meaning)
{
    load_port(b, t);
    nft_if_in(b, STEERED_SET);
    relay_set_message_type(b, meaning);
    nft_go(b, NFT_GOTO, "steer");
}

void relay_if_shared(struct nft_batch *b, const struct relay_table *t)
{
    load_port(b, t);
    nft_if_in(b, SHARED_SET);
}
