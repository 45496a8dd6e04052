/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TCP streams of gossip: push/pull, by which two nodes exchange all that they know, and the ping
 * over TCP. Joining is a push/pull with an address. Seeds are addresses at which members should be.
 *
 * A peer may have only another key than ours (gossip_packet.h), and cannot read our first message.
 * It answers with an error in its own key, which we can read; the exchange is then repeated in that
 * key.
 */
#include "base/mem.h"
#include "gossip/gossip_int.h"

#include <assert.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* --- streams that we open --- */

enum {
    USER_HEADER_ROOM = 64,
    PUSH_PULL_SCALE_FROM = 32, /* with more nodes, periodic push/pulls are less frequent */
    JOIN_PARALLEL = 8,         /* concurrent streams of a join */
    JOIN_PARALLEL_LARGE = 3,   /* the same with GOSSIP_LARGE addresses or more */
    JOIN_ENOUGH = 3,           /* successful push/pulls that end such a join */
};

static uint32_t exchange_open(struct gossip *g, const struct exchange *e,
                              struct gossip_blob frame_take)
{
    struct gossip_action *a = gossip_add_action(g, GOSSIP_DO_CONNECT);
    struct exchange *added;

    g->exchanges =
        array_grow(g->exchanges, &g->exchange_cap, g->exchange_count + 1, sizeof(struct exchange));
    added = &g->exchanges[g->exchange_count++];
    *added = *e;
    added->stream = ++g->streams;
    if (added->stream == 0) /* after an overflow; 0 means none */
        added->stream = ++g->streams;
    a->stream = added->stream;
    a->addr = e->addr;
    gossip_set_action_bytes(g, frame_take);
    return added->stream;
}

static struct gossip_blob state_for(struct gossip *g, const struct exchange *e)
{
    return gossip_state_frame(g, e->key, e->kind != EXCHANGE_PERIODIC);
}

static uint32_t push_pull(struct gossip *g, struct exchange e)
{
    e.has_state = true;
    e.losses = g->losses;
    e.deadline = mono_add(g->now, g->options.profile.tcp_timeout_ns);
    return exchange_open(g, &e, state_for(g, &e));
}

static uint32_t tcp_ping(struct gossip *g, struct exchange e, const struct gossip_ping *p)
{
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    gossip_write_ping(&w, p);
    assert(!w.bad);
    return exchange_open(g, &e, gossip_frame(g, e.key, (struct gossip_part){bytes, w.len}));
}

uint32_t gossip_tcp_ping(struct gossip *g, struct gossip_addr to, const struct gossip_ping *p,
                         struct mono deadline)
{
    struct exchange e = {.kind = EXCHANGE_PING,
                         .seq = p->seq,
                         .addr = to,
                         .deadline = deadline,
                         .key = gossip_key_of(g, to.ip)};

    return tcp_ping(g, e, p);
}

static struct exchange *exchange_find(struct gossip *g, uint32_t stream)
{
    for (size_t i = 0; i < g->exchange_count; i++) {
        if (g->exchanges[i].stream == stream)
            return &g->exchanges[i];
    }
    return NULL;
}

static struct exchange exchange_del(struct gossip *g, struct exchange *e)
{
    struct exchange deleted = *e;

    *e = g->exchanges[--g->exchange_count];
    return deleted;
}

/* TCP can take seconds to reach a peer that is restarting. That peer knows of no earlier death, and
 * would take the dead of an old list for alive. */
void gossip_on_connected(struct gossip *g, struct mono now, uint32_t stream,
                         struct gossip_blob *request)
{
    const struct exchange *e = exchange_find(g, stream);

    g->now = now;
    if (e == NULL || !e->has_state || e->losses == g->losses)
        return;
    gossip_blob_done(request);
    *request = state_for(g, e);
}

void gossip_stream_forget(struct gossip *g, uint32_t stream)
{
    struct exchange *e = exchange_find(g, stream);

    if (e == NULL)
        return;
    (void)exchange_del(g, e); /* a ping, which nothing waits for */
    gossip_add_action(g, GOSSIP_DO_CLOSE)->stream = stream;
}

