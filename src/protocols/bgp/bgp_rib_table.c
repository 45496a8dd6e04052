/* SPDX-License-Identifier: Apache-2.0 */
/* The containers of the RIB: sets of slots, then the table of prefixes (bgp_rib_int.h). */
#include "base/mem.h"
#include "bgp/bgp_rib_int.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static uint64_t *resize_words(uint64_t *words, size_t old, size_t count)
{
    words = xreallocarray(words, count, sizeof(*words));
    if (count > old)
        memset(words + old, 0, (count - old) * sizeof(*words));
    return words;
}

static void bgp_slot_marks_resize(struct bgp_slot_marks *m, uint32_t slots)
{
    size_t words = ((size_t)slots + 63) / 64, summary = (words + 63) / 64;

    m->words = resize_words(m->words, m->word_count, words);
    m->summary = resize_words(m->summary, m->summary_count, summary);
    m->word_count = words;
    m->summary_count = summary;
}

void bgp_slot_marks_done(struct bgp_slot_marks *m)
{
    free(m->words);
    free(m->summary);
    *m = (struct bgp_slot_marks){0};
}

void bgp_slot_marks_set(struct bgp_slot_marks *m, uint32_t slot, bool marked)
{
    size_t at = slot / 64;
    uint64_t bit = UINT64_C(1) << slot % 64, summary_bit = UINT64_C(1) << at % 64;

    if (bgp_slot_marks_has(m, slot) == marked)
        return;
    m->words[at] ^= bit;
    if (marked)
        m->count++;
    else
        m->count--;
    if (m->words[at] != 0)
        m->summary[at / 64] |= summary_bit;
    else
        m->summary[at / 64] &= ~summary_bit;
}

/* The lowest bit of `word` from bit `from` on; 64: none. */
static unsigned lowest_bit(uint64_t word, unsigned from)
{
    word &= ~UINT64_C(0) << from;
    return word != 0 ? (unsigned)__builtin_ctzll(word) : 64;
}

/* The first word at or after `at` with a mark; word_count: none. */
static size_t next_word(const struct bgp_slot_marks *m, size_t at)
{
    unsigned from = at % 64;

    for (size_t i = at / 64; i < m->summary_count; i++, from = 0) {
        unsigned bit = lowest_bit(m->summary[i], from);

        if (bit < 64)
            return i * 64 + bit;
    }
    return m->word_count;
}

/* The first marked slot at or after `from`; BGP_NO_SLOT: none. */
static uint32_t next_slot(const struct bgp_slot_marks *m, uint32_t from)
{
    size_t at = from / 64;
    unsigned bit;

    if (at >= m->word_count)
        return BGP_NO_SLOT;
    bit = lowest_bit(m->words[at], from % 64);
    if (bit == 64) {
        at = next_word(m, at + 1);
        if (at == m->word_count)
            return BGP_NO_SLOT;
        bit = lowest_bit(m->words[at], 0);
    }
    return (uint32_t)(at * 64 + bit);
}

uint32_t *bgp_slot_marks_list(const struct bgp_slot_marks *m)
{
    uint32_t *slots = xcalloc(m->count + 1, sizeof(*slots)), slot = 0;

    for (size_t i = 0; i < m->count; i++) {
        slots[i] = next_slot(m, slot);
        slot = slots[i] + 1;
    }
    return slots;
}

void bgp_adj_resize(struct bgp_adj *a, uint32_t old_cap, uint32_t cap)
{
    a->told = xreallocarray(a->told, cap, sizeof(*a->told));
    if (cap > old_cap)
        memset(a->told + old_cap, 0, (cap - old_cap) * sizeof(*a->told));
    bgp_slot_marks_resize(&a->marks, cap);
}

/* The slot `to` must be unused. */
static void bgp_adj_move(struct bgp_adj *a, uint32_t from, uint32_t to)
{
    a->told[to] = a->told[from];
    a->told[from] = 0;
    bgp_slot_marks_set(&a->marks, to, bgp_slot_marks_has(&a->marks, from));
    bgp_slot_marks_set(&a->marks, from, false);
}

/* --- the table of prefixes --- */

enum {
    MAX_WORDS = 4,
    SLOTS_STEP = 64,  /* a table grows by a quarter and this */
    SPARSE_MIN = 256, /* smaller tables do not shrink */
    INDEX_MIN = 64,
};

void bgp_table_init(struct bgp_table *t, enum bgp_family family)
{
    *t = (struct bgp_table){
        .family = family,
        .words = family == BGP_IPV4 ? 1 : MAX_WORDS,
        .free = BGP_NO_SLOT,
    };
}

void bgp_table_done(struct bgp_table *t)
{
    free(t->slots);
    free(t->addresses);
    free(t->index);
    free(t->adjs);
    bgp_table_init(t, t->family);
}

/* --- prefixes as words --- */

static void address_words(uint32_t words[MAX_WORDS], const struct bgp_table *t, struct ip a)
{
    if (t->family == BGP_IPV4) {
        words[0] = ip_to_v4(a);
        return;
    }
    words[0] = (uint32_t)(a.hi >> 32);
    words[1] = (uint32_t)a.hi;
    words[2] = (uint32_t)(a.lo >> 32);
    words[3] = (uint32_t)a.lo;
}

struct prefix bgp_table_prefix(const struct bgp_table *t, uint32_t slot)
{
    const uint32_t *w = t->addresses + slot * t->words;
    struct prefix p = {.len = t->slots[slot].len};

