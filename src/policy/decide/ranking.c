/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/ranking.h"

#include "base/byte_order.h"
#include "base/map.h"
#include "decide/decide_int.h"

/*
 * The low-level functions start no provider, read no openssl.cnf, and use 1.1 MiB less memory than
 * EVP (docs/internals/dependencies.md). OpenSSL 3 deprecates them, but all of its releases have
 * them.
 */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

/* --- ranks --- */

/* Most names and addresses fit into one block of SHA-256, which is hashed without buffering. The
 * rank is then in ret->h, in host byte order. */
static bool hash_block(SHA256_CTX *ret, const char *node, const char *address)
{
    enum { ROOM = SHA256_CBLOCK - 9 }; /* padding: 0x80 and the message length in bits */
    uint8_t block[SHA256_CBLOCK] = {0};
    size_t node_len = strlen(node), address_len = strlen(address), len = node_len + 1 + address_len;
    uint32_t bits = big_endian32((uint32_t)(len * 8));

    if (len > ROOM)
        return false;
    memcpy(block, node, node_len);
    block[node_len] = '#';
    memcpy(&block[node_len + 1], address, address_len);
    block[len] = 0x80;
    memcpy(&block[SHA256_CBLOCK - sizeof(bits)], &bits, sizeof(bits));
    SHA256_Init(ret);
    SHA256_Transform(ret, block);
    return true;
}

void decide_rank_text(uint8_t ret[32], const char *node, const char *address)
{
    uint32_t words[SHA256_DIGEST_LENGTH / 4];
    SHA256_CTX ctx;

    if (hash_block(&ctx, node, address)) {
        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
            words[i] = big_endian32(ctx.h[i]);
        memcpy(ret, words, sizeof(words));
        return;
    }
    SHA256_Init(&ctx);
    SHA256_Update(&ctx, node, strlen(node));
    SHA256_Update(&ctx, "#", 1);
    SHA256_Update(&ctx, address, strlen(address));
    SHA256_Final(ret, &ctx);
}

void decide_rank(uint8_t ret[32], const char *node, struct ip first_address)
{
    decide_rank_text(ret, node, ip_format(first_address).s);
}

/* --- cache of the best nodes per address --- */

/* If this many nodes join at once, rehashing on demand is cheaper than updating the cache. */
enum { JOINS_MAX = 64 };

#define GONE UINT32_MAX

/* Cache entry of an address: the `count` nodes with the lowest ranks. */
struct ranked {
    struct ip_key key;
    struct ip address;
    uint32_t count;
    uint32_t nodes[RANKING_TOP];
    uint64_t ranks[RANKING_TOP]; /* the first 8 bytes, which suffice to tell nodes apart */
    bool is_used;
};

struct ranking {
    struct map addresses;
    struct ranked last; /* result buffer for small clusters, which use no cache */
    struct snapshot *cfg;
};

struct ranking *ranking_new(void)
{
    return xcalloc(1, sizeof(struct ranking));
}

static void forget_all(struct ranking *r)
{
    MAP_EACH (&r->addresses, e)
        free(e->value);
    map_done(&r->addresses);
}

struct ranking *ranking_free(struct ranking *r)
{
    if (r == NULL)
        return NULL;
    forget_all(r);
    snapshot_unref(r->cfg);
    free(r);
    return NULL;
}

/* --- one address --- */

static uint64_t rank_of(const struct ranking *r, uint32_t node, const char *address)
{
    const char *name = r->cfg->nodes.items[node];
    uint64_t first = 0;
    uint8_t rank[32];
    SHA256_CTX ctx;

    if (hash_block(&ctx, name, address))
        return (uint64_t)ctx.h[0] << 32 | ctx.h[1];
    decide_rank_text(rank, name, address);
    for (size_t i = 0; i < sizeof(first); i++)
        first = first << 8 | rank[i];
    return first;
}

