/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of large clusters. Whether we hear a neighbour is in heartbeat_contact.h. The
 * states of a neighbour:
 *
 *   state      event                             next       done
 *   -          next to us on a ring              neighbour  exchange heartbeats
 *   neighbour  another node stands between us    former     go on for LINGER_NS
 *   former     next to us again                  neighbour
 *   former     LINGER_NS have passed             leaving    say so in GOODBYES heartbeats
 *   leaving    they are sent                     -
 *   any        gossip has it as dead             -
 *
 * And the verdict about any node:
 *
 *   state  event                                            next  done
 *   in     missed by us and all its other watchers; one     out   tell the neighbours at once
 *          interval later, by more than half of them
 *   out    heard by us without a gap for heartbeat_hold_ns  in    tell the neighbours at once
 *   out    no longer valid                                  in
 *   any    verdict with a higher stamp                      as told
 */
#include "heartbeat/ring_fsm.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/random.h"
#include "heartbeat/heartbeat_pace.h"

#include <assert.h>
#include <openssl/crypto.h>
#include <stdlib.h>

enum {
    RINGS = 2,
    NEIGHBOURS = 2 * RINGS,
    CONTACTS_MAX = 12, /* neighbours, and former ones */
    GOODBYES = 3,
    VERDICTS_KEPT_MAX = 16384, /* as many as gossip has members */
};
#define LINGER_NS (10 * NS_PER_SEC) /* longer than gossip needs to reach all nodes */
#define OUT_VALID_NS (15 * NS_PER_SEC)
#define RENEW_NS (10 * NS_PER_SEC)     /* remaining validity at which a verdict is renewed */
#define VOTE_PAUSE_NS (1 * NS_PER_SEC) /* between votes about a node that is out already */
#define VOTE_VALID_NS (3 * NS_PER_SEC)
#define AUTO_HOLD_NS (300 * NS_PER_MS)
#define TENTH_NS (100 * NS_PER_MS)

/* Another node that monitors one of our neighbours. */
struct watcher {
    struct ring_watcher is;
    uint64_t seq;       /* of its last vote */
    struct mono missed; /* when it last voted that it misses the node; unset: it does not */
    bool due;           /* our vote is to be sent to it */
};

struct contact {
    struct heartbeat_contact c;
    bool is_near;      /* a neighbour, not a former one */
    struct mono until; /* former neighbour: when to start sending goodbyes */
    unsigned goodbyes; /* goodbyes sent so far */
    struct watcher watchers[RING_WATCHERS_MAX]; /* as listed in its heartbeats; includes us */
    size_t watcher_count;
    struct mono voted; /* when we last sent a vote about it */
};

struct verdict {
    struct ring_verdict is;
    struct mono until; /* expiry time */
    struct mono since; /* when we learned it */
};

struct ring {
    struct heartbeat_options options;
    char *name; /* owned */
    uint64_t id, seq;
    struct mono start, now; /* now: of the last call */
    struct self_health self;
    size_t members; /* with our own node */
    struct contact contacts[CONTACTS_MAX];
    size_t contact_count;
    struct map verdicts; /* id -> struct verdict, owned; the newest is the last */
    size_t outs;         /* verdicts that say "out" */
    struct heartbeat_pace pace;
    int64_t named_interval_ns;
    uint64_t version;
    uint64_t dropped[HEARTBEAT_DROPS];
};

static const struct contact *contact_of(const struct ring *r, uint64_t id)
{
    for (size_t i = 0; i < r->contact_count; i++) {
        if (r->contacts[i].c.id == id)
            return &r->contacts[i];
    }
    return NULL;
}

static struct contact *contact_find(struct ring *r, uint64_t id)
{
    return (struct contact *)(uintptr_t)contact_of(r, id); /* `r` is not constant here */
}

/* --- sending: when --- */

static void send_to_all(struct ring *r)
{
    for (size_t i = 0; i < r->contact_count; i++)
        r->contacts[i].c.due = true;
}

static void send_soon(struct ring *r, struct mono now)
{
    if (pace_hurry(&r->pace, now))
        send_to_all(r);
}

/* --- verdicts --- */