/*
 * --- seeds ---
 *
 * After a partition each side regards the other as dead, and memberlist talks to a dead node only
 * until it forgets it. So seeds without a live member are pinged. The ping names no node, and costs
 * one datagram; every memberlist answers it.
 *
 * An answer proves that the node is alive and that UDP works. Then messages of memberlist reunite
 * both sides: an alive message of ours with a higher incarnation, which overrides that we are dead;
 * a suspect message about the member that we regard as dead, which it refutes; and a push/pull over
 * TCP for everything else. Between speakers of ours the first two are enough if a firewall drops
 * TCP.
 */

enum {
    SEEK_BATCH = 64,     /* pings at a time */
    SEEK_GROWTH = 8,     /* additional pings per reply to the previous batch */
    SEEK_EXCHANGES = 8,  /* push/pulls with seeds at a time */
    SEEKERS = 8,         /* nodes that ping a seed at a time, on average */
    GUESS_MIN = 16,      /* first guess of an incarnation: more than usual */
    GUESS_MAX = 1 << 28, /* far below the maximum */
};
#define SEEK_SOON_NS (100 * NS_PER_MS) /* between pings while they are answered */
#define EXCHANGE_NS (5 * NS_PER_SEC)   /* between push/pulls with a seed that is silent */
#define SEEK_ALL_NS (60 * NS_PER_SEC)  /* after a change, each node pings all missing seeds */
#define BLOCKED_NS (30 * NS_PER_SEC)   /* like EXCHANGE_NS, if only TCP fails */
#define LARGE_NS (1 * NS_PER_SEC)      /* between push/pulls in a large cluster, with any seed */
#define STRANGER_NS (1 * NS_PER_SEC)   /* time for a push/pull to tell the name of a seed */

static void seeds_free(struct gossip *g)
{
    gossip_index_done(&g->seeds_by_ip, NULL);
    free(g->seeds);
    g->seeds = NULL;
    g->seed_count = g->seed_next = 0;
}

void gossip_seek_done(struct gossip *g)
{
    seeds_free(g);
}

static const struct seed *seed_at(const struct gossip *g, struct gossip_addr addr)
{
    struct gossip_link *link = NULL;

    while ((link = gossip_index_next(&g->seeds_by_ip, link, gossip_hash_ip(addr.ip))) != NULL) {
        const struct seed *s = container_of(link, struct seed, by_ip);

        if (gossip_addr_eq(s->addr, addr))
            return s;
    }
    return NULL;
}

bool gossip_knows_ip(const struct gossip *g, struct ip ip)
{
    return gossip_next_at(g, NULL, ip) != NULL ||
           seed_at(g, (struct gossip_addr){ip, g->me->addr.port}) != NULL;
}

void gossip_set_seeds(struct gossip *g, struct mono now, const struct gossip_addr *addrs,
                      size_t count)
{
    struct seed *seeds = xcalloc(count + 1, sizeof(*seeds));

    g->now = now;
    for (size_t i = 0; i < count; i++) {
        const struct seed *old = seed_at(g, addrs[i]);

        if (old == NULL)
            g->seeds_changed = now;
        seeds[i] = old != NULL ? *old
                               : (struct seed){.addr = addrs[i],
                                               .is_live = gossip_has_live_member_at(g, addrs[i]),
                                               .next_exchange = mono_add(now, EXCHANGE_NS)};
    }
    seeds_free(g);
    for (size_t i = 0; i < count; i++)
        gossip_index_add(&g->seeds_by_ip, &seeds[i].by_ip, gossip_hash_ip(addrs[i].ip));
    g->seeds = seeds;
    g->seed_count = count;
    g->next_seek = mono_add(now, SEEK_NS);
}

/* Without messages of the queue, since most seeds that get this are dead. */
static void seed_ping(struct gossip *g, struct seed *s)
{
    if (s->seq != 0)
        s->answers = (struct mono){0};
    s->seq = ++g->seq;
    gossip_send_bare_ping(g, s->addr, s->seq, "");
}

/* Push/pulls with silent seeds are counted separately, so their timeouts do not delay others. */
static size_t exchanges_under_way(const struct gossip *g, bool is_unanswered)
{
    size_t count = 0;

    for (size_t i = 0; i < g->seed_count; i++)
        count += g->seeds[i].stream != 0 && g->seeds[i].is_unanswered == is_unanswered ? 1 : 0;
    return count;
}

