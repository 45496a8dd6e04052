/* SPDX-License-Identifier: Apache-2.0 */
/* What the speakers tell each other around an adoption, in the world of model_world.h. */
#include "relay/shadows.h"

#include "base/log.h"
#include "base/text.h"
#include "model_events.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

static struct shadows_report report_of(int node)
{
    return shadows_report(relay_shadows(world.nodes[node].relay));
}

static bool holds_packets(int node)
{
    return world.nodes[node].kernel.hold_until > world.now_ms + 500;
}

static uint32_t epoch_of_home(void)
{
    const struct relay_peer *p = relay_link_at(world.nodes[THIRD].relay, 0)->fsm.peers;

    return p[str_eq(p->node, "home") ? 0 : 1].shadow_epoch;
}

static int begin(void **state)
{
    (void)state;
    events_begin(WITH_DEFAULTS, false);
    event_play(WAIT);
    assert_int_equal(report_of(HOME).kept, 1);
    return 0;
}

static int end(void **state)
{
    (void)state;
    speakers_end();
    return 0;
}

/* An entry node that has noticed nothing would otherwise claim only in its next pass. */
static void an_adoption_ends_with_a_new_epoch(void **state)
{
    const uint32_t before = epoch_of_home();

    (void)state;
    event_play(ENTRY_PAUSES);
    assert_int_equal(report_of(HOME).adopted, 1);
    assert_true(holds_packets(THIRD));
    assert_int_not_equal(epoch_of_home(), before);
    assert_int_not_equal(epoch_of_home(), 0);
}

static void a_crash_causes_no_adoption_and_no_hold(void **state)
{
    (void)state;
    event_play(ENTRY_CRASHES);
    assert_false(holds_packets(THIRD));
    event_play(WAIT);
    assert_int_equal(report_of(HOME).adopted, 0);
    event_play(POWER_LOSS);
    assert_int_equal(report_of(HOME).adopted, 1);
}

static void a_false_shutdown_is_undone(void **state)
{
    (void)state;
    event_play(FALSE_SHUTDOWN);
    assert_int_equal(report_of(HOME).adopted, 1);
    event_play(ENTRY_RETURNS);
    event_play(WAIT);
    assert_int_equal(report_of(HOME).given_back, 1);
    assert_int_equal(report_of(ENTRY).connections[HANDOFF_OK], 1);
}

static void a_connection_is_given_back_although_the_tests_fail(void **state)
{
    (void)state;
    event_play(ENTRY_PAUSES);
    event_play(TESTS_FAIL);
    event_play(ENTRY_RETURNS);
    speakers_run(9000);
    assert_int_equal(report_of(HOME).given_back, 0);
    speakers_run(4000);
    assert_int_equal(report_of(HOME).given_back, 1);
}

static void a_node_reports_lost_entries_only_while_packets_are_held(void **state)
{
    static struct relay_link link;
    struct relay_link *item = &link;
    const struct relay_links links = {&item, 1, 1};
    struct relay_members m = {.options = &(struct relay_options){.node = "entry"}, .links = &links};

    (void)state;
    relay_members_tell_loss(&m, mono_now());
    free(relay_members_check(&m, mono_add(mono_now(), NS_PER_SEC)));
    assert_true(m.has_lost_entries);
    free(relay_members_check(&m, mono_add(mono_now(), 2 * NS_PER_SEC)));
    assert_false(m.has_lost_entries);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_adoption_ends_with_a_new_epoch),
        TEST(a_crash_causes_no_adoption_and_no_hold),
        TEST(a_false_shutdown_is_undone),
        TEST(a_connection_is_given_back_although_the_tests_fail),
        TEST(a_node_reports_lost_entries_only_while_packets_are_held),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
