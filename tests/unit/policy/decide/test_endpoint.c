/* SPDX-License-Identifier: Apache-2.0 */
#include "decide/decide_balance.h"

#include "fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ABSENT TRI_ABSENT
#define TRUE TRI_TRUE
#define FALSE TRI_FALSE

enum {
    COUNTS = 1,
    READY = 2,   /* also the rule of MetalLB up to 0.13.12 */
    SERVING = 4, /* also the rule of MetalLB 0.14.0 to 0.14.4 */
    TERMINATING = 8,
    STAYING = 16,
    HEALTHY = 32,
    STARTING = 64
};

/* In the order of those bits. */
static endpoint_test_fn *const predicates[] = {
    endpoint_counts,     endpoint_is_ready,   endpoint_is_serving,  endpoint_is_terminating,
    endpoint_is_staying, endpoint_is_healthy, endpoint_is_starting,
};

/* The complete truth table of an endpoint's conditions. */
static const struct row {
    enum tri ready, serving, terminating;
    const char *rule;
    unsigned holds;
} truth[] = {
    {ABSENT, ABSENT, ABSENT, "ready-absent", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {ABSENT, ABSENT, TRUE, "ready-absent", COUNTS | READY | SERVING | TERMINATING},
    {ABSENT, ABSENT, FALSE, "ready-absent", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {ABSENT, TRUE, ABSENT, "ready-absent", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {ABSENT, TRUE, TRUE, "ready-absent", COUNTS | READY | SERVING | TERMINATING},
    {ABSENT, TRUE, FALSE, "ready-absent", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {ABSENT, FALSE, ABSENT, "ready-absent", COUNTS | READY | STAYING | STARTING},
    {ABSENT, FALSE, TRUE, "ready-absent", COUNTS | READY | TERMINATING},
    {ABSENT, FALSE, FALSE, "ready-absent", COUNTS | READY | STAYING | STARTING},
    {TRUE, ABSENT, ABSENT, "ready", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {TRUE, ABSENT, TRUE, "ready", COUNTS | READY | SERVING | TERMINATING},
    {TRUE, ABSENT, FALSE, "ready", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {TRUE, TRUE, ABSENT, "ready", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {TRUE, TRUE, TRUE, "ready", COUNTS | READY | SERVING | TERMINATING},
    {TRUE, TRUE, FALSE, "ready", COUNTS | READY | SERVING | STAYING | HEALTHY},
    {TRUE, FALSE, ABSENT, "ready", COUNTS | READY | STAYING | STARTING},
    {TRUE, FALSE, TRUE, "ready", COUNTS | READY | TERMINATING},
    {TRUE, FALSE, FALSE, "ready", COUNTS | READY | STAYING | STARTING},
    {FALSE, ABSENT, ABSENT, "not-ready", 0},
    {FALSE, ABSENT, TRUE, "not-ready", TERMINATING},
    {FALSE, ABSENT, FALSE, "not-ready", 0},
    {FALSE, TRUE, ABSENT, "serving", COUNTS | SERVING},
    {FALSE, TRUE, TRUE, "serving", COUNTS | SERVING | TERMINATING},
    {FALSE, TRUE, FALSE, "serving", COUNTS | SERVING},
    {FALSE, FALSE, ABSENT, "not-ready", 0},
    {FALSE, FALSE, TRUE, "not-ready", TERMINATING},
    {FALSE, FALSE, FALSE, "not-ready", 0},
};

static void check_predicates(const struct row *row, struct object_list slices, struct arena *a)
{
    const struct endpoint *e = slices.items[0]->slice.endpoints;

    assert_string_equal(endpoint_rule_name(endpoint_rule_of(e)), row->rule);
    for (size_t i = 0; i < ARRAY_SIZE(predicates); i++) {
        const bool holds = row->holds >> i & 1;

        if (predicates[i](e) != holds)
            fail_msg("row %td: predicate %zu is not %d", row - truth + 1, i, holds);
        assert_ptr_equal(endpoint_find(slices, predicates[i]), holds ? e : NULL);
        assert_int_equal(endpoint_pods(slices, IP_V4, predicates[i], a).count, holds);
        assert_int_equal(endpoint_pods(slices, IP_V6, predicates[i], a).count, 0);
    }
}

static void check_announcing(const struct row *row, struct fixture *f,
                             const struct decide_service *s)
{
    const bool counts = row->holds & COUNTS;
    struct l2_verdict l2;
    struct bgp_verdict bgp;

    decide_l2(&f->world, s, f->arena, &l2);
    decide_bgp(&f->world, s, f->arena, &bgp);
    if ((l2.eligible_count > 0) != counts || (bgp.nodes[0].reason == BGP_OK) != counts)
        fail_msg("row %td: announced by Layer 2 %zu, reason of BGP %d", row - truth + 1,
                 l2.eligible_count, bgp.nodes[0].reason);
    assert_int_equal(decide_balance_targets(&f->world, s, &l2, IP_V4, f->arena).nodes.count,
                     (row->holds & HEALTHY) != 0);
}

/* The fixture owns the objects, so const may be cast away. */
static void check_row(const struct row *row, const char *policy, bool is_published)
{
    struct decide_service s;
    struct endpoint *e;
    struct fixture f;

    fixture_init(&f, "A");
    fixture_l2(&f, "lan", NULL);
    fixture_bgp(&f, "main", NULL);
    s = fixture_service(&f, &(struct service_spec){.policy = policy, .endpoints = "A/a"});
    ((struct object *)(uintptr_t)s.service)->service.publish_not_ready_addresses = is_published;
    e = s.slices.items[0]->slice.endpoints;
    e->conditions.ready = row->ready;
    e->conditions.serving = row->serving;
    e->conditions.terminating = row->terminating;
    check_predicates(row, s.slices, f.arena);
    check_announcing(row, &f, &s);
    fixture_done(&f);
}

/* publishNotReadyAddresses changes the conditions that Kubernetes writes, but not their meaning. */
static void test_truth_table(void **state)
{
    uint32_t seen = 0;

    (void)state;
    for (const struct row *row = truth; row < truth + ARRAY_SIZE(truth); row++) {
        seen |= 1U << (row->ready * 9 + row->serving * 3 + row->terminating);
        for (int is_published = 0; is_published <= 1; is_published++) {
            check_row(row, "Cluster", is_published);
            check_row(row, "Local", is_published);
        }
    }
    assert_int_equal(seen, (1U << 27) - 1);
}

/* Conditions that Kubernetes' EndpointSlice controller writes. */
static const struct {
    const char *name;
    enum tri ready, serving, terminating;
    bool counts;
    const char *rule;
} pods[] = {
    {"ready", TRI_TRUE, TRI_TRUE, TRI_FALSE, true, "ready"},
    {"not ready", TRI_FALSE, TRI_FALSE, TRI_FALSE, false, "not-ready"},
    {"draining, probe passes", TRI_FALSE, TRI_TRUE, TRI_TRUE, true, "serving"},
    {"draining, probe fails", TRI_FALSE, TRI_FALSE, TRI_TRUE, false, "not-ready"},
    {"published although not ready", TRI_TRUE, TRI_FALSE, TRI_FALSE, true, "ready"},
    {"published, draining, probe fails", TRI_TRUE, TRI_FALSE, TRI_TRUE, true, "ready"},
    {"written by hand", TRI_ABSENT, TRI_ABSENT, TRI_ABSENT, true, "ready-absent"},
    {"serving=false alone", TRI_ABSENT, TRI_FALSE, TRI_ABSENT, true, "ready-absent"},
    {"serving=true alone", TRI_ABSENT, TRI_TRUE, TRI_ABSENT, true, "ready-absent"},
    {"ready=false alone", TRI_FALSE, TRI_ABSENT, TRI_ABSENT, false, "not-ready"},
};

static void test_pods(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(pods); i++) {
        const struct endpoint e = {
            .node = "n1", .conditions = {pods[i].ready, pods[i].serving, pods[i].terminating}};
        const char *rule = endpoint_rule_name(endpoint_rule_of(&e));

        if (endpoint_counts(&e) != pods[i].counts || !str_eq(rule, pods[i].rule))
            fail_msg("%s: counts %d by %s", pods[i].name, endpoint_counts(&e), rule);
    }
}

/* Kubernetes applies the setting only to the slices that it writes, which needs a selector. */
static void test_publishing_needs_a_selector(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        const struct service s = {.publish_not_ready_addresses = i & 1, .selector.count = i / 2};

        assert_int_equal(endpoint_publishes_unready(&s), i == 3);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_truth_table),
        cmocka_unit_test(test_pods),
        cmocka_unit_test(test_publishing_needs_a_selector),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
