/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal declarations for bgp_rib.c and bgp_rib_table.c.
 *
 * Each family has a table, which gives every prefix a slot: a small index. struct bgp_adj is the
 * Adj-RIB-Out of one peer and family. For each slot it has the id of the attribute set that the
 * peer has been told, and a mark if the peer should have another. A change that is reverted before
 * it is sent removes the mark.
 *
 * A deleted route keeps its slot until all peers have been sent the withdrawal: `holders` counts
 * those that have not.
 */
#pragma once

#include "bgp/bgp_rib.h"

#include <assert.h>

/* --- interned objects: equal contents are one object --- */

/* The first member of an interned object. Ids begin at 1 and are reused. */
struct bgp_interned {
    uint32_t id, refs, hash;
    uint32_t next; /* id of the next object in the bucket; 0: none */
};

struct bgp_intern {
    struct bgp_interned **by_id; /* NULL: the id is free; by_id[0] is always NULL */
    size_t ids, by_id_cap;       /* ids below `ids` have been used */
    uint32_t *free_ids;
    size_t free_count, free_cap;
    uint32_t *buckets; /* ids */
    size_t bucket_count, count;
};

static inline uint64_t bgp_hash_mix(uint64_t hash, uint64_t value)
{
    hash = (hash ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

/* --- attribute sets and offers (bgp_rib.c) --- */

struct bgp_attr_set {
    struct bgp_interned head;
    uint32_t run; /* while batch_make runs: 1 + index of its run; else 0 */
    struct bgp_attrs attrs;
    struct bgp_community communities[]; /* of attrs */
};

struct bgp_offer {
    struct bgp_interned head;
    uint32_t span;    /* peers 0 .. span - 1 */
    uint32_t attrs[]; /* by peer: id of the attribute set, with a reference; 0: no route */
};

static inline uint32_t bgp_offer_attrs(const struct bgp_offer *o, uint32_t peer)
{
    return o != NULL && peer < o->span ? o->attrs[peer] : 0;
}

/* --- sets of slots (bgp_rib_table.c) --- */

struct bgp_slot_marks {
    uint64_t *words, *summary; /* a bit for each slot; a bit for each word that is not 0 */
    size_t word_count, summary_count;
    size_t count;
};

void bgp_slot_marks_done(struct bgp_slot_marks *m);
void bgp_slot_marks_set(struct bgp_slot_marks *m, uint32_t slot, bool marked);
uint32_t *bgp_slot_marks_list(const struct bgp_slot_marks *m); /* in order; the caller frees it */

static inline bool bgp_slot_marks_has(const struct bgp_slot_marks *m, uint32_t slot)
{
    return (m->words[slot / 64] >> slot % 64 & 1) != 0;
}

/* --- the Adj-RIB-Out of one peer and family (bgp_rib.c) --- */

/* `told` is the id of an attribute set with these flags; 0: the peer does not have the route. */
#define BGP_TOLD_AGAIN (UINT32_C(1) << 31) /* the peer has the route; send it again */
#define BGP_TOLD_UNFIT (UINT32_C(1) << 30) /* skipped: the attributes do not fit into a message */
#define BGP_TOLD_ID (BGP_TOLD_UNFIT - 1)

struct bgp_adj {
    uint32_t peer;
    bool carried;   /* the session has the family; else only `peer` and `barred` are valid */
    bool barred;    /* bgp_rib_peer_allow(false) */
    uint32_t *told; /* by slot */
    struct bgp_slot_marks marks;
    size_t wanted, sent; /* as in bgp_rib_peer_counts */
};

static inline bool bgp_told_is_held(uint32_t told)
{
    return told != 0 && (told & BGP_TOLD_UNFIT) == 0;
}

struct bgp_table;

void bgp_adj_resize(struct bgp_adj *a, uint32_t old_cap, uint32_t cap);

/* --- prefixes (bgp_rib_table.c) --- */

#define BGP_NO_SLOT UINT32_MAX

struct bgp_slot {
    uint32_t offer;   /* id; 0: deleted. In a free slot: the next free slot */
    uint16_t holders; /* number of struct bgp_adj whose `told` is not 0 */
    uint8_t len;      /* prefix length */
    bool used;
};

struct bgp_table {
    enum bgp_family family;
    size_t words; /* in an address: 1 or 4, the most significant first */
    struct bgp_slot *slots;
    uint32_t *addresses;
    uint32_t cap, top, used; /* slots from `top` on have not been used yet */
    uint32_t free;           /* the first free slot below `top`, or BGP_NO_SLOT */
    size_t live;             /* routes that are not deleted */
    uint32_t *index;         /* hash table with linear probing: slot + 1; 0: empty */
    size_t index_size;       /* a power of 2, or 0 */
    struct bgp_adj **adjs;   /* of the peers whose session carries the family */
    size_t adj_count, adj_cap;
};

void bgp_table_init(struct bgp_table *t, enum bgp_family family);
void bgp_table_done(struct bgp_table *t);
uint32_t bgp_table_find(const struct bgp_table *t, struct prefix p); /* BGP_NO_SLOT: unknown */
uint32_t bgp_table_add(struct bgp_table *t, struct prefix p);        /* must be unknown */
/* Frees the slot if its route is deleted and has no holders. */
void bgp_table_reap(struct bgp_table *t, uint32_t slot);
struct prefix bgp_table_prefix(const struct bgp_table *t, uint32_t slot);
bool bgp_table_is_sparse(const struct bgp_table *t);
void bgp_table_compact(struct bgp_table *t); /* renumbers the slots */

/* --- batches (bgp_rib.c) --- */

/* The slots of a batch that are sent with the same attributes. */
struct bgp_run {
    uint32_t attrs; /* with a reference; 0: withdrawn */
    uint32_t at, end;
    enum bgp_family family;
    bool withdraw; /* if `attrs` is not 0: because they do not fit into a message */
};

struct bgp_batch {
    uint32_t *slots;
    size_t slot_cap;
    struct bgp_run *runs;
    size_t run_count, run_cap;
    size_t at; /* the run that is being sent */
};

void bgp_batch_free(struct bgp_rib *r, struct bgp_batch *b); /* also frees the memory it keeps */

/* --- the RIB --- */

struct bgp_rib_peer {
    bool up;
    struct bgp_adj adj[BGP_FAMILIES];
    struct bgp_batch batch; /* of both families */
    uint64_t too_long;
};

struct bgp_rib {
    struct bgp_intern attr_sets, offers;
    struct bgp_table tables[BGP_FAMILIES];
    struct bgp_rib_peer *peers[BGP_PEERS_MAX]; /* by id, or NULL */
};

static inline struct bgp_rib_peer *bgp_rib_peer_find(const struct bgp_rib *r, uint32_t id)
{
    assert(id < BGP_PEERS_MAX);
    return r->peers[id];
}

/* Shrinks tables that are mostly empty, which renumbers their slots. */
void bgp_rib_trim(struct bgp_rib *r);
