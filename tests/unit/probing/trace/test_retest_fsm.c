/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/retest_fsm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct mono at(int seconds)
{
    return (struct mono){seconds * NS_PER_SEC};
}

static bool end(struct retest *r, enum cause cause, bool all_fail, int seconds)
{
    return retest_end(
        r, &(struct path_verdict){.finding.cause = cause, .is_seen_by_probes = all_fail},
        &(struct retest_context){
            .interval_ns = 30 * NS_PER_SEC, .do_probes_fail = all_fail, .now = at(seconds)});
}

static void partial_loss_counts_twice_and_outlasts_a_lucky_probe(void **state)
{
    struct retest r = {0};

    (void)state;
    retest_hint(&r, HINT_PASSED, at(1));
    assert_false(mono_is_set(r.due));
    retest_hint(&r, HINT_DOUBT, at(1));
    assert_true(mono_is_due(r.due, at(1)) && end(&r, CAUSE_DEGRADED, false, 4));
    assert_true(retest_cause(&r, false) == CAUSE_NOT_PROBED && r.due.ns == at(9).ns);
    assert_int_equal(retest_cause(&r, true), CAUSE_DEGRADED); /* three unlucky probes */
    end(&r, CAUSE_DEGRADED, false, 12);
    retest_hint(&r, HINT_PASSED, at(13));
    assert_true(retest_cause(&r, false) == CAUSE_DEGRADED && r.due.ns == at(42).ns);
    retest_hint(&r, HINT_MOVED, at(14));
    assert_true(retest_cause(&r, false) == CAUSE_DEGRADED && r.due.ns == at(14).ns);
    end(&r, CAUSE_NOT_PROBED, false, 15);
    assert_int_equal(retest_cause(&r, false), CAUSE_DEGRADED);
    end(&r, CAUSE_ACCEPTED, false, 17);
    assert_false(r.has_result || mono_is_set(r.due));
}

static void an_unchanged_result_backs_off(void **state)
{
    static const struct {
        bool is_unchanged;
        int due_s;
    } tests[] = {{false, 5}, {false, 30}, {true, 60}, {true, 120}, {true, 120}, {false, 30}};
    struct retest r = {0};

    (void)state;
    for (size_t i = 0; i < sizeof(tests) / sizeof(*tests); i++) {
        retest_end(&r, &(struct path_verdict){.finding.cause = CAUSE_DEGRADED},
                   &(struct retest_context){.interval_ns = 30 * NS_PER_SEC,
                                            .now = at(1),
                                            .is_unchanged = tests[i].is_unchanged});
        assert_int_equal(r.due.ns, at(1 + tests[i].due_s).ns);
    }
}

static void false_alarms_back_off(void **state)
{
    struct retest r = {0};
    int tests = 0;

    (void)state;
    for (int s = 1; s < 3600; s += 30) {
        retest_hint(&r, HINT_DOUBT, at(s));
        if (mono_is_set(r.due))
            tests += !end(&r, CAUSE_ACCEPTED, false, s);
    }
    assert_int_equal(tests, 7);
    retest_hint(&r, HINT_FAILED, at(3600));
    assert_true(mono_is_set(r.due));
}

static void blocked_probes_stay_known_until_clients_fail(void **state)
{
    struct retest r = {0};

    (void)state;
    end(&r, CAUSE_NEVER_ANSWERED, true, 1);
    assert_false(end(&r, CAUSE_NOT_PROBED, false, 31));
    assert_true(retest_is_passive(&r) && retest_cause(&r, false) == CAUSE_NEVER_ANSWERED);
    assert_true(end(&r, CAUSE_SILENT, true, 61) && !retest_is_passive(&r));
    retest_hint(&r, HINT_PASSED, at(62));
    assert_false(r.has_result);
}

static void end_starting(struct retest *r, enum cause cause, bool may_refuse, int seconds)
{
    retest_end(r, &(struct path_verdict){.finding.cause = cause},
               &(struct retest_context){
                   .interval_ns = 30 * NS_PER_SEC, .may_refuse = may_refuse, .now = at(seconds)});
}

static void excused_refusals_outlast_a_lucky_probe_and_then_count(void **state)
{
    struct retest r = {0};

    (void)state;
    for (int s = 1; s < 600; s += 30) {
        end_starting(&r, CAUSE_STARTING, true, s);
        retest_hint(&r, HINT_PASSED, at(s + 1));
        assert_true(retest_cause(&r, false) == CAUSE_STARTING && r.due.ns == at(s + 30).ns);
    }
    end_starting(&r, CAUSE_NOT_PROBED, true, 595);
    assert_int_equal(retest_cause(&r, false), CAUSE_STARTING);
    end_starting(&r, CAUSE_DEGRADED, false, 601);
    retest_hint(&r, HINT_STARTED, at(602));
    assert_int_equal(retest_cause(&r, false), CAUSE_DEGRADED);
}

static void excused_refusals_end_with_the_start_and_hide_nothing(void **state)
{
    struct retest r = {0};

    (void)state;
    end_starting(&r, CAUSE_STARTING, true, 1);
    retest_hint(&r, HINT_STARTED, at(2));
    assert_false(r.has_result);
    end_starting(&r, CAUSE_STARTING, false, 3); /* this test began before */
    assert_false(r.has_result);
    end_starting(&r, CAUSE_STARTING, true, 10);
    retest_hint(&r, HINT_FAILED, at(11));
    assert_true(mono_is_due(r.due, at(11)));
    end_starting(&r, CAUSE_DEGRADED, true, 14);
    assert_int_equal(retest_cause(&r, false), CAUSE_NOT_PROBED); /* it needs a second test */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(partial_loss_counts_twice_and_outlasts_a_lucky_probe),
        cmocka_unit_test(an_unchanged_result_backs_off),
        cmocka_unit_test(false_alarms_back_off),
        cmocka_unit_test(excused_refusals_outlast_a_lucky_probe_and_then_count),
        cmocka_unit_test(excused_refusals_end_with_the_start_and_hide_nothing),
        cmocka_unit_test(blocked_probes_stay_known_until_clients_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
