/* SPDX-License-Identifier: Apache-2.0 */
/* Output of a memberlist node: the queue of messages to gossip, actions for the caller, keys, and
 * datagrams. */
#include "base/mem.h"
#include "base/random.h"
#include "base/search.h"
#include "base/text.h"
#include "gossip/gossip_fsm.h"
#include "gossip/gossip_int.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* --- the queue of messages to gossip --- */

struct item {
    struct gossip_link by_subject; /* `next` is reused for the `spent` list */
    uint64_t ticket;
    bool late; /* low priority: sent after all other items */
    uint32_t transmissions, len;
    uint8_t bytes[]; /* the message, then the subject with its final NUL */
};

struct gossip_queue {
    struct gossip_index by_subject;
    struct item **order; /* in the order of sending; owned */
    size_t count, cap;
    struct gossip_link *spent; /* sent for the last time; freed at the next call */
    uint64_t tickets;
};

static struct item *item_of(struct gossip_link *link)
{
    return container_of(link, struct item, by_subject);
}

static const char *subject_of(const struct item *i)
{
    return (const char *)i->bytes + i->len;
}

static void queue_free_spent(struct gossip_queue *q)
{
    while (q->spent != NULL) {
        struct item *i = item_of(q->spent);

        q->spent = i->by_subject.next;
        free(i);
    }
}

struct gossip_queue *gossip_queue_new(void)
{
    return xcalloc(1, sizeof(struct gossip_queue));
}

struct gossip_queue *gossip_queue_free(struct gossip_queue *q)
{
    if (q == NULL)
        return NULL;
    queue_free_spent(q);
    for (size_t i = 0; i < q->count; i++)
        free(q->order[i]);
    gossip_index_done(&q->by_subject, NULL);
    free(q->order);
    free(q);
    return NULL;
}

/* The order of sending: least often sent, then largest, then newest. */
static bool goes_before(const struct item *a, const struct item *b)
{
    if (a->late != b->late)
        return b->late;
    if (a->transmissions != b->transmissions)
        return a->transmissions < b->transmissions;
    if (a->len != b->len)
        return a->len > b->len;
    return a->ticket > b->ticket;
}

static int item_key_cmp(const void *key, const void *item)
{
    return goes_before(*(struct item *const *)item, key) ? 1 : -1;
}

/* The position of an item, which need not be in the queue. */
static size_t queue_place(const struct gossip_queue *q, const struct item *i)
{
    return lower_bound(i, q->order, q->count, sizeof(struct item *), item_key_cmp);
}

static void queue_insert(struct gossip_queue *q, struct item *i)
{
    size_t at = queue_place(q, i);

    q->order = array_grow(q->order, &q->cap, q->count + 1, sizeof(struct item *));
    memmove(&q->order[at + 1], &q->order[at], (q->count - at) * sizeof(struct item *));
    q->order[at] = i;
    q->count++;
}

static void queue_remove(struct gossip_queue *q, size_t at, size_t count)
{
    q->count -= count;
    memmove(&q->order[at], &q->order[at + count], (q->count - at) * sizeof(struct item *));
}

static struct item *queue_find(const struct gossip_queue *q, const char *subject, uint32_t hash)
{
    struct gossip_link *link = NULL;

    while ((link = gossip_index_next(&q->by_subject, link, hash)) != NULL) {
        if (str_eq(subject_of(item_of(link)), subject))
            return item_of(link);
    }
    return NULL;
}

static uint64_t put(struct gossip_queue *q, const char *subject, struct gossip_part message,
                    bool late)
{
    size_t subject_size = strlen(subject) + 1;
    uint32_t hash = gossip_hash_text(subject);
    struct item *old = queue_find(q, subject, hash), *i;

    queue_free_spent(q);
    if (old != NULL) {
        gossip_index_del(&q->by_subject, &old->by_subject);
        queue_remove(q, queue_place(q, old), 1);
        free(old);
    }
    i = xcalloc(1, sizeof(*i) + message.len + subject_size);
    i->len = (uint32_t)message.len;
    memcpy(i->bytes, message.bytes, message.len);
    memcpy(i->bytes + message.len, subject, subject_size);
    i->ticket = ++q->tickets;
    i->late = late;
    gossip_index_add(&q->by_subject, &i->by_subject, hash);
    queue_insert(q, i);
    return i->ticket;
}

