/* SPDX-License-Identifier: Apache-2.0 */
#include "base/flags.h"

#include "base/mem.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { WORDS_MAX = 16 };

struct line {
    char text[128];
    char *argv[WORDS_MAX];
    int argc;
};

static void split(struct line *ret, const char *words)
{
    char *rest = ret->text;

    *ret = (struct line){0};
    snprintf(ret->text, sizeof(ret->text), "test %s", words);
    while (rest != NULL)
        ret->argv[ret->argc++] = strsep(&rest, " ");
}

static bool take_file(void *seen, const char *text)
{
    text_printf(seen, "file=%s ", text);
    return true;
}

static bool take_operand(void *seen, const char *text)
{
    text_printf(seen, "operand=%s ", text);
    return true;
}

static void test_values(void **state)
{
    static const struct {
        const char *words, *want;
    } rows[] = {
        {"a -f b c --port 1 d", "operand=a file=b file=c operand=d 1 0"},
        {"-fa -- -b", "file=a file=-b 0 0"},
        {"--fi=a --po=+179 --po 010 --d 1us", "file=a 10 1000"},
        {"--port=65536", NULL},
        {"--port=0x10", NULL},
        {"--port=", NULL},
        {"--port", NULL},
        {"--delay=-1s", NULL},
        {"--p=1", NULL},
        {"--peer=a", NULL},
    };

    (void)state;
    assert_non_null(freopen("/dev/null", "w", stderr)); /* tests/cli checks the messages */
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(text_done) struct text seen = {0};
        uint16_t port = 0;
        int64_t delay_ns = 0;
        const struct flag flags[] = {
            {"", FLAG_OPERAND, .value = FLAG_TAKE(take_operand, &seen)},
            {"file,f", FLAG_LIST, .value = FLAG_TAKE(take_file, &seen)},
            {"port", FLAG_PORT, &port, .help = "no port"},
            {"delay", FLAG_DURATION, &delay_ns, .help = "no duration"},
            {"peer", .kind = FLAG_ABSENT},
        };
        struct line l;
        int status = 0, r;

        split(&l, rows[i].words);
        r = flags_getopt("test", flags, ARRAY_SIZE(flags), l.argc, l.argv, &status);
        text_printf(&seen, "%d %d", port, (int)delay_ns);
        if (rows[i].want == NULL ? r != -1 || status != 2
                                 : r != l.argc || !str_eq(text_str(&seen), rows[i].want))
            fail_msg("%s: %d, %s", rows[i].words, r, text_str(&seen));
    }
}

static void test_extract(void **state)
{
    static const struct {
        const char *words, *left, *node;
    } rows[] = {
        {"bgp --node a -o json --all", "bgp -o json ", "a"},
        {"--node=a -n=b --no c -xd --nodes=e --all=f", "--no c -xd --nodes=e --all=f ", "b"},
        {"--node=a -nb", "", "b"},
        {"--node", NULL, NULL},
        {"--node=", NULL, NULL},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(text_done) struct text left = {0};
        const char *node = NULL;
        bool all = false;
        const struct flag flags[] = {
            {"node,n", FLAG_STRING, .value = &node},
            {"all", FLAG_BOOL, .value = &all},
        };
        struct line l;
        int argc;

        split(&l, rows[i].words);
        assert_true(flags_has(l.argc, l.argv, "node"));
        assert_false(flags_has(l.argc, l.argv, "nod"));
        argc = flags_extract(flags, ARRAY_SIZE(flags), l.argc, l.argv);
        for (int k = 1; k < argc; k++)
            text_printf(&left, "%s ", l.argv[k]);
        if (!str_eq(argc < 0 ? NULL : text_str(&left), rows[i].left) || !str_eq(node, rows[i].node))
            fail_msg("%s: %s", rows[i].words, text_str(&left));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values),
        cmocka_unit_test(test_extract),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
