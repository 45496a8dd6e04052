/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/heartbeat_patience.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SEC NS_PER_SEC
#define MS NS_PER_MS

static struct mono at(int64_t seconds)
{
    return (struct mono){(1000 + seconds) * SEC};
}

static void follows_the_longest_delay(void **state)
{
    struct patience p = {0};

    (void)state;
    patience_note(&p, at(0), 80 * MS);
    assert_int_equal(patience_ns(&p, at(0)), 350 * MS);
    patience_note(&p, at(1), 400 * MS);
    patience_note(&p, at(2), 200 * MS);
    assert_int_equal(patience_ns(&p, at(30)), 1300 * MS);
    assert_int_equal(patience_ns(&p, at(31)), 700 * MS);
    assert_int_equal(patience_ns(&p, at(91)), 350 * MS);
    assert_int_equal(patience_ns(&p, at(1000000)), 350 * MS);
}

static void an_outage_is_no_delay(void **state)
{
    struct patience p = {0};

    (void)state;
    patience_note(&p, at(0), 2100 * MS);
    assert_int_equal(patience_ns(&p, at(0)), 350 * MS);
    patience_note(&p, at(1), 1900 * MS);
    assert_int_equal(patience_ns(&p, at(1)), PATIENCE_MAX_NS);
}

static void remembers_a_delay_that_recurs(void **state)
{
    struct patience p = {0};

    (void)state;
    for (int64_t round = 0; round < 20; round++) {
        assert_true(round < 2 || patience_ns(&p, at(round * 300)) > 600 * MS);
        patience_note(&p, at(round * 300), 500 * MS);
    }
    assert_int_equal(patience_ns(&p, at(23 * 300)), 350 * MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(follows_the_longest_delay),
        cmocka_unit_test(an_outage_is_no_delay),
        cmocka_unit_test(remembers_a_delay_that_recurs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
