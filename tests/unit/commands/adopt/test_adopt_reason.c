/* SPDX-License-Identifier: Apache-2.0 */
/* The reason that `steellb adopt` finds in the log of a speaker. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "adopt/adopt_prepare.h"
#include "base/mem.h"

static void expect(const char *log, const char *want)
{
    CLEANUP(xfreep) char *said = adopt_reason_in_log(log);

    if (want == NULL)
        assert_null(said);
    else
        assert_string_equal(said, want);
}

static void test_last_error(void **state)
{
    (void)state;
    expect("{\"level\":\"error\",\"msg\":\"first\"}\n"
           "{\"level\":\"error\",\"msg\":\"cannot list\",\"error\":\"forbidden\","
           "\"advice\":\"give the right\"}\n"
           "{\"level\":\"warn\",\"msg\":\"later\"}\n"
           "{\"level\":\"info\",\"msg\":\"last\"}\n",
           "cannot list: forbidden; give the right");
}

static void test_last_warning(void **state)
{
    (void)state;
    expect("{\"level\":\"warn\",\"error\":\"one\"}\n{\"level\":\"warn\",\"error\":\"two\"}", "two");
}

/* Lines that are not JSON, from the C library or Go, and a truncated line. */
static void test_other_lines(void **state)
{
    (void)state;
    expect("", NULL);
    expect("panic: none\n\n{\"level\":\"info\",\"msg\":\"x\"}\n{\"level\":\"err", NULL);
    expect("[1]\nnull\n{\"level\":7}\n{\"level\":\"error\"}\n", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_last_error),
        cmocka_unit_test(test_last_warning),
        cmocka_unit_test(test_other_lines),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