static uint32_t push_pull_with_seed(struct gossip *g, struct gossip_addr to)
{
    return push_pull(
        g, (struct exchange){.kind = EXCHANGE_SEEK, .addr = to, .key = gossip_key_of(g, to.ip)});
}

/* Rate-limited in a large cluster: a push/pull lists thousands of nodes, so one per seed would
 * overload all nodes when a partition ends. Seeds that answer pings are found without it. */
static void seed_exchange(struct gossip *g, struct seed *s)
{
    bool is_unanswered = !mono_is_set(s->answers);

    if (s->stream != 0 ||
        (g->seed_count >= GOSSIP_LARGE && mono_before(g->now, g->next_exchange)) ||
        exchanges_under_way(g, is_unanswered) >= SEEK_EXCHANGES)
        return;
    g->next_exchange = mono_add(g->now, LARGE_NS);
    s->is_unanswered = is_unanswered;
    s->next_exchange = mono_add(g->now, s->udp_only ? BLOCKED_NS : EXCHANGE_NS);
    s->stream = push_pull_with_seed(g, s->addr);
}

/* Pings the seed, and sometimes tries a push/pull, since a firewall may drop UDP. Not with many
 * live members: UDP evidently works, the message is large, and most silent seeds are down. */
static void seed_seek(struct gossip *g, struct seed *s, size_t live)
{
    seed_ping(g, s);
    if (live < GOSSIP_LARGE && !mono_before(g->now, s->next_exchange))
        seed_exchange(g, s);
}

/* Whether this node pings the seed. After SEEK_ALL_NS without a change only a random subset of
 * members does, and gossips the result. Otherwise one host that is down would cause more datagrams
 * in a large cluster than all probes. */
static bool seed_is_ours(struct gossip *g, size_t live)
{
    return live <= SEEKERS || mono_sub(g->now, g->seeds_changed) < SEEK_ALL_NS ||
           gossip_random_below(g, live) < SEEKERS;
}

static size_t live_seeds(const struct gossip *g)
{
    size_t count = 0;

    for (size_t i = 0; i < g->seed_count; i++)
        count += g->seeds[i].is_live ? 1 : 0;
    return count;
}

/* Most missing seeds are down, and are pinged slowly. When some answer again, a partition may have
 * ended, and all others are pinged within a few tenths of a second. */
void gossip_seek_tick(struct gossip *g)
{
    size_t budget = SEEK_BATCH + SEEK_GROWTH * g->seek_answers, live;
    bool missing = false;

    if (!mono_is_due(g->next_seek, g->now))
        return;
    g->next_seek = (struct mono){0};
    g->seek_answers = 0;
    live = live_seeds(g);
    for (size_t i = 0; i < g->seed_count && budget > 0 && !g->leaving; i++) {
        struct seed *s = &g->seeds[g->seed_next++ % g->seed_count];

        if (s->is_live)
            continue;
        missing = true;
        if (!seed_is_ours(g, live))
            continue;
        budget--;
        seed_seek(g, s, live);
    }
    if (missing)
        g->next_seek = mono_add(g->now, SEEK_NS);
}

void gossip_seek(struct gossip *g, struct mono now)
{
    size_t budget = SEEK_BATCH;

    g->now = now;
    for (size_t i = 0; i < g->seed_count && budget > 0 && !g->leaving; i++) {
        struct seed *s = &g->seeds[g->seed_next++ % g->seed_count];

        if (gossip_addr_eq(s->addr, g->me->addr))
            continue;
        budget--;
        seed_ping(g, s);
    }
}

/* --- seeds: answers --- */

static const struct member *lost_member_at(const struct gossip *g, struct gossip_addr addr)
{
    const struct member *m = NULL;

    while ((m = gossip_next_at(g, m, addr.ip)) != NULL) {
        if (!gossip_is_live(m->state) && m->addr.port == addr.port)
            return m;
    }
    return NULL;
}

