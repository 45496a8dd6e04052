/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mem.h"
#include "base/text.h"
#include "cli/print.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* The output for three columns; the caller frees it. */
static char *print(const char *const *cells, size_t count)
{
    CLEANUP(table_done) struct table t = {.columns = 3};
    struct term term = {0};
    char *text = NULL;
    size_t len;

    term.out = open_memstream(&text, &len);
    assert_non_null(term.out);
    for (size_t i = 0; i < count; i++)
        table_add(&t, "%s", cells[i]);
    table_print(&term, &t);
    fclose(term.out);
    return text;
}

static void test_columns(void **state)
{
    static const char *const cells[] = {"NODE", "STATE", "N", "oak", "not ready",
                                        "12",   "a",     "",  "3"};
    CLEANUP(xfreep) char *text = print(cells, ARRAY_SIZE(cells));

    (void)state;
    assert_string_equal(text, "NODE  STATE      N\n"
                              "oak   not ready  12\n"
                              "a                3\n");
}

#define A50 "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

/* The widest column is shortened in the middle of its cells. */
static void test_width(void **state)
{
    static const char widest[] = "left-" A50 A50 A50 "-right", wide[] = "b" A50;
    static const char *const cells[] = {widest, "short", wide};
    CLEANUP(xfreep) char *text = print(cells, ARRAY_SIZE(cells));

    (void)state;
    assert_int_equal(strlen(text), TABLE_WIDTH + 1);
    assert_memory_equal(text, "left-aaa", 8);
    assert_non_null(strstr(text, "aa..aa"));
    assert_non_null(strstr(text, "-right  short  b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_columns),
        cmocka_unit_test(test_width),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
