/* SPDX-License-Identifier: Apache-2.0 */
#include "gossip/gossip_index.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/random.h"

#include <stdlib.h>

enum { SIZE_MIN = 8 };

void gossip_index_done(struct gossip_index *x, void (*free_one)(struct gossip_link *link))
{
    for (size_t i = 0; i < x->size && free_one != NULL; i++) {
        while (x->buckets[i] != NULL) {
            struct gossip_link *link = x->buckets[i];

            x->buckets[i] = link->next;
            free_one(link);
        }
    }
    free(x->buckets);
    *x = (struct gossip_index){0};
}

static void push(struct gossip_index *x, struct gossip_link *link)
{
    struct gossip_link **bucket = &x->buckets[link->hash & (x->size - 1)];

    link->next = *bucket;
    *bucket = link;
}

static void grow(struct gossip_index *x)
{
    struct gossip_index old = *x;

    x->size = old.size > 0 ? 2 * old.size : SIZE_MIN;
    x->buckets = xcalloc(x->size, sizeof(struct gossip_link *));
    for (size_t i = 0; i < old.size; i++) {
        while (old.buckets[i] != NULL) {
            struct gossip_link *link = old.buckets[i];

            old.buckets[i] = link->next;
            push(x, link);
        }
    }
    free(old.buckets);
}

void gossip_index_add(struct gossip_index *x, struct gossip_link *link, uint32_t hash)
{
    if (x->count == x->size)
        grow(x);
    link->hash = hash;
    push(x, link);
    x->count++;
}

void gossip_index_del(struct gossip_index *x, struct gossip_link *link)
{
    struct gossip_link **at = &x->buckets[link->hash & (x->size - 1)];

    while (*at != link)
        at = &(*at)->next;
    *at = link->next;
    x->count--;
}

struct gossip_link *gossip_index_next(const struct gossip_index *x, const struct gossip_link *after,
                                      uint32_t hash)
{
    struct gossip_link *link;

    if (x->size == 0)
        return NULL;
    link = after != NULL ? after->next : x->buckets[hash & (x->size - 1)];
    while (link != NULL && link->hash != hash)
        link = link->next;
    return link;
}

/* The table uses only the low bits of these two hashes. */
uint32_t gossip_hash_text(const char *text)
{
    uint64_t hash = hash_text(HASH_START, text);

    return (uint32_t)(hash ^ hash >> 32);
}

uint32_t gossip_hash_ip(struct ip ip)
{
    uint64_t hash = ip.hi;

    hash = random_next(&hash) ^ ip.lo;
    return (uint32_t)random_next(&hash);
}