static void seed_answered(struct gossip *g, struct seed *s)
{
    const struct member *lost = lost_member_at(g, s->addr);

    if (s->seq == s->check_seq && s->tcp_failed && !s->udp_only) {
        s->udp_only = true;
        gossip_tell(g, GOSSIP_TELL_UDP_ONLY, "", s->addr);
    }
    s->seq = 0;
    if (!mono_is_set(s->answers))
        s->answers = g->now;
    g->seek_answers++;
    g->next_seek = mono_earlier(g->next_seek, mono_add(g->now, SEEK_SOON_NS));
    gossip_raise_incarnation(g);
    gossip_send_alive(g, s->addr);
    if (lost != NULL)
        gossip_accuse(g, s->addr, lost->name, lost->incarnation);
    if (s->stream != 0 &&
        s->is_unanswered) { /* its connection was begun while the node was not reachable */
        gossip_stream_forget(g, s->stream);
        s->stream = 0;
    }
    if ((!s->is_live || s->tcp_failed) && (!s->udp_only || !mono_before(g->now, s->next_exchange)))
        seed_exchange(g, s);
    gossip_tell(g, GOSSIP_TELL_ANSWER, "", s->addr);
}

bool gossip_seed_on_ack(struct gossip *g, uint32_t seq)
{
    for (size_t i = 0; i < g->seed_count; i++) {
        if (g->seeds[i].seq != seq)
            continue;
        if (!g->leaving)
            seed_answered(g, &g->seeds[i]);
        return true;
    }
    return false;
}

static void seed_stream_changed(struct gossip *g, uint32_t stream, uint32_t next)
{
    for (size_t i = 0; i < g->seed_count; i++) {
        if (g->seeds[i].stream == stream)
            g->seeds[i].stream = next;
    }
}

/* A push/pull with a seed, for whatever reason, has ended. After a failure only a ping can tell
 * whether the node is dead or its TCP port is blocked. */
static void seed_exchange_ended(struct gossip *g, const struct exchange *e, bool well)
{
    for (size_t i = 0; i < g->seed_count; i++) {
        struct seed *s = &g->seeds[i];
        bool had_answered = s->stream == e->stream && !s->is_unanswered && mono_is_set(s->answers);

        if (!gossip_addr_eq(s->addr, e->addr))
            continue;
        if (s->stream == e->stream)
            s->stream = 0;
        s->tcp_failed = !well;
        s->udp_only = s->udp_only && !well;
        if (!well && !s->udp_only && (s->is_live || had_answered) && !g->leaving) {
            seed_ping(g, s);
            s->check_seq = had_answered ? s->seq : 0;
        }
        return;
    }
}

/*
 * A ping without a name comes from a speaker of ours that looks for its seeds: answer with an alive
 * message, too. memberlist always names the node.
 *
 * A member that we hold dead does not know it if we were cut off when we said so, and need not be
 * one of our seeds. It is told now, and refutes it.
 *
 * If TCP fails, a speaker of MetalLB knows us by UDP, but tells its own name only in its pings. A
 * suspect message makes it send an alive message, if the incarnation is not lower than its own,
 * which we have to guess.
 */
void gossip_seed_on_ping(struct gossip *g, struct gossip_addr from, const struct gossip_ping *p)
{
    const struct member *source = gossip_find(g, p->source_node.s);

    if (p->source_node.s[0] == '\0' || g->leaving)
        return;
    if (p->node.s[0] == '\0')
        gossip_send_alive(g, from);
    if (source != NULL && !gossip_is_live(source->state) && ip_eq(source->addr.ip, from.ip))
        gossip_accuse(g, source->addr, source->name, source->incarnation);
    if (source != NULL)
        return;
    for (size_t i = 0; i < g->seed_count; i++) {
        const struct seed *s = &g->seeds[i];

        if (s->is_live || !ip_eq(s->addr.ip, from.ip) || !mono_is_set(s->answers) ||
            mono_sub(g->now, s->answers) < STRANGER_NS)
            continue;
        g->guess = g->guess == 0 || g->guess >= GUESS_MAX ? GUESS_MIN : g->guess * GUESS_MIN;
        gossip_accuse(g, s->addr, p->source_node.s, g->guess);
        return;
    }
}

/*
 * --- joins ---
 *
 * The first push/pull with a running cluster returns all its members. While a cluster starts, some
 * nodes are still unknown to every member. They join by themselves, so a node with thousands of
 * addresses does not contact them all, but leaves the rest to gossip and to the pings of seeds.
 */

