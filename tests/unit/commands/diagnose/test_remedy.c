/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/remedy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void messages_are_split(void **state)
{
    static const struct {
        const char *message, *cause, *next;
    } cases[] = {
        {"", "", ""},
        {"oak is down", "oak is down.", ""},
        {"the pool is full; add addresses; or not", "The pool is full.", "Add addresses; or not."},
        {"it fails (NoPools: see above); elm does too",
         "It fails (NoPools: see above); elm does too.", ""},
        {"A is lost. Check `a. b; set c`. Its Pod is ready.", "A is lost. Its Pod is ready.",
         "Check `a. b; set c`."},
        {"settings differ: set them. ", "settings differ.", "Set them."},
    };
    CLEANUP(arena_freep) struct arena *a = arena_new();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct remedy r = remedy_split(cases[i].message, a);

        assert_string_equal(r.cause, cases[i].cause);
        assert_string_equal(r.next, cases[i].next);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(messages_are_split)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
