/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tries every order of events for one connection and its successor, and checks the five rules of
 * docs/internals/guarantees.md. A history is one of the situations of model_history.h, followed by
 * up to $ORDER_EVENTS events, of which up to two are faults. Short histories come first.
 *
 * To see each packet and message of one history, pass its events as arguments.
 */
#include "model_history.h"

#include "base/log.h"
#include "relay/shadows.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { FAULTS_MAX = 2, SHOWN_MAX = 10 };

static struct {
    size_t histories, failed, excused;
} tally;

static void report(const struct history *h, unsigned failures)
{
    if (tally.failed++ < SHOWN_MAX || getenv("ORDER_SHOW_ALL") != NULL)
        history_print(h, failures);
}

/* Judges the histories with exactly `left` more events. One that has failed is not extended. */
/* NOLINTNEXTLINE(misc-no-recursion): `left` limits the depth */
static void explore(struct history h, long left, int faults)
{
    const struct outcome o = history_judge(&h, false);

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
    assert_int_equal(history_play(&loss, WITH_DEFAULTS, false).failures, 0);
    assert_int_equal(history_play(&loss, WITHOUT_PROTECTION, false).failures, BREAKS);
    assert_int_equal(history_play(&move, WITHOUT_PROTECTION, false).failures, 0);
    assert_int_equal(history_play(&move, WITHOUT_FORWARDING, false).failures, BREAKS);
    assert_int_equal(history_play(&situations[1], WITHOUT_FORWARDING, false).failures, 0);
}

static unsigned failures_of(struct history h, enum model_product product)
{
    return history_play(&h, product, false).failures;
}

static void an_early_sweep_gives_no_source_port_to_a_stranger(void **state)
{
    const struct history paused = {
        7, {HOME_PAUSES, DATA, RESET, TO_THIRD, TO_ENTRY, WAIT, NEW_CLIENT}};
    const struct history cut = {6, {HOME_IS_CUT_OFF, TO_THIRD, TO_ENTRY, RESET, WAIT, NEW_CLIENT}};

    (void)state;
    assert_int_equal(failures_of(paused, WITHOUT_MOVES) & LEAKS, 0);
    assert_int_equal(failures_of(paused, WITH_DEFAULTS) & LEAKS, 0);
    assert_int_equal(failures_of(cut, WITH_DEFAULTS) & LEAKS, 0);
}

static void an_adopted_entry_ends_although_a_syn_has_replaced_its_bypass(void **state)
{
    const struct history same = {7,
                                 {WAIT, ENTRY_PAUSES, ENTRY_RETURNS, TO_ENTRY, DATA, RESET, REUSE}};
    const struct history other = {
        7, {WAIT, ENTRY_PAUSES, ENTRY_RETURNS, TO_ENTRY, RESET, REUSE, NEW_CLIENT}};

    (void)state;
    assert_int_equal(failures_of(same, WITH_DEFAULTS), 0);
    assert_int_equal(failures_of(other, WITH_DEFAULTS), 0);
}

static void a_half_closed_connection_survives_a_stranger_after_a_reboot(void **state)
{
    const struct history h = {
        7, {WAIT, POWER_LOSS, ENTRY_RETURNS, POD_FIN, TO_ENTRY, NEW_CLIENT, WAIT}};

    (void)state;
    assert_int_equal(failures_of(h, WITH_DEFAULTS), 0);
}

static void a_returned_entry_captures_nothing_some_seconds_after_its_close(void **state)
{
    const struct history reset = {
        10, {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, WAIT, TO_ENTRY, RESET, WAIT, TO_HOME, REUSE}};
    const struct history closed = {
        9, {WAIT, ENTRY_PAUSES, ENTRY_RETURNS, CLIENT_FIN, WAIT, POD_FIN, WAIT, TO_HOME, REUSE}};

    (void)state;
    assert_int_equal(failures_of(reset, WITH_DEFAULTS), 0);
    assert_int_equal(failures_of(closed, WITH_DEFAULTS), 0);
}

static void a_returned_entry_passes_a_retransmitted_fin(void **state)
{
    const struct history h = {10,
                              {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, WAIT, HOME_PAUSES,
                               CLIENT_FIN, HOME_RETURNS, POD_FIN, HOME_RESTARTS}};

    (void)state;
    assert_int_equal(failures_of(h, WITH_DEFAULTS), 0);
}

