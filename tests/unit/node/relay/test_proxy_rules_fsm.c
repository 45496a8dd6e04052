/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/proxy_rules_fsm.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { NEVER = 3600 };

/* Returns the seconds until the node takes traffic. Each letter is the readiness for one second,
 * and the last one lasts. */
static int64_t wait_for_rules(const char *letters, int64_t joins_s)
{
    static const char order[] = "RUTL";
    struct proxy_rules_fsm f = {.deadline = {120 * NS_PER_SEC}, .since = {1}};
    const int64_t last = (int64_t)strlen(letters) - 1;
    int64_t s = 0;

    for (struct mono now = f.since; mono_is_set(now) && s < NEVER;) {
        s = now.ns / NS_PER_SEC;
        now = proxy_rules_fsm_on_check(
            &f, now, (enum relay_readiness)(strchr(order, letters[s < last ? s : last]) - order),
            s < joins_s);
    }
    return s;
}

static void the_wait_for_rules_lasts_as_long_as_there_is_evidence(void **state)
{
    (void)state;
    assert_int_equal(wait_for_rules("R", 5), 0);
    assert_int_equal(wait_for_rules("U", 0), 2);
    assert_int_equal(wait_for_rules("T", 0), 10);
    assert_int_equal(wait_for_rules("ULLLLLUTTR", 0), 9);
    assert_int_equal(wait_for_rules("UUUUULLR", 4), 7);
    assert_int_equal(wait_for_rules("UL", 0), 120);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_wait_for_rules_lasts_as_long_as_there_is_evidence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
