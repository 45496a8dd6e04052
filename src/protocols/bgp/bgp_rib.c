/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The RIB, bottom-up: attribute sets and offers, the Adj-RIB-Out of a peer, batches that are sent
 * to it, and the routes. bgp_rib_int.h explains the data.
 */
#include "bgp/bgp_rib.h"

#include "base/mem.h"
#include "bgp/bgp_rib_int.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* --- interned objects: equal contents are one object --- */

enum { FIRST_BUCKETS = 16 };

/* Does not free the objects. */
static void intern_done(struct bgp_intern *in)
{
    free(in->by_id);
    free(in->free_ids);
    free(in->buckets);
    *in = (struct bgp_intern){0};
}

/* The first object with that hash, or the next one after `after`. */
static struct bgp_interned *intern_find(const struct bgp_intern *in, uint32_t hash,
                                        const struct bgp_interned *after)
{
    uint32_t id;

    if (in->bucket_count == 0)
        return NULL;
    id = after != NULL ? after->next : in->buckets[hash & (in->bucket_count - 1)];
    while (id != 0 && in->by_id[id]->hash != hash)
        id = in->by_id[id]->next;
    return in->by_id[id];
}

static void link_object(struct bgp_intern *in, struct bgp_interned *o)
{
    uint32_t *bucket = &in->buckets[o->hash & (in->bucket_count - 1)];

    o->next = *bucket;
    *bucket = o->id;
}

static void unlink_object(struct bgp_intern *in, struct bgp_interned *o)
{
    uint32_t *at = &in->buckets[o->hash & (in->bucket_count - 1)];

    while (*at != o->id)
        at = &in->by_id[*at]->next;
    *at = o->next;
}

static void grow_buckets(struct bgp_intern *in)
{
    free(in->buckets);
    in->bucket_count = in->bucket_count > 0 ? in->bucket_count * 2 : FIRST_BUCKETS;
    in->buckets = xcalloc(in->bucket_count, sizeof(*in->buckets));
    for (size_t id = 1; id < in->ids; id++) {
        if (in->by_id[id] != NULL)
            link_object(in, in->by_id[id]);
    }
}

static uint32_t take_id(struct bgp_intern *in)
{
    if (in->free_count > 0)
        return in->free_ids[--in->free_count];
    if (in->ids == 0)
        in->ids = 1;
    in->by_id = array_grow(in->by_id, &in->by_id_cap, in->ids + 1, sizeof(struct bgp_interned *));
    in->by_id[0] = NULL;
    assert(in->ids <= BGP_TOLD_ID);
    return (uint32_t)in->ids++;
}

/* The caller has the first reference. */
static void intern_add(struct bgp_intern *in, struct bgp_interned *o, uint32_t hash)
{
    if (in->count >= in->bucket_count)
        grow_buckets(in);
    *o = (struct bgp_interned){.id = take_id(in), .refs = 1, .hash = hash};
    in->by_id[o->id] = o;
    link_object(in, o);
    in->count++;
}

/* Does not free the object. */
static void intern_del(struct bgp_intern *in, struct bgp_interned *o)
{
    unlink_object(in, o);
    in->by_id[o->id] = NULL;
    in->count--;
    if (in->count == 0) {
        intern_done(in);
        return;
    }
    in->free_ids =
        array_grow(in->free_ids, &in->free_cap, in->free_count + 1, sizeof(*in->free_ids));
    in->free_ids[in->free_count++] = o->id;
}

static void intern_rehash(struct bgp_intern *in, struct bgp_interned *o, uint32_t hash)
{
    unlink_object(in, o);
    o->hash = hash;
    link_object(in, o);
}

/* --- attribute sets --- */

static struct bgp_attr_set *set_of(struct bgp_interned *o)
{
    return container_of(o, struct bgp_attr_set, head);
}

static struct bgp_attr_set *bgp_attr_set(const struct bgp_rib *r, uint32_t id)
{
    return set_of(r->attr_sets.by_id[id]);
}

/* Equal for all attributes without a preference. */
static uint32_t local_pref_of(const struct bgp_attrs *a)
{
    return a->has_local_pref ? a->local_pref : 0;
}