static struct verdict *verdict_find(const struct ring *r, uint64_t id)
{
    return map_find(&r->verdicts, &id, sizeof(id));
}

static bool is_out(const struct ring *r, uint64_t id)
{
    const struct verdict *v = r->outs > 0 ? verdict_find(r, id) : NULL;

    return v != NULL && v->is.is_out;
}

static void verdict_free(struct ring *r, struct verdict *v)
{
    (void)map_del(&r->verdicts, &v->is.id, sizeof(v->is.id)); /* it is `v` */
    r->outs -= v->is.is_out ? 1 : 0;
    r->version += v->is.is_out ? 1 : 0;
    free(v);
}

/* Called when a node changes between in and out. */
static void verdict_turned(struct ring *r, struct mono now, struct verdict *v)
{
    struct contact *n = contact_find(r, v->is.id);

    if (v->is.is_out)
        r->outs++;
    else
        r->outs--;
    v->since = now;
    if (n != NULL)
        n->c.steady = now;
    r->version++;
    send_soon(r, now);
}

static void verdict_take(struct ring *r, struct mono now, const struct ring_verdict *is)
{
    struct verdict *v = verdict_find(r, is->id);
    bool was_out = v != NULL && v->is.is_out;

    if (is->valid_tenth == 0 || (v != NULL && is->stamp <= v->is.stamp) ||
        (v == NULL && r->verdicts.count == VERDICTS_KEPT_MAX))
        return;
    if (v == NULL)
        v = xcalloc(1, sizeof(*v));
    else
        (void)map_del(&r->verdicts, &v->is.id, sizeof(v->is.id)); /* it becomes the newest */
    v->is = *is;
    v->until = mono_add(now, is->valid_tenth * TENTH_NS);
    (void)map_put(&r->verdicts, &v->is.id, sizeof(v->is.id), v); /* there is no old one */
    if (v->is.is_out != was_out)
        verdict_turned(r, now, v);
}

/* An earlier verdict that is still known means that the node has been out recently. */
static uint8_t level_of_outage(const struct verdict *before)
{
    if (before == NULL)
        return 0;
    return before->is.is_out || before->is.level == HEARTBEAT_LEVEL_MAX
               ? before->is.level
               : (uint8_t)(before->is.level + 1);
}

/* Makes a verdict, or renews it. */
static void decide(struct ring *r, struct mono now, const struct contact *n, bool out)
{
    const struct verdict *before = verdict_find(r, n->c.id);
    struct ring_verdict v = {
        .id = n->c.id,
        .stamp = n->c.seq,
        .is_out = out,
        .level = out              ? level_of_outage(before)
                 : before != NULL ? before->is.level
                                  : 0,
        .valid_tenth = (uint16_t)((out ? OUT_VALID_NS : HEARTBEAT_FLAP_NS) / TENTH_NS),
    };

    if (before != NULL && v.stamp <= before->is.stamp)
        v.stamp = before->is.stamp + 1;
    verdict_take(r, now, &v);
}

static void forget_old_verdicts(struct ring *r, struct mono now)
{
    MAP_EACH (&r->verdicts, e) {
        struct verdict *v = e->value;

        if (mono_is_due(v->until, now))
            verdict_free(r, v);
    }
}

void ring_forget_out(struct ring *r, uint64_t id)
{
    if (is_out(r, id))
        verdict_free(r, verdict_find(r, id));
}

/* --- votes --- */

static void update_self(struct ring *r, struct mono now)
{
    struct self_evidence e = {0};

    for (size_t i = 0; i < r->contact_count; i++) {
        const struct heartbeat_contact *c = &r->contacts[i].c;

        e.heard += c->met && !c->is_quiet;
        e.lost += c->is_quiet;
    }
    r->version += self_health_update(&r->self, now, e);
    for (size_t i = 0; i < r->contact_count && r->self.state == SELF_ISOLATED; i++)
        r->contacts[i].c.is_excused = true;
}

static void vote(struct ring *r, struct mono now, struct contact *n)
{
    n->voted = now;
    for (size_t i = 0; i < n->watcher_count; i++)
        n->watchers[i].due = n->watchers[i].is.id != r->id && !is_out(r, n->watchers[i].is.id);
}