static void an_adopted_entry_captures_nothing_some_seconds_after_its_reset(void **state)
{
    const struct history h = {7, {WAIT, POWER_LOSS, TO_HOME, RESET, WAIT, TO_THIRD, REUSE}};

    (void)state;
    assert_int_equal(failures_of(h, WITH_DEFAULTS), 0);
}

static void a_restarted_speaker_renews_as_often_as_its_predecessor(void **state)
{
    const struct history h = {9,
                              {WAIT, ENTRY_PAUSES, DATA, ENTRY_RETURNS, TO_ENTRY, HOME_RESTARTS,
                               REUSE, RESET, ENTRY_RESTARTS}};

    (void)state;
    assert_int_equal(failures_of(h, WITH_DEFAULTS), 0);
}

static void a_control_must_have_the_same_connection(void **state)
{
    const struct history late = {5, {POD_FIN, TO_HOME, REUSE, TO_ENTRY, TESTS_FAIL}};
    const struct history same = {6, {POD_FIN, CLIENT_FIN, TO_HOME, REUSE, TO_ENTRY, TESTS_FAIL}};

    (void)state;
    assert_int_equal(failures_of(late, WITHOUT_PROTECTION), BREAKS);
    assert_int_equal(history_play(&late, WITHOUT_FORWARDING, false).last_entry, ENTRY);
    assert_int_equal(failures_of(same, WITHOUT_FORWARDING), BREAKS);
    assert_int_equal(history_judge(&late, false).failures, 0);
}

static void conntrack_alone_ignores_a_reset_after_a_lost_segment(void **state)
{
    const struct history h = {5, {ENTRY_PAUSES, CLIENT_FIN, POD_FIN, ENTRY_RETURNS, RESET}};

    (void)state;
    assert_int_equal(failures_of(h, WITHOUT_MOVES), LEAVES_REMAINS);
    assert_int_equal(history_judge(&h, false).failures, 0);
    assert_int_equal(failures_of((struct history){2, {TO_THIRD, RESET}}, WITHOUT_MOVES), 0);
}

static void masquerading_alone_reuses_the_port_of_a_pod_that_has_missed_the_end(void **state)
{
    static const struct history all[] = {
        {7, {TO_THIRD, HOME_IS_CUT_OFF, RESET, WAIT, WAIT, TO_ENTRY, NEW_CLIENT}},
        {5, {HOME_PAUSES, POWER_LOSS, ENTRY_RETURNS, TO_ENTRY, NEW_CLIENT}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(all); i++) {
        assert_int_equal(failures_of(all[i], WITHOUT_MOVES) & LEAKS, LEAKS);
        assert_int_equal(history_judge(&all[i], false).failures, 0);
    }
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
        if ((history_play(&all[i], WITH_DEFAULTS, false).failures & BREAKS) != 0)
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
    failures = history_judge(&h, true).failures;
    if (failures != 0)
        report(&h, failures);
    return failures != 0;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_protection_survives_a_power_loss),
        cmocka_unit_test(an_early_sweep_gives_no_source_port_to_a_stranger),
        cmocka_unit_test(an_adopted_entry_ends_although_a_syn_has_replaced_its_bypass),
        cmocka_unit_test(a_half_closed_connection_survives_a_stranger_after_a_reboot),
        cmocka_unit_test(a_returned_entry_captures_nothing_some_seconds_after_its_close),
        cmocka_unit_test(a_returned_entry_passes_a_retransmitted_fin),
        cmocka_unit_test(an_adopted_entry_captures_nothing_some_seconds_after_its_reset),
        cmocka_unit_test(a_restarted_speaker_renews_as_often_as_its_predecessor),
        cmocka_unit_test(a_control_must_have_the_same_connection),
        cmocka_unit_test(conntrack_alone_ignores_a_reset_after_a_lost_segment),
        cmocka_unit_test(masquerading_alone_reuses_the_port_of_a_pod_that_has_missed_the_end),
        cmocka_unit_test(a_successor_survives_the_return_of_the_traffic),
        cmocka_unit_test(a_reset_during_a_pause_of_the_pods_node_ends_the_shadow),
        cmocka_unit_test(the_rules_hold_in_every_order),
    };

    log_set_silent();
    return argc > 1 ? replay(argv + 1) : cmocka_run_group_tests(tests, NULL, NULL);
}
