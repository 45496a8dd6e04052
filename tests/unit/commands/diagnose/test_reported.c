/* SPDX-License-Identifier: Apache-2.0 */
/* Reports of speakers, and which of them count. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mono.h"
#include "diagnose/plan_cluster.h"

static void put(struct store *s, enum object_kind kind, const char *name, int64_t created_s)
{
    static struct label speaker[] = {{"component", "speaker"}};
    struct object *o = object_new(kind, "metallb-system", name);

    o->meta.created_ns = created_s * NS_PER_SEC;
    if (kind == OBJ_POD) {
        o->meta.labels = (struct label_set){speaker, 1};
        o->pod = (struct pod){.node = name, .phase = "Running", .image = "", .ip = ""};
    }
    store_put_take(s, o);
}

static bool counts(struct store *s, const char *node)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct node_reports reports = node_reports_read(s, a);

    return reported_now(&reports, store_find(s, OBJ_CONFIGURATION_STATE, "metallb-system", node),
                        node);
}

static void test_of_speakers_that_run(void **state)
{
    CLEANUP(store_freep) struct store *s = store_new();

    (void)state;
    put(s, OBJ_CONFIGURATION_STATE, "old", 10);
    put(s, OBJ_CONFIGURATION_STATE, "new", 30);
    put(s, OBJ_CONFIGURATION_STATE, "alone", 30);
    assert_true(counts(s, "alone")); /* processes without Pods */
    put(s, OBJ_POD, "old", 20);
    put(s, OBJ_POD, "new", 30);
    assert_false(counts(s, "old"));
    assert_true(counts(s, "new"));
    assert_false(counts(s, "alone"));
}

static void test_releases(void **state)
{
    static const struct {
        const char *image;
        bool has;
    } rows[] = {
        {"quay.io/metallb/speaker:v0.13.12", false},
        {"quay.io/metallb/speaker:v0.15.2", false},
        {"quay.io/metallb/speaker:v0.15.3", true},
        {"registry.example/metallb/speaker:v0.16.2@sha256:0", true},
        {"quay.io/metallb/speaker:main", true},
        {"steellb:0.1.0", true},
        {"", true},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (reported_has_state(rows[i].image) != rows[i].has)
            fail_msg("%s", rows[i].image);
    }
}

static void test_sessions_are_grouped_by_error(void **state)
{
    static const struct {
        const char *why[6], *cause, *evidence;
    } rows[] = {
        {{"x", "x", "x"}, "a, b, c (x)", ""},
        {{"x", "y", "x"}, "a, c (x), nor on b", "Nor is it on b (y)."},
        {{"", "y"}, "a (no error yet), nor on b", "Nor is it on b (y)."},
        {{"x", "y", "z", "v", "x", "w"},
         "a, e (x), nor on b, c, d, f",
         "Nor is it on b (y). Nor is it on c (z). Nor is it on d, f (other reasons)."},
    };
    const char *names[] = {"a", "b", "c", "d", "e", "f"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        const struct problem *p;
        struct session_down down[ARRAY_SIZE(names)];
        size_t count = 0;

        for (; count < ARRAY_SIZE(names) && rows[i].why[count] != NULL; count++)
            down[count] = (struct session_down){.peer = "tor", .why = rows[i].why[count]};
        p = session_down_problem(down, (struct string_list){names, count}, a);
        assert_string_equal(
            p->cause, arena_printf(a, "The BGP session with peer tor is not established on %s.",
                                   rows[i].cause));
        assert_string_equal(p->evidence, rows[i].evidence);
    }
}

static void test_weak_evidence_reaches_the_plan(void **state)
{
    const char *links[] = {"192.0.2.0/24", "198.51.100.0/24", "br0"},
               *weak[] = {"192.0.2.0/24", "br0"};
    struct speaker_report r = {.pod_uid = "", .no_carrier = {links, 3}, .last_resort = {weak, 2}};
    CLEANUP(xfreep) char *text = speaker_report_encode(&r);
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct decide_node n = {0};

    (void)state;
    assert_true(speaker_report_decode(&r, text, a));
    reported_add_links(&n, &r, a);
    assert_int_equal(n.cut_off_count, 2);
    assert_int_equal(n.weak_cut_off, 1);
    assert_int_equal(n.weak_no_carrier, 1);
}

/* A report without the reason would say that forwarding is turned off. */
static void test_a_long_reason_is_reported(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const char *reason = arena_printf(a, "%0650d", 0);
    struct speaker_report r = {.pod_uid = "", .forwarding_obstacle = reason};
    CLEANUP(xfreep) char *text = speaker_report_encode(&r);

    (void)state;
    assert_true(speaker_report_decode(&r, text, a));
    assert_non_null(r.forwarding_obstacle);
    assert_string_equal(r.forwarding_obstacle, reason);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_of_speakers_that_run),
        cmocka_unit_test(test_releases),
        cmocka_unit_test(test_weak_evidence_reaches_the_plan),
        cmocka_unit_test(test_a_long_reason_is_reported),
        cmocka_unit_test(test_sessions_are_grouped_by_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
