/* SPDX-License-Identifier: Apache-2.0 */
/* How long a client waits to spread the load of many clients. */
#include "kube/kube_throttle.h"

#include "base/macro.h"
#include "base/mono.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { CLIENTS = 5000 };

static void a_few_do_not_wait(void **state)
{
    uint64_t random = 1;

    (void)state;
    for (size_t clients = 0; clients < 100; clients++)
        assert_int_equal(kube_throttle_pause(&random, clients), 0);
}

static void many_are_spread(void **state)
{
    static const struct {
        size_t clients;
        int64_t most_ns;
    } rows[] = {
        {100, NS_PER_SEC},
        {1000, 10 * NS_PER_SEC},
        {CLIENTS, 20 * NS_PER_SEC},
        {SIZE_MAX, 20 * NS_PER_SEC},
    };
    uint64_t random = 1;

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        unsigned tenths[10] = {0};

        for (int n = 0; n < CLIENTS; n++) {
            int64_t pause = kube_throttle_pause(&random, rows[i].clients);

            assert_in_range(pause, 0, rows[i].most_ns - 1);
            tenths[pause * 10 / rows[i].most_ns]++;
        }
        for (size_t t = 0; t < ARRAY_SIZE(tenths); t++)
            assert_in_range(tenths[t], CLIENTS / 10 * 8 / 10, CLIENTS / 10 * 12 / 10);
    }
}

static void many_ask_one_after_the_other(void **state)
{
    (void)state;
    assert_int_equal(kube_throttle_reads(0), SIZE_MAX);
    assert_int_equal(kube_throttle_reads(99), SIZE_MAX);
    assert_int_equal(kube_throttle_reads(100), 3);
    assert_int_equal(kube_throttle_reads(299), 1);
    assert_int_equal(kube_throttle_reads(CLIENTS), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_few_do_not_wait),
        cmocka_unit_test(many_are_spread),
        cmocka_unit_test(many_ask_one_after_the_other),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