static uint32_t attrs_hash(const struct bgp_attrs *a)
{
    uint64_t h = bgp_hash_mix(a->has_local_pref, local_pref_of(a));

    h = bgp_hash_mix(h, a->med);
    h = bgp_hash_mix(h, (uint64_t)a->weight << 8 | a->prepend);
    for (size_t i = 0; i < a->community_count; i++) {
        const struct bgp_community *c = &a->communities[i];

        h = bgp_hash_mix(h, (uint64_t)c->a << 32 | c->b);
        h = bgp_hash_mix(h, (uint64_t)c->c << 2 | c->kind);
    }
    return (uint32_t)h;
}

static bool attrs_eq(const struct bgp_attrs *a, const struct bgp_attrs *b)
{
    if (a->has_local_pref != b->has_local_pref || local_pref_of(a) != local_pref_of(b) ||
        a->med != b->med || a->prepend != b->prepend || a->weight != b->weight ||
        a->community_count != b->community_count)
        return false;
    for (size_t i = 0; i < a->community_count; i++) {
        if (bgp_community_cmp(a->communities[i], b->communities[i]) != 0)
            return false;
    }
    return true;
}

static struct bgp_attr_set *attr_set_new(const struct bgp_attrs *attrs)
{
    size_t count = attrs->community_count;
    struct bgp_attr_set *s = xcalloc(1, sizeof(*s) + count * sizeof(s->communities[0]));

    s->attrs = *attrs;
    s->attrs.local_pref = local_pref_of(attrs);
    s->attrs.communities = s->communities;
    for (size_t i = 0; i < count; i++)
        s->communities[i] = attrs->communities[i];
    return s;
}

/* The id of the set with these attributes; the caller gets a reference. */
static uint32_t attr_set_get(struct bgp_rib *r, const struct bgp_attrs *attrs)
{
    uint32_t hash = attrs_hash(attrs);
    struct bgp_interned *o = intern_find(&r->attr_sets, hash, NULL);

    while (o != NULL && !attrs_eq(&set_of(o)->attrs, attrs))
        o = intern_find(&r->attr_sets, hash, o);
    if (o != NULL) {
        o->refs++;
        return o->id;
    }
    o = &attr_set_new(attrs)->head;
    intern_add(&r->attr_sets, o, hash);
    return o->id;
}

static void bgp_attr_set_ref(struct bgp_rib *r, uint32_t id)
{
    if (id != 0)
        r->attr_sets.by_id[id]->refs++;
}

static void bgp_attr_set_unref(struct bgp_rib *r, uint32_t id)
{
    struct bgp_interned *o;

    if (id == 0)
        return;
    o = r->attr_sets.by_id[id];
    if (--o->refs > 0)
        return;
    intern_del(&r->attr_sets, o);
    free(set_of(o));
}

/* --- offers --- */

static struct bgp_offer *offer_of(struct bgp_interned *o)
{
    return container_of(o, struct bgp_offer, head);
}

/* Returns NULL for id 0. */
static struct bgp_offer *bgp_offer_at(const struct bgp_rib *r, uint32_t id)
{
    return id != 0 ? offer_of(r->offers.by_id[id]) : NULL;
}

/* Ignores the span, which stays too long after bgp_offers_forget_peer. */
static uint32_t offer_hash(const struct bgp_offer *o)
{
    uint64_t h = 0;

    for (uint32_t peer = 0; peer < o->span; peer++) {
        if (o->attrs[peer] != 0)
            h = bgp_hash_mix(h, (uint64_t)peer << 32 | o->attrs[peer]);
    }
    return (uint32_t)h;
}

static bool offer_eq(const struct bgp_offer *a, const struct bgp_offer *b)
{
    uint32_t span = a->span > b->span ? a->span : b->span;

    for (uint32_t peer = 0; peer < span; peer++) {
        if (bgp_offer_attrs(a, peer) != bgp_offer_attrs(b, peer))
            return false;
    }
    return true;
}