/* Inserts the node in rank order. It is appended after the last entry only if `room` is set. */
static void insert(struct ranked *k, uint32_t node, uint64_t rank, bool room)
{
    size_t at = k->count;

    while (at > 0 && rank < k->ranks[at - 1])
        at--;
    if (at == k->count && (!room || k->count == RANKING_TOP))
        return;
    k->count += k->count < RANKING_TOP;
    for (size_t i = k->count - 1; i > at; i--) {
        k->nodes[i] = k->nodes[i - 1];
        k->ranks[i] = k->ranks[i - 1];
    }
    k->nodes[at] = node;
    k->ranks[at] = rank;
}

static void rank_all(const struct ranking *r, struct ranked *k)
{
    struct ip_text address = ip_format(k->address);

    for (uint32_t i = 0; i < r->cfg->nodes.count; i++)
        insert(k, i, rank_of(r, i, address.s), true);
}

static struct ranked *ranked_get(struct ranking *r, struct ip address)
{
    struct ip_key key = ip_key(address);
    struct ranked *k;

    if (r->cfg->nodes.count <= L2_NODES_LISTED) {
        r->last = (struct ranked){.address = address};
        return &r->last;
    }
    k = map_find(&r->addresses, &key, sizeof(key));
    if (k == NULL) {
        k = xcalloc(1, sizeof(*k));
        k->key = key;
        k->address = address;
        (void)map_put(&r->addresses, &k->key, sizeof(k->key), k); /* it is new */
    }
    return k;
}

const uint32_t *ranking_of(struct ranking *r, struct ip address, size_t *ret_count)
{
    struct ranked *k = ranked_get(r, address);

    if (k->count == 0)
        rank_all(r, k);
    k->is_used = true;
    *ret_count = k->count;
    return k->nodes;
}

/* --- changes of the node list --- */

struct change {
    uint32_t *now; /* new index by old index; GONE: the node has left */
    uint32_t joined[JOINS_MAX];
    size_t join_count; /* saturates at JOINS_MAX */
};

/* Both lists are sorted. */
static void compare(struct change *c, const struct string_list *before,
                    const struct string_list *now)
{
    size_t b = 0, n = 0;

    while (b < before->count || n < now->count) {
        int order = b == before->count ? 1
                    : n == now->count  ? -1
                                       : strcmp(before->items[b], now->items[n]);

        if (order > 0 && c->join_count < JOINS_MAX)
            c->joined[c->join_count++] = (uint32_t)n;
        if (order <= 0)
            c->now[b++] = order < 0 ? GONE : (uint32_t)n;
        if (order >= 0)
            n++;
    }
}

static void renumber(struct ranked *k, const struct change *c)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < k->count; i++) {
        uint32_t node = c->now[k->nodes[i]];

        if (node == GONE)
            continue;
        k->nodes[kept] = node;
        k->ranks[kept++] = k->ranks[i];
    }
    k->count = kept;
}

static void add_joined(const struct ranking *r, struct ranked *k, const struct change *c)
{
    struct ip_text address = ip_format(k->address);

    for (size_t i = 0; i < c->join_count && k->count > 0; i++)
        insert(k, c->joined[i], rank_of(r, c->joined[i], address.s), false);
}

void ranking_follow(struct ranking *r, struct snapshot *cfg)
{
    CLEANUP(snapshot_unrefp) struct snapshot *before = r->cfg;
    struct change c = {0};

    r->cfg = snapshot_ref(cfg);
    if (before == NULL || before == cfg)
        return;
    c.now = xcalloc(before->nodes.count + 1, sizeof(*c.now));
    compare(&c, &before->nodes, &cfg->nodes);
    if (c.join_count == JOINS_MAX)
        forget_all(r);
    MAP_EACH (&r->addresses, e) {
        struct ranked *k = e->value;

        if (!k->is_used) {
            (void)map_del(&r->addresses, e->key, e->key_len);
            free(k);
            continue;
        }
        k->is_used = false;
        renumber(k, &c);
        add_joined(r, k, &c);
    }
    free(c.now);
}
