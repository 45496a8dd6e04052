/* SPDX-License-Identifier: Apache-2.0 */
/* Makes mistakes in child processes, and expects AddressSanitizer to report them. */
#include "base/sanitizer.h"

#include "base/mem.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The report goes to a pipe. Without symbols, it takes milliseconds. */
const char *__asan_default_options(void); /* NOLINT: the sanitizer has chosen the name */
__attribute__((visibility("default"))) const char *__asan_default_options(void) /* NOLINT */
{
    return "symbolize=0";
}

static bool is_reported(const void *byte)
{
    char report[512] = "";
    int ends[2];
    FILE *from_child;
    pid_t pid;

    assert_int_equal(pipe(ends), 0);
    pid = fork();
    if (pid == 0) {
        __sanitizer_set_report_path("stderr");
        dup2(ends[1], STDERR_FILENO);
        (void)*(const volatile char *)byte;
        _exit(0);
    }
    assert_true(pid > 0);
    close(ends[1]);
    from_child = fdopen(ends[0], "r");
    (void)fread(report, 1, sizeof(report) - 1, from_child);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
    fclose(from_child);
    return strstr(report, "ERROR: AddressSanitizer") != NULL;
}

static void test_both_ends_of_a_piece_of_an_arena(void **state)
{
    static const size_t sizes[] = {1, 15, 16, 32, 496, 70000};
    CLEANUP(arena_freep) struct arena *a = arena_new();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        const char *piece = arena_alloc(a, sizes[i]);

        (void)arena_strdup(a, "the next piece");
        assert_true(is_reported(piece - 1));
        assert_false(is_reported(piece));
        assert_false(is_reported(piece + sizes[i] - 1));
        assert_true(is_reported(piece + sizes[i]));
    }
}

static void test_the_last_field_of_the_item_after_an_array(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct {
        char name[63];
        char last;
    } *items = arena_calloc(a, 2, sizeof(*items));

    (void)state;
    (void)arena_alloc(a, 2 * sizeof(*items));
    assert_false(is_reported(&items[1].last));
    assert_true(is_reported(&items[2].last));
}

static void test_a_pointer_from_before_a_reset(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *before = arena_strdup(a, "before"), *after;

    (void)state;
    arena_reset(a);
    after = arena_strdup(a, "after");
    assert_true(is_reported(before));
    assert_false(is_reported(after));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_ends_of_a_piece_of_an_arena),
        cmocka_unit_test(test_the_last_field_of_the_item_after_an_array),
        cmocka_unit_test(test_a_pointer_from_before_a_reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
