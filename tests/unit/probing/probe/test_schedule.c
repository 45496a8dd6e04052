/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/schedule.h"

#include "base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define INTERVAL_NS (30 * NS_PER_SEC)

static const struct mono start = {1000 * NS_PER_SEC};

static struct mono after(int64_t seconds)
{
    return mono_add(start, seconds * NS_PER_SEC);
}

/* Each address is probed once per interval, and the probes are evenly spaced. */
static void test_even(void **state)
{
    enum { COUNT = 100 };
    static struct scheduled all[COUNT];
    static unsigned asked[COUNT];
    struct mono now = start, last = {0};
    struct schedule s;

    (void)state;
    schedule_init(&s, INTERVAL_NS);
    for (size_t i = 0; i < COUNT; i++)
        schedule_add(&s, &all[i], now);
    while (mono_before(now, after(91))) {
        struct scheduled *a;

        assert_true(mono_before(now, schedule_due(&s)));
        now = schedule_due(&s);
        a = schedule_next(&s, now);
        assert_non_null(a);
        assert_null(schedule_next(&s, now));
        assert_true(!mono_is_set(last) || mono_sub(now, last) >= SCHEDULE_GAP_NS);
        last = now;
        asked[a - all]++;
        assert_true(schedule_end(&s, a, CAUSE_ACCEPTED, now));
    }
    for (size_t i = 0; i < COUNT; i++)
        assert_in_range(asked[i], 3, 4);
}

static struct mono probe(struct schedule *s, enum cause cause, bool counts)
{
    struct mono due = schedule_due(s);
    struct scheduled *a = schedule_next(s, due);

    assert_non_null(a);
    assert_int_equal(schedule_end(s, a, cause, due), counts);
    return due;
}

static void test_lost_and_back(void **state)
{
    struct scheduled a = {0};
    struct schedule s;

    (void)state;
    schedule_init(&s, INTERVAL_NS);
    schedule_add(&s, &a, start);
    assert_int_equal(probe(&s, CAUSE_ACCEPTED, true).ns, after(1).ns);
    assert_int_equal(probe(&s, CAUSE_SILENT, false).ns, after(31).ns);
    assert_int_equal(probe(&s, CAUSE_SILENT, false).ns, after(36).ns);
    assert_int_equal(probe(&s, CAUSE_UNRESOLVED, true).ns, after(41).ns);
    assert_int_equal(probe(&s, CAUSE_UNRESOLVED, true).ns, after(46).ns);
    assert_int_equal(probe(&s, CAUSE_RETURNED, false).ns, after(76).ns);
    assert_int_equal(a.cause, CAUSE_UNRESOLVED);
    assert_int_equal(probe(&s, CAUSE_ACCEPTED, true).ns, after(106).ns);
    /* Two failures, then a reply: nothing is reported. */
    (void)probe(&s, CAUSE_SILENT, false);
    (void)probe(&s, CAUSE_SILENT, false);
    (void)probe(&s, CAUSE_ACCEPTED, true);
    (void)probe(&s, CAUSE_SILENT, false);
    (void)probe(&s, CAUSE_SILENT, false);
    assert_int_equal(a.cause, CAUSE_ACCEPTED);
}

/* The only Pod is on this node now, so no probe will show that the Service works again. */
static void test_failure_ends_when_all_probes_return(void **state)
{
    struct scheduled a = {0};
    struct schedule s;

    (void)state;
    schedule_init(&s, INTERVAL_NS);
    schedule_add(&s, &a, start);
    for (int i = 1; i <= SCHEDULE_FAILURES; i++)
        (void)probe(&s, CAUSE_REFUSED, i == SCHEDULE_FAILURES);
    for (int i = 1; i < SCHEDULE_RETURNS; i++)
        (void)probe(&s, CAUSE_RETURNED, false);
    (void)probe(&s, CAUSE_REFUSED, true);
    for (int i = 1; i <= SCHEDULE_RETURNS; i++)
        (void)probe(&s, CAUSE_RETURNED, i == SCHEDULE_RETURNS);
    assert_int_equal(a.cause, CAUSE_RETURNED);
    (void)probe(&s, CAUSE_SILENT, false);
}

/* Also when all addresses are new, or all fail. */
static void test_five_a_second(void **state)
{
    enum { COUNT = 1000 };
    static struct scheduled all[COUNT];
    struct mono last = start;
    struct schedule s;

    (void)state;
    schedule_init(&s, INTERVAL_NS);
    for (size_t i = 0; i < COUNT; i++)
        schedule_add(&s, &all[i], start);
    for (size_t i = 0; i < 10 * COUNT; i++) {
        struct mono now = schedule_due(&s);

        assert_true(mono_sub(now, last) >= 200 * NS_PER_MS);
        (void)schedule_end(&s, schedule_next(&s, now), CAUSE_UNRESOLVED, now);
        last = now;
    }
    for (size_t i = 0; i < COUNT; i++)
        assert_int_equal(all[i].cause, CAUSE_UNRESOLVED);
}

/* Adding, moving and removing at any time leave the queues consistent. */
static void test_random(void **state)
{
    enum { COUNT = 50 };
    static struct scheduled all[COUNT];
    bool is_in[COUNT] = {false};
    struct mono now = start;
    struct schedule s;
    uint64_t random = 7;

    (void)state;
    schedule_init(&s, INTERVAL_NS);
    for (int step = 0; step < 200000; step++) {
        size_t i = (size_t)random_below(&random, COUNT), count = 0;
        struct scheduled *a;

        now = mono_add(now, (int64_t)random_below(&random, 100) * NS_PER_MS);
        switch (random_below(&random, 20)) {
        case 0:
            schedule_add(&s, &all[i], now);
            is_in[i] = true;
            break;
        case 1:
            schedule_remove(&s, &all[i]);
            is_in[i] = false;
            break;
        default:
            a = schedule_next(&s, now);
            if (a != NULL)
                (void)schedule_end(&s, a, (enum cause)random_below(&random, CAUSES), now);
        }
        for (size_t k = 0; k < COUNT; k++)
            count += is_in[k] == (all[k].link != NULL);
        assert_int_equal(count, COUNT);
        assert_true(mono_is_set(schedule_due(&s)) ==
                    (s.fresh.first != NULL || s.regular.first != NULL || s.failed.first != NULL));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_even),
        cmocka_unit_test(test_lost_and_back),
        cmocka_unit_test(test_failure_ends_when_all_probes_return),
        cmocka_unit_test(test_five_a_second),
        cmocka_unit_test(test_random),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