uint64_t gossip_queue_put(struct gossip_queue *q, const char *subject, struct gossip_part message)
{
    return put(q, subject, message, false);
}

void gossip_queue_put_late(struct gossip_queue *q, const char *subject, struct gossip_part message)
{
    (void)put(q, subject, message, true);
}

bool gossip_queue_has(const struct gossip_queue *q, uint64_t ticket)
{
    for (size_t i = 0; i < q->count; i++) {
        if (q->order[i]->ticket == ticket)
            return true;
    }
    return false;
}

size_t gossip_queue_count(const struct gossip_queue *q)
{
    return q->count;
}

unsigned gossip_queue_limit(unsigned retransmit_mult, size_t n)
{
    return retransmit_mult * (unsigned)ceil(log10((double)(n + 1)));
}

/* The first message from `at` on that has at most `room` bytes; q->count: none. Those sent equally
 * often are sorted by length, so a binary search finds the first of them that fits. */
static size_t queue_next(const struct gossip_queue *q, size_t at, size_t room)
{
    while (at < q->count && q->order[at]->len > room) {
        struct item fits = {.late = q->order[at]->late,
                            .transmissions = q->order[at]->transmissions,
                            .len = (uint32_t)room,
                            .ticket = UINT64_MAX};

        at = queue_place(q, &fits);
    }
    return at;
}

/* Counts a transmission, and requeues the item unless it has reached the limit. */
static void queue_put_back(struct gossip_queue *q, struct item *i, unsigned limit)
{
    i->transmissions++;
    if (i->transmissions < limit) {
        queue_insert(q, i);
        return;
    }
    gossip_index_del(&q->by_subject, &i->by_subject);
    i->by_subject.next = q->spent;
    q->spent = &i->by_subject;
}

/* One pass is enough: a message that does not fit will not fit later, when there is less room. */
size_t gossip_queue_pick(struct gossip_queue *q, struct gossip_part *ret,
                         const struct gossip_pick *pick)
{
    struct item *picked[GOSSIP_PARTS_MAX];
    size_t count = 0, left = pick->budget, at = 0;

    queue_free_spent(q);
    while (count < pick->max && left >= pick->overhead) {
        size_t run = 0;

        at = queue_next(q, at, left - pick->overhead);
        while (at + run < q->count && count < pick->max &&
               q->order[at + run]->len + pick->overhead <= left) {
            struct item *i = q->order[at + run++];

            left -= i->len + pick->overhead;
            ret[count] = (struct gossip_part){i->bytes, i->len};
            picked[count++] = i;
        }
        if (run == 0)
            break;
        queue_remove(q, at, run);
    }
    for (size_t i = 0; i < count; i++)
        queue_put_back(q, picked[i], pick->limit);
    return count;
}

enum { COMPOUND_HEAD = 2, ACTIONS_KEPT = 64 };

size_t gossip_random_below(struct gossip *g, size_t n)
{
    return (size_t)random_below(&g->random_state, n);
}

/* --- actions --- */

void gossip_action_done(struct action *a)
{
    free(a->bytes);
    free(a->name);
    free(a->text);
    *a = (struct action){0};
}

/* Adds an action. The functions below set its data. */
static struct action *act(struct gossip *g, enum gossip_action_kind kind)
{
    struct action *a;

    g->actions = array_grow(g->actions, &g->action_cap, g->action_count + 1, sizeof(struct action));
    a = &g->actions[g->action_count++];
    *a = (struct action){.a = {.kind = kind, .name = "", .text = ""}};
    return a;
}

struct gossip_action *gossip_add_action(struct gossip *g, enum gossip_action_kind kind)
{
    return &act(g, kind)->a;
}

void gossip_set_action_bytes(struct gossip *g, struct gossip_blob bytes_take)
{
    struct action *a = &g->actions[g->action_count - 1];

    a->bytes = bytes_take.bytes;
    a->a.bytes = (struct gossip_part){bytes_take.bytes, bytes_take.len};
}

