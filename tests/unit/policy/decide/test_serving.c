/* SPDX-License-Identifier: Apache-2.0 */
/* Policy Local with publishNotReadyAddresses: Layer 2 prefers the nodes whose Pods serve. */
#include "fixture.h"

#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* An endpoint is r if it serves and x if it is only published. With t, it terminates. */
struct row {
    const char *endpoints, *want;
    const char *annotation, *down, *drained, *protocol;
    uint32_t lacks; /* the capabilities that node c lacks */
};

struct result {
    char l2[4], bgp[4]; /* the names of the nodes that may announce */
};

static struct result elect(const struct row *row)
{
    CLEANUP(fixture_done) struct fixture f;
    struct service_port port = {.protocol = row->protocol != NULL ? row->protocol : "TCP"};
    struct result r = {0};
    struct decide_service s;
    struct object with_port;
    struct l2_verdict l2;
    struct bgp_verdict bgp;

    fixture_init(&f, "a b c");
    fixture_l2(&f, "lan", NULL);
    fixture_bgp(&f, "routes", NULL);
    for (size_t i = 0; i < 3; i++) {
        f.nodes[i].capabilities = CAPABILITIES_ALL & ~(i == 2 ? row->lacks : 0);
        f.nodes[i].liveness =
            str_eq(row->down, f.cfg.nodes.items[i]) ? NODE_NO_SPEAKER : NODE_ALIVE;
        f.nodes[i].drain = str_eq(row->drained, f.cfg.nodes.items[i]) ? NODE_DRAIN : NODE_DRAIN_NO;
        f.nodes[i].report = REPORT_RECEIVED;
        f.nodes[i].answers_v4 = true;
    }
    s = fixture_service(&f, &(struct service_spec){.annotations = row->annotation,
                                                   .policy = "Local",
                                                   .endpoints = row->endpoints});
    with_port = *s.service;
    with_port.service.ports = &port;
    with_port.service.port_count = 1;
    s.service = &with_port;
    decide_l2(&f.world, &s, f.arena, &l2);
    decide_bgp(&f.world, &s, f.arena, &bgp);
    for (size_t i = 0, by_l2 = 0, by_bgp = 0; i < 3; i++) {
        if (decide_l2_reason(&f.world, &s, &l2, i) == L2_OK)
            r.l2[by_l2++] = "abc"[i];
        if (bgp.nodes[i].reason == BGP_OK)
            r.bgp[by_bgp++] = "abc"[i];
    }
    return r;
}

static void test_the_best_pods_win_if_a_move_is_harmless(void **state)
{
    static const struct row rows[] = {
        {"a/x b/r c/r", .want = "bc"},
        {"a/x b/x", .want = "ab"},
        {"a/x|a/r b/r", .want = "b"},
        {"a/rt|a/r b/r", .want = "b"},
        {"a/st|a/r b/r", .want = "ab"},
        {"a/x|a/r b/rt c/x", .want = "a"},
        {"a/x b/rt c/r", "b", .down = "c"},
        {"a/x b/r", "a", .down = "b"},
        {"a/x b/r", "b", .drained = "b"},
        {"a/x b/r", "ab", .annotation = "steellb.io/yield=late"},
        {"a/x b/r", "ab", .lacks = CAPABILITY(FEATURE_SERVING_FIRST)},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct result r = elect(&rows[i]);

        if (!str_eq(r.l2, rows[i].want))
            fail_msg("row %zu: %s instead of %s", i, r.l2, rows[i].want);
    }
}

static void test_nothing_else_changes(void **state)
{
    static const char *const pods[] = {"x", "xt", "n", "r", "rt", "st"};
    enum { KINDS = ARRAY_SIZE(pods), FIRST_SERVING = 3 };

    (void)state;
    for (size_t i = 0; i < (size_t)KINDS * KINDS * KINDS; i++) {
        const size_t a = i % KINDS, b = i / KINDS % KINDS, c = i / KINDS / KINDS;
        CLEANUP(xfreep) char *endpoints = xasprintf("a/%s b/%s c/%s", pods[a], pods[b], pods[c]);
        const struct result with = elect(&(struct row){.endpoints = endpoints});
        const struct result without =
            elect(&(struct row){endpoints, .lacks = CAPABILITY(FEATURE_SERVING_FIRST)});

        assert_string_equal(with.bgp, without.bgp);
        assert_int_equal(str_empty(with.l2), str_empty(without.l2));
        if (a < FIRST_SERVING && b < FIRST_SERVING && c < FIRST_SERVING)
            assert_string_equal(with.l2, without.l2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_best_pods_win_if_a_move_is_harmless),
        cmocka_unit_test(test_nothing_else_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