    if (t->family == BGP_IPV4) {
        p.addr = ip_v4(w[0]);
        return p;
    }
    p.addr.family = IP_V6;
    p.addr.hi = (uint64_t)w[0] << 32 | w[1];
    p.addr.lo = (uint64_t)w[2] << 32 | w[3];
    return p;
}

static size_t words_hash(const struct bgp_table *t, const uint32_t *words, uint8_t len)
{
    uint64_t h = len;

    for (size_t i = 0; i < t->words; i++)
        h = bgp_hash_mix(h, words[i]);
    return (size_t)h;
}

static bool slot_is(const struct bgp_table *t, uint32_t slot, const uint32_t *words, uint8_t len)
{
    return t->slots[slot].len == len &&
           memcmp(t->addresses + slot * t->words, words, t->words * sizeof(*words)) == 0;
}

/* --- the index --- */

/* The first place to search for the prefix of a slot. */
static size_t index_home(const struct bgp_table *t, uint32_t slot)
{
    return words_hash(t, t->addresses + slot * t->words, t->slots[slot].len) & (t->index_size - 1);
}

static void index_put(struct bgp_table *t, uint32_t slot)
{
    size_t i = index_home(t, slot);

    while (t->index[i] != 0)
        i = (i + 1) & (t->index_size - 1);
    t->index[i] = slot + 1;
}

/* Moves later entries into the gap, where a search would end (Knuth, volume 3, 6.4, algorithm
 * R). */
static void index_del(struct bgp_table *t, uint32_t slot)
{
    size_t mask = t->index_size - 1, gap = index_home(t, slot);

    while (t->index[gap] != slot + 1)
        gap = (gap + 1) & mask;
    for (size_t i = (gap + 1) & mask; t->index[i] != 0; i = (i + 1) & mask) {
        size_t home = index_home(t, t->index[i] - 1);

        if (((i - home) & mask) < ((i - gap) & mask))
            continue; /* its search begins behind the gap */
        t->index[gap] = t->index[i];
        gap = i;
    }
    t->index[gap] = 0;
}

/* With one more entry it is at most three quarters full. */
static bool index_has_room(const struct bgp_table *t)
{
    return ((size_t)t->used + 1) * 4 <= t->index_size * 3;
}

static void index_rebuild(struct bgp_table *t)
{
    t->index_size = INDEX_MIN;
    while (!index_has_room(t))
        t->index_size *= 2;
    free(t->index);
    t->index = xcalloc(t->index_size, sizeof(*t->index));
    for (uint32_t slot = 0; slot < t->top; slot++) {
        if (t->slots[slot].used)
            index_put(t, slot);
    }
}

uint32_t bgp_table_find(const struct bgp_table *t, struct prefix p)
{
    uint32_t words[MAX_WORDS];
    size_t mask = t->index_size - 1;

    if (t->index_size == 0)
        return BGP_NO_SLOT;
    address_words(words, t, p.addr);
    for (size_t i = words_hash(t, words, p.len) & mask; t->index[i] != 0; i = (i + 1) & mask) {
        if (slot_is(t, t->index[i] - 1, words, p.len))
            return t->index[i] - 1;
    }
    return BGP_NO_SLOT;
}

/* --- slots --- */

static void set_cap(struct bgp_table *t, uint32_t cap)
{
    t->slots = xreallocarray(t->slots, cap, sizeof(*t->slots));
    t->addresses = xreallocarray(t->addresses, cap * t->words, sizeof(*t->addresses));
    for (size_t i = 0; i < t->adj_count; i++)
        bgp_adj_resize(t->adjs[i], t->cap, cap);
    t->cap = cap;
}

static uint32_t take_slot(struct bgp_table *t)
{
    uint32_t slot = t->free;

    if (slot != BGP_NO_SLOT) {
        t->free = t->slots[slot].offer;
        return slot;
    }
    if (t->top == t->cap) {
        assert(t->cap < BGP_NO_SLOT / 2);
        set_cap(t, t->cap + t->cap / 4 + SLOTS_STEP);
    }
    return t->top++;
}

uint32_t bgp_table_add(struct bgp_table *t, struct prefix p)
{
    uint32_t slot;

    if (!index_has_room(t))
        index_rebuild(t);
    slot = take_slot(t);
    t->slots[slot] = (struct bgp_slot){.len = p.len, .used = true};
    address_words(t->addresses + slot * t->words, t, p.addr);
    index_put(t, slot);
    t->used++;
    return slot;
}

void bgp_table_reap(struct bgp_table *t, uint32_t slot)
{
    struct bgp_slot *s = &t->slots[slot];

    if (!s->used || s->offer != 0 || s->holders > 0)
        return;
    index_del(t, slot);
    *s = (struct bgp_slot){.offer = t->free};
    t->free = slot;
    t->used--;
}

bool bgp_table_is_sparse(const struct bgp_table *t)
{
    return t->cap > SPARSE_MIN && t->used < t->cap / 4;
}

void bgp_table_compact(struct bgp_table *t)
{
    uint32_t to = 0;

    for (uint32_t from = 0; from < t->top; from++) {
        if (!t->slots[from].used)
            continue;
        if (from != to) {
            t->slots[to] = t->slots[from];
            memcpy(t->addresses + to * t->words, t->addresses + from * t->words,
                   t->words * sizeof(*t->addresses));
            for (size_t i = 0; i < t->adj_count; i++)
                bgp_adj_move(t->adjs[i], from, to);
        }
        to++;
    }
    t->top = to;
    t->free = BGP_NO_SLOT;
    set_cap(t, to + to / 4 + SLOTS_STEP);
    index_rebuild(t);
}
