/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state machine of a memberlist node: failure detection, received datagrams,
 * the clock. gossip_members.c changes the states of nodes, gossip_exchange.c has the TCP streams.
 *
 *   state           event                                 next     done
 *   unknown         alive message                         alive    GOSSIP_TELL_JOIN
 *   alive           alive message with news               alive    GOSSIP_TELL_UPDATE for metadata
 *   alive           suspect message, or our probe fails   suspect  start the suspicion timer
 *   suspect         suspect message of another node       suspect  shorten the timer
 *   suspect         alive message with news               alive    stop the timer
 *   suspect         the timer expires                     dead     GOSSIP_TELL_LEAVE
 *   alive           dead message of another node          suspect  tell it; a timer of one round
 *   suspect         dead message of another node          dead     GOSSIP_TELL_LEAVE
 *   alive, suspect  dead message of the node itself       left     GOSSIP_TELL_LEAVE
 *   dead, left      alive message with news               alive    GOSSIP_TELL_JOIN
 *   dead, left      GossipToTheDeadTime is over           unknown  at the end of a round of probes
 *
 * Each change is gossiped. A node raises its incarnation to publish a change of its own state: an
 * alive message is news if its incarnation is higher than the known one; suspect and dead messages
 * with a lower one are ignored. An alive message with another address is accepted if the node has
 * left, or if it answers only at the new address. A push/pull counts as such messages, but what the
 * peer considers dead becomes suspect.
 *
 * We refute messages about ourselves with an alive message of a higher incarnation, unless we are
 * leaving. Nothing is stored across a restart: a node that comes back learns from the others which
 * state they have for it, and refutes that.
 *
 * What differs from memberlist, without effect on the wire format: messages are handled in the
 * order of arrival (memberlist handles its queues last in, first out), random members are chosen
 * without repetition, the addresses of a join are tried in parallel and in a random order, only
 * some of them if they are many, and everything that a peer can make us store has a limit.
 */
#include "gossip/gossip_fsm.h"

#include "base/mem.h"
#include "base/random.h"
#include "base/sanitizer.h"
#include "base/text.h"
#include "gossip/gossip_int.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* What MetalLB's speakers send. */
static const struct gossip_vsn own_vsn = {.len = GOSSIP_VSN_LEN, .pmin = 1, .pmax = 5, .pcur = 2};

/*
 * --- failure detection ---
 *
 * One node at a time is probed: by a ping; if it does not answer, through other nodes and over TCP.
 * If there is no answer at all, it becomes suspect.
 */

static void send_ack(struct gossip *g, struct gossip_addr to, uint32_t seq)
{
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    gossip_write_ack(&w, seq);
    gossip_send_with_gossip(g, to, (struct gossip_part){bytes, w.len});
}

static void send_nack(struct gossip *g, struct gossip_addr to, uint32_t seq)
{
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    gossip_write_nack(&w, seq);
    gossip_send_with_gossip(g, to, (struct gossip_part){bytes, w.len});
}

static void send_ping(struct gossip *g, struct gossip_addr to, const struct gossip_ping *p)
{
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    gossip_write_ping(&w, p);
    assert(!w.bad);
    gossip_send_with_gossip(g, to, (struct gossip_part){bytes, w.len});
}

/* The address for an answer: the one in the message, else that of the sender. */
static struct gossip_addr requester(struct gossip_addr named, struct gossip_addr from)
{
    return named.ip.family != IP_NONE && named.port != 0 ? named : from;
}

static void on_ping(struct gossip *g, struct gossip_addr from, const struct gossip_ping *p)
{
    if (p->node.s[0] != '\0' && !str_eq(p->node.s, g->me->name)) {
        g->dropped[GOSSIP_DROP_WRONG_NODE]++;
        return;
    }
    send_ack(g, requester(p->source, from), p->seq);
    gossip_seed_on_ping(g, requester(p->source, from), p);
}

