/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of fast failure detection. Whether we hear a node is in heartbeat_contact.h;
 * when that changes, heartbeats are sent at once. The verdict about it, which all nodes agree on:
 *
 *   state    event                                      next     done
 *   in       missed by more than half of its judges     out      raise its counter, send at once
 *   out      heard without a gap for 3 s, or longer     in       raise its counter, send at once
 *            after repeated outages
 *   out      it answers questions, but its heartbeats   in       the same
 *            do not arrive
 *   out      all nodes are out                          in       the same for all; once a second
 *   out      heard, or our own, and all that we hear    in       raise its counter, send at once
 *            were alone like us
 *   out      heartbeat_forget_out                       in       raise its counter, send at once
 *   in       out, says a node that was cut off from     in       raise its counter beyond that
 *            both of us
 *   in       our own is out, says its only judge, and   in       raise its counter beyond that
 *            we know of no fault of ours
 *   out      in, says itself after it was alone         out      raise its counter beyond that
 *   any      heartbeat with a higher counter            as told  take over the counter
 */
#include "heartbeat/heartbeat_fsm.h"

#include "base/mem.h"
#include "base/text.h"
#include "heartbeat/heartbeat_pace.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

/* --- data --- */

enum vote : uint8_t { VOTE_NONE, VOTE_HEARS, VOTE_MISSES };
enum company { COMPANY_UNKNOWN, COMPANY_HAD, COMPANY_NONE };

struct node {
    struct heartbeat_contact c;
    char *name;       /* owned; NULL: the slot is free */
    bool present;     /* takes part; of other nodes only the verdict is kept */
    struct mono gone; /* when it stopped taking part */

    /* The verdict. */
    uint32_t epoch;   /* odd: out */
    uint8_t level;    /* recent outages */
    struct mono back; /* when it last came back; unset: it was never out */

    enum company company; /* whether it was alone, as its heartbeats say; unknown after a gap */
    enum vote votes[HEARTBEAT_NODES_MAX]; /* its votes, by index in heartbeat.nodes */
};

struct heartbeat {
    struct heartbeat_options options;
    struct node nodes[HEARTBEAT_NODES_MAX]; /* the first is our own */
    size_t used;                            /* entries of `nodes` that have been used */
    uint64_t seq;                           /* of the last heartbeat, to any node */
    struct heartbeat_pace pace;
    int64_t named_interval_ns;
    bool is_ignored;      /* heartbeat_set_ignored */
    struct mono restored; /* when all nodes were last brought back */
    bool no_carrier;      /* heartbeat_set_no_carrier */
    struct self_health self;
    uint64_t version;
    uint64_t dropped[HEARTBEAT_DROPS];
};

/* --- sending: when --- */

static void send_to_all(struct heartbeat *h)
{
    for (size_t i = 1; i < h->used; i++)
        h->nodes[i].c.due = h->nodes[i].present;
}

static void send_soon(struct heartbeat *h, struct mono now)
{
    if (pace_hurry(&h->pace, now))
        send_to_all(h);
}

/* --- verdicts --- */

#define APART_NS (1 * NS_PER_SEC)   /* shortest separation after which verdicts are outdated */
#define RESTORE_NS (1 * NS_PER_SEC) /* least time between bringing back all nodes */

static bool node_is_out(const struct node *n)
{
    return (n->epoch & 1) != 0;
}

static void verdict_changed(struct heartbeat *h, struct node *n, struct mono now)
{
    if (node_is_out(n))
        n->c.steady = now;
    else
        n->back = now;
    h->version++;
}

static void verdict_merge(struct heartbeat *h, struct node *n, const struct heartbeat_entry *e,
                          struct mono now)
{
    if (e->epoch < n->epoch)
        return;
    if (e->epoch == n->epoch) {
        n->level = e->level > n->level ? e->level : n->level;
        return;
    }
    n->epoch = e->epoch;
    n->level = e->level;
    verdict_changed(h, n, now);
}

static bool is_flapping(const struct node *n, struct mono now)
{
    return mono_is_set(n->back) && mono_sub(now, n->back) < HEARTBEAT_FLAP_NS;
}