static struct bgp_offer *offer_new(struct bgp_rib *r, const struct bgp_share *shares, size_t count)
{
    uint32_t span = count > 0 ? shares[count - 1].peer + 1 : 0;
    struct bgp_offer *o = xcalloc(1, sizeof(*o) + span * sizeof(o->attrs[0]));

    assert(span <= BGP_PEERS_MAX);
    o->span = span;
    for (size_t i = 0; i < count; i++) {
        assert(i == 0 || shares[i - 1].peer < shares[i].peer);
        o->attrs[shares[i].peer] = attr_set_get(r, &shares[i].attrs);
    }
    return o;
}

static void offer_free(struct bgp_rib *r, struct bgp_offer *o)
{
    for (uint32_t peer = 0; peer < o->span; peer++)
        bgp_attr_set_unref(r, o->attrs[peer]);
    free(o);
}

struct bgp_offer *bgp_offer_get(struct bgp_rib *r, const struct bgp_share *shares, size_t count)
{
    struct bgp_offer *made = offer_new(r, shares, count);
    uint32_t hash = offer_hash(made);
    struct bgp_interned *o = intern_find(&r->offers, hash, NULL);

    while (o != NULL && !offer_eq(offer_of(o), made))
        o = intern_find(&r->offers, hash, o);
    if (o == NULL) {
        intern_add(&r->offers, &made->head, hash);
        return made;
    }
    offer_free(r, made);
    o->refs++;
    return offer_of(o);
}

struct bgp_offer *bgp_offer_unref(struct bgp_rib *r, struct bgp_offer *o)
{
    if (o == NULL || --o->head.refs > 0)
        return NULL;
    intern_del(&r->offers, &o->head);
    offer_free(r, o);
    return NULL;
}

/* Offers that become equal are not merged: that costs memory only. */
static void bgp_offers_forget_peer(struct bgp_rib *r, uint32_t peer)
{
    for (size_t id = 1; id < r->offers.ids; id++) {
        struct bgp_interned *head = r->offers.by_id[id];
        struct bgp_offer *o;

        if (head == NULL || bgp_offer_attrs(offer_of(head), peer) == 0)
            continue;
        o = offer_of(head);
        bgp_attr_set_unref(r, o->attrs[peer]);
        o->attrs[peer] = 0;
        intern_rehash(&r->offers, head, offer_hash(o));
    }
}

/* frees all offers and attribute sets */
static void bgp_offers_done(struct bgp_rib *r)
{
    for (size_t id = 1; id < r->offers.ids; id++) {
        if (r->offers.by_id[id] != NULL)
            free(offer_of(r->offers.by_id[id]));
    }
    for (size_t id = 1; id < r->attr_sets.ids; id++) {
        if (r->attr_sets.by_id[id] != NULL)
            free(set_of(r->attr_sets.by_id[id]));
    }
    intern_done(&r->offers);
    intern_done(&r->attr_sets);
}

/* --- the Adj-RIB-Out of one peer and family --- */

/* The attribute set that the peer should have; 0: none. */
static uint32_t bgp_adj_wanted(const struct bgp_rib *r, const struct bgp_adj *a,
                               const struct bgp_table *t, uint32_t slot)
{
    return a->barred ? 0 : bgp_offer_attrs(bgp_offer_at(r, t->slots[slot].offer), a->peer);
}

/* Records what the peer has been sent, and removes the mark. */
static void bgp_adj_tell(struct bgp_rib *r, struct bgp_adj *a, struct bgp_table *t, uint32_t slot,
                         uint32_t told)
{
    uint32_t before = a->told[slot];

    a->told[slot] = told;
    bgp_slot_marks_set(&a->marks, slot, false);
    bgp_attr_set_ref(r, told & BGP_TOLD_ID);
    bgp_attr_set_unref(r, before & BGP_TOLD_ID);
    t->slots[slot].holders = (uint16_t)(t->slots[slot].holders + (told != 0) - (before != 0));
    a->sent = a->sent + bgp_told_is_held(told) - bgp_told_is_held(before);
}