enum majority { MOST_HEAR, MOST_MISS, ALL_MISS };

/* Counts the votes of the node's watchers. */
static enum majority count_votes(const struct ring *r, struct mono now, const struct contact *n,
                                 int64_t valid_ns)
{
    unsigned judges = 0, missing = 0;

    for (size_t i = 0; i < n->watcher_count; i++) {
        const struct watcher *w = &n->watchers[i];
        bool is_me = w->is.id == r->id;

        if (!is_me && is_out(r, w->is.id))
            continue;
        judges++;
        if (is_me ? n->c.missed : mono_is_set(w->missed) && mono_sub(now, w->missed) < valid_ns)
            missing++;
    }
    if (missing < 2 || 2 * missing <= judges)
        return MOST_HEAR;
    return missing == judges ? ALL_MISS : MOST_MISS;
}

/*
 * The time from which a majority of the watchers is enough. In the interval before, all must agree,
 * so that a node that stalls for two intervals just after some packet loss is not declared out.
 */
static struct mono majority_at(const struct ring *r, const struct contact *n)
{
    /* With `auto`, the interval that a peer names only sets its timeout. */
    int64_t interval_ns = r->options.is_auto ? r->options.interval_ns : n->c.interval_ns;

    return mono_add(n->c.heard, contact_timeout_ns(&n->c, r->options.count) + interval_ns);
}

static int64_t hold_ns(const struct ring *r, uint64_t id)
{
    return r->options.is_auto ? AUTO_HOLD_NS : heartbeat_hold_ns(verdict_find(r, id)->is.level);
}

static bool is_to_be_renewed(const struct ring *r, struct mono now, uint64_t id)
{
    return mono_sub(verdict_find(r, id)->until, now) < RENEW_NS;
}

static void judge(struct ring *r, struct mono now, struct contact *n)
{
    bool out = is_out(r, n->c.id);
    enum majority m = count_votes(r, now, n, out ? VOTE_VALID_NS : 3 * r->options.interval_ns);

    if (is_out(r, r->id) || r->self.state == SELF_ISOLATED)
        return;
    if (m != MOST_HEAR) {
        n->c.steady = now;
        if (contact_is_accused(&n->c, &r->self) &&
            (out ? is_to_be_renewed(r, now, n->c.id)
                 : m == ALL_MISS || !mono_before(now, majority_at(r, n))))
            decide(r, now, n, true);
    } else if (out && n->c.met && !n->c.missed &&
               mono_sub(now, n->c.steady) >= hold_ns(r, n->c.id)) {
        decide(r, now, n, false);
    }
}

/* --- creation --- */

struct ring *ring_new(const struct heartbeat_options *options, struct mono now)
{
    struct ring *r = xcalloc(1, sizeof(*r));

    assert(options->boot != 0 && options->count > 0);
    r->options = *options;
    r->options.name = r->name = xstrdup(options->name);
    r->named_interval_ns = options->interval_ns;
    r->id = heartbeat_id(options->name);
    r->members = 1;
    r->self = SELF_HEALTH_INIT;
    r->seq = options->clock_us;
    r->start = r->now = now;
    r->pace = (struct heartbeat_pace){.interval_ns = options->interval_ns, .next = now};
    return r;
}

struct ring *ring_free(struct ring *r)
{
    if (r == NULL)
        return NULL;
    MAP_EACH (&r->verdicts, e)
        free(e->value);
    map_done(&r->verdicts);
    OPENSSL_cleanse(&r->options.key, sizeof(r->options.key));
    free(r->name);
    free(r);
    return NULL;
}

/* --- neighbours --- */

/* The position of a node on a ring. Must be the same in all releases. */
static uint64_t place_of(uint64_t id, size_t ring)
{
    uint64_t state = id;

    return ring == 0 ? id : random_next(&state);
}

struct neighbour {
    const struct heartbeat_peer *peer; /* NULL: none */
    uint64_t distance;
};

static void consider(struct neighbour *n, const struct heartbeat_peer *peer, uint64_t distance)
{
    if (n->peer == NULL || distance < n->distance)
        *n = (struct neighbour){peer, distance};
}

