/* SPDX-License-Identifier: Apache-2.0 */
#include "model_history.h"

#include "relay/shadows.h"

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <stdio.h>

enum { RECOVERY_S = 20, CLEANUP_S = 35, CAPTURE_MS = 3000 };

const struct history situations[SITUATIONS] = {
    {0},
    {1, {WAIT}},
    {3, {WAIT, ENTRY_PAUSES, DATA}},
    {5, {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, TO_ENTRY}},
    {5, {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, WAIT}},
};

/* --- observations --- */

static bool is_open(const struct model_entry *e)
{
    return e != NULL && e->expires_ms > world.now_ms && (e->status & IPS_SEEN_REPLY) != 0 &&
           e->state >= TCP_CONNTRACK_ESTABLISHED && e->state <= TCP_CONNTRACK_CLOSE_WAIT;
}

static const struct model_entry *entry_at(int n)
{
    return model_find(&world.nodes[n].kernel.conntrack, world.now_ms, world.clients[CLIENT].ends);
}

static size_t count_protected(int n)
{
    const struct relay *r = world.nodes[n].relay;

    return r != NULL && relay_shadows(r) != NULL
               ? shadows_report(relay_shadows(r)).connections[HANDOFF_OK]
               : 0;
}

static bool is_adopted(void)
{
    const struct model_entry *e = entry_at(HOME);

    return is_open(e) && e->tuples[1].to.ip == NODE_IP(ENTRY) && world.connections == 1 &&
           world.clients[CLIENT].state == OPEN;
}

/* The connection has not closed yet, so it may still count as protected. */
static bool awaits_last_ack(const struct model_entry *e)
{
    for (const struct model_socket *k = world.pod; k < world.pod + POD_SOCKETS; k++) {
        if (e != NULL && e->state == TCP_CONNTRACK_LAST_ACK && k->connection == e->connection &&
            k->state == OPEN && k->has_sent_fin && k->has_received_fin)
            return true;
    }
    return false;
}

static bool has_remains(void)
{
    for (int n = 0; n < NODES; n++) {
        if (is_open(entry_at(n)) || count_protected(n) > (awaits_last_ack(entry_at(n)) ? 1 : 0))
            return true;
    }
    return false;
}

static bool lasts(bool (*test)(void), int seconds)
{
    while (test() && seconds-- > 0)
        speakers_run(1000);
    return test();
}

static bool works(void)
{
    if (lasts(traffic_is_pending, RECOVERY_S))
        return false;
    event_play(DATA);
    return !lasts(traffic_is_pending, RECOVERY_S) && !world.has_reset;
}

/* --- one history --- */

/* All nodes return, and then the traffic does. At last, the client closes, the Pod is replaced, and
 * the client connects again. */
static unsigned finish(bool has_lost_state)
{
    unsigned failures = 0;

    world.loses_messages = false;
    world.delays = NULL;
    traffic_write(traffic_pod_socket(STRANGER));
    if (!world.nodes[ENTRY].is_cut && !world.nodes[HOME].is_cut &&
        !(world.has_blocked_gossip && world.has_broken_path) &&
        lasts(traffic_is_pending, RECOVERY_S))
        return BREAKS; /* packets must not wait for a speaker, unless nothing links the two nodes */
    event_play(HOME_RETURNS);
    event_play(ENTRY_RETURNS);
    if (!works())
        return BREAKS;
    traffic_retransmit(); /* the stranger may still be connecting */
    if (!has_lost_state && lasts(is_adopted, RECOVERY_S))
        failures |= STAYS_ADOPTED;
    event_play(TO_ENTRY);
    if (!works())
        return failures | BREAKS;
    for (int c = 0; c < CLIENTS; c++) {
        traffic_close(traffic_pod_socket(c));
        traffic_close(&world.clients[c]);
    }
    if (!works())
        return failures | BREAKS;
    if (lasts(has_remains, CLEANUP_S))
        return failures | LEAVES_REMAINS;
    world.pod_port++;
    traffic_connect(CLIENT);
    return lasts(traffic_is_pending, CLEANUP_S) ? failures | LEAVES_REMAINS : failures;
}