static void bgp_adj_review(struct bgp_rib *r, struct bgp_adj *a, struct bgp_table *t, uint32_t slot)
{
    uint32_t wanted = bgp_adj_wanted(r, a, t, slot);

    if (wanted == 0 && (a->told[slot] & BGP_TOLD_UNFIT) != 0)
        bgp_adj_tell(r, a, t, slot, 0); /* the route was skipped: nothing to withdraw */
    bgp_slot_marks_set(&a->marks, slot, (a->told[slot] & ~BGP_TOLD_UNFIT) != wanted);
}

/* --- peers --- */

static struct bgp_rib_peer *peer_get(struct bgp_rib *r, uint32_t id)
{
    struct bgp_rib_peer *p = bgp_rib_peer_find(r, id);

    if (p != NULL)
        return p;
    p = xcalloc(1, sizeof(*p));
    for (size_t f = 0; f < BGP_FAMILIES; f++)
        p->adj[f].peer = id;
    r->peers[id] = p;
    return p;
}

static void adj_open(struct bgp_rib *r, struct bgp_adj *a, struct bgp_table *t)
{
    a->carried = true;
    bgp_adj_resize(a, 0, t->cap);
    t->adjs = array_grow(t->adjs, &t->adj_cap, t->adj_count + 1, sizeof(struct bgp_adj *));
    t->adjs[t->adj_count++] = a;
    for (uint32_t slot = 0; slot < t->top; slot++) {
        if (!t->slots[slot].used ||
            bgp_offer_attrs(bgp_offer_at(r, t->slots[slot].offer), a->peer) == 0)
            continue;
        a->wanted++;
        bgp_adj_review(r, a, t, slot);
    }
}

static void adj_close(struct bgp_rib *r, struct bgp_adj *a, struct bgp_table *t)
{
    size_t i = 0;

    for (uint32_t slot = 0; slot < t->top; slot++) {
        if (a->told[slot] == 0)
            continue;
        bgp_adj_tell(r, a, t, slot, 0);
        bgp_table_reap(t, slot);
    }
    while (t->adjs[i] != a)
        i++;
    t->adjs[i] = t->adjs[--t->adj_count];
    free(a->told);
    bgp_slot_marks_done(&a->marks);
    *a = (struct bgp_adj){.peer = a->peer, .barred = a->barred};
}

void bgp_rib_peer_up(struct bgp_rib *r, uint32_t peer, const bool family[BGP_FAMILIES])
{
    struct bgp_rib_peer *p = peer_get(r, peer);

    bgp_rib_peer_down(r, peer);
    p->up = true;
    for (size_t f = 0; f < BGP_FAMILIES; f++) {
        if (family[f])
            adj_open(r, &p->adj[f], &r->tables[f]);
    }
}

void bgp_rib_peer_down(struct bgp_rib *r, uint32_t peer)
{
    struct bgp_rib_peer *p = bgp_rib_peer_find(r, peer);

    if (p == NULL || !p->up)
        return;
    p->up = false;
    bgp_batch_free(r, &p->batch);
    for (size_t f = 0; f < BGP_FAMILIES; f++) {
        if (p->adj[f].carried)
            adj_close(r, &p->adj[f], &r->tables[f]);
    }
    bgp_rib_trim(r);
}

void bgp_rib_peer_forget(struct bgp_rib *r, uint32_t peer)
{
    bgp_rib_peer_down(r, peer);
    bgp_offers_forget_peer(r, peer);
    free(r->peers[peer]);
    r->peers[peer] = NULL;
}

static void adj_review_all(struct bgp_rib *r, struct bgp_adj *a, struct bgp_table *t)
{
    for (uint32_t slot = 0; slot < t->top; slot++) {
        if (t->slots[slot].used)
            bgp_adj_review(r, a, t, slot);
    }
}

static void adj_again(struct bgp_rib *r, struct bgp_adj *a, struct bgp_table *t)
{
    for (uint32_t slot = 0; slot < t->top; slot++) {
        if (!t->slots[slot].used)
            continue;
        if (bgp_told_is_held(a->told[slot]))
            a->told[slot] |= BGP_TOLD_AGAIN;
        else if (a->told[slot] != 0)
            bgp_adj_tell(r, a, t, slot, 0); /* the attributes may fit now */
        bgp_adj_review(r, a, t, slot);
    }
}