/* Finds the nearest node in each direction on each ring; a node may appear twice. */
static void find_neighbours(const struct ring *r, const struct heartbeat_peer *peers, size_t count,
                            struct neighbour ret[NEIGHBOURS])
{
    for (size_t ring = 0; ring < RINGS; ring++) {
        uint64_t own = place_of(r->id, ring);

        for (size_t i = 0; i < count; i++) {
            uint64_t ahead = place_of(peers[i].id, ring) - own;

            consider(&ret[2 * ring], &peers[i], ahead);
            consider(&ret[2 * ring + 1], &peers[i], -ahead);
        }
    }
}

/* A free entry, or that of the former neighbour that expires first. */
static struct contact *contact_slot(struct ring *r)
{
    struct contact *first = NULL;

    if (r->contact_count < CONTACTS_MAX)
        return &r->contacts[r->contact_count++];
    for (size_t i = 0; i < r->contact_count; i++) {
        struct contact *n = &r->contacts[i];

        if (!n->is_near && (first == NULL || mono_before(n->until, first->until)))
            first = n;
    }
    assert(first != NULL);
    return first;
}

static void contact_enter(struct ring *r, const struct heartbeat_peer *peer)
{
    struct contact *n = contact_find(r, peer->id);

    if (n == NULL) {
        n = contact_slot(r);
        *n = (struct contact){.c = {.id = peer->id}};
        contact_begin(&n->c, r->now, r->seq, &r->options);
    }
    n->c.addr = peer->addr;
    n->is_near = true;
    n->goodbyes = 0;
}

static bool is_listed(uint64_t id, const struct heartbeat_peer *peers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (peers[i].id == id)
            return true;
    }
    return false;
}

static void contact_drop(struct ring *r, struct contact *n)
{
    *n = r->contacts[--r->contact_count];
    r->version++;
}

/* Marks all neighbours as former, and drops lost peers. contact_enter restores the current ones. */
static void contacts_leave(struct ring *r, struct mono now, const struct heartbeat_peer *peers,
                           size_t count)
{
    for (size_t i = r->contact_count; i > 0; i--) {
        struct contact *n = &r->contacts[i - 1];

        if (count > 0 && !is_listed(n->c.id, peers, count)) {
            contact_drop(r, n);
        } else if (n->is_near) {
            n->is_near = false;
            n->until = count > 0 ? mono_add(now, LINGER_NS) : now;
        }
    }
}

void ring_set_peers(struct ring *r, struct mono now, const struct heartbeat_peer *peers,
                    size_t count)
{
    struct neighbour next[NEIGHBOURS] = {0};

    r->now = now;
    r->members = count + 1;
    contacts_leave(r, now, peers, count);
    find_neighbours(r, peers, count, next);
    for (size_t i = 0; i < NEIGHBOURS && next[i].peer != NULL; i++)
        contact_enter(r, next[i].peer);
}

/* --- received heartbeats --- */

static void drop(struct ring *r, enum heartbeat_drop why)
{
    r->dropped[why]++;
}

static void note_stall(struct ring *r, struct mono now)
{
    int64_t late_ns = pace_stall_ns(&r->pace, r->pace.next, now);

    for (size_t i = 0; i < r->contact_count && late_ns > 0; i++)
        r->contacts[i].c.is_excused = true;
}

/* Updates the sender's list of watchers. Those that remain keep their votes. */
static void take_watchers(struct contact *n, const struct ring_packet *k)
{
    struct watcher now[RING_WATCHERS_MAX] = {0};

    for (size_t i = 0; i < k->watcher_count; i++) {
        now[i].is = k->watchers[i];
        for (size_t j = 0; j < n->watcher_count; j++) {
            const struct watcher *before = &n->watchers[j];

            if (before->is.id == now[i].is.id && before->is.boot == now[i].is.boot)
                now[i] = (struct watcher){now[i].is, before->seq, before->missed, before->due};
        }
    }
    n->watcher_count = k->watcher_count;
    for (size_t i = 0; i < k->watcher_count; i++)
        n->watchers[i] = now[i];
}