static size_t join_parallel(const struct join *j)
{
    return j->count < GOSSIP_LARGE ? JOIN_PARALLEL : JOIN_PARALLEL_LARGE;
}

static bool join_has_enough(const struct join *j)
{
    return j->next == j->count || (j->count >= GOSSIP_LARGE && j->exchanged >= JOIN_ENOUGH);
}

/* Picks the next address at random, so that starting nodes do not all contact the same peer. */
static struct gossip_addr join_next(struct gossip *g)
{
    struct join *j = &g->join;
    size_t left = j->count - j->next;
    size_t at = j->next + (left > 1 ? gossip_random_below(g, left) : 0);
    struct gossip_addr addr = j->todo[at];

    j->todo[at] = j->todo[j->next];
    j->todo[j->next++] = addr;
    return addr;
}

/* Begins as many exchanges as allowed, and ends the join after the last. A node that is known from
 * an earlier exchange needs none. */
static void join_go_on(struct gossip *g)
{
    struct join *j = &g->join;
    struct gossip_action *done;

    while (!join_has_enough(j) && j->under_way < join_parallel(j)) {
        struct gossip_addr addr = join_next(g);

        if (gossip_has_live_member_at(g, addr)) {
            j->joined++;
            continue;
        }
        j->under_way++;
        (void)push_pull(g, (struct exchange){.kind = EXCHANGE_JOIN,
                                             .addr = addr,
                                             .key = gossip_key_of(g, addr.ip)});
    }
    if (!j->active || j->under_way > 0)
        return;
    done = gossip_add_action(g, GOSSIP_TELL_JOIN_DONE);
    done->count = j->joined;
    done->expected = j->next;
    free(j->todo);
    *j = (struct join){0};
}

/* Adds an address unless it is listed or has a live member. links[i] belongs to todo[i]. */
static void join_add(struct gossip *g, struct gossip_index *listed, struct gossip_link *links,
                     struct gossip_addr addr)
{
    struct join *j = &g->join;
    uint32_t hash = gossip_hash_ip(addr.ip);

    for (struct gossip_link *l = NULL; (l = gossip_index_next(listed, l, hash)) != NULL;) {
        if (gossip_addr_eq(j->todo[l - links], addr))
            return;
    }
    if (gossip_has_live_member_at(g, addr))
        return;
    gossip_index_add(listed, &links[j->count], hash);
    j->todo[j->count++] = addr;
}

bool gossip_join(struct gossip *g, struct mono now, const struct gossip_addr *addrs, size_t count)
{
    struct join *j = &g->join;
    CLEANUP(xfreep) struct gossip_link *links = NULL;
    struct gossip_index listed = {0};

    g->now = now;
    if (j->active)
        return false;
    links = xcalloc(count + 1, sizeof(*links));
    j->todo = xcalloc(count + 1, sizeof(*j->todo));
    for (size_t i = 0; i < count; i++)
        join_add(g, &listed, links, addrs[i]);
    gossip_index_done(&listed, NULL);
    j->active = j->count > 0;
    if (j->active) {
        join_go_on(g);
    } else {
        free(j->todo);
        *j = (struct join){0};
    }
    return true;
}

/* --- the end of an exchange --- */

static void exchange_ended(struct gossip *g, const struct exchange *e, bool well)
{
    if (e->kind != EXCHANGE_PING && e->kind != EXCHANGE_MESSAGE)
        seed_exchange_ended(g, e, well);
    if (e->kind != EXCHANGE_JOIN)
        return;
    g->join.under_way--;
    if (well) {
        g->join.joined++;
        if (g->join.exchanged++ == 0)
            gossip_present(g);
    }
    join_go_on(g);
}

static void exchange_failed(struct gossip *g, const struct exchange *e, const char *why)
{
    if (e->kind == EXCHANGE_JOIN || e->kind == EXCHANGE_PERIODIC)
        gossip_tell_text(g, GOSSIP_TELL_PEER_FAILED, e->addr, why);
    exchange_ended(g, e, false);
}

/* --- replies on our streams --- */