struct gossip_action *gossip_tell(struct gossip *g, enum gossip_action_kind kind, const char *name,
                                  struct gossip_addr addr)
{
    struct action *a = act(g, kind);

    a->name = xstrdup(name);
    a->a.name = a->name;
    a->a.addr = addr;
    return &a->a;
}

void gossip_tell_text(struct gossip *g, enum gossip_action_kind kind, struct gossip_addr addr,
                      const char *text)
{
    struct action *a = act(g, kind);

    a->text = xstrdup(text);
    a->a.text = a->text;
    a->a.addr = addr;
}

bool gossip_next_action(struct gossip *g, struct gossip_action *ret)
{
    gossip_action_done(&g->current);
    if (g->action_next == g->action_count) {
        g->action_next = g->action_count = 0;
        if (g->action_cap > ACTIONS_KEPT) { /* after the join of a large cluster */
            free(g->actions);
            g->actions = NULL;
            g->action_cap = 0;
        }
        return false;
    }
    g->current = g->actions[g->action_next++];
    *ret = g->current.a;
    return true;
}

/* --- keys: each peer gets messages in the key that it uses --- */

static struct peer_key *peer_key_find(const struct gossip *g, struct ip ip)
{
    struct gossip_link *link = NULL;

    while ((link = gossip_index_next(&g->peer_keys, link, gossip_hash_ip(ip))) != NULL) {
        struct peer_key *p = container_of(link, struct peer_key, by_ip);

        if (ip_eq(p->ip, ip))
            return p;
    }
    return NULL;
}

size_t gossip_key_of(const struct gossip *g, struct ip ip)
{
    const struct peer_key *p = peer_key_find(g, ip);

    return p != NULL ? p->key : 0;
}

static struct peer_key *peer_key_new(struct gossip *g, struct ip ip)
{
    struct peer_key *p;

    if (g->peer_keys.count == GOSSIP_KEY_MEMORY)
        return NULL;
    p = xcalloc(1, sizeof(*p));
    p->ip = ip;
    gossip_index_add(&g->peer_keys, &p->by_ip, gossip_hash_ip(ip));
    return p;
}

/* `key` has opened a message of the peer; -1: it was not encrypted. */
void gossip_remember_key(struct gossip *g, struct ip ip, int key)
{
    struct peer_key *p = peer_key_find(g, ip);

    if (key < 0)
        return;
    if (p == NULL)
        p = peer_key_new(g, ip);
    if (p == NULL)
        return;
    g->other_key_peers -= p->key != 0 ? 1 : 0;
    g->other_key_peers += key != 0 ? 1 : 0;
    p->key = (uint8_t)key;
}

static void peer_key_free(struct gossip_link *link)
{
    free(container_of(link, struct peer_key, by_ip));
}

void gossip_keys_done(struct gossip *g)
{
    gossip_index_done(&g->peer_keys, peer_key_free);
}

static bool encrypts(const struct gossip *g)
{
    return g->options.keys->count > 0 && g->options.profile.verify_outgoing;
}

struct gossip_wrap gossip_wrap(struct gossip *g, size_t key)
{
    struct gossip_wrap w = {.compress = g->options.profile.compress};

    if (!encrypts(g))
        return w;
    w.key = &g->options.keys->keys[key];
    g->options.random(g->options.arg, w.nonce, sizeof(w.nonce));
    return w;
}

struct gossip_unwrap gossip_unwrap(const struct gossip *g)
{
    return (struct gossip_unwrap){.ring = g->options.keys,
                                  .verify = g->options.profile.verify_incoming};
}

/* --- sending datagrams --- */

static void send_with_key(struct gossip *g, struct gossip_addr to, struct gossip_part message,
                          const struct gossip_wrap *wrap)
{
    struct gossip_blob bytes;

    if (gossip_packet_write(&bytes, wrap, message) < 0)
        return; /* like a lost datagram */
    gossip_add_action(g, GOSSIP_DO_SEND)->addr = to;
    gossip_set_action_bytes(g, bytes);
}