static void take_heartbeat(struct ring *r, struct mono now, struct contact *n,
                           const struct ring_packet *k)
{
    enum contact_news news = contact_hear(&n->c, now, &k->head, r->options.boot);

    if (news == CONTACT_OLD)
        drop(r, HEARTBEAT_DROP_OLD);
    if (news == CONTACT_OLD || news == CONTACT_EARLY)
        return;
    take_watchers(n, k);
    if (news != CONTACT_BEATS)
        r->version++;
    if (news == CONTACT_BACK)
        vote(r, now, n); /* report that we hear it again */
    for (size_t i = k->verdict_count; i > 0; i--)
        verdict_take(r, now, &k->verdicts[i - 1]);
    if (!k->is_last)
        return;
    n->c.met = false;                /* no more heartbeats are expected */
    n->c.echo_floor = n->c.sent_seq; /* a replay of an earlier one must not meet it again */
}

/* A vote must be newer than the last one from the same process, and addressed to our process. Both
 * boot ids are known from the heartbeats of the vote's subject. */
static void take_vote(struct ring *r, struct mono now, const struct ring_packet *k)
{
    struct contact *n = contact_find(r, k->subject);

    for (size_t i = 0; n != NULL && i < n->watcher_count; i++) {
        struct watcher *w = &n->watchers[i];

        if (w->is.id != k->head.from || w->is.boot != k->head.boot)
            continue;
        if (k->head.to_boot != r->options.boot || k->head.seq <= w->seq)
            break;
        w->seq = k->head.seq;
        w->missed = k->is_missed ? now : (struct mono){0};
        judge(r, now, n);
        return;
    }
    drop(r, n == NULL ? HEARTBEAT_DROP_STRANGER : HEARTBEAT_DROP_OLD);
}

void ring_on_packet(struct ring *r, struct mono now, const uint8_t *bytes, size_t len)
{
    struct ring_packet k;
    enum heartbeat_reading result = ring_read(&k, bytes, len, &r->options.key);
    struct contact *n;

    r->now = now;
    note_stall(r, now);
    if (result != HEARTBEAT_READ) {
        drop(r, result == HEARTBEAT_BAD_TAG ? HEARTBEAT_DROP_TAG : HEARTBEAT_DROP_FORM);
        return;
    }
    if (k.head.to != r->id || k.head.from == r->id) {
        drop(r, HEARTBEAT_DROP_REFLECTED);
        return;
    }
    if (k.subject != 0) {
        take_vote(r, now, &k);
        return;
    }
    n = contact_find(r, k.head.from);
    if (n == NULL)
        drop(r, HEARTBEAT_DROP_STRANGER);
    else
        take_heartbeat(r, now, n, &k);
}

bool ring_on_answer(struct ring *r, struct mono now, const struct heartbeat_question *answer)
{
    struct contact *n = contact_find(r, answer->head.from);
    enum contact_news news;

    note_stall(r, now);
    news = n != NULL ? contact_hear_answer(&n->c, now, answer) : CONTACT_OLD;
    r->now = now;
    if (news == CONTACT_OLD)
        drop(r, HEARTBEAT_DROP_OLD);
    if (news == CONTACT_BACK) {
        r->version++;
        vote(r, now, n);
    }
    return news != CONTACT_OLD;
}

void ring_on_kernel(struct ring *r, struct mono now, uint64_t id)
{
    struct contact *n = contact_find(r, id);

    r->now = now;
    note_stall(r, now);
    r->version += n != NULL && contact_hear_kernel(&n->c, now);
}

/* --- the clock --- */

struct mono ring_deadline(const struct ring *r)
{
    struct mono deadline = pace_deadline(&r->pace);

    for (size_t i = 0; i < r->contact_count; i++) {
        const struct contact *n = &r->contacts[i];

        deadline = mono_earlier(deadline, contact_missed_at(&n->c, r->options.count));
        deadline = mono_earlier(deadline, contact_ask_by(&n->c, r->pace.next));
        if (n->c.missed && mono_before(r->now, majority_at(r, n)))
            deadline = mono_earlier(deadline, majority_at(r, n));
    }
    return deadline;
}