void bgp_rib_peer_again(struct bgp_rib *r, uint32_t peer, enum bgp_family family)
{
    struct bgp_rib_peer *p = bgp_rib_peer_find(r, peer);

    if (p != NULL && p->adj[family].carried)
        adj_again(r, &p->adj[family], &r->tables[family]);
}

void bgp_rib_peer_allow(struct bgp_rib *r, uint32_t peer, enum bgp_family family, bool allowed)
{
    struct bgp_adj *a = &peer_get(r, peer)->adj[family];

    if (a->barred == !allowed)
        return;
    a->barred = !allowed;
    if (!a->carried)
        return;
    if (allowed)
        adj_again(r, a, &r->tables[family]);
    else
        adj_review_all(r, a, &r->tables[family]);
}

bool bgp_rib_peer_pending(const struct bgp_rib *r, uint32_t peer)
{
    const struct bgp_rib_peer *p = bgp_rib_peer_find(r, peer);

    return p != NULL && p->adj[BGP_IPV4].marks.count + p->adj[BGP_IPV6].marks.count > 0;
}

/*
 * --- batches ---
 *
 * A batch has the slots that were marked when it was made, in runs of equal attributes:
 * announcements first, then withdrawals. Routes may change before it is sent, and slots may be
 * reused. So only slots that are still marked and still want the attributes of the run are sent;
 * the others wait for the next batch.
 */

enum { KEPT_MAX = 64 }; /* batches up to this many slots and runs keep their memory for reuse */

static void forget_memory(struct bgp_batch *b)
{
    free(b->slots);
    free(b->runs);
    *b = (struct bgp_batch){0};
}

/* Ends the batch. Unsent routes are still marked, so the next batch has them. */
static void bgp_batch_done(struct bgp_rib *r, struct bgp_batch *b)
{
    for (size_t i = 0; i < b->run_count; i++)
        bgp_attr_set_unref(r, b->runs[i].attrs);
    b->run_count = b->at = 0;
    if (b->slot_cap > KEPT_MAX || b->run_cap > KEPT_MAX)
        forget_memory(b);
}

void bgp_batch_free(struct bgp_rib *r, struct bgp_batch *b)
{
    bgp_batch_done(r, b);
    forget_memory(b);
}

static void push_run(struct bgp_rib *r, struct bgp_batch *b, struct bgp_run run)
{
    bgp_attr_set_ref(r, run.attrs);
    b->runs = array_grow(b->runs, &b->run_cap, b->run_count + 1, sizeof(*b->runs));
    b->runs[b->run_count++] = run;
}

/* --- making a batch: a counting sort by attribute set --- */

/* The run with these attributes, added if it is missing; `withdraw` if attrs is 0. */
static struct bgp_run *run_of(struct bgp_rib *r, struct bgp_batch *b, uint32_t attrs,
                              struct bgp_run *withdraw)
{
    struct bgp_attr_set *s;

    if (attrs == 0)
        return withdraw;
    s = bgp_attr_set(r, attrs);
    if (s->run == 0) {
        push_run(r, b, (struct bgp_run){.attrs = attrs, .family = withdraw->family});
        s->run = (uint32_t)b->run_count;
    }
    return &b->runs[s->run - 1];
}

/* On entry, `end` is the length of the run. */
static void place_run(struct bgp_run *run, uint32_t *at)
{
    uint32_t len = run->end;

    run->at = run->end = *at;
    *at += len;
}

/* Adds the marked slots of a family, beginning at *at. Returns the run of withdrawals. */
static struct bgp_run batch_family(struct bgp_rib *r, struct bgp_rib_peer *p,
                                   enum bgp_family family, uint32_t *at)
{
    const struct bgp_adj *a = &p->adj[family];
    const struct bgp_table *t = &r->tables[family];
    struct bgp_run withdraw = {.family = family, .withdraw = true};
    struct bgp_batch *b = &p->batch;
    CLEANUP(xfreep) uint32_t *marked = bgp_slot_marks_list(&a->marks);
    size_t first = b->run_count;

