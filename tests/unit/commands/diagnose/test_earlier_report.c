/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/earlier_report.h"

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
        {"oak is down", "Node elm reports: oak is down.",
         "Check kube-proxy, the firewalls of the nodes and the Pods."},
        {"192.0.2.1 port 80 refuses connections: see whether the Pods listen there",
         "Node elm reports: 192.0.2.1 port 80 refuses connections.",
         "See whether the Pods listen there."},
        {"It is lost. Its Pod is ready. Check this. If so, set that",
         "Node elm reports: It is lost. Its Pod is ready.", "Check this. If so, set that."},
        {"the keys differ: settings; give both the same",
         "Node elm reports: the keys differ: settings.", "Give both the same."},
    };
    CLEANUP(arena_freep) struct arena *a = arena_new();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct problem *p = earlier_report_split("elm", cases[i].message, a);

        assert_string_equal(p->cause, cases[i].cause);
        assert_string_equal(p->next, cases[i].next);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(messages_are_split)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