/* If the call is late, our process was stalled: extends all timeouts by the delay. */
static void extend_after_stall(struct ring *r, struct mono now)
{
    int64_t stall_ns = pace_stall_ns(&r->pace, ring_deadline(r), now);

    for (size_t i = 0; i < r->contact_count && stall_ns > 0; i++)
        contact_excuse(&r->contacts[i].c, now, stall_ns);
}

static void notice_silence(struct ring *r, struct mono now)
{
    for (size_t i = 0; i < r->contact_count; i++) {
        struct contact *n = &r->contacts[i];

        if (!contact_tick(&n->c, now, r->options.count))
            continue;
        r->version++;
        n->voted = (struct mono){0}; /* vote at once */
    }
}

/* Our vote is repeated, since it may be lost. */
static void repeat_votes(struct ring *r, struct mono now)
{
    for (size_t i = 0; i < r->contact_count; i++) {
        struct contact *n = &r->contacts[i];

        int64_t pause_ns = is_out(r, n->c.id) ? VOTE_PAUSE_NS : r->options.interval_ns / 2;

        if (contact_is_accused(&n->c, &r->self) &&
            (!mono_is_set(n->voted) || mono_sub(now, n->voted) >= pause_ns))
            vote(r, now, n);
    }
}

static void end_former(struct ring *r, struct mono now)
{
    for (size_t i = r->contact_count; i > 0; i--) {
        struct contact *n = &r->contacts[i - 1];

        if (!n->is_near && n->goodbyes == GOODBYES)
            contact_drop(r, n);
        else if (!n->is_near && !mono_before(now, n->until))
            n->goodbyes++;
    }
}

void ring_beat(struct ring *r, struct mono now)
{
    enum pace_turn turn = pace_take(&r->pace, now);

    r->now = now;
    if (turn == PACE_INTERVAL)
        end_former(r, now);
    if (turn != PACE_WAIT)
        send_to_all(r);
}

void ring_tick(struct ring *r, struct mono now)
{
    extend_after_stall(r, now);
    notice_silence(r, now);
    update_self(r, now);
    forget_old_verdicts(r, now);
    repeat_votes(r, now);
    for (size_t i = 0; i < r->contact_count; i++)
        judge(r, now, &r->contacts[i]);
    ring_beat(r, now);
}

/* --- sending --- */

void ring_name_interval(struct ring *r, int64_t interval_ns)
{
    r->named_interval_ns = interval_ns;
    send_to_all(r);
}

/* Increases with each datagram and follows the wall clock, since it also orders verdicts. */
static uint64_t next_seq(struct ring *r)
{
    uint64_t clock_us = r->options.clock_us + (uint64_t)(mono_sub(r->now, r->start) / NS_PER_US);

    r->seq = clock_us > r->seq ? clock_us : r->seq + 1;
    return r->seq;
}

static struct heartbeat_head own_head(struct ring *r)
{
    return (struct heartbeat_head){
        .from = r->id,
        .boot = r->options.boot,
        .seq = next_seq(r),
        .interval_us = (uint32_t)(r->named_interval_ns / NS_PER_US),
    };
}

static void add_watchers(const struct ring *r, struct ring_packet *k, bool near)
{
    for (size_t i = 0; i < r->contact_count && k->watcher_count < RING_WATCHERS_MAX; i++) {
        const struct contact *n = &r->contacts[i];

        if (n->is_near == near && n->goodbyes == 0 && n->c.met && !n->c.missed)
            k->watchers[k->watcher_count++] = (struct ring_watcher){n->c.id, n->c.boot, n->c.addr};
    }
}

/* Adds the newest verdicts, up to RING_VERDICTS_MAX. */
static void add_verdicts(const struct ring *r, struct ring_packet *k)
{
    size_t skip = r->verdicts.count > RING_VERDICTS_MAX ? r->verdicts.count - RING_VERDICTS_MAX : 0;

    MAP_EACH (&r->verdicts, e) {
        const struct verdict *v = e->value;
        int64_t left_ns = mono_sub(v->until, r->now);

        if (skip > 0) {
            skip--;
            continue;
        }
        if (left_ns < TENTH_NS)
            continue;
        k->verdicts[k->verdict_count] = v->is;
        k->verdicts[k->verdict_count++].valid_tenth = (uint16_t)(left_ns / TENTH_NS);
    }
}

