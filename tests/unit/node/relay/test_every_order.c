/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tries every order of events for one connection and its successor, and checks the five rules of
 * docs/internals/guarantees.md. A history is one of the situations below, followed by up to
 * $ORDER_EVENTS events, of which up to two are faults. Short histories come first.
 *
 * To see each packet and message of one history, pass its events as arguments.
 */
#include "model_events.h"

#include "base/log.h"
#include "relay/shadows.h"

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { FAULTS_MAX = 2, HISTORY_MAX = 16, SHOWN_MAX = 10 };
enum { RECOVERY_S = 20, CLEANUP_S = 35, CAPTURE_MS = 3000 };

struct history {
    size_t count;
    enum model_event events[HISTORY_MAX];
};

/* The connection is young, protected, adopted, claimed, given back, or reset and forgotten. */
static const struct history situations[] = {
    {0},
    {1, {WAIT}},
    {3, {WAIT, ENTRY_PAUSES, DATA}},
    {5, {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, TO_ENTRY}},
    {5, {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, WAIT}},
};

enum {
    LEAKS = 1,
    BREAKS = 2,
    STAYS_ADOPTED = 4,
    LEAVES_REMAINS = 8,
    BREAKS_PROMISE = 16,
    SPINS = 32
};

struct outcome {
    unsigned failures; /* bit 0 is rule 1 */
    unsigned excused;
    bool is_possible[EVENTS]; /* as the next event */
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

static bool has_remains(void)
{
    for (int n = 0; n < NODES; n++) {
        if (is_open(entry_at(n)) || count_protected(n) > 0)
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

/* These are the exceptions that guarantees.md lists. Conntrack lacks the evidence in each. */
static unsigned exceptions(void)
{
    const bool is_captured =
        world.captured_ms != 0 &&
        (world.has_lost_reset || world.captured_ms - world.closed_ms < CAPTURE_MS);

    return (world.has_lost_reset ? LEAVES_REMAINS : 0) |
           (is_captured ? BREAKS | BREAKS_PROMISE | LEAVES_REMAINS : 0);
}

static struct outcome play(const struct history *h, enum model_product product, bool traces)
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
            o.excused = STAYS_ADOPTED | LEAVES_REMAINS;
        has_lost_state |= is_loss;
        event_play(*e);
    }
    for (int e = 0; e < EVENTS; e++)
        o.is_possible[e] = event_is_possible((enum model_event)e);
    o.failures = finish(has_lost_state);
    o.excused |= exceptions();
    if (world.spins)
        o.failures |= SPINS;
    if (world.has_leak)
        o.failures |= LEAKS;
    if (has_promise && (o.failures & BREAKS) != 0)
        o.failures |= BREAKS_PROMISE;
    speakers_end();
    return o;
}

/* Some histories break a connection or leave an entry in any case, for example with a lost reset.
 */
static struct outcome judge(const struct history *h, bool traces)
{
    struct outcome o = play(h, WITH_DEFAULTS, traces);
    unsigned unavoidable = o.failures & (BREAKS | LEAVES_REMAINS);