/* Changes the verdict. At its maximum the counter stays, which does not happen in practice. */
static void verdict_turn(struct heartbeat *h, struct node *n, struct mono now)
{
    if (n->epoch == UINT32_MAX)
        return;
    if (!node_is_out(n))
        n->level = !is_flapping(n, now)             ? 0
                   : n->level < HEARTBEAT_LEVEL_MAX ? (uint8_t)(n->level + 1)
                                                    : n->level;
    n->epoch++;
    verdict_changed(h, n, now);
    send_soon(h, now);
}

struct count {
    size_t judges, missing;
};

/* Whether the speaker of the judge stopped before it could have noticed the subject's silence. */
static bool has_stalled_too_soon(const struct heartbeat *h, const struct node *judge,
                                 const struct node *subject)
{
    return contact_is_stalled(&judge->c) && !judge->c.missed &&
           mono_sub(judge->c.heard, subject->c.heard) <=
               contact_timeout_ns(&subject->c, h->options.count);
}

static enum vote vote_of(const struct heartbeat *h, const struct node *judge, size_t subject)
{
    const struct node *s = &h->nodes[subject];

    if (judge == s || !judge->present)
        return VOTE_NONE;
    if (judge == &h->nodes[0])
        return !s->c.met                             ? VOTE_NONE
               : contact_is_accused(&s->c, &h->self) ? VOTE_MISSES
                                                     : VOTE_HEARS;
    if (!judge->c.met || has_stalled_too_soon(h, judge, s))
        return VOTE_NONE;
    /* The vote of a judge that is itself silent does not count against other nodes. */
    return judge->votes[subject] == VOTE_MISSES && judge->c.missed ? VOTE_HEARS
                                                                   : judge->votes[subject];
}

static struct count count_votes(const struct heartbeat *h, size_t subject, bool of_all)
{
    struct count c = {0};

    for (size_t i = 0; i < h->used; i++) {
        enum vote v = vote_of(h, &h->nodes[i], subject);

        if (v == VOTE_NONE || (node_is_out(&h->nodes[i]) && !of_all))
            continue;
        c.judges++;
        c.missing += v == VOTE_MISSES ? 1 : 0;
    }
    return c;
}

/* Votes are counted for every node after every heartbeat, and this is the much cheaper test. */
static bool has_accuser(const struct heartbeat *h, size_t subject)
{
    for (size_t i = 1; i < h->used; i++) {
        if (h->nodes[i].votes[subject] == VOTE_MISSES)
            return true;
    }
    return h->nodes[subject].c.missed;
}

/* Whether most judges miss the node. Judges that are out themselves count only if there are no
 * others. */
static bool is_missed(const struct heartbeat *h, size_t subject)
{
    if (!has_accuser(h, subject))
        return false;

    struct count c = count_votes(h, subject, false);

    if (c.judges == 0)
        c = count_votes(h, subject, true);
    return 2 * c.missing > c.judges;
}

/* A single judge that misses this node may be the one that receives nothing. */
static bool doubts_only_judge(const struct heartbeat *h)
{
    return h->options.is_auto && h->self.state == SELF_CONNECTED &&
           count_votes(h, 0, false).judges == 1;
}

static void put_out(struct heartbeat *h, struct mono now)
{
    for (size_t i = 0; i < h->used; i++) {
        struct node *n = &h->nodes[i];

        if (node_is_out(n) && contact_is_stalled(&n->c))
            n->c.steady = now; /* it could not take its addresses back */
        if (!n->present || !is_missed(h, i) || (i == 0 && doubts_only_judge(h)))
            continue;
        n->c.steady = now;
        if (!node_is_out(n))
            verdict_turn(h, n, now);
    }
}

static bool hears(const struct heartbeat *h, const struct node *n)
{
    return n != &h->nodes[0] && n->present && n->c.met && !n->c.missed;
}

/* While gossip decides, the node has its addresses again, and must not lose them later. One
 * interval remains, since put_out starts the wait anew as long as most judges miss the node. */
static struct mono back_at(const struct heartbeat *h, const struct node *n)
{
    return mono_add(n->c.steady, h->is_ignored || heartbeat_is_blocked(h)
                                     ? h->options.interval_ns
                                     : heartbeat_hold_ns(n->level));
}

static void bring_back(struct heartbeat *h, struct mono now)
{
    for (size_t i = 1; i < h->used; i++) {
        struct node *n = &h->nodes[i];

        if (node_is_out(n) && hears(h, n) && !mono_before(now, back_at(h, n)))
            verdict_turn(h, n, now);
    }
}