static void on_state(struct gossip *g, const struct exchange *e, struct rd body)
{
    struct gossip_remote remote;
    int r = gossip_state_check(&remote, g, body);

    if (r < 0) {
        exchange_failed(g, e, gossip_state_refusal(r));
        return;
    }
    gossip_state_merge(g, e->addr, &remote);
    exchange_ended(g, e, true);
}

static void on_error(struct gossip *g, const struct exchange *e, struct rd body)
{
    struct gossip_error error;

    if (e->kind != EXCHANGE_SEEK && gossip_read_error(&error, &body) == 0)
        gossip_tell_text(g, GOSSIP_TELL_PEER_ERROR, e->addr, error.s);
    exchange_ended(g, e, false);
}

static void on_tcp_ack(struct gossip *g, const struct exchange *e, const struct gossip_message *m)
{
    struct rd body = m->body;
    uint32_t seq;

    if (m->type == GOSSIP_ACK && gossip_read_seq(&seq, &body) == 0 && seq == e->seq &&
        g->probe.active && g->probe.seq == seq)
        g->probe.tcp_answered = true;
}

/* An error in another key than that of our message: the peer could not read it. */
static bool is_key_error(const struct exchange *e, const struct gossip_message *m)
{
    return m->type == GOSSIP_ERROR && m->key >= 0 && (size_t)m->key != e->key && !e->retried;
}

static void exchange_retry(struct gossip *g, struct exchange e, size_t key)
{
    bool probed = g->probe.active && g->probe.seq == e.seq;
    struct gossip_ping p;

    e.key = key;
    e.retried = true;
    if (e.kind == EXCHANGE_SEEK) {
        seed_stream_changed(g, e.stream, push_pull(g, e));
    } else if (e.kind != EXCHANGE_PING) {
        (void)push_pull(g, e); /* its end is matched by address */
    } else if (probed) {
        p = gossip_own_ping(g, e.seq, g->probe.name);
        g->probe.stream = tcp_ping(g, e, &p);
    }
}

void gossip_on_reply(struct gossip *g, struct mono now, uint32_t stream, struct gossip_part frame)
{
    struct gossip_unwrap u = gossip_unwrap(g);
    struct exchange *found = exchange_find(g, stream), e;
    CLEANUP(gossip_message_done) struct gossip_message m = {0};
    enum gossip_opened o;

    g->now = now;
    if (found == NULL)
        return;
    e = exchange_del(g, found);
    if (e.kind == EXCHANGE_MESSAGE)
        return; /* the reply is an error; ignore it */
    o = gossip_frame_open(&m, &u, frame);
    if (o != GOSSIP_OPENED) {
        gossip_count_unopened(g, o);
        exchange_failed(g, &e, gossip_opened_text(o));
        return;
    }
    gossip_remember_key(g, e.addr.ip, m.key);
    if (is_key_error(&e, &m))
        exchange_retry(g, e, (size_t)m.key);
    else if (e.kind == EXCHANGE_PING)
        on_tcp_ack(g, &e, &m);
    else if (m.type == GOSSIP_ERROR)
        on_error(g, &e, m.body);
    else if (m.type == GOSSIP_PUSH_PULL)
        on_state(g, &e, m.body);
    else
        exchange_failed(g, &e, "unexpected answer");
}

void gossip_on_stream_lost(struct gossip *g, struct mono now, uint32_t stream)
{
    struct exchange *found = exchange_find(g, stream), e;

    g->now = now;
    if (found == NULL)
        return;
    e = exchange_del(g, found);
    exchange_failed(g, &e, "no answer");
}

/* --- requests on streams that a peer opened --- */

static struct gossip_blob error_frame(struct gossip *g, size_t key, const char *text)
{
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    gossip_write_error(&w, text);
    assert(!w.bad);
    return gossip_frame(g, key, (struct gossip_part){bytes, w.len});
}

void gossip_on_bad_request(struct gossip *g, enum gossip_reading why,
                           struct gossip_blob *ret_answer)
{
    g->dropped[GOSSIP_DROP_MALFORMED]++;
    *ret_answer = error_frame(
        g, 0, why == GOSSIP_READ_TOO_LARGE ? "remote state is too large" : "malformed message");
}

