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
    enum { COUNT = 1000 };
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
        assert_int_equal(schedule_end(&s, a, PROBE_ANSWERS, now), SCHEDULE_SAME);
    }
    for (size_t i = 0; i < COUNT; i++)
        assert_int_equal(asked[i], 3 + (i == 0)); /* 1 s, 31 s, 61 s, and the first at 91 s */
}

static struct mono probe(struct schedule *s, enum probe_result result, enum schedule_change want)
{
    struct mono due = schedule_due(s);
    struct scheduled *a = schedule_next(s, due);

    assert_non_null(a);
    assert_int_equal(schedule_end(s, a, result, due), want);
    return due;
}

static void test_lost_and_back(void **state)
{
    struct scheduled a = {0};
    struct schedule s;

    (void)state;
    schedule_init(&s, INTERVAL_NS);
    schedule_add(&s, &a, start);
    assert_int_equal(probe(&s, PROBE_ANSWERS, SCHEDULE_SAME).ns, after(1).ns);
    assert_int_equal(probe(&s, PROBE_SILENT, SCHEDULE_SAME).ns, after(31).ns);
    assert_int_equal(probe(&s, PROBE_SILENT, SCHEDULE_SAME).ns, after(36).ns);
    assert_int_equal(probe(&s, PROBE_NO_STATION, SCHEDULE_LOST).ns, after(41).ns);
    assert_int_equal(a.result, PROBE_NO_STATION);
    assert_int_equal(probe(&s, PROBE_NO_STATION, SCHEDULE_SAME).ns, after(46).ns);
    assert_int_equal(probe(&s, PROBE_RETURNED, SCHEDULE_SAME).ns, after(76).ns);
    assert_true(a.is_lost);
    assert_int_equal(probe(&s, PROBE_ANSWERS, SCHEDULE_BACK).ns, after(106).ns);
    /* Two failures, then a reply: nothing is reported. */
    (void)probe(&s, PROBE_SILENT, SCHEDULE_SAME);
    (void)probe(&s, PROBE_SILENT, SCHEDULE_SAME);
    (void)probe(&s, PROBE_ANSWERS, SCHEDULE_SAME);
    (void)probe(&s, PROBE_SILENT, SCHEDULE_SAME);
    (void)probe(&s, PROBE_SILENT, SCHEDULE_SAME);
    assert_false(a.is_lost);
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
        size_t i = random_below(&random, COUNT), count = 0;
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
                (void)schedule_end(&s, a, (enum probe_result)random_below(&random, PROBE_RESULTS),
                                   now);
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
        cmocka_unit_test(test_random),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