static bool has_peers(const struct heartbeat *h)
{
    for (size_t i = 1; i < h->used; i++) {
        if (h->nodes[i].present)
            return true;
    }
    return false;
}

static bool all_are_out(const struct heartbeat *h)
{
    for (size_t i = 0; i < h->used; i++) {
        if (h->nodes[i].present && !node_is_out(&h->nodes[i]))
            return false;
    }
    return true;
}

/* All nodes are out. Limited in rate, since the votes may put all out again. */
static bool must_restore_all(const struct heartbeat *h, struct mono now)
{
    return all_are_out(h) &&
           (!mono_is_set(h->restored) || mono_sub(now, h->restored) >= RESTORE_NS);
}

/* A node that is out is old news, unless it fell silent together with the last one. */
static struct self_evidence evidence_of(const struct heartbeat *h)
{
    struct self_evidence e = {.no_carrier = h->no_carrier};
    struct mono lately = mono_add(heartbeat_heard(h), -2 * h->options.interval_ns);

    for (size_t i = 1; i < h->used; i++) {
        const struct node *n = &h->nodes[i];

        e.heard += n->c.met && !n->c.is_quiet;
        e.lost += n->c.is_quiet && (!node_is_out(n) || mono_before(lately, n->c.heard));
    }
    return e;
}

static void update_self(struct heartbeat *h, struct mono now)
{
    bool knows_cause;

    h->version += self_health_update(&h->self, now, evidence_of(h));
    for (size_t i = 1; i < h->used; i++) {
        struct node *n = &h->nodes[i];

        n->c.is_excused = n->c.is_excused || h->self.state == SELF_ISOLATED;
        if (!hears(h, n))
            n->company = COMPANY_UNKNOWN;
    }
    /* Each of two nodes is alone after any fault. The one that lost its carrier is held down. */
    knows_cause = h->used == 2 && h->self.state != SELF_CONNECTED;
    h->nodes[0].company = h->options.is_auto && self_was_alone(&h->self, now) && !knows_cause
                              ? COMPANY_NONE
                              : COMPANY_HAD;
}

/* The network has failed, and no node: we were alone, and so say all that we hear again. */
static bool all_were_alone(const struct heartbeat *h)
{
    bool any = false;

    if (h->nodes[0].company != COMPANY_NONE)
        return false;
    for (size_t i = 1; i < h->used; i++) {
        if (h->nodes[i].company == COMPANY_HAD)
            return false;
        any = any || h->nodes[i].company == COMPANY_NONE;
    }
    return any;
}

static void bring_back_reunited(struct heartbeat *h, struct mono now)
{
    for (size_t i = 0; i < h->used; i++) {
        struct node *n = &h->nodes[i];

        if (node_is_out(n) && (i == 0 || hears(h, n)))
            verdict_turn(h, n, now);
    }
}

static void verdicts_update(struct heartbeat *h, struct mono now)
{
    update_self(h, now);
    if (all_were_alone(h)) {
        bring_back_reunited(h, now);
        return;
    }
    put_out(h, now);
    bring_back(h, now);
    if (!must_restore_all(h, now))
        return;
    h->restored = now;
    /* Gossip may have dropped the peers before we could miss their heartbeats. */
    h->self.is_alone = h->self.is_alone || !has_peers(h);
    for (size_t i = 0; i < h->used; i++) {
        if (h->nodes[i].present)
            verdict_turn(h, &h->nodes[i], now);
    }
    put_out(h, now);
}

static struct mono verdicts_deadline(const struct heartbeat *h)
{
    struct mono deadline = {0};

    for (size_t i = 1; i < h->used; i++) {
        const struct node *n = &h->nodes[i];

        if (node_is_out(n) && hears(h, n) && n->epoch < UINT32_MAX)
            deadline = mono_earlier(deadline, back_at(h, n));
    }
    if (all_are_out(h) && h->nodes[0].epoch < UINT32_MAX)
        deadline = mono_earlier(deadline, mono_add(h->restored, RESTORE_NS));
    return deadline;
}

/* --- creation --- */

static void node_init(struct node *n, const char *name, uint64_t id)
{
    *n = (struct node){.c = {.id = id}, .name = xstrdup(name)};
}

