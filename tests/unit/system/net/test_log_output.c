/* SPDX-License-Identifier: Apache-2.0 */
#include "net/log_output.h"

#include "base/log.h"
#include "base/text.h"
#include "net/loop.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

enum {
    LONG = 1000, /* approximate length of a line */
    MANY = 10000 /* number of lines that exceeds the buffer */
};

/* Standard error is redirected to `to`; the test reads from `from`. */
struct fixture {
    int saved, from, to;
    struct event_base *base;
    struct log_output *output;
    struct text got;
    char filler[LONG];
};

static void begin(struct fixture *f, const int ends[2])
{
    f->from = ends[0];
    f->to = ends[1];
    assert_int_equal(fcntl(f->from, F_SETFL, O_NONBLOCK), 0);
    f->saved = dup(STDERR_FILENO);
    assert_int_equal(dup2(f->to, STDERR_FILENO), STDERR_FILENO);
    f->base = loop_new();
    f->output = log_output_new(f->base);
    memset(f->filler, 'x', sizeof(f->filler) - 1);
}

static void end(struct fixture *f)
{
    log_output_free(f->output);
    dup2(f->saved, STDERR_FILENO);
    close(f->saved);
    close(f->from);
    close(f->to);
    event_base_free(f->base);
    text_done(&f->got);
}

static void read_all(struct fixture *f)
{
    char bytes[4096];
    ssize_t n;

    while ((n = read(f->from, bytes, sizeof(bytes))) > 0)
        text_add_n(&f->got, bytes, (size_t)n);
}

/* Reads until no more lines arrive. */
static void flow(struct fixture *f)
{
    size_t before;

    do {
        before = f->got.len;
        event_base_loop(f->base, EVLOOP_NONBLOCK);
        read_all(f);
    } while (f->got.len > before);
}

/* Returns the number of lines received; they must be numbered from 0 without a gap. */
static uint64_t numbers(const struct fixture *f)
{
    const char *p = f->got.chars;
    uint64_t n = 0;

    while ((p = strstr(p, " n=")) != NULL) {
        assert_int_equal(strtoull(p + 3, NULL, 10), n);
        n++;
        p++;
    }
    return n;
}

static void write_lines(const struct fixture *f, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        log_info("line", F_U("n", i), F_S("filler", f->filler));
}

static void keeps_what_a_slow_reader_left(struct fixture *f)
{
    write_lines(f, 1000); /* more than any pipe holds */
    flow(f);
    assert_int_equal(numbers(f), 1000);
    assert_null(strstr(f->got.chars, "missing"));
}

static void pipe_that_nobody_reads(void **state)
{
    struct fixture f = {0};
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    begin(&f, ends);
    keeps_what_a_slow_reader_left(&f);
    assert_int_equal(fcntl(STDERR_FILENO, F_GETFL) & O_NONBLOCK, 0); /* other processes may write to
                                                                        it */
    end(&f);
}

static void socket_that_nobody_reads(void **state)
{
    struct fixture f = {0};
    int ends[2];

    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    begin(&f, ends);
    keeps_what_a_slow_reader_left(&f);
    assert_int_equal(fcntl(STDERR_FILENO, F_GETFL) & O_NONBLOCK, 0);
    end(&f);
}

/* Reports dropped lines once, with the right number. */
static void tells_what_was_dropped(void **state)
{
    struct fixture f = {0};
    const char *told;
    uint64_t came;
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    begin(&f, ends);
    write_lines(&f, MANY);
    log_error("an error");
    log_warn("a warning");
    flow(&f);
    came = numbers(&f);
    assert_in_range(came, 1000, MANY - 1);
    told = strstr(f.got.chars, "log lines dropped");
    assert_non_null(told);
    assert_null(strstr(told + 1, "log lines dropped"));
    assert_int_equal(strtoull(strstr(told, " lines=") + 7, NULL, 10), MANY - came + 2);
    assert_non_null(strstr(told, " errors=1 warnings=1\n"));
    f.got.len = 0;
    write_lines(&f, 1); /* the reader continues */
    flow(&f);
    assert_int_equal(numbers(&f), 1);
    end(&f);
}

/* log_output_free gives up on a reader that does not read, and writes the rest to one that does. */
static void ends_without_a_reader(void **state)
{
    struct fixture f = {0};
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    begin(&f, ends);
    write_lines(&f, 1000);
    end(&f);
}

static void reader_that_is_gone(void **state)
{
    struct fixture f = {0};
    int ends[2];

    (void)state;
    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(pipe(ends), 0);
    begin(&f, ends);
    write_lines(&f, 1000);
    close(f.from);
    f.from = -1;
    event_base_loop(f.base, EVLOOP_NONBLOCK);
    write_lines(&f, 1000);
    end(&f);
}

/* Logs a line whose length depends only on the filler. */
static void write_even_line(const struct fixture *f, unsigned i)
{
    log_info("line", F_U("id", 10000 + i), F_S("filler", f->filler));
}

/* Makes the pipe full, so that every further line is buffered. Returns its size. */
static size_t fill_pipe(const struct fixture *f)
{
    int size = fcntl(f->to, F_GETPIPE_SZ);

    assert_int_equal(dprintf(f->to, "%*s", size, ""), size);
    return (size_t)size;
}

static void buffers_4_mib(void **state)
{
    enum { LIMIT = 4 << 20, LINE = 512 };

    (void)state;
    for (unsigned excess = 0; excess <= 1; excess++) {
        struct fixture f = {0};
        size_t before;
        int ends[2];

        assert_int_equal(pipe(ends), 0);
        begin(&f, ends);
        write_even_line(&f, 0);
        flow(&f);
        f.filler[strlen(f.filler) - (f.got.len - LINE)] = '\0';
        before = f.got.len + fill_pipe(&f);
        for (unsigned i = 0; i < LIMIT / LINE + excess; i++)
            write_even_line(&f, i);
        flow(&f);
        assert_true(f.got.len >= before + LIMIT);
        if (excess == 0)
            assert_int_equal(f.got.len, before + LIMIT);
        else
            assert_non_null(strstr(f.got.chars + before + LIMIT, "too slow lines=1 "));
        end(&f);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pipe_that_nobody_reads), cmocka_unit_test(socket_that_nobody_reads),
        cmocka_unit_test(tells_what_was_dropped), cmocka_unit_test(ends_without_a_reader),
        cmocka_unit_test(reader_that_is_gone),    cmocka_unit_test(buffers_4_mib),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
