/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/handoff_pace_fsm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { GRACE_MS = 5000, NEVER = 60000 };

static struct mono at(int64_t ms)
{
    return (struct mono){1 + ms * NS_PER_MS};
}

/* Returns when the passes of a shutdown end. The arguments say when the traffic has moved, when the
 * last connection enters, and when a stalled peer resumes. */
static int64_t exit_ms(int64_t moved_ms, int64_t entering_ms, int64_t stalled_ms)
{
    struct handoff_pace p = {.deadline = at(GRACE_MS)};
    int64_t ms = 0;

    for (struct mono now = handoff_pace_hurry(&p, at(0)); mono_is_set(now) && ms < NEVER;) {
        ms = now.ns / NS_PER_MS;
        if (ms == moved_ms)
            assert_true(mono_before(handoff_pace_on_moved(&p, now), p.deadline));
        now = handoff_pace_on_pass(
            &p, now,
            (struct handoff_pass){.began = now,
                                  .has_progress =
                                      ms <= entering_ms && handoff_pace_may_offer(&p, now),
                                  .needs_retry = ms < stalled_ms});
    }
    return ms;
}

static void a_shutdown_ends_soon_after_its_last_work(void **state)
{
    (void)state;
    assert_int_equal(exit_ms(100, 0, 0), 350);
    assert_int_equal(exit_ms(2000, 0, 0), 2250);
    assert_int_equal(exit_ms(100, 1000, 0), 1250);
    assert_int_equal(exit_ms(100, 0, 1500), 1500);
}

static void no_offer_can_outlast_the_grace_period(void **state)
{
    (void)state;
    assert_int_equal(exit_ms(100, NEVER, 0), 3700);
    assert_int_equal(exit_ms(100, 0, NEVER), 3500);
}

static void a_drain_slows_down_but_never_ends(void **state)
{
    struct handoff_pace p = {0};

    (void)state;
    for (int i = 0; i < 8; i++)
        assert_int_equal(
            handoff_pace_on_pass(&p, at(0), (struct handoff_pass){.list_ns = NS_PER_MS}).ns,
            at((i < 5 ? 250 << i : 8000) + 10).ns);
    assert_int_equal(
        handoff_pace_on_pass(&p, at(0), (struct handoff_pass){.has_progress = true}).ns,
        at(250).ns);
    assert_true(handoff_pace_may_offer(&p, at(NEVER)));
    assert_true(mono_is_set(handoff_pace_on_obstacle(at(0))));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_shutdown_ends_soon_after_its_last_work),
        cmocka_unit_test(no_offer_can_outlast_the_grace_period),
        cmocka_unit_test(a_drain_slows_down_but_never_ends),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
