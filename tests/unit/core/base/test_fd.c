/* SPDX-License-Identifier: Apache-2.0 */
#include "base/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_close(void **state)
{
    int pair[2], absent = -1;

    (void)state;
    assert_int_equal(pipe(pair), 0);
    fd_closep(&pair[0]);
    fd_closep(&pair[1]);
    fd_closep(&absent);
    assert_int_equal(fcntl(pair[1], F_GETFD), -1);
    assert_int_equal(errno, EBADF);
}

static void test_hand_over(void **state)
{
    int fd = 7;

    (void)state;
    assert_int_equal(fd_hand_over(&fd), 7);
    assert_int_equal(fd, -1);
}

static void test_write_all(void **state)
{
    char got[16] = "";
    int pair[2];

    (void)state;
    assert_int_equal(pipe(pair), 0);
    assert_int_equal(fd_write_all(pair[1], "addresses", 9), 0);
    assert_int_equal(fd_write_all(pair[1], "", 0), 0);
    assert_int_equal(read(pair[0], got, sizeof(got)), 9);
    assert_string_equal(got, "addresses");
    fd_closep(&pair[0]);
    fd_closep(&pair[1]);
}

static void test_write_errors(void **state)
{
    int pair[2];

    (void)state;
    assert_int_equal(fd_write_all(-1, "a", 1), -EBADF);
    assert_int_equal(pipe(pair), 0);
    fd_closep(&pair[0]);
    signal(SIGPIPE, SIG_IGN);
    assert_int_equal(fd_write_all(pair[1], "a", 1), -EPIPE);
    signal(SIGPIPE, SIG_DFL);
    fd_closep(&pair[1]);
}

/* From a pipe, whose size is not known, and from a file. */
static void test_read_all(void **state)
{
    static const char bytes[10000] = "a\0b";

    (void)state;
    for (size_t i = 0; i < 4; i++) {
        CLEANUP(text_done) struct text t = {0};
        FILE *file = tmpfile();
        bool fits = i % 2 == 0;
        int pair[2];

        assert_int_equal(pipe(pair), 0);
        assert_int_equal(fd_write_all(i < 2 ? pair[1] : fileno(file), bytes, sizeof(bytes)), 0);
        close(pair[1]);
        assert_int_equal(lseek(fileno(file), 0, SEEK_SET), 0);
        assert_int_equal(fd_read_all(&t, i < 2 ? pair[0] : fileno(file), sizeof(bytes) - !fits),
                         fits ? 0 : -EFBIG);
        assert_true(!fits || (t.len == sizeof(bytes) && memcmp(t.chars, bytes, t.len) == 0));
        close(pair[0]);
        (void)fclose(file);
    }
}

static void test_file_read(void **state)
{
    static const struct {
        const char *path, *message;
        int result;
    } rows[] = {
        {"/no/such/file", "open /no/such/file: No such file or directory", -ENOENT},
        {"/", "read /: Is a directory", -EISDIR},
        {"/dev/zero", "/dev/zero is larger than 9 bytes", -EFBIG},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(text_done) struct text t = {0};
        CLEANUP(err_done) struct err err = {0};

        assert_int_equal(file_read(&t, rows[i].path, 9, &err), rows[i].result);
        assert_string_equal(err_text(&err), rows[i].message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_close),     cmocka_unit_test(test_hand_over),
        cmocka_unit_test(test_write_all), cmocka_unit_test(test_write_errors),
        cmocka_unit_test(test_read_all),  cmocka_unit_test(test_file_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
