/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/report_pause.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct mono second(int n)
{
    return (struct mono){(1000 + n) * NS_PER_SEC};
}

static struct mono due_after(struct report_pause *p, int64_t limit_ns, struct mono now)
{
    const struct mono before = p->due;

    assert_true(report_pause_on_change(p, limit_ns, now) || p->due.ns == before.ns);
    return p->due;
}

/* One change in each second before `end`. Returns the number of writes. */
static int change_until(struct report_pause *p, int64_t limit_ns, int end)
{
    struct mono due = {0};
    int writes = 0;

    for (int n = 0; n < end; n++) {
        if (mono_is_due(due, second(n))) {
            report_pause_on_write(p, second(n));
            writes++;
        }
        due = due_after(p, limit_ns, second(n));
    }
    return writes;
}

static void test_first_probes_of_500_ips_cause_few_writes(void **state)
{
    (void)state;
    assert_in_range(change_until(&(struct report_pause){0}, REPORT_ROUTINE_NS, 500), 8, 13);
}

/* steellb-status(1) promises these delays. */
static void test_other_changes_do_not_wait_for_routine_ones(void **state)
{
    (void)state;
    for (int n = 1; n < 200; n++) {
        struct report_pause p = {0};
        struct mono usual;

        (void)change_until(&p, REPORT_ROUTINE_NS, n);
        usual = due_after(&p, REPORT_USUAL_NS, second(n));
        assert_false(mono_before(second(n + 16), usual));
        assert_int_equal(due_after(&p, REPORT_ROUTINE_NS, second(n)).ns, usual.ns);
        assert_false(mono_before(second(n + 1), due_after(&p, REPORT_URGENT_NS, second(n))));
    }
}

static void test_a_change_after_a_rest_waits_one_second(void **state)
{
    struct report_pause p = {0};

    (void)state;
    (void)change_until(&p, REPORT_ROUTINE_NS, 200);
    report_pause_on_write(&p, second(260));
    assert_int_equal(due_after(&p, REPORT_ROUTINE_NS, second(400)).ns, second(401).ns);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_first_probes_of_500_ips_cause_few_writes),
        cmocka_unit_test(test_other_changes_do_not_wait_for_routine_ones),
        cmocka_unit_test(test_a_change_after_a_rest_waits_one_second),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
