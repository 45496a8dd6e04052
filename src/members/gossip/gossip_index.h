/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An intrusive hash table: each struct embeds a link. Unlike base/map.h it needs no other memory
 * per entry, which matters with thousands of nodes, and it allows duplicate keys.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"

struct gossip_link {
    struct gossip_link *next;
    uint32_t hash;
};

struct gossip_index {
    struct gossip_link **buckets;
    size_t size, count;
};

/* Frees the table, and calls `free_one` for each entry unless it is NULL. */
void gossip_index_done(struct gossip_index *x, void (*free_one)(struct gossip_link *link));

void gossip_index_add(struct gossip_index *x, struct gossip_link *link, uint32_t hash);
void gossip_index_del(struct gossip_index *x, struct gossip_link *link); /* it must be there */

/* The next entry with that hash (the first if `after` is NULL), or NULL. Keys are not compared. */
struct gossip_link *gossip_index_next(const struct gossip_index *x, const struct gossip_link *after,
                                      uint32_t hash);

uint32_t gossip_hash_text(const char *text);
uint32_t gossip_hash_ip(struct ip ip);