struct heartbeat *heartbeat_new(const struct heartbeat_options *options, struct mono now)
{
    struct heartbeat *h = xcalloc(1, sizeof(*h));

    assert(options->boot != 0 && options->count > 0);
    assert(options->interval_ns >= HEARTBEAT_INTERVAL_MIN_US * NS_PER_US &&
           options->interval_ns <= HEARTBEAT_INTERVAL_MAX_US * NS_PER_US);
    h->options = *options;
    node_init(&h->nodes[0], options->name, heartbeat_id(options->name));
    h->options.name = h->nodes[0].name;
    h->nodes[0].present = true;
    h->used = 1;
    h->self = SELF_HEALTH_INIT;
    h->named_interval_ns = options->interval_ns;
    h->pace = (struct heartbeat_pace){.interval_ns = options->interval_ns, .next = now};
    return h;
}

struct heartbeat *heartbeat_free(struct heartbeat *h)
{
    if (h == NULL)
        return NULL;
    for (size_t i = 0; i < h->used; i++)
        free(h->nodes[i].name);
    OPENSSL_cleanse(&h->options.key, sizeof(h->options.key));
    free(h);
    return NULL;
}

/* --- peers --- */

static struct node *node_find(struct heartbeat *h, uint64_t id)
{
    for (size_t i = 0; i < h->used; i++) {
        if (h->nodes[i].c.id == id)
            return &h->nodes[i];
    }
    return NULL;
}

static size_t slot_of(const struct heartbeat *h, const struct node *n)
{
    return (size_t)(n - h->nodes);
}

/* Clears the votes of the node and about it: another node may get its entry. */
static void forget_votes(struct heartbeat *h, struct node *n)
{
    memset(n->votes, 0, sizeof(n->votes));
    for (size_t i = 0; i < h->used; i++)
        h->nodes[i].votes[slot_of(h, n)] = VOTE_NONE;
}

static void node_leave(struct heartbeat *h, struct node *n, struct mono now)
{
    n->present = false;
    contact_end(&n->c);
    n->gone = now;
    forget_votes(h, n);
    h->version++;
}

static bool is_listed(const struct node *n, const struct heartbeat_peer *peers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (str_eq(n->name, peers[i].name))
            return true;
    }
    return false;
}

/* A free entry, or that of the node that has been gone for longest. The caller has checked that all
 * nodes fit. */
static struct node *slot_take(struct heartbeat *h)
{
    struct node *oldest = NULL;

    if (h->used < HEARTBEAT_NODES_MAX)
        return &h->nodes[h->used++];
    for (size_t i = 1; i < h->used; i++) {
        struct node *n = &h->nodes[i];

        if (!n->present && (oldest == NULL || mono_before(n->gone, oldest->gone)))
            oldest = n;
    }
    assert(oldest != NULL);
    free(oldest->name);
    return oldest;
}

static void node_enter(struct heartbeat *h, struct mono now, const struct heartbeat_peer *peer)
{
    struct node *n = node_find(h, peer->id);

    if (n == NULL) {
        n = slot_take(h);
        node_init(n, peer->name, peer->id);
    }
    n->c.addr = peer->addr;
    if (n->present)
        return;
    n->present = true;
    contact_begin(&n->c, now, h->seq, &h->options);
    h->version++;
}

bool heartbeat_set_peers(struct heartbeat *h, struct mono now, const struct heartbeat_peer *peers,
                         size_t count)
{
    bool fits = count < HEARTBEAT_NODES_MAX;

    if (!fits)
        count = 0;
    if (!has_peers(h))
        h->pace.next = now; /* the timer was off, which is no stall */
    for (size_t i = 1; i < h->used; i++) {
        if (h->nodes[i].present && !is_listed(&h->nodes[i], peers, count))
            node_leave(h, &h->nodes[i], now);
    }
    for (size_t i = 0; i < count; i++)
        node_enter(h, now, &peers[i]);
    verdicts_update(h, now);
    return fits;
}

/* The counter is raised and not reset, since a peer may still send the old one. */
void heartbeat_forget_out(struct heartbeat *h, struct mono now, uint64_t id)
{
    struct node *n = node_find(h, id);

    if (n != NULL && node_is_out(n))
        verdict_turn(h, n, now);
}

/* --- received heartbeats --- */

