/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mem.h"
#include "base/text.h"
#include "cli/complete.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* All items as "names|value|meaning", one on each line. */
static void expect(const char *help, const char *want)
{
    CLEANUP(text_done) struct text got = {0};
    struct help_item item;

    while (help_next(&help, &item)) {
        for (size_t i = 0; i < item.name_count; i++) {
            text_add(&got, i > 0 ? " " : "");
            text_add_n(&got, item.names[i].at, item.names[i].len);
        }
        text_add(&got, "|");
        text_add_n(&got, item.value.at, item.value.len);
        text_add(&got, "|");
        text_add_n(&got, item.meaning.at, item.meaning.len);
        text_add(&got, "\n");
    }
    assert_string_equal(text_str(&got), want);
}

static void test_ours(void **state)
{
    (void)state;
    expect("Usage: steellb plan [-f PATH...]\n"
           "Show it.\n"
           "\n"
           "  steellb plan -f NEW       an example is none\n"
           "  bgp                       the peers\n"
           "  routes PREFIX             nor is this one\n"
           "  -f, --file=PATH...        files\n"
           "                            or folders\n"
           "      --metallb-namespace=NS\n"
           "                            where they live\n"
           "      --undo\n"
           "      --force               all\n"
           "  -h, --help\n"
           "\n"
           "Exit status: 0.\n",
           "bgp||the peers\n"
           "-f --file|PATH...|files\n"
           "--metallb-namespace|NS|where they live\n"
           "--undo||\n"
           "--force||all\n"
           "-h --help||\n");
}

static void test_go(void **state)
{
    (void)state;
    expect("Usage of speaker:\n"
           "  -lb-class string\n"
           "    \tload balancer class\n"
           "  -ignore-exclude-lb\n"
           "    \tignore the label\n"
           "  -port int",
           "-lb-class|string|load balancer class\n"
           "-ignore-exclude-lb||ignore the label\n"
           "-port|int|\n");
}

static void test_nothing(void **state)
{
    (void)state;
    expect("", "");
    expect("  -", "-||\n");
    expect(" - \n   ", "-||\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ours),
        cmocka_unit_test(test_go),
        cmocka_unit_test(test_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
