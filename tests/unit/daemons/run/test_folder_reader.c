/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a named pipe, so that the test determines when reading ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "run/folder_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

struct stage {
    char folder[64], path[80];
    struct event_base *base;
    struct folder_reader *r;
    unsigned calls;
    char pools[64]; /* names in the last result */
    char error[256];
};

static bool no_threads;

typedef void *thread_fn(void *arg);

int __real_pthread_create(pthread_t *thread, const pthread_attr_t *how, thread_fn *fn, void *arg);
int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *how, thread_fn *fn, void *arg);

int __wrap_pthread_create(pthread_t *thread, const pthread_attr_t *how, thread_fn *fn, void *arg)
{
    return no_threads ? EAGAIN : __real_pthread_create(thread, how, fn, arg);
}

static void on_read(void *arg, struct manifest *m, const struct err *err)
{
    struct stage *s = arg;
    struct object_list pools;

    s->calls++;
    s->pools[0] = s->error[0] = '\0';
    if (m == NULL) {
        snprintf(s->error, sizeof(s->error), "%s", err_text(err));
    } else {
        pools = store_list(m->store, OBJ_IP_ADDRESS_POOL);
        for (size_t i = 0; i < pools.count; i++)
            strncat(s->pools, pools.items[i]->meta.name, 8);
    }
    event_base_loopbreak(s->base);
}

static int stage_make(void **state)
{
    struct stage *s = xcalloc(1, sizeof(*s));
    struct err err = {0};

    *state = s;
    no_threads = false;
    snprintf(s->folder, sizeof(s->folder), "/tmp/test-manifest-reader-XXXXXX");
    assert_non_null(mkdtemp(s->folder));
    snprintf(s->path, sizeof(s->path), "%s/pipe", s->folder);
    assert_int_equal(mkfifo(s->path, 0600), 0);
    s->base = event_base_new();
    return folder_reader_new(&s->r, s->base, s->path, "metallb-system", on_read, s, &err);
}

static int stage_clear(void **state)
{
    struct stage *s = *state;

    folder_reader_free(s->r);
    event_base_free(s->base);
    (void)unlink(s->path);
    rmdir(s->folder);
    free(s);
    return 0;
}

/* Waits until the reader has opened the pipe. */
static void write_pool(const struct stage *s, const char *name)
{
    FILE *f = fopen(s->path, "w");

    assert_non_null(f);
    fprintf(f, "{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: %s}}\n",
            name);
    fclose(f);
}

static void test_a_reading_is_told(void **state)
{
    struct stage *s = *state;

    for (unsigned i = 1; i <= 2; i++) {
        folder_reader_begin(s->r);
        write_pool(s, i == 1 ? "one" : "two");
        event_base_dispatch(s->base);
        assert_int_equal(s->calls, i);
        assert_string_equal(s->pools, i == 1 ? "one" : "two");
    }
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    write_pool(arg, "late");
}

static void test_the_loop_goes_on_meanwhile(void **state)
{
    struct stage *s = *state;
    const struct timeval soon = {.tv_usec = 1000};

    folder_reader_begin(s->r);
    event_base_once(s->base, -1, EV_TIMEOUT, on_timer, s, &soon);
    event_base_dispatch(s->base);
    assert_string_equal(s->pools, "late");
}

static void on_second(evutil_socket_t fd, short what, void *arg)
{
    const struct stage *s = arg;

    (void)fd;
    (void)what;
    assert_int_equal(s->calls, 0);
    write_pool(s, "new");
}

static void test_what_began_before_is_not_told(void **state)
{
    struct stage *s = *state;

    folder_reader_begin(s->r);
    folder_reader_begin(s->r);
    folder_reader_begin(s->r);
    write_pool(s, "old");
    event_base_loop(s->base, EVLOOP_ONCE);
    event_base_once(s->base, -1, EV_TIMEOUT, on_second, s, NULL);
    event_base_dispatch(s->base);
    assert_int_equal(s->calls, 1);
    assert_string_equal(s->pools, "new");
}

static void test_an_error_is_told(void **state)
{
    struct stage *s = *state;

    (void)unlink(s->path);
    folder_reader_begin(s->r);
    event_base_dispatch(s->base);
    assert_int_equal(s->calls, 1);
    assert_non_null(strstr(s->error, "pipe: No such file or directory"));
}

static void test_without_a_thread_the_loop_reads(void **state)
{
    struct stage *s = *state;
    pid_t writer = fork();

    if (writer == 0) {
        write_pool(s, "one");
        _exit(0);
    }
    no_threads = true;
    folder_reader_begin(s->r);
    event_base_dispatch(s->base);
    assert_string_equal(s->pools, "one");
    assert_int_equal(waitpid(writer, NULL, 0), writer);
}

/* The result is freed with the reader, which the leak sanitizer checks. */
static void test_an_end_in_between(void **state)
{
    struct stage *s = *state;

    folder_reader_begin(s->r);
    write_pool(s, "one");
    s->r = folder_reader_free(s->r);
    assert_int_equal(s->calls, 0);
}

#define STAGED(test) cmocka_unit_test_setup_teardown(test, stage_make, stage_clear)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED(test_a_reading_is_told),
        STAGED(test_the_loop_goes_on_meanwhile),
        STAGED(test_what_began_before_is_not_told),
        STAGED(test_an_error_is_told),
        STAGED(test_without_a_thread_the_loop_reads),
        STAGED(test_an_end_in_between),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
