/* SPDX-License-Identifier: Apache-2.0 */
/* The keys of the records, and the pace of the passes over them. */
#include "relay/shadow_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct shadow_table table;
static struct mono now;

static int begin(void **state)
{
    (void)state;
    now.ns = 10000 * NS_PER_SEC;
    shadow_table_init(&table, SHADOW_BY_CLIENT);
    return 0;
}

static int end(void **state)
{
    (void)state;
    shadow_table_done(&table);
    return 0;
}

static struct handoff_flow flow(enum ip_family family, uint32_t client)
{
    const struct ip v6 = {UINT64_C(0x20010db800000000), client, IP_V6};
    const struct flow_end e = {family == IP_V4 ? ip_v4(0xc6120000 + client) : v6, 80};

    return handoff_flow_of(e, e);
}

static void grow_to(size_t count)
{
    while (table.records.count < count) {
        const struct handoff_flow f = flow(IP_V4, (uint32_t)table.records.count);

        assert_non_null(shadow_add(&table, &f));
    }
}

/* The number of records that a pass checks after so many more seconds. */
static size_t checked_after(int64_t seconds, int64_t pause_ns)
{
    size_t count = 0;

    now = mono_add(now, seconds * NS_PER_SEC);
    while (shadow_next_in_pass(&table, now, pause_ns) != NULL)
        assert_true(++count <= table.records.count);
    return count;
}

static void a_key_has_two_whole_ends_and_nothing_else(void **state)
{
    for (unsigned i = 0; i < 4; i++) {
        const enum ip_family family = i < 2 ? IP_V4 : IP_V6;
        const enum shadow_key key = i % 2 == 0 ? SHADOW_BY_CLIENT : SHADOW_BY_POD;
        struct handoff_flow f = flow(family, 1);
        struct flow_end *ends[] = {&f.client, &f.service, &f.pod, &f.source};

        (void)end(state);
        shadow_table_init(&table, key);
        assert_non_null(shadow_add(&table, &f));
        for (size_t k = 0; k < 8; k++) {
            f = flow(family, 1);
            if (k % 2 == 0)
                ends[k / 2]->port++;
            else
                *ends[k / 2] = flow(family, 2).client;
            assert_int_equal(shadow_find(&table, &f) == NULL, (k < 4) == (key == SHADOW_BY_CLIENT));
        }
    }
}

static void the_counts_follow_the_records(void **state)
{
    struct handoff_flow f = flow(IP_V4, 0);
    struct shadow *s;

    (void)state;
    grow_to(2);
    s = shadow_find(&table, &f);
    f.result = HANDOFF_MARKED;
    shadow_set_flow(&table, s, &f);
    shadow_move(&table, s, 1);
    assert_int_equal(table.results[HANDOFF_OK], 1);
    assert_int_equal(table.results[HANDOFF_MARKED], 1);
    assert_int_equal(checked_after(0, 0), 1); /* only the resting one */
    shadow_drop(&table, s);
    assert_int_equal(table.results[HANDOFF_MARKED] + table.lengths[1], 0);
    assert_null(shadow_first(&table, 1));
}

static void a_large_table_is_checked_less_often_unless_it_doubles_or_is_full(void **state)
{
    (void)state;
    grow_to(10);
    assert_int_equal(checked_after(0, 0), 10);
    grow_to(1000);
    assert_int_equal(checked_after(14, 0), 0);
    assert_int_equal(checked_after(1, 0), 1000);
    grow_to(20000);
    assert_int_equal(checked_after(0, 0), 20000);
    assert_int_equal(checked_after(99, 0), 0);
    assert_int_equal(checked_after(1, 0), 20000);
    grow_to(SHADOWS_MAX);
    assert_int_equal(checked_after(0, 0), SHADOWS_MAX);
    assert_int_equal(checked_after(15, 0), SHADOWS_MAX);
}

static void a_given_pause_does_not_depend_on_the_size(void **state)
{
    (void)state;
    assert_int_equal(checked_after(0, 5 * NS_PER_SEC), 0);
    grow_to(20000);
    assert_int_equal(checked_after(4, 5 * NS_PER_SEC), 0);
    assert_int_equal(checked_after(1, 5 * NS_PER_SEC), 20000);
}

static void a_pass_ends_even_if_it_is_slow_or_loses_its_records(void **state)
{
    (void)state;
    grow_to(3);
    for (uint32_t i = 0; i < 3; i++) {
        const struct handoff_flow f = flow(IP_V4, i);

        now = mono_add(now, SHADOW_PASS_NS);
        assert_ptr_equal(shadow_next_in_pass(&table, now, 0), shadow_find(&table, &f));
    }
    assert_null(shadow_next_in_pass(&table, now, 0));
    assert_non_null(shadow_next_in_pass(&table, now, 0));
    while (table.records.count > 0)
        shadow_drop(&table, shadow_first(&table, SHADOW_RESTING));
    assert_null(shadow_next_in_pass(&table, now, 0));
    grow_to(3);
    assert_int_equal(checked_after(1, 0), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_key_has_two_whole_ends_and_nothing_else),
        TEST(the_counts_follow_the_records),
        TEST(a_large_table_is_checked_less_often_unless_it_doubles_or_is_full),
        TEST(a_given_pause_does_not_depend_on_the_size),
        TEST(a_pass_ends_even_if_it_is_slow_or_loses_its_records),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
