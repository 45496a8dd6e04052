/* SPDX-License-Identifier: Apache-2.0 */
#include "base/timer.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define HOUR_NS (3600 * NS_PER_SEC)

struct fixture {
    struct event_base *base;
    struct timer urgent, work;
    struct text calls;
};

static void on_urgent(void *arg)
{
    text_add(&((struct fixture *)arg)->calls, "u");
}

static void on_work(void *arg)
{
    text_add(&((struct fixture *)arg)->calls, "w");
}

static void fixture_init(struct fixture *f)
{
    *f = (struct fixture){.base = event_base_new()};
    event_base_priority_init(f->base, LOOP_PRIORITIES);
    timer_init(&f->urgent, f->base, LOOP_PRIORITY_URGENT, on_urgent, f);
    timer_init(&f->work, f->base, LOOP_PRIORITY_WORK, on_work, f);
}

/* Runs the loop until no timer is pending. */
static void expect_calls(struct fixture *f, const char *calls)
{
    event_base_dispatch(f->base);
    assert_string_equal(text_str(&f->calls), calls);
    assert_false(timer_is_pending(&f->urgent) || timer_is_pending(&f->work));
    text_done(&f->calls);
    event_base_free(f->base);
}

static void calls_once_in_the_order_of_priority(void **state)
{
    struct fixture f;

    (void)state;
    fixture_init(&f);
    timer_soon(&f.work);
    timer_soon(&f.work);
    timer_soon(&f.urgent);
    assert_true(timer_is_pending(&f.work));
    expect_calls(&f, "uw");
}

static void a_new_time_replaces_the_old_one(void **state)
{
    struct fixture f;

    (void)state;
    fixture_init(&f);
    timer_in(&f.work, HOUR_NS);
    assert_true(timer_is_pending(&f.work));
    timer_at(&f.work, mono_add(mono_now(), -NS_PER_MS));
    expect_calls(&f, "w");
}

static void stops(void **state)
{
    struct timer zeroed = {0};
    struct fixture f;

    (void)state;
    timer_stop(&zeroed);
    assert_false(timer_is_pending(&zeroed));
    fixture_init(&f);
    timer_soon(&f.urgent);
    timer_stop(&f.urgent);
    timer_in(&f.work, 0);
    timer_at(&f.work, (struct mono){0});
    expect_calls(&f, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_once_in_the_order_of_priority),
        cmocka_unit_test(a_new_time_replaces_the_old_one),
        cmocka_unit_test(stops),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