static void drop(struct heartbeat *h, enum heartbeat_drop why)
{
    h->dropped[why]++;
}

static void note_stall(struct heartbeat *h, struct mono now)
{
    int64_t late_ns = pace_stall_ns(&h->pace, h->pace.next, now);

    for (size_t i = 1; i < h->used && late_ns > 0; i++)
        h->nodes[i].c.is_excused = true;
}

/* Whether the node was on our side while `regained` was not. */
static bool was_with_us(const struct heartbeat *h, const struct node *n,
                        const struct node *regained)
{
    return !node_is_out(n) &&
           (n == &h->nodes[0] ||
            (hears(h, n) && mono_sub(regained->c.steady, n->c.steady) >= APART_NS));
}

/* Whether at least two nodes, and half of all, have heard each other while `regained` was away. */
static bool was_in_majority(const struct heartbeat *h, const struct node *regained)
{
    size_t side = 0, present = 0;

    for (size_t i = 0; i < h->used; i++) {
        present += h->nodes[i].present ? 1 : 0;
        side += was_with_us(h, &h->nodes[i], regained) ? 1 : 0;
    }
    return side >= 2 && 2 * side >= present;
}

/* Whether only the word of `from` stands against ours. Its own link may be the one that failed. */
static bool is_only_judge(const struct heartbeat *h, const struct node *from)
{
    for (size_t i = 1; i < h->used; i++) {
        if (&h->nodes[i] != from && h->nodes[i].present && !node_is_out(&h->nodes[i]))
            return false;
    }
    return true;
}

/*
 * A node that was cut off has put out those that it missed, and brings these verdicts along. They
 * say nothing about nodes that have heard each other all the time, if these are at least half.
 * If it knew that it was out, it has brought itself back when it was alone; that does not count
 * either.
 */
static bool is_outdated(const struct heartbeat *h, const struct node *from, const struct node *n,
                        const struct heartbeat_entry *e, struct mono now)
{
    bool is_out = (e->epoch & 1) != 0;

    if (e->epoch <= n->epoch || e->epoch == UINT32_MAX)
        return false;
    if (is_out && n == &h->nodes[0] && !node_is_out(n) && h->options.is_auto &&
        h->self.state == SELF_CONNECTED && is_only_judge(h, from))
        return true;
    if (mono_sub(now, from->c.steady) >= heartbeat_hold_ns(0))
        return false;
    if (is_out ? !was_with_us(h, n, from) : n != from || !node_is_out(n) || !e->was_alone)
        return false;
    return was_in_majority(h, from);
}

static void take_entries(struct heartbeat *h, struct node *from, const struct heartbeat_packet *k,
                         struct mono now)
{
    memset(from->votes, 0, sizeof(from->votes));
    for (size_t i = 0; i < k->count; i++) {
        const struct heartbeat_entry *e = &k->entries[i];
        struct node *n = node_find(h, e->id);

        if (n == NULL || !n->present)
            continue;
        if (n == from)
            from->company = e->was_alone ? COMPANY_NONE : COMPANY_HAD;
        if (e->judges)
            from->votes[slot_of(h, n)] = e->missed ? VOTE_MISSES : VOTE_HEARS;
        if (is_outdated(h, from, n, e, now)) {
            n->epoch = e->epoch + 1;
            send_soon(h, now);
        } else {
            verdict_merge(h, n, e, now);
        }
    }
}

static void cancel_misses(const struct heartbeat *h, struct node *judge)
{
    for (size_t i = 0; i < h->used; i++) {
        if (judge->votes[i] == VOTE_MISSES)
            judge->votes[i] = VOTE_HEARS;
    }
}

static void take_heartbeat(struct heartbeat *h, struct node *n, const struct heartbeat_packet *k,
                           struct mono now)
{
    bool was_missed = n->c.missed;
    enum contact_news news = contact_hear(&n->c, now, &k->head, h->options.boot);

    if (news == CONTACT_OLD)
        drop(h, HEARTBEAT_DROP_OLD);
    if (news == CONTACT_OLD || news == CONTACT_EARLY)
        return;
    if (news == CONTACT_IS_MET)
        forget_votes(h, n);
    if (news != CONTACT_BEATS || n->company == COMPANY_UNKNOWN)
        h->version++;
    if (was_missed)
        send_soon(h, now);
    take_entries(h, n, k, now);
    if (was_missed) /* it has sent this before it could hear the others again */
        cancel_misses(h, n);
    verdicts_update(h, now);
}