static void heartbeat_to(struct ring *r, struct contact *n, struct heartbeat_datagram *ret)
{
    const struct heartbeat_head own = own_head(r);
    struct ring_packet k = {.head = contact_address(&n->c, &own), .is_last = n->goodbyes > 0};

    add_watchers(r, &k, true);
    add_watchers(r, &k, false);
    add_verdicts(r, &k);
    ret->through_gossip = 0;
    ret->to = n->c.addr;
    ret->len = ring_write(ret->bytes, &k, &r->options.key);
}

static void vote_to(struct ring *r, const struct contact *n, struct watcher *w,
                    struct heartbeat_datagram *ret)
{
    struct ring_packet k = {.head = own_head(r), .subject = n->c.id, .is_missed = n->c.missed};

    k.head.to = w->is.id;
    k.head.to_boot = w->is.boot;
    w->due = false;
    ret->through_gossip = 0;
    ret->to = w->is.addr;
    ret->len = ring_write(ret->bytes, &k, &r->options.key);
}

bool ring_next(struct ring *r, struct heartbeat_datagram *ret)
{
    for (size_t i = 0; i < r->contact_count; i++) {
        struct contact *n = &r->contacts[i];

        ret->is_confirmed = n->c.due && n->c.hears_us;
        if (n->c.due) {
            heartbeat_to(r, n, ret);
            return true;
        }
        if (n->c.question_due) {
            contact_write_question(&n->c, ret, &r->options, HEARTBEAT_OF_RING);
            return true;
        }
        for (size_t k = 0; k < n->watcher_count; k++) {
            if (n->watchers[k].due) {
                vote_to(r, n, &n->watchers[k], ret);
                return true;
            }
        }
    }
    return false;
}

/* --- queries --- */

const struct self_health *ring_self(const struct ring *r)
{
    return &r->self;
}

uint64_t ring_version(const struct ring *r)
{
    return r->version;
}

bool ring_is_out(const struct ring *r, uint64_t id)
{
    return 2 * r->outs <= r->members && is_out(r, id);
}

bool ring_view(const struct ring *r, uint64_t id, struct heartbeat_view *ret)
{
    const struct contact *n = contact_of(r, id);
    const struct verdict *v = verdict_find(r, id);
    struct heartbeat_view view = {.out = ring_is_out(r, id)};

    if (n == NULL && v == NULL)
        return false;
    if (v != NULL) {
        view.level = v->is.level;
        view.heard = view.out ? v->since : view.heard;
    }
    if (n != NULL && n->c.met) {
        view.met = true;
        view.missed = n->c.missed;
        view.is_stalled = contact_is_stalled(&n->c);
        view.heard = n->c.heard;
        view.timeout_ns = contact_timeout_ns(&n->c, r->options.count);
    }
    *ret = view;
    return true;
}

struct mono ring_heard(const struct ring *r)
{
    struct mono last = {0};

    for (size_t i = 0; i < r->contact_count; i++) {
        const struct contact *n = &r->contacts[i];

        if (n->c.met && mono_before(last, n->c.heard))
            last = n->c.heard;
    }
    return last;
}

bool ring_is_blocked(const struct ring *r)
{
    for (size_t i = 0; i < r->contact_count; i++) {
        if (r->contacts[i].c.blocked)
            return true;
    }
    return false;
}

bool ring_is_calm(const struct ring *r)
{
    for (size_t i = 0; i < r->contact_count; i++) {
        if (!contact_is_calm(&r->contacts[i].c))
            return false;
    }
    return r->outs == 0 && r->self.state == SELF_CONNECTED;
}

bool ring_sends_to(const struct ring *r, uint64_t id)
{
    const struct contact *n = contact_of(r, id);

    return n != NULL && n->goodbyes == 0;
}

bool ring_has_contacts(const struct ring *r)
{
    return r->contact_count > 0;
}

uint64_t ring_dropped(const struct ring *r, enum heartbeat_drop why)
{
    return r->dropped[why];
}