/* If there are peers with another key, a peer whose key is unknown gets the message in every key.
 * Otherwise only in ours: the others would only fill its log. */
void gossip_send(struct gossip *g, struct gossip_addr to, struct gossip_part message, bool crc)
{
    struct gossip_wrap wrap = gossip_wrap(g, gossip_key_of(g, to.ip));

    wrap.crc = crc;
    send_with_key(g, to, message, &wrap);
    if (!encrypts(g) || g->other_key_peers == 0 || peer_key_find(g, to.ip) != NULL)
        return;
    for (size_t key = 1; key < g->options.keys->count; key++) {
        wrap = gossip_wrap(g, key);
        wrap.crc = crc;
        send_with_key(g, to, message, &wrap);
    }
}

/* Takes messages from the queue that fit into a datagram with `used` bytes. */
size_t gossip_pick(struct gossip *g, struct gossip_part *ret, size_t used, size_t max)
{
    size_t taken = used + COMPOUND_HEAD + (encrypts(g) ? GOSSIP_SEAL_OVERHEAD : 0);
    size_t room = g->options.profile.udp_buffer_size;
    struct gossip_pick pick = {
        .budget = room > taken ? room - taken : 0,
        .overhead = GOSSIP_PART_OVERHEAD,
        .limit = gossip_queue_limit(g->options.profile.retransmit_mult, g->count),
        .max = max,
    };

    return gossip_queue_pick(g->queue, ret, &pick);
}

void gossip_send_parts(struct gossip *g, struct gossip_addr to, const struct gossip_part *parts,
                       size_t count, bool crc)
{
    struct wr w = wr_to(g->scratch, g->scratch_len);

    if (count == 1) {
        gossip_send(g, to, parts[0], crc);
        return;
    }
    gossip_write_compound(&w, parts, count);
    assert(!w.bad);
    gossip_send(g, to, (struct gossip_part){g->scratch, w.len}, crc);
}

void gossip_send_with_gossip(struct gossip *g, struct gossip_addr to, struct gossip_part message)
{
    struct gossip_part parts[GOSSIP_PARTS_MAX] = {message};
    size_t extra = gossip_pick(g, parts + 1, message.len, GOSSIP_PARTS_MAX - 1);

    gossip_send_parts(g, to, parts, 1 + extra, false);
}

void gossip_send_to_all(struct gossip *g, struct gossip_part message)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct member *m = g->members[i];

        if (m != g->me && gossip_is_live(m->state))
            gossip_send(g, m->addr, message, m->vsn.pmax >= PROTOCOL_CRC);
    }
}

struct gossip_ping gossip_own_ping(const struct gossip *g, uint32_t seq, const char *node)
{
    struct gossip_ping p = {.seq = seq, .source = g->me->addr};

    assert(strlen(node) <= GOSSIP_NAME_MAX);
    memcpy(p.node.s, node, strlen(node) + 1);
    memcpy(p.source_node.s, g->me->name, strlen(g->me->name) + 1);
    return p;
}

void gossip_send_bare_ping(struct gossip *g, struct gossip_addr to, uint32_t seq, const char *node)
{
    struct gossip_ping p = gossip_own_ping(g, seq, node);
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    gossip_write_ping(&w, &p);
    assert(!w.bad);
    gossip_send(g, to, (struct gossip_part){bytes, w.len}, false);
}

void gossip_count_unopened(struct gossip *g, enum gossip_opened o)
{
    switch (o) {
    case GOSSIP_OPENED:
        return;
    case GOSSIP_BAD_LABEL:
        g->dropped[GOSSIP_DROP_LABEL]++;
        return;
    case GOSSIP_BAD_KEY:
    case GOSSIP_NOT_ENCRYPTED:
    case GOSSIP_ENCRYPTED_NO_KEYS:
        g->dropped[GOSSIP_DROP_KEY]++;
        return;
    case GOSSIP_BAD_CRC:
        g->dropped[GOSSIP_DROP_CRC]++;
        return;
    case GOSSIP_BAD_FRAME:
        g->dropped[GOSSIP_DROP_MALFORMED]++;
        return;
    }
}