    for (size_t i = 0; i < a->marks.count; i++)
        run_of(r, b, bgp_adj_wanted(r, a, t, marked[i]), &withdraw)->end++;
    for (size_t i = first; i < b->run_count; i++)
        place_run(&b->runs[i], at);
    place_run(&withdraw, at);
    for (size_t i = 0; i < a->marks.count; i++)
        b->slots[run_of(r, b, bgp_adj_wanted(r, a, t, marked[i]), &withdraw)->end++] = marked[i];
    for (size_t i = first; i < b->run_count; i++)
        bgp_attr_set(r, b->runs[i].attrs)->run = 0;
    return withdraw;
}

static void batch_make(struct bgp_rib *r, struct bgp_rib_peer *p)
{
    struct bgp_batch *b = &p->batch;
    struct bgp_run withdraw[BGP_FAMILIES];
    size_t count = 0;
    uint32_t at = 0;

    for (size_t f = 0; f < BGP_FAMILIES; f++)
        count += p->adj[f].marks.count;
    if (count > b->slot_cap) {
        b->slots = xreallocarray(b->slots, count, sizeof(*b->slots));
        b->slot_cap = count;
    }
    for (size_t f = 0; f < BGP_FAMILIES; f++)
        withdraw[f] = batch_family(r, p, (enum bgp_family)f, &at);
    assert(at == count);
    for (size_t f = 0; f < BGP_FAMILIES; f++) {
        if (withdraw[f].at < withdraw[f].end)
            push_run(r, b, withdraw[f]);
    }
}

/* --- sending a batch --- */

struct outlet {
    struct bgp_rib *r;
    struct bgp_rib_peer *p;
    struct bgp_adj *a;   /* of the family of the run */
    struct bgp_table *t; /* likewise */
    const struct bgp_path *path;
    uint8_t *bytes;
    size_t max;
};

/* Finds the next slot that still wants the attributes of the run; false at its end. */
static bool run_next(const struct outlet *o, struct bgp_run *run, uint32_t *ret_slot)
{
    for (; run->at < run->end; run->at++) {
        uint32_t slot = o->p->batch.slots[run->at];

        if (bgp_slot_marks_has(&o->a->marks, slot) &&
            bgp_adj_wanted(o->r, o->a, o->t, slot) == run->attrs) {
            *ret_slot = slot;
            return true;
        }
    }
    return false;
}

/* The attributes do not fit into a message: withdraws the rest of the run, after all other runs. */
static size_t run_give_up(const struct outlet *o, struct bgp_run *run)
{
    struct bgp_run rest = *run;

    rest.withdraw = true;
    run->at = run->end;
    push_run(o->r, &o->p->batch, rest);
    return 0;
}

static size_t run_announce(const struct outlet *o, struct bgp_run *run)
{
    struct bgp_update u;
    uint32_t slot;
    size_t added = 0;

    if (!run_next(o, run, &slot))
        return 0;
    if (!bgp_update_begin(&u, o->bytes, o->max, run->family, &bgp_attr_set(o->r, run->attrs)->attrs,
                          o->path))
        return run_give_up(o, run);
    for (; run_next(o, run, &slot); run->at++, added++) {
        if (!bgp_update_add(&u, bgp_table_prefix(o->t, slot)))
            break;
        bgp_adj_tell(o->r, o->a, o->t, slot, run->attrs);
    }
    return added > 0 ? bgp_update_end(&u) : run_give_up(o, run);
}

/* Also for routes whose attributes do not fit into a message: the peer may have them with other
 * attributes (RFC 8654 section 5). */
static size_t run_withdraw(const struct outlet *o, struct bgp_run *run)
{
    bool mp = run->family == BGP_IPV6 || o->path->next_hop[run->family].len > 4;
    uint32_t told = run->attrs != 0 ? BGP_TOLD_UNFIT | run->attrs : 0;
    struct bgp_update u;
    uint32_t slot;
    size_t added = 0;

    bgp_update_begin_withdraw(&u, o->bytes, o->max, run->family, mp);
    for (; run_next(o, run, &slot); run->at++) {
        if (bgp_told_is_held(o->a->told[slot])) {
            if (!bgp_update_add(&u, bgp_table_prefix(o->t, slot)))
                break;
            added++;
        }
        o->p->too_long += told != 0;
        bgp_adj_tell(o->r, o->a, o->t, slot, told);
        bgp_table_reap(o->t, slot);
    }
    return added > 0 ? bgp_update_end(&u) : 0; /* without prefixes it would be End-of-RIB */
}

