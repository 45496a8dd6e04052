/* SPDX-License-Identifier: Apache-2.0 */
#include "model/finding_merge.h"
#include "model/problem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_the_probe_says_why_and_the_hop_test_says_where(void **state)
{
    static const struct {
        enum problem_code probe, hops, want;
    } rows[] = {
        {PROBLEM_FIREWALL_REJECTS, PROBLEM_NODE_DROPS, PROBLEM_NODE_FIREWALL},
        {PROBLEM_FIREWALL_REJECTS, PROBLEM_POD_SILENT, PROBLEM_FIREWALL_BEFORE_POD},
        {PROBLEM_FIREWALL_REJECTS, PROBLEM_LOST_SOMEWHERE, PROBLEM_FIREWALL_REJECTS},
        {PROBLEM_PORT_REJECTED, PROBLEM_NODE_DROPS, PROBLEM_NODE_REJECTS},
        {PROBLEM_PORT_SILENT, PROBLEM_NODE_DROPS, PROBLEM_NODE_DROPS},
        {PROBLEM_ROUTER_WITHOUT_ROUTE, PROBLEM_LOST_AT_ROUTER, PROBLEM_ROUTER_WITHOUT_ROUTE},
        {PROBLEM_PORT_REJECTED, PROBLEM_FORWARDING_OFF, PROBLEM_FORWARDING_OFF},
    };
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *args[PROBLEM_ARGS_MAX + 1] = {NULL, "oak"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct finding probe = {.cause = CAUSE_REJECTED,
                                      .text = "probe",
                                      .problem = problem_new(a, rows[i].probe, args)};
        const struct finding hops = {
            .cause = CAUSE_SILENT, .text = "hops", .problem = problem_new(a, rows[i].hops, args)};
        const struct problem *got = finding_merge(&probe, &hops, a).problem;

        assert_int_equal(got->code, rows[i].want);
        assert_string_equal(got->args[1], "oak");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_probe_says_why_and_the_hop_test_says_where),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
