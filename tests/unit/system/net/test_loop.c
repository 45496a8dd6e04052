/* SPDX-License-Identifier: Apache-2.0 */
#include "net/loop.h"

#include "base/macro.h"
#include "base/mono.h"

#include <event2/bufferevent.h>
#include <event2/event_struct.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

enum { TURNS_MAX = 100 };

struct fixture {
    struct event_base *base;
    struct event work, news;
    int fd;
    int64_t turn_ns;
    unsigned turns, turns_before_news;
};

static void spin(int64_t ns)
{
    struct mono end = mono_add(mono_now(), ns);

    while (mono_before(mono_now(), end)) {
    }
}

/* Work in several slices. During the first one a packet arrives at a socket. */
static void on_work(evutil_socket_t fd, short what, void *arg)
{
    struct fixture *f = arg;

    (void)fd;
    (void)what;
    if (f->turns++ == 0)
        assert_int_equal(eventfd_write(f->fd, 1), 0);
    spin(f->turn_ns);
    if (f->turns < TURNS_MAX)
        event_active(&f->work, 0, 0);
}

static void on_news(evutil_socket_t fd, short what, void *arg)
{
    struct fixture *f = arg;

    (void)fd;
    (void)what;
    f->turns_before_news = f->turns;
    f->turns = TURNS_MAX; /* end of the test */
}

static void run(struct fixture *f, int work_priority)
{
    f->base = loop_new();
    assert_non_null(f->base);
    f->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    event_assign(&f->news, f->base, f->fd, EV_READ, on_news, f);
    event_priority_set(&f->news, LOOP_PRIORITY_USUAL);
    event_add(&f->news, NULL);
    event_assign(&f->work, f->base, -1, 0, on_work, f);
    event_priority_set(&f->work, work_priority);
    event_active(&f->work, 0, 0);
    assert_int_not_equal(event_base_dispatch(f->base), -1);
    event_base_free(f->base);
    close(f->fd);
}

/* Sockets are served between two slices, unless the work has a higher priority. */
static void work_lets_sockets_in(void **state)
{
    static const int priorities[] = {LOOP_PRIORITY_USUAL, LOOP_PRIORITY_WORK};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(priorities); i++) {
        struct fixture f = {.turn_ns = 2 * NS_PER_MS};

        run(&f, priorities[i]);
        assert_in_range(f.turns_before_news, 1, 2);
    }
}

static uint64_t longer_than(int64_t ns)
{
    uint64_t sum = loop_busy()->counts[LOOP_BUSY_BOUNDS];

    for (size_t i = 1; i < LOOP_BUSY_BOUNDS; i++)
        sum += loop_busy_bounds_ns[i - 1] >= ns ? loop_busy()->counts[i] : 0;
    return sum;
}

static void long_turns_are_counted(void **state)
{
    struct fixture f = {.turn_ns = 60 * NS_PER_MS};
    uint64_t before = longer_than(50 * NS_PER_MS);
    int64_t sum = loop_busy()->sum_ns;

    (void)state;
    run(&f, LOOP_PRIORITY_WORK);
    /* The last turn is not counted: the loop ends without another poll. */
    assert_true(longer_than(50 * NS_PER_MS) > before);
    assert_true(loop_busy()->sum_ns - sum >= f.turn_ns);
}

static void never_read(struct bufferevent *stream, void *arg)
{
    (void)stream;
    (void)arg;
    fail();
}

static void never(void *arg)
{
    never_read(NULL, arg);
}

static void a_deferred_callback_is_no_leak(void **state)
{
    struct event_base *base = loop_new();
    const int fd = eventfd(0, EFD_CLOEXEC);
    struct bufferevent *stream =
        bufferevent_socket_new(base, fd, BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    struct timer forgotten;

    (void)state;
    timer_init(&forgotten, base, LOOP_PRIORITY_URGENT, never, NULL);
    timer_soon(&forgotten);
    bufferevent_setcb(stream, never_read, NULL, NULL, NULL);
    bufferevent_trigger(stream, EV_READ, 0);
    bufferevent_free(stream);
    loop_free(base);
    assert_int_equal(fcntl(fd, F_GETFD), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(work_lets_sockets_in),
        cmocka_unit_test(long_turns_are_counted),
        cmocka_unit_test(a_deferred_callback_is_no_leak),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