/* Returns the length of the message; 0: the batch is sent. */
static size_t batch_send(struct outlet *o)
{
    struct bgp_batch *b = &o->p->batch;
    size_t len = 0;

    while (len == 0 && b->at < b->run_count) {
        struct bgp_run run = b->runs[b->at]; /* a copy: run_give_up may move the array */

        o->a = &o->p->adj[run.family];
        o->t = &o->r->tables[run.family];
        len = run.withdraw ? run_withdraw(o, &run) : run_announce(o, &run);
        b->runs[b->at] = run;
        if (run.at == run.end)
            b->at++;
    }
    return len;
}

size_t bgp_rib_peer_next(struct bgp_rib *r, uint32_t peer, const struct bgp_path *path,
                         uint8_t *bytes, size_t max)
{
    struct bgp_rib_peer *p = bgp_rib_peer_find(r, peer);
    struct outlet o = {.r = r, .p = p, .path = path, .bytes = bytes, .max = max};
    size_t len = 0;

    assert(max >= BGP_MESSAGE_MAX); /* a withdrawal of one prefix always fits */
    while (len == 0 && bgp_rib_peer_pending(r, peer)) {
        if (p->batch.at == p->batch.run_count) {
            bgp_batch_done(r, &p->batch);
            batch_make(r, p);
        }
        len = batch_send(&o);
    }
    if (p != NULL && !bgp_rib_peer_pending(r, peer))
        bgp_batch_done(r, &p->batch);
    bgp_rib_trim(r);
    return len;
}

/* --- the RIB --- */

struct bgp_rib *bgp_rib_new(void)
{
    struct bgp_rib *r = xcalloc(1, sizeof(*r));

    for (size_t f = 0; f < BGP_FAMILIES; f++)
        bgp_table_init(&r->tables[f], (enum bgp_family)f);
    return r;
}

static void peer_free(struct bgp_rib *r, struct bgp_rib_peer *p)
{
    if (p == NULL)
        return;
    bgp_batch_free(r, &p->batch);
    for (size_t f = 0; f < BGP_FAMILIES; f++) {
        free(p->adj[f].told);
        bgp_slot_marks_done(&p->adj[f].marks);
    }
    free(p);
}

struct bgp_rib *bgp_rib_free(struct bgp_rib *r)
{
    if (r == NULL)
        return NULL;
    for (size_t i = 0; i < BGP_PEERS_MAX; i++)
        peer_free(r, r->peers[i]);
    for (size_t f = 0; f < BGP_FAMILIES; f++)
        bgp_table_done(&r->tables[f]);
    bgp_offers_done(r);
    free(r);
    return NULL;
}

static struct bgp_table *table_of(struct bgp_rib *r, struct prefix p)
{
    return &r->tables[bgp_family_of(p.addr.family)];
}

/* Sets the offer of a route; 0: none. The caller gets the reference to the old one. */
static void set_offer(struct bgp_rib *r, struct bgp_table *t, uint32_t slot, uint32_t offer)
{
    const struct bgp_offer *before = bgp_offer_at(r, t->slots[slot].offer);
    const struct bgp_offer *after = bgp_offer_at(r, offer);

    t->slots[slot].offer = offer;
    t->live = t->live + (after != NULL) - (before != NULL);
    for (size_t i = 0; i < t->adj_count; i++) {
        struct bgp_adj *a = t->adjs[i];
        uint32_t was = bgp_offer_attrs(before, a->peer), is = bgp_offer_attrs(after, a->peer);

        if (was == is)
            continue;
        a->wanted = a->wanted + (is != 0) - (was != 0);
        bgp_adj_review(r, a, t, slot);
    }
}