void heartbeat_on_packet(struct heartbeat *h, struct mono now, const uint8_t *bytes, size_t len)
{
    struct heartbeat_packet k;
    enum heartbeat_reading r = heartbeat_read(&k, bytes, len, &h->options.key);
    struct node *n;

    note_stall(h, now);
    if (r != HEARTBEAT_READ) {
        drop(h, r == HEARTBEAT_BAD_TAG ? HEARTBEAT_DROP_TAG : HEARTBEAT_DROP_FORM);
        return;
    }
    if (k.head.to != h->nodes[0].c.id || k.head.from == h->nodes[0].c.id) {
        drop(h, HEARTBEAT_DROP_REFLECTED);
        return;
    }
    n = node_find(h, k.head.from);
    if (n == NULL || !n->present)
        drop(h, HEARTBEAT_DROP_STRANGER);
    else
        take_heartbeat(h, n, &k, now);
}

bool heartbeat_on_answer(struct heartbeat *h, struct mono now,
                         const struct heartbeat_question *answer)
{
    struct node *n = node_find(h, answer->head.from);
    enum contact_news news;

    note_stall(h, now);
    news = n != NULL ? contact_hear_answer(&n->c, now, answer) : CONTACT_OLD;
    if (news == CONTACT_OLD) {
        drop(h, HEARTBEAT_DROP_OLD);
        return false;
    }
    cancel_misses(h, n); /* its later votes have not arrived */
    if (node_is_out(n) && contact_only_answers(&n->c))
        verdict_turn(h, n, now); /* without heartbeats it may not know that it is out */
    if (news == CONTACT_BACK) {
        h->version++;
        send_soon(h, now);
    }
    verdicts_update(h, now);
    return true;
}

void heartbeat_on_kernel(struct heartbeat *h, struct mono now, uint64_t id)
{
    struct node *n = node_find(h, id);

    note_stall(h, now);
    h->version += n != NULL && contact_hear_kernel(&n->c, now);
    verdicts_update(h, now);
}

/* --- the clock --- */

struct mono heartbeat_deadline(const struct heartbeat *h)
{
    struct mono deadline = has_peers(h) ? pace_deadline(&h->pace) : (struct mono){0};

    for (size_t i = 1; i < h->used; i++) {
        deadline = mono_earlier(deadline, contact_missed_at(&h->nodes[i].c, h->options.count));
        deadline = mono_earlier(deadline, contact_ask_by(&h->nodes[i].c, h->pace.next));
    }
    return mono_earlier(deadline, verdicts_deadline(h));
}

/* If the call is late, our process was stalled: adds the delay for all nodes. */
static void extend_after_stall(struct heartbeat *h, struct mono now)
{
    int64_t stall_ns = pace_stall_ns(&h->pace, heartbeat_deadline(h), now);

    for (size_t i = 1; i < h->used && stall_ns > 0; i++)
        contact_excuse(&h->nodes[i].c, now, stall_ns);
}

static void notice_silence(struct heartbeat *h, struct mono now)
{
    for (size_t i = 1; i < h->used; i++) {
        if (!contact_tick(&h->nodes[i].c, now, h->options.count))
            continue;
        h->version++;
        send_soon(h, now);
    }
}

void heartbeat_beat(struct heartbeat *h, struct mono now)
{
    if (pace_take(&h->pace, now) != PACE_WAIT)
        send_to_all(h);
}

void heartbeat_tick(struct heartbeat *h, struct mono now)
{
    extend_after_stall(h, now);
    notice_silence(h, now);
    verdicts_update(h, now);
    heartbeat_beat(h, now);
}

void heartbeat_set_ignored(struct heartbeat *h, bool is_ignored)
{
    h->is_ignored = is_ignored;
}

void heartbeat_set_no_carrier(struct heartbeat *h, bool no_carrier)
{
    h->no_carrier = no_carrier;
}

/* --- sending --- */

void heartbeat_name_interval(struct heartbeat *h, int64_t interval_ns)
{
    h->named_interval_ns = interval_ns;
    send_to_all(h);
}

