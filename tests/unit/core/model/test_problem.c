/* SPDX-License-Identifier: Apache-2.0 */
/* The texts of all codes, with the longest arguments that each can get. */
#include "base/text.h"
#include "model/finding_json.h"
#include "model/problem.h"

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const char *const forms[PROBLEM_CODES] = {
#define CODE(name, cause, next) cause " " next,
#include "model/problem_codes.def"
#undef CODE
};

static size_t words_in(const char *s)
{
    size_t count = 0;

    for (size_t i = 0; s[i] != '\0'; i++)
        count += s[i] != ' ' && (i == 0 || s[i - 1] == ' ');
    return count;
}

/* "w1 w2 w3" */
static const char *phrase(size_t words, struct arena *a)
{
    const char *s = "w1";

    for (size_t i = 2; i <= words; i++)
        s = arena_printf(a, "%s w%zu", s, i);
    return s;
}

/* The first argument that may have several words gets `first`, and later ones get `rest`. */
static const struct problem *filled(enum problem_code code, const char *first, const char *rest,
                                    struct arena *a)
{
    const char *args[PROBLEM_ARGS_MAX + 1] = {0};

    for (const char *at = forms[code]; (at = strpbrk(at, "$@~")) != NULL; at++) {
        const int i = at[1] - '0';

        assert_in_range(i, 1, PROBLEM_ARGS_MAX);
        if (args[i] != NULL)
            continue;
        args[i] = *at == '$' ? "name" : first;
        first = *at == '$' ? first : rest;
    }
    return problem_new(a, code, args);
}

static void check(const struct problem *p)
{
    if (words_in(p->cause) > 30 || words_in(p->next) < 1 || !isupper((unsigned char)*p->next))
        fail_msg("%s: %s %s", p->name, p->cause, p->next);
}

static void test_a_long_list_fits_into_every_cause(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *names[500], *list;

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(names); i++)
        names[i] = arena_printf(a, "node-%zu", i);
    list = problem_names(names, ARRAY_SIZE(names), a);
    for (enum problem_code code = 0; code < PROBLEM_CODES; code++) {
        const struct problem *p = filled(code, list, phrase(4, a), a);

        check(p);
        if (*p->evidence != '\0')
            fail_msg("%s is shortened: %s", p->name, p->cause);
    }
}

static void test_copies_keep_the_pod_and_the_clauses(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct problem *p = PROBLEM(a, POD_NOT_READY, "web-1", "shop", "is stuck.");

    (void)state;
    assert_string_equal(p->pod, "");
    p = problem_about(problem_with(problem_of_pod(p, "web-1", a), "More", a), "IPv6", a);
    assert_string_equal(p->pod, "web-1");
    assert_string_equal(p->clauses.cause, "for IPv6, Pod web-1 is stuck.");
    assert_string_equal(p->clauses.next, "run `kubectl describe pod -n shop web-1`");
}

static void test_a_long_message_becomes_evidence(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *message = phrase(200, a);
    const struct problem *p;

    (void)state;
    for (enum problem_code code = 0; code < PROBLEM_CODES; code++) {
        p = filled(code, message, message, a);
        check(p);
        assert_int_equal(strstr(p->cause, "...") != NULL, strstr(p->evidence, message) != NULL);
    }
    p = PROBLEM(a, POD_NOT_READY, "web", "default", message);
    assert_string_equal(p->cause, arena_printf(a, "Pod web %s...", phrase(28, a)));
    p = PROBLEM(a, SESSION_DOWN, "tor", "elm", message);
    assert_non_null(strstr(p->cause, " on elm ...w182 "));
    assert_non_null(strstr(p->text, message));
}

static void test_a_name_gets_no_capital_letter(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();

    (void)state;
    assert_string_equal(PROBLEM(a, PORT_REFUSES, "fd00::1", "80")->cause,
                        "fd00::1 port 80 refuses connections.");
    assert_string_equal(PROBLEM(a, NO_PEER)->cause, "There is no BGPPeer.");
}

static void test_every_code_survives_a_report(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    json_t *later = json_pack("[s, s]", "of-a-later-release", "elm");

    (void)state;
    for (enum problem_code code = 0; code < PROBLEM_CODES; code++) {
        const struct problem *sent = filled(code, "a, b", "c", a), *got;
        json_t *list = finding_problem_json(sent);

        got = finding_problem_decode(list, a);
        assert_int_equal(got->code, code);
        assert_string_equal(got->text, sent->text);
        json_decref(list);
    }
    assert_null(finding_problem_decode(later, a));
    json_decref(later);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_long_list_fits_into_every_cause),
        cmocka_unit_test(test_copies_keep_the_pod_and_the_clauses),
        cmocka_unit_test(test_a_long_message_becomes_evidence),
        cmocka_unit_test(test_a_name_gets_no_capital_letter),
        cmocka_unit_test(test_every_code_survives_a_report),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
