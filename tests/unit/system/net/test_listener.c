/* SPDX-License-Identifier: Apache-2.0 */
#include "net/listener.h"

#include "fake_clock.h"
#include "net/loop.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cmocka.h>

/* The counter of an eventfd stands for the connections in the kernel's queue. */
struct server {
    struct listener listener;
    size_t open, attempts, evicted;
    int error;
};

static int accept_one(void *arg, int fd)
{
    struct server *s = arg;
    eventfd_t one;

    s->attempts++;
    if (s->error != 0)
        return -s->error;
    if (eventfd_read(fd, &one) < 0)
        return -EAGAIN;
    s->open++;
    return 0;
}

static size_t count(void *arg)
{
    return ((const struct server *)arg)->open;
}

static void evict(void *arg)
{
    struct server *s = arg;

    s->open--;
    s->evicted++;
}

static void pass(struct server *s, int64_t ns)
{
    fake_clock.ns += ns;
    event_base_loop(s->listener.options.base, EVLOOP_NONBLOCK);
}

static void begin(struct server *s, unsigned waiting, size_t max)
{
    listener_start(&s->listener, &(struct listener_options){
                                     .base = loop_new(),
                                     .fd = eventfd(waiting, EFD_SEMAPHORE | EFD_NONBLOCK),
                                     .what = "test",
                                     .accept = accept_one,
                                     .max = max,
                                     .count = count,
                                     .evict = evict,
                                     .arg = s,
                                 });
    pass(s, 0);
}

static void end(struct server *s)
{
    listener_stop(&s->listener);
    close(s->listener.options.fd);
    event_base_free(s->listener.options.base);
}

static void pauses_after_an_error(void **state)
{
    struct server s = {.error = EMFILE};

    (void)state;
    begin(&s, 1, 0);
    s.error = 0;
    pass(&s, LISTENER_RETRY_NS - NS_PER_MS);
    assert_int_equal(s.attempts, 1);
    pass(&s, NS_PER_MS);
    assert_int_equal(s.open, 1);
    end(&s);
}

static void yields_after_a_batch(void **state)
{
    struct server s = {0};

    (void)state;
    begin(&s, 20, 0);
    assert_int_equal(s.open, 16);
    pass(&s, NS_PER_MS);
    assert_int_equal(s.open, 20);
    end(&s);
}

static void evicts_only_for_a_waiting_connection(void **state)
{
    (void)state;
    for (unsigned beyond = 0; beyond < 3; beyond++) {
        struct server s = {0};

        begin(&s, 4 + beyond, 4);
        pass(&s, NS_PER_SEC);
        assert_int_equal(s.open, 4);
        assert_int_equal(s.evicted, beyond);
        end(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pauses_after_an_error),
        cmocka_unit_test(yields_after_a_batch),
        cmocka_unit_test(evicts_only_for_a_waiting_connection),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