void bgp_rib_put(struct bgp_rib *r, struct prefix p, struct bgp_offer *offer)
{
    struct bgp_table *t = table_of(r, p);
    uint32_t slot = bgp_table_find(t, p);
    struct bgp_offer *before;

    if (slot == BGP_NO_SLOT)
        slot = bgp_table_add(t, p);
    before = bgp_offer_at(r, t->slots[slot].offer);
    if (before == offer)
        return;
    offer->head.refs++;
    set_offer(r, t, slot, offer->head.id);
    bgp_offer_unref(r, before);
}

void bgp_rib_del(struct bgp_rib *r, struct prefix p)
{
    struct bgp_table *t = table_of(r, p);
    uint32_t slot = bgp_table_find(t, p);
    struct bgp_offer *before;

    if (slot == BGP_NO_SLOT)
        return;
    before = bgp_offer_at(r, t->slots[slot].offer);
    set_offer(r, t, slot, 0);
    bgp_offer_unref(r, before);
    bgp_table_reap(t, slot);
    bgp_rib_trim(r);
}

static void table_trim(struct bgp_rib *r, struct bgp_table *t)
{
    if (!bgp_table_is_sparse(t))
        return;
    for (size_t i = 0; i < t->adj_count; i++)
        bgp_batch_done(r, &r->peers[t->adjs[i]->peer]->batch);
    bgp_table_compact(t);
}

void bgp_rib_trim(struct bgp_rib *r)
{
    for (size_t f = 0; f < BGP_FAMILIES; f++)
        table_trim(r, &r->tables[f]);
}

/* --- queries --- */

size_t bgp_rib_count(const struct bgp_rib *r)
{
    return r->tables[BGP_IPV4].live + r->tables[BGP_IPV6].live;
}

struct bgp_rib_peer_counts bgp_rib_peer_counts(const struct bgp_rib *r, uint32_t peer)
{
    const struct bgp_rib_peer *p = bgp_rib_peer_find(r, peer);
    struct bgp_rib_peer_counts c = {0};

    if (p == NULL)
        return c;
    for (size_t f = 0; f < BGP_FAMILIES; f++) {
        c.wanted += p->adj[f].wanted;
        c.sent += p->adj[f].sent;
    }
    c.too_long = p->too_long;
    return c;
}

/* The state of a route that has a share for the peer. */
static enum bgp_route_state route_state(const struct bgp_rib_peer *p, enum bgp_family family,
                                        uint32_t slot)
{
    const struct bgp_adj *a;

    if (p == NULL || !p->up)
        return BGP_ROUTE_NO_SESSION;
    a = &p->adj[family];
    if (!a->carried)
        return BGP_ROUTE_NO_FAMILY;
    if (a->barred)
        return BGP_ROUTE_NO_NEXT_HOP;
    if (bgp_slot_marks_has(&a->marks, slot))
        return BGP_ROUTE_PENDING;
    return bgp_told_is_held(a->told[slot]) ? BGP_ROUTE_SENT : BGP_ROUTE_TOO_LONG;
}

enum bgp_route_state bgp_rib_peer_route(const struct bgp_rib *r, uint32_t peer, struct prefix p,
                                        const struct bgp_attrs **ret_attrs)
{
    enum bgp_family family = bgp_family_of(p.addr.family);
    const struct bgp_table *t = &r->tables[family];
    uint32_t slot = bgp_table_find(t, p), attrs = 0;

    if (slot != BGP_NO_SLOT)
        attrs = bgp_offer_attrs(bgp_offer_at(r, t->slots[slot].offer), peer);
    if (ret_attrs != NULL)
        *ret_attrs = attrs != 0 ? &bgp_attr_set(r, attrs)->attrs : NULL;
    return attrs != 0 ? route_state(bgp_rib_peer_find(r, peer), family, slot) : BGP_ROUTE_ABSENT;
}

void bgp_rib_each(const struct bgp_rib *r, bgp_rib_fn fn, void *arg)
{
    for (size_t f = 0; f < BGP_FAMILIES; f++) {
        const struct bgp_table *t = &r->tables[f];

        for (uint32_t slot = 0; slot < t->top; slot++) {
            if (t->slots[slot].used && t->slots[slot].offer != 0)
                fn(arg, bgp_table_prefix(t, slot));
        }
    }
}