static void on_indirect_ping(struct gossip *g, struct gossip_addr from,
                             const struct gossip_indirect_ping *p)
{
    struct gossip_addr target = p->target;
    struct gossip_ping ping;

    if (target.ip.family == IP_NONE) {
        g->dropped[GOSSIP_DROP_MALFORMED]++;
        return;
    }
    if (g->relay_count == GOSSIP_RELAYS_MAX) {
        g->dropped[GOSSIP_DROP_FULL]++;
        return;
    }
    if (target.port == 0)
        target.port = g->me->addr.port;
    g->relays = array_grow(g->relays, &g->relay_cap, g->relay_count + 1, sizeof(struct relay));
    g->relays[g->relay_count++] =
        (struct relay){.seq = ++g->seq,
                       .their_seq = p->seq,
                       .requester = requester(p->source, from),
                       .nack = p->nack,
                       .deadline = mono_add(g->now, g->options.profile.probe_timeout_ns)};
    ping = gossip_own_ping(g, g->seq, p->node.s);
    send_ping(g, target, &ping);
}

static void relay_del(struct gossip *g, size_t i)
{
    g->relays[i] = g->relays[--g->relay_count];
}

static void probe_end(struct gossip *g)
{
    if (g->probe.stream != 0)
        gossip_stream_forget(g, g->probe.stream);
    free(g->probe.name);
    g->probe = (struct probe){0};
}

static void probe_done(struct gossip *g)
{
    free(g->probe.name);
    free(g->relays);
}

/* After a prompt answer, so many probes are skipped while heartbeats watch all members. */
enum { SPARE_PROBES = 2 };

static void on_ack(struct gossip *g, uint32_t seq)
{
    if (g->probe.active && g->probe.seq == seq) {
        g->spare_probes = g->probe.asked_others ? 0 : SPARE_PROBES;
        gossip_add_health(g, -1);
        probe_end(g);
        return;
    }
    for (size_t i = 0; i < g->relay_count; i++) {
        struct relay r = g->relays[i];

        if (r.seq != seq)
            continue;
        relay_del(g, i);
        send_ack(g, r.requester, r.their_seq);
        return;
    }
    if (!gossip_move_on_ack(g, seq))
        (void)gossip_seed_on_ack(g, seq); /* else it is too late */
}

static void on_nack(struct gossip *g, uint32_t seq)
{
    if (g->probe.active && g->probe.seq == seq)
        g->probe.nacks++;
}

/* A suspect node gets a suspect message with its ping, so that it can refute at once. */
static void probe_suspect(struct gossip *g, const struct member *m, const struct gossip_ping *p)
{
    uint8_t ping[GOSSIP_MESSAGE_MAX], suspect[GOSSIP_MESSAGE_MAX];
    struct wr w_ping = wr_to(ping, sizeof(ping)), w_suspect = wr_to(suspect, sizeof(suspect));
    struct wr w = wr_to(g->scratch, g->scratch_len);
    struct gossip_accusation a = {.incarnation = m->incarnation, .node = p->node};

    memcpy(a.from.s, g->me->name, strlen(g->me->name) + 1);
    gossip_write_ping(&w_ping, p);
    gossip_write_accusation(&w_suspect, GOSSIP_SUSPECT, &a);
    gossip_write_compound(&w, (struct gossip_part[]){{ping, w_ping.len}, {suspect, w_suspect.len}},
                          2);
    assert(!w_ping.bad && !w_suspect.bad && !w.bad);
    gossip_send(g, m->addr, (struct gossip_part){g->scratch, w.len}, m->vsn.pmax >= PROTOCOL_CRC);
}

static void probe_begin(struct gossip *g, const struct member *m)
{
    const struct gossip_profile *profile = &g->options.profile;
    int64_t period_ns = profile->probe_interval_ns * (g->health + 1);
    struct gossip_ping p = gossip_own_ping(g, ++g->seq, m->name);

    g->probe = (struct probe){.active = true,
                              .name = xstrdup(m->name),
                              .addr = m->addr,
                              .vsn = m->vsn,
                              .incarnation = m->incarnation,
                              .seq = p.seq,
                              .ask_others = mono_add(g->now, profile->probe_timeout_ns),
                              .deadline = mono_add(g->now, period_ns)};
    if (m->state == GOSSIP_IS_SUSPECT)
        probe_suspect(g, m, &p);
    else
        send_ping(g, m->addr, &p);
}