static void serve_ping(struct gossip *g, size_t key, struct rd body, struct gossip_blob *ret_answer)
{
    struct gossip_ping p;
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    if (gossip_read_ping(&p, &body) < 0) {
        g->dropped[GOSSIP_DROP_MALFORMED]++;
        return;
    }
    if (p.node.s[0] != '\0' && strcmp(p.node.s, g->me->name) != 0) {
        g->dropped[GOSSIP_DROP_WRONG_NODE]++;
        return;
    }
    gossip_write_ack(&w, p.seq);
    *ret_answer = gossip_frame(g, key, (struct gossip_part){bytes, w.len});
}

/* The answer is our state before the request is merged, as in memberlist. */
static void serve_push_pull(struct gossip *g, struct gossip_addr from, size_t key, struct rd body,
                            struct gossip_blob *ret_answer)
{
    struct gossip_remote remote;
    int r = gossip_state_check(&remote, g, body);

    if (r == -EBADMSG) {
        g->dropped[GOSSIP_DROP_MALFORMED]++;
        return;
    }
    *ret_answer = gossip_state_frame(g, key, remote.header.join);
    if (r < 0)
        gossip_tell_text(g, GOSSIP_TELL_PEER_FAILED, from, gossip_state_refusal(r));
    else
        gossip_state_merge(g, from, &remote);
}

static void serve_message(struct gossip *g, struct gossip_addr from, struct rd body)
{
    struct gossip_blob copy = {0};
    int64_t len;

    if (gossip_read_user_header(&len, &body) < 0 || body.left < (uint64_t)len ||
        (size_t)len > GOSSIP_SHARED_MAX) {
        g->dropped[GOSSIP_DROP_MALFORMED]++;
        return;
    }
    copy = (struct gossip_blob){xmalloc((size_t)len), (size_t)len};
    rd_copy(&body, copy.bytes, copy.len);
    gossip_add_action(g, GOSSIP_TELL_MESSAGE)->addr = from;
    gossip_set_action_bytes(g, copy);
}

void gossip_on_request(struct gossip *g, struct mono now, struct gossip_addr from,
                       struct gossip_part frame, struct gossip_blob *ret_answer)
{
    struct gossip_unwrap u = gossip_unwrap(g);
    CLEANUP(gossip_message_done) struct gossip_message m = {0};
    enum gossip_opened o = gossip_frame_open(&m, &u, frame);
    size_t key = gossip_key_of(g, from.ip);

    g->now = now;
    *ret_answer = (struct gossip_blob){0};
    if (o != GOSSIP_OPENED) {
        gossip_count_unopened(g, o);
        if (o != GOSSIP_BAD_LABEL)
            *ret_answer = error_frame(g, key, gossip_opened_text(o));
        return;
    }
    gossip_remember_key(g, from.ip, m.key);
    key = m.key >= 0 ? (size_t)m.key : key;
    switch (m.type) {
    case GOSSIP_PING:
        serve_ping(g, key, m.body, ret_answer);
        return;
    case GOSSIP_PUSH_PULL:
        serve_push_pull(g, from, key, m.body, ret_answer);
        return;
    case GOSSIP_USER:
        serve_message(g, from, m.body);
        return;
    default:
        g->dropped[GOSSIP_DROP_TYPE]++;
        return;
    }
}

/* --- sharing, periodic push/pulls, the clock --- */

static bool is_partner(const struct gossip *g, const struct member *m, const void *)
{
    return m != g->me && m->state == GOSSIP_IS_ALIVE;
}

void gossip_set_shared(struct gossip *g, struct mono now, struct gossip_part bytes)
{
    struct rd in = rd_from(bytes.bytes, bytes.len);

    assert(bytes.len <= GOSSIP_SHARED_MAX);
    gossip_blob_done(&g->shared);
    g->shared = (struct gossip_blob){xmalloc(bytes.len + 1), bytes.len};
    rd_copy(&in, g->shared.bytes, bytes.len);
    g->now = g->shared_at = now;
}

static void push_pull_with(struct gossip *g, const struct member *m)
{
    (void)push_pull(g, (struct exchange){.kind = EXCHANGE_PERIODIC,
                                         .addr = m->addr,
                                         .key = gossip_key_of(g, m->addr.ip)});
}