/* The status needs a moment to follow a new connection, and a few tests to follow a broken path. */
static bool is_promised(void)
{
    return count_protected(ENTRY) > 0 && !world.nodes[ENTRY].is_paused && world.connections == 1 &&
           world.clients[CLIENT].state == OPEN && !world.has_broken_path && !world.has_reset;
}

/* These are `lost-reset` and `early-reuse` in guarantees.md. Conntrack lacks the evidence. */
static unsigned exceptions(void)
{
    const bool is_captured =
        world.captured_ms != 0 &&
        (world.has_lost_reset || world.captured_ms - world.closed_ms < CAPTURE_MS);

    return (world.has_lost_reset ? LEAVES_REMAINS : 0) |
           (is_captured ? BREAKS | BREAKS_PROMISE | LEAVES_REMAINS : 0);
}

struct outcome history_play(const struct history *h, enum model_product product, bool traces)
{
    bool has_lost_state = false, has_promise = false;
    struct outcome o = {0};

    events_begin(product, traces);
    for (const enum model_event *e = h->events; e < h->events + h->count; e++) {
        const bool is_loss = *e == POWER_LOSS || *e == SHUTDOWN;

        if ((int)*e >= FIRST_FAULT)
            has_promise = is_loss && is_promised();
        /* A connection that gets no shadow in time is handed off, as it is without protection. */
        if (*e == FALSE_SHUTDOWN && world.delays != NULL && count_protected(ENTRY) == 0)
            o.is_handed_off = true;
        has_lost_state |= is_loss;
        event_play(*e);
    }
    for (int e = 0; e < EVENTS; e++)
        o.is_possible[e] = event_is_possible((enum model_event)e);
    o.failures = finish(has_lost_state);
    o.excused = exceptions() | (o.is_handed_off ? STAYS_ADOPTED | LEAVES_REMAINS : 0);
    o.has_lost_reset = world.has_lost_reset;
    o.has_broken_path = world.has_broken_path;
    o.last_entry = world.last_entry;
    if (world.spins)
        o.failures |= SPINS;
    if (world.has_leak)
        o.failures |= LEAKS;
    if (has_promise && (o.failures & BREAKS) != 0)
        o.failures |= BREAKS_PROMISE;
    speakers_end();
    return o;
}

/* Some histories do their harm in any case, for example with a lost reset. */
struct outcome history_judge(const struct history *h, bool traces)
{
    struct outcome o = history_play(h, WITH_DEFAULTS, traces);
    unsigned unavoidable = o.failures & (LEAKS | BREAKS | LEAVES_REMAINS);

    for (int p = WITHOUT_PROTECTION; p <= WITHOUT_FORWARDING && unavoidable != 0; p++) {
        const struct outcome control = history_play(h, (enum model_product)p, false);
        unsigned failures = control.failures;

        /* Without forwarding, a move delays the close, so the next connection may open on the near
         * side of a broken path. That says nothing about one that has opened on the far side. */
        if (p == WITHOUT_FORWARDING && o.has_broken_path && o.last_entry == HOME &&
            control.last_entry != HOME)
            failures |= BREAKS;
        /* Forwarding hides a move, so conntrack may do what it would do without that move. */
        if (p == WITHOUT_FORWARDING && (unavoidable & ~failures & ~BREAKS) != 0)
            failures |= history_play(h, WITHOUT_MOVES, false).failures & (LEAKS | LEAVES_REMAINS);
        unavoidable &= failures | ((failures & BREAKS) != 0 ? LEAVES_REMAINS : 0);
    }
    o.failures &= ~unavoidable;
    o.excused &= o.failures;
    o.failures &= ~o.excused;
    return o;
}

void history_print(const struct history *h, unsigned failures)
{
    printf("# rule");
    for (int rule = 1; rule <= 5; rule++) {
        if ((failures >> (rule - 1) & 1) != 0)
            printf(" %d", rule);
    }
    printf((failures & SPINS) != 0 ? " fails, and a speaker spins:" : " fails:");
    for (size_t i = 0; i < h->count; i++)
        printf(" %s", event_names[h->events[i]]);
    printf("\n");
}
