/* SPDX-License-Identifier: Apache-2.0 */
#include "net/worker.h"

#include "net/loop.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { PIECES = 5 };

struct fixture {
    struct event_base *base;
    struct worker *worker;
    pthread_t loop;
    int worked, ended;
};

struct piece {
    struct fixture *f;
    int number;
    bool was_beside;
};

static void work(void *arg)
{
    struct piece *p = arg;

    p->was_beside = !pthread_equal(pthread_self(), p->f->loop);
    p->number = p->f->worked++;
}

static void on_end(void *arg)
{
    const struct piece *p = arg;

    assert_true(p->was_beside);
    assert_true(pthread_equal(pthread_self(), p->f->loop));
    assert_int_equal(p->number, p->f->ended++);
    assert_int_equal(worker_is_busy(p->f->worker), p->f->ended < PIECES);
    if (p->f->ended == PIECES)
        event_base_loopbreak(p->f->base);
}

static void begin(struct fixture *f, struct piece *pieces)
{
    struct err err = {0};

    *f = (struct fixture){.base = loop_new(), .loop = pthread_self()};
    assert_int_equal(worker_new(&f->worker, f->base, &err), 0);
    assert_false(worker_is_busy(f->worker));
    for (int i = 0; i < PIECES; i++) {
        pieces[i] = (struct piece){.f = f};
        worker_do(f->worker, work, on_end, &pieces[i]);
    }
    assert_true(worker_is_busy(f->worker));
}

static void in_their_order(void **state)
{
    struct piece pieces[PIECES];
    struct fixture f;

    (void)state;
    begin(&f, pieces);
    assert_int_not_equal(event_base_dispatch(f.base), -1);
    assert_int_equal(f.ended, PIECES);
    worker_free(f.worker);
    event_base_free(f.base);
}

static void all_before_it_is_freed(void **state)
{
    struct piece pieces[PIECES];
    struct fixture f;

    (void)state;
    begin(&f, pieces);
    worker_free(f.worker);
    assert_int_equal(f.ended, PIECES);
    event_base_free(f.base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(in_their_order),
        cmocka_unit_test(all_before_it_is_freed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