    for (int p = WITHOUT_PROTECTION; p <= WITHOUT_FORWARDING && unavoidable != 0; p++) {
        const unsigned failures = play(h, (enum model_product)p, false).failures;

        unavoidable &= (failures & BREAKS) != 0 ? BREAKS | LEAVES_REMAINS : failures;
    }
    o.failures &= ~unavoidable;
    o.excused &= o.failures;
    o.failures &= ~o.excused;
    return o;
}

/* --- all histories --- */

static struct {
    size_t histories, failed, excused;
} tally;

static void report(const struct history *h, unsigned failures)
{
    if (tally.failed++ >= SHOWN_MAX && getenv("ORDER_SHOW_ALL") == NULL)
        return;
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

/* Judges the histories with exactly `left` more events. One that has failed is not extended. */
/* NOLINTNEXTLINE(misc-no-recursion): `left` limits the depth */
static void explore(struct history h, long left, int faults)
{
    const struct outcome o = judge(&h, false);

    tally.histories += left == 0;
    tally.excused += left == 0 && o.excused != 0;
    if (left == 0 && o.failures != 0)
        report(&h, o.failures);
    h.count++;
    for (int e = 0; left > 0 && o.failures == 0 && e < (faults > 0 ? EVENTS : FIRST_FAULT); e++) {
        h.events[h.count - 1] = (enum model_event)e;
        if (o.is_possible[e] && (left > 1 || e < MESSAGES_ARE_LOST))
            explore(h, left - 1, faults - (e >= FIRST_FAULT));
    }
}

static void the_rules_hold_in_every_order(void **state)
{
    const char *bound = getenv("ORDER_EVENTS");
    const long events = bound != NULL ? strtol(bound, NULL, 10) : 2;

    (void)state;
    assert_in_range(events, 1, HISTORY_MAX / 2);
    for (long left = 0; left <= events; left++) {
        for (size_t i = 0; i < ARRAY_SIZE(situations); i++)
            explore(situations[i], left, FAULTS_MAX);
    }
    printf("# %zu of %zu histories fail, and %zu more meet an exception\n", tally.failed,
           tally.histories, tally.excused);
    assert_int_equal(tally.failed, 0);
}

/* Otherwise, a model in which nothing works would excuse everything. */
static void only_protection_survives_a_power_loss(void **state)
{
    const struct history loss = {3, {WAIT, POWER_LOSS, DATA}}, move = {2, {TO_THIRD, DATA}};

    (void)state;
    assert_int_equal(play(&loss, WITH_DEFAULTS, false).failures, 0);
    assert_int_equal(play(&loss, WITHOUT_PROTECTION, false).failures, BREAKS);
    assert_int_equal(play(&move, WITHOUT_PROTECTION, false).failures, 0);
    assert_int_equal(play(&move, WITHOUT_FORWARDING, false).failures, BREAKS);
    assert_int_equal(play(&situations[1], WITHOUT_FORWARDING, false).failures, 0);
}

/* The exceptions would excuse these histories. */
static void a_successor_survives_the_return_of_the_traffic(void **state)
{
    static const struct history all[] = {
        {3, {WAIT, POWER_LOSS, REUSE}},
        {4, {WAIT, ENTRY_PAUSES, DATA, REUSE}},
        {5, {WAIT, ENTRY_PAUSES, DATA, RESET, REUSE}},
        {5, {WAIT, RESET_IS_LOST, POWER_LOSS, REUSE, WAIT}},
        {4, {WAIT, FALSE_SHUTDOWN, DATA, REUSE}},
        {6, {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, WAIT, REUSE}},
        {6, {WAIT, RESET_IS_LOST, ENTRY_PAUSES, REUSE, ENTRY_RETURNS, WAIT}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        if ((play(&all[i], WITH_DEFAULTS, false).failures & BREAKS) != 0)
            fail_msg("history %zu", i);
    }
}

/* An adoption would otherwise revive the connection. */
static void a_reset_during_a_pause_of_the_pods_node_ends_the_shadow(void **state)
{
    static const enum model_event events[] = {WAIT, HOME_PAUSES, RESET, WAIT, HOME_RETURNS};

    (void)state;
    events_begin(WITH_DEFAULTS, false);
    for (size_t i = 0; i < ARRAY_SIZE(events); i++)
        event_play(events[i]);
    assert_int_equal(shadows_report(relay_shadows(world.nodes[HOME].relay)).kept, 0);
    speakers_end();
}

static int replay(char **names)
{
    struct history h = {0};
    unsigned failures;

    for (; *names != NULL; names++) {
        int e = 0;

        while (e < EVENTS && strcmp(*names, event_names[e]) != 0)
            e++;
        if (e == EVENTS || h.count == HISTORY_MAX) {
            printf("%s is not an event of model_events.c, or there are too many\n", *names);
            return 2;
        }
        h.events[h.count++] = (enum model_event)e;
    }
    failures = judge(&h, true).failures;
    if (failures != 0)
        report(&h, failures);
    return failures != 0;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_protection_survives_a_power_loss),
        cmocka_unit_test(a_successor_survives_the_return_of_the_traffic),
        cmocka_unit_test(a_reset_during_a_pause_of_the_pods_node_ends_the_shadow),
        cmocka_unit_test(the_rules_hold_in_every_order),
    };

    log_set_silent();
    return argc > 1 ? replay(argv + 1) : cmocka_run_group_tests(tests, NULL, NULL);
}