void gossip_share(struct gossip *g, struct mono now)
{
    struct member *m[GOSSIP_SHARE_PARTNERS];
    size_t count;

    g->now = now;
    count = g->leaving ? 0 : gossip_choose(g, m, GOSSIP_SHARE_PARTNERS, is_partner, NULL);
    for (size_t i = 0; i < count; i++)
        push_pull_with(g, m[i]);
}

static bool takes_messages(const struct gossip *g, const struct member *m, const void *arg)
{
    return is_partner(g, m, arg) && m->meta != NULL;
}

void gossip_hand_on(struct gossip *g, struct mono now, struct gossip_part bytes)
{
    CLEANUP(xfreep) uint8_t *message = xmalloc(USER_HEADER_ROOM + bytes.len);
    struct wr w = wr_to(message, USER_HEADER_ROOM + bytes.len);
    struct member *m[GOSSIP_SHARE_PARTNERS];
    size_t count;

    g->now = now;
    gossip_write_user_header(&w, bytes.len);
    wr_bytes(&w, bytes.bytes, bytes.len);
    assert(!w.bad && bytes.len <= GOSSIP_SHARED_MAX);
    count = gossip_choose(g, m, GOSSIP_SHARE_PARTNERS, takes_messages, NULL);
    for (size_t i = 0; i < count; i++) {
        struct exchange e = {.kind = EXCHANGE_MESSAGE,
                             .addr = m[i]->addr,
                             .deadline = mono_add(now, g->options.profile.tcp_timeout_ns),
                             .key = gossip_key_of(g, m[i]->addr.ip)};

        (void)exchange_open(g, &e, gossip_frame(g, e.key, (struct gossip_part){message, w.len}));
    }
}

void gossip_note(struct gossip *g, struct mono now, const char *name, struct gossip_part bytes)
{
    const struct member *m = gossip_find(g, name);
    uint8_t message[1 + GOSSIP_NOTE_MAX];
    struct wr w = wr_to(message, sizeof(message));

    g->now = now;
    wr_u8(&w, GOSSIP_USER);
    wr_bytes(&w, bytes.bytes, bytes.len);
    assert(!w.bad);
    if (m != NULL && m != g->me && m->state != GOSSIP_IS_DEAD && m->meta != NULL)
        gossip_send(g, m->addr, (struct gossip_part){message, w.len}, m->vsn.pmax >= PROTOCOL_CRC);
}

static int64_t push_pull_interval_ns(const struct gossip *g)
{
    int64_t interval_ns = g->options.profile.push_pull_interval_ns;

    if (g->count <= PUSH_PULL_SCALE_FROM)
        return interval_ns;
    return interval_ns *
           ((int64_t)ceil(log2((double)g->count) - log2((double)PUSH_PULL_SCALE_FROM)) + 1);
}

static void push_pull_tick(struct gossip *g)
{
    struct member *m;

    if (!mono_is_set(g->next_push_pull) || mono_before(g->now, g->next_push_pull))
        return;
    g->next_push_pull = mono_add(g->now, push_pull_interval_ns(g));
    if (!g->leaving && gossip_choose(g, &m, 1, is_partner, NULL) == 1)
        push_pull_with(g, m);
}

void gossip_exchange_tick(struct gossip *g)
{
    for (size_t i = 0; i < g->exchange_count;) {
        struct exchange e = g->exchanges[i];

        if (mono_before(g->now, e.deadline)) {
            i++;
            continue;
        }
        (void)exchange_del(g, &g->exchanges[i]); /* copied above */
        gossip_add_action(g, GOSSIP_DO_CLOSE)->stream = e.stream;
        exchange_failed(g, &e, "no answer in time");
    }
    gossip_state_tick(g);
    push_pull_tick(g);
}

struct mono gossip_exchange_deadline(const struct gossip *g)
{
    struct mono deadline = g->next_push_pull;

    for (size_t i = 0; i < g->exchange_count; i++)
        deadline = mono_earlier(deadline, g->exchanges[i].deadline);
    return deadline;
}

void gossip_exchange_done(struct gossip *g)
{
    free(g->exchanges);
    gossip_blob_done(&g->shared);
    gossip_blob_done(&g->kept.frame);
    free(g->join.todo);
}