static struct heartbeat_entry entry_of(const struct heartbeat *h, const struct node *n)
{
    return (struct heartbeat_entry){.id = n->c.id,
                                    .epoch = n->epoch,
                                    .level = n->level,
                                    .judges = n != &h->nodes[0] && n->c.met,
                                    .missed = contact_is_accused(&n->c, &h->self),
                                    .was_alone = n == &h->nodes[0] && n->company == COMPANY_NONE};
}

static void heartbeat_to(struct heartbeat *h, struct node *n, struct heartbeat_datagram *ret)
{
    const struct heartbeat_head own = {
        .from = h->nodes[0].c.id,
        .boot = h->options.boot,
        .seq = ++h->seq,
        .interval_us = (uint32_t)(h->named_interval_ns / NS_PER_US),
    };
    struct heartbeat_packet k = {.head = contact_address(&n->c, &own)};

    for (size_t i = 0; i < h->used; i++) {
        if (h->nodes[i].present)
            k.entries[k.count++] = entry_of(h, &h->nodes[i]);
    }
    ret->through_gossip = 0;
    ret->to = n->c.addr;
    ret->len = heartbeat_write(ret->bytes, &k, &h->options.key);
}

bool heartbeat_next(struct heartbeat *h, struct heartbeat_datagram *ret)
{
    for (size_t i = 1; i < h->used; i++) {
        struct node *n = &h->nodes[i];

        ret->is_confirmed = n->c.hears_us;
        if (n->c.due)
            heartbeat_to(h, n, ret);
        else if (n->c.question_due)
            contact_write_question(&n->c, ret, &h->options, HEARTBEAT_OF_MESH);
        else
            continue;
        return true;
    }
    return false;
}

/* --- queries --- */

const struct self_health *heartbeat_self(const struct heartbeat *h)
{
    return &h->self;
}

uint64_t heartbeat_version(const struct heartbeat *h)
{
    return h->version;
}

static const struct node *present_node(const struct heartbeat *h, uint64_t id)
{
    for (size_t i = 0; i < h->used; i++) {
        if (h->nodes[i].present && h->nodes[i].c.id == id)
            return &h->nodes[i];
    }
    return NULL;
}

bool heartbeat_is_out(const struct heartbeat *h, uint64_t id)
{
    const struct node *n = present_node(h, id);

    return n != NULL && node_is_out(n);
}

/* After both were alone, the next heartbeat of the node brings it back. It must not seem to be in
 * hold-down until then, or this node would take its IPs. */
static bool awaits_heartbeat(const struct heartbeat *h, const struct node *n)
{
    return node_is_out(n) && n->company == COMPANY_UNKNOWN && h->nodes[0].company == COMPANY_NONE;
}

bool heartbeat_view(const struct heartbeat *h, uint64_t id, struct heartbeat_view *ret)
{
    const struct node *n = present_node(h, id);

    if (n == NULL)
        return false;
    *ret = (struct heartbeat_view){
        .met = n->c.met, .missed = n->c.missed, .out = node_is_out(n), .level = n->level};
    if (n->c.met) {
        ret->missed = ret->missed || awaits_heartbeat(h, n);
        ret->is_stalled = contact_is_stalled(&n->c);
        ret->heard = n->c.heard;
        ret->timeout_ns = contact_timeout_ns(&n->c, h->options.count);
    }
    return true;
}

struct mono heartbeat_heard(const struct heartbeat *h)
{
    struct mono last = {0};

    for (size_t i = 1; i < h->used; i++) {
        if (h->nodes[i].c.met && mono_before(last, h->nodes[i].c.heard))
            last = h->nodes[i].c.heard;
    }
    return last;
}

bool heartbeat_is_blocked(const struct heartbeat *h)
{
    for (size_t i = 1; i < h->used; i++) {
        if (h->nodes[i].c.blocked)
            return true;
    }
    return false;
}

bool heartbeat_is_calm(const struct heartbeat *h)
{
    for (size_t i = 0; i < h->used; i++) {
        const struct node *n = &h->nodes[i];

        if (n->present && (node_is_out(n) || (i > 0 && !contact_is_calm(&n->c))))
            return false;
    }
    return h->self.state == SELF_CONNECTED;
}

uint64_t heartbeat_dropped(const struct heartbeat *h, enum heartbeat_drop why)
{
    return h->dropped[why];
}