static bool can_help(const struct gossip *g, const struct member *m, const void *arg)
{
    const struct probe *p = arg;

    return m != g->me && m->state == GOSSIP_IS_ALIVE && !str_eq(m->name, p->name);
}

static void probe_ask(struct gossip *g, const struct member *helper)
{
    struct gossip_ping own = gossip_own_ping(g, g->probe.seq, g->probe.name);
    struct gossip_indirect_ping p = {.seq = own.seq,
                                     .target = g->probe.addr,
                                     .node = own.node,
                                     .nack = helper->vsn.pmax >= PROTOCOL_NACK,
                                     .source = own.source,
                                     .source_node = own.source_node};
    uint8_t bytes[GOSSIP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    gossip_write_indirect_ping(&w, &p);
    assert(!w.bad);
    g->probe.nacks_expected += p.nack ? 1 : 0;
    gossip_send_with_gossip(g, helper->addr, (struct gossip_part){bytes, w.len});
}

static void probe_ask_others(struct gossip *g)
{
    struct member *helpers[GOSSIP_CHOICE_MAX];
    size_t count =
        gossip_choose(g, helpers, g->options.profile.indirect_checks, can_help, &g->probe);
    struct gossip_ping p = gossip_own_ping(g, g->probe.seq, g->probe.name);

    g->probe.asked_others = true;
    for (size_t i = 0; i < count; i++)
        probe_ask(g, helpers[i]);
    if (!g->options.profile.disable_tcp_pings && g->probe.vsn.pmax >= PROTOCOL_TCP_PING)
        g->probe.stream = gossip_tcp_ping(g, g->probe.addr, &p, g->probe.deadline);
}

/* How much a failed probe lowers our health: if the helpers do not even send a nack, the fault may
 * be ours. */
static int health_penalty(const struct probe *p)
{
    if (p->nacks_expected == 0)
        return 1;
    return p->nacks < p->nacks_expected ? (int)(p->nacks_expected - p->nacks) : 0;
}

static void probe_fail(struct gossip *g)
{
    struct gossip_ping own = gossip_own_ping(g, 0, g->probe.name);
    struct gossip_accusation a = {
        .incarnation = g->probe.incarnation, .node = own.node, .from = own.source_node};
    const struct member *m = gossip_find(g, g->probe.name);

    if (m != NULL && !gossip_addr_eq(m->addr, g->probe.addr)) { /* it has moved meanwhile */
        probe_end(g);
        return;
    }
    if (g->probe.tcp_answered) {
        gossip_add_health(g, -1);
        gossip_tell(g, GOSSIP_TELL_TCP_ONLY, g->probe.name, g->probe.addr);
        probe_end(g);
        return;
    }
    gossip_add_health(g, health_penalty(&g->probe));
    gossip_tell(g, GOSSIP_TELL_SUSPECT, g->probe.name, g->probe.addr);
    probe_end(g);
    gossip_on_suspect(g, &a);
}

/* The next live node of the round; NULL: there is no other. */
static struct member *probe_next(struct gossip *g)
{
    for (size_t checked = 0; checked <= g->count; checked++) {
        struct member *m;

        if (g->probe_index >= g->count) {
            gossip_reset_members(g);
            g->probe_index = 0;
            continue;
        }
        m = g->members[g->probe_index++];
        if (m != g->me && gossip_is_live(m->state))
            return m;
    }
    return NULL;
}

static void relays_tick(struct gossip *g)
{
    for (size_t i = 0; i < g->relay_count;) {
        struct relay r = g->relays[i];

        if (mono_before(g->now, r.deadline)) {
            i++;
            continue;
        }
        relay_del(g, i);
        if (r.nack)
            send_nack(g, r.requester, r.their_seq);
    }
}

enum { META_PROBES = 10 }; /* a change of our metadata is gossiped again with that many probes */

/* Begins the next probe. If that is due during another one, it follows at its end. */
static void probe_start(struct gossip *g)
{
    int64_t interval_ns = g->options.profile.probe_interval_ns;
    int64_t late_ns = mono_sub(g->now, g->next_probe);
    const bool is_watched = mono_before(g->now, g->wakeup);
    const bool has_new_meta = mono_is_set(g->meta_changed) &&
                              mono_sub(g->now, g->meta_changed) < META_PROBES * interval_ns;
    const struct member *m;

    if (g->probe.active || late_ns < 0)
        return;
    g->next_probe =
        is_watched ? g->wakeup : mono_add(g->next_probe, (late_ns / interval_ns + 1) * interval_ns);
    if (g->leaving)
        return;
    if (is_watched && g->spare_probes > 0 && !has_new_meta) {
        g->spare_probes--;
        g->heard = g->now; /* our own pause must not count as silence of the members */
        return;
    }
    g->spare_probes = 0;
    m = probe_next(g);
    if (m == NULL)
        return;
    probe_begin(g, m);
    /* A partition of a second outlasts a broadcast, and the next push/pull may be far away. */
    if (has_new_meta)
        gossip_repeat_alive(g);
}

void gossip_set_watched(struct gossip *g, struct mono wakeup)
{
    g->wakeup = wakeup;
}

static void probe_tick(struct gossip *g)
{
    relays_tick(g);
    if (g->probe.active && !g->probe.asked_others && !mono_before(g->now, g->probe.ask_others))
        probe_ask_others(g);
    if (g->probe.active && !mono_before(g->now, g->probe.deadline))
        probe_fail(g);
    probe_start(g);
}

static struct mono probe_deadline(const struct gossip *g)
{
    struct mono deadline = g->next_probe;

    if (g->probe.active)
        deadline = g->probe.asked_others ? g->probe.deadline
                                         : mono_earlier(g->probe.ask_others, g->probe.deadline);
    for (size_t i = 0; i < g->relay_count; i++)
        deadline = mono_earlier(deadline, g->relays[i].deadline);
    return deadline;
}

/* --- rounds of gossip --- */

/* Selects the recipients of gossip. Includes recently dead nodes, so that they can refute. */
static bool is_listener(const struct gossip *g, const struct member *m, const void *)
{
    if (m == g->me)
        return false;
    switch (m->state) {
    case GOSSIP_IS_ALIVE:
    case GOSSIP_IS_SUSPECT:
        return true;
    case GOSSIP_IS_DEAD:
        return mono_sub(g->now, m->changed) <= g->options.profile.gossip_to_dead_ns;
    case GOSSIP_HAS_LEFT:
        return false;
    }
    return false;
}

static void gossip_round(struct gossip *g)
{
    struct member *to[GOSSIP_CHOICE_MAX];
    size_t count;

    if (gossip_queue_count(g->queue) == 0)
        return;
    count = gossip_choose(g, to, g->options.profile.gossip_nodes, is_listener, NULL);
    for (size_t i = 0; i < count; i++) {
        struct gossip_part parts[GOSSIP_PARTS_MAX];
        size_t n = gossip_pick(g, parts, 0, GOSSIP_PARTS_MAX);

        if (n == 0)
            return;
        gossip_send_parts(g, to[i]->addr, parts, n, to[i]->vsn.pmax >= PROTOCOL_CRC);
    }
}

static bool has_gossip(const struct gossip *g)
{
    if (gossip_queue_count(g->queue) == 0)
        return false;
    for (size_t i = 0; i < g->count; i++) {
        if (is_listener(g, g->members[i], NULL))
            return true;
    }
    return false;
}

/* Sets the time of the next round after now. */
static void advance_round(struct gossip *g)
{
    int64_t interval_ns = g->options.profile.gossip_interval_ns;
    int64_t late_ns = mono_sub(g->now, g->next_gossip);

    if (late_ns >= 0)
        g->next_gossip = mono_add(g->next_gossip, (late_ns / interval_ns + 1) * interval_ns);
}

/* Without messages or listeners there is no wake-up for a round. The next message then waits for
 * the next regular round. */
static void skip_idle_rounds(struct gossip *g)
{
    if (!has_gossip(g))
        advance_round(g);
}

static void gossip_round_tick(struct gossip *g)
{
    if (mono_before(g->now, g->next_gossip))
        return;
    advance_round(g);
    gossip_round(g);
}

/* --- leaving --- */

static bool has_other_members(const struct gossip *g)
{
    for (size_t i = 0; i < g->count; i++) {
        if (g->members[i] != g->me && gossip_is_live(g->members[i]->state))
            return true;
    }
    return false;
}

static void leave_check(struct gossip *g)
{
    if (!g->leaving || g->left_told)
        return;
    if (gossip_queue_has(g->queue, g->farewell) && has_other_members(g))
        return;
    g->left_told = true;
    (void)gossip_add_action(g, GOSSIP_TELL_LEFT); /* without data */
}

void gossip_leave(struct gossip *g, struct mono now)
{
    const struct gossip_accusation a = gossip_farewell(g);

    g->now = now;
    if (g->leaving)
        return;
    g->leaving = true;
    gossip_on_dead(g, &a);
    leave_check(g);
}

/* --- received datagrams --- */

struct arrival {
    struct gossip *g;
    struct gossip_addr from;
};

static void on_alive_message(struct gossip *g, struct rd *body)
{
    struct gossip_record a;

    if (gossip_read_alive(&a, body) < 0) {
        g->dropped[GOSSIP_DROP_MALFORMED]++;
        return;
    }
    if (a.addr.port == 0)
        a.addr.port = g->me->addr.port;
    gossip_on_alive(g, &a);
}

/* A process that leaves just after its start may not know the incarnation of its predecessor. The
 * suspect message tells it, and it repeats its farewell. */
static void on_farewell(struct gossip *g, struct gossip_addr from,
                        const struct gossip_accusation *a)
{
    const struct member *m = gossip_find(g, a->node.s);

    if (m != NULL && m != g->me && gossip_is_live(m->state) && a->incarnation < m->incarnation &&
        gossip_addr_eq(m->addr, from))
        gossip_accuse(g, from, m->name, m->incarnation);
    gossip_on_dead(g, a);
}

static void on_accusation(struct gossip *g, struct gossip_addr from, uint8_t type, struct rd *body)
{
    struct gossip_accusation a;

    if (gossip_read_accusation(&a, body) < 0)
        g->dropped[GOSSIP_DROP_MALFORMED]++;
    else if (type == GOSSIP_SUSPECT)
        gossip_on_suspect(g, &a);
    else if (str_eq(a.node.s, a.from.s))
        on_farewell(g, from, &a);
    else
        gossip_on_dead_report(g, &a);
}

static void on_probing(struct gossip *g, struct gossip_addr from, uint8_t type, struct rd *body)
{
    struct gossip_ping ping;
    struct gossip_indirect_ping indirect;
    uint32_t seq;

    if (type == GOSSIP_PING && gossip_read_ping(&ping, body) == 0)
        on_ping(g, from, &ping);
    else if (type == GOSSIP_INDIRECT_PING && gossip_read_indirect_ping(&indirect, body) == 0)
        on_indirect_ping(g, from, &indirect);
    else if (type == GOSSIP_ACK && gossip_read_seq(&seq, body) == 0)
        on_ack(g, seq);
    else if (type == GOSSIP_NACK && gossip_read_seq(&seq, body) == 0)
        on_nack(g, seq);
    else
        g->dropped[GOSSIP_DROP_MALFORMED]++;
}

static bool is_live_member(const struct gossip *g, struct ip ip)
{
    const struct member *m = NULL;

    while ((m = gossip_next_at(g, m, ip)) != NULL) {
        if (gossip_is_live(m->state))
            return true;
    }
    return false;
}

/* Handles a datagram from a peer's gossip_note. */
static void on_note(const struct arrival *a, struct rd body)
{
    const bool is_live = is_live_member(a->g, a->from.ip);
    struct gossip_blob copy;

    if (!is_live) {
        const struct member *lost = gossip_next_at(a->g, NULL, a->from.ip);

        if (lost != NULL && !a->g->leaving) /* it is back, and refutes that */
            gossip_accuse(a->g, lost->addr, lost->name, lost->incarnation);
        else if (!a->g->leaving) /* a member at a new address; such a ping gets its alive message */
            gossip_send_bare_ping(a->g, a->from, ++a->g->seq, "");
        if (lost == NULL || lost->state != GOSSIP_HAS_LEFT)
            return;
    }
    copy = (struct gossip_blob){xmalloc(body.left), body.left};
    rd_copy(&body, copy.bytes, copy.len);
    gossip_add_action(a->g, is_live ? GOSSIP_TELL_MESSAGE : GOSSIP_TELL_PARTING)->addr = a->from;
    gossip_set_action_bytes(a->g, copy);
}

static void on_message(void *arg, uint8_t type, struct rd *body)
{
    const struct arrival *a = arg;

    switch (type) {
    case GOSSIP_PING:
    case GOSSIP_INDIRECT_PING:
    case GOSSIP_ACK:
    case GOSSIP_NACK:
        on_probing(a->g, a->from, type, body);
        return;
    case GOSSIP_ALIVE:
        on_alive_message(a->g, body);
        return;
    case GOSSIP_SUSPECT:
    case GOSSIP_DEAD:
        on_accusation(a->g, a->from, type, body);
        return;
    case GOSSIP_USER:
        on_note(a, *body);
        return;
    default:
        a->g->dropped[GOSSIP_DROP_TYPE]++;
        return;
    }
}

/* Even a probe of a dead member brings a packet, from those that were asked to repeat it. */
enum { SILENT_PROBES = 3 };

bool gossip_is_silent(const struct gossip *g, struct mono now)
{
    return mono_sub(now, g->heard) > SILENT_PROBES * g->options.profile.probe_interval_ns;
}

/* The members that we have suspected meanwhile have not heard of it, and could not refute it. */
static void end_silence(struct gossip *g)
{
    bool has_others = false;

    for (size_t i = 0; i < g->count; i++) {
        const struct member *m = g->members[i];

        has_others = has_others || (m != g->me && gossip_is_live(m->state));
        if (m->state == GOSSIP_IS_SUSPECT)
            gossip_accuse(g, m->addr, m->name, m->incarnation);
    }
    if (!has_others)
        return;
    g->silence_ended = g->now;
    gossip_tell(g, GOSSIP_TELL_MISSED, g->me->name, g->me->addr);
}

void gossip_on_packet(struct gossip *g, struct mono now, struct gossip_addr from,
                      struct gossip_part bytes)
{
    CLEANUP(sanitizer_release) const uint8_t *packet = sanitizer_isolate(bytes.bytes, bytes.len);
    struct gossip_unwrap u = gossip_unwrap(g);
    CLEANUP(gossip_message_done) struct gossip_message m = {0};
    enum gossip_opened o = gossip_packet_open(&m, &u, (struct gossip_part){packet, bytes.len});
    struct arrival a = {.g = g, .from = from};

    g->now = now;
    skip_idle_rounds(g);
    if (o != GOSSIP_OPENED) {
        gossip_count_unopened(g, o);
        return;
    }
    if (gossip_is_silent(g, now))
        end_silence(g);
    g->heard = now;
    gossip_remember_key(g, from.ip, m.key);
    g->dropped[GOSSIP_DROP_MALFORMED] += gossip_message_each(&m, on_message, &a);
    leave_check(g);
}

/* --- the clock --- */

void gossip_tick(struct gossip *g, struct mono now)
{
    g->now = now;
    skip_idle_rounds(g);
    probe_tick(g);
    gossip_fire_suspicions(g); /* after probe_tick, which may confirm a suspicion */
    gossip_moves_tick(g);
    gossip_exchange_tick(g);
    gossip_seek_tick(g);
    gossip_round_tick(g);
    leave_check(g);
}

struct mono gossip_deadline(const struct gossip *g)
{
    struct mono deadline = probe_deadline(g);

    if (has_gossip(g))
        deadline = mono_earlier(deadline, g->next_gossip);
    deadline = mono_earlier(deadline, g->next_suspicion);
    deadline = mono_earlier(deadline, g->next_seek);
    deadline = mono_earlier(deadline, gossip_moves_deadline(g));
    return mono_earlier(deadline, gossip_exchange_deadline(g));
}

/* --- creation --- */

static struct mono stagger(struct gossip *g, int64_t interval_ns)
{
    return mono_add(g->now, (int64_t)random_below(&g->random_state, (uint64_t)interval_ns) + 1);
}

static struct gossip_record own_record(const struct gossip_options *o)
{
    struct gossip_record r = {.addr = o->addr, .incarnation = 1, .vsn = own_vsn};

    assert(o->name[0] != '\0' && strlen(o->name) <= GOSSIP_NAME_MAX);
    memcpy(r.name.s, o->name, strlen(o->name) + 1);
    return r;
}

/* Makes our own node a member by an alive message. It is not refuted, since `me` is not set yet. */
static void become_member(struct gossip *g)
{
    struct gossip_record self = own_record(&g->options);

    gossip_on_alive(g, &self);
    g->me = gossip_find(g, self.name.s);
    assert(g->me != NULL);
}

struct gossip *gossip_new(const struct gossip_options *options, struct mono now)
{
    struct gossip *g = xcalloc(1, sizeof(*g));
    const struct gossip_profile *p = &g->options.profile;

    g->options = *options;
    g->now = g->heard = now;
    g->random_state = options->seed;
    g->queue = gossip_queue_new();
    g->scratch_len = p->udp_buffer_size + 2 * GOSSIP_MESSAGE_MAX;
    g->scratch = xmalloc(g->scratch_len);
    become_member(g);
    g->options.name = g->me->name;
    g->next_probe = stagger(g, p->probe_interval_ns);
    g->next_gossip = stagger(g, p->gossip_interval_ns);
    if (p->push_pull_interval_ns > 0)
        g->next_push_pull =
            mono_add(stagger(g, p->push_pull_interval_ns), p->push_pull_interval_ns);
    return g;
}

struct gossip *gossip_free(struct gossip *g)
{
    if (g == NULL)
        return NULL;
    for (size_t i = g->action_next; i < g->action_count; i++)
        gossip_action_done(&g->actions[i]);
    gossip_action_done(&g->current);
    free(g->actions);
    probe_done(g);
    gossip_exchange_done(g);
    gossip_seek_done(g);
    gossip_members_done(g);
    gossip_keys_done(g);
    gossip_queue_free(g->queue);
    free(g->scratch);
    free(g);
    return NULL;
}

/* --- queries --- */

struct mono gossip_silence_ended(const struct gossip *g)
{
    return g->silence_ended;
}

uint64_t gossip_dropped(const struct gossip *g, enum gossip_drop why)
{
    return g->dropped[why];
}

const char *gossip_drop_name(enum gossip_drop why)
{
    switch (why) {
    case GOSSIP_DROP_LABEL:
        return "label";
    case GOSSIP_DROP_KEY:
        return "key";
    case GOSSIP_DROP_CRC:
        return "checksum";
    case GOSSIP_DROP_MALFORMED:
        return "malformed";
    case GOSSIP_DROP_TYPE:
        return "type";
    case GOSSIP_DROP_WRONG_NODE:
        return "wrong node";
    case GOSSIP_DROP_FULL:
        return "full";
    }
    return "";
}
