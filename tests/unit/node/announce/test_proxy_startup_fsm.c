/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/proxy_startup_fsm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { NEVER = 3600 };

struct outcome {
    int64_t late_ms;
    unsigned checks;
    enum proxy_startup_state state;
};

/* Runs for an hour. Our port and that of a peer open after so many seconds. */
static struct outcome play(int64_t own_s, int64_t peer_s)
{
    struct proxy_startup_fsm f = {.since = {1}};
    struct outcome o = {0};

    for (struct mono now = f.since, next; mono_is_set(now) && now.ns < NEVER * NS_PER_SEC;
         now = next) {
        next = proxy_startup_fsm_on_check(&f, now, now.ns > own_s * NS_PER_SEC,
                                          now.ns > peer_s * NS_PER_SEC);
        if (f.state == PROXY_STARTUP_MISSING || f.state == PROXY_STARTUP_SYNCING)
            o.late_ms += mono_sub(next, now) / NS_PER_MS;
        o.checks++;
    }
    o.state = f.state;
    return o;
}

static void a_running_proxy_is_asked_once(void **state)
{
    (void)state;
    assert_int_equal(play(0, 0).late_ms, 0);
    assert_int_equal(play(0, 0).checks, 1);
}

static void a_late_proxy_gets_time_for_its_rules(void **state)
{
    (void)state;
    assert_int_equal(play(60, 0).late_ms, 65000);
    assert_int_equal(play(60, 0).state, PROXY_STARTUP_RUNNING);
}

static void the_wait_is_bounded(void **state)
{
    (void)state;
    assert_int_equal(play(NEVER, 0).late_ms, 120000);
    assert_int_equal(play(600, 0).late_ms, 120000);
    assert_int_equal(play(600, 0).state, PROXY_STARTUP_RUNNING);
}

static void a_cluster_without_the_port_never_waits(void **state)
{
    (void)state;
    assert_int_equal(play(NEVER, NEVER).late_ms, 0);
    assert_in_range(play(NEVER, NEVER).checks, 60, 80);
    assert_int_equal(play(NEVER, 600).late_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_running_proxy_is_asked_once),
        cmocka_unit_test(a_late_proxy_gets_time_for_its_rules),
        cmocka_unit_test(the_wait_is_bounded),
        cmocka_unit_test(a_cluster_without_the_port_never_waits),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
