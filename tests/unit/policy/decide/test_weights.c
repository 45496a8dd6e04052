/* SPDX-License-Identifier: Apache-2.0 */
/* The weights of routes: what a Service adds, and what a peer gets. */
#include "decide/decide.h"

#include "fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { SERVICES_MAX = 3 };

/*
 * Nodes A, B and C, whose numbers are `nodes`. The advertisement "main" covers all Services; `want`
 * has the routes of the first one, "A=3 B=1", with the weight if there is one.
 */
struct row {
    const char *name;
    bool by_endpoints;
    const char *nodes;
    struct service_spec services[SERVICES_MAX];
    const char *want;
};

#define LOCAL(endpoints_) {.policy = "Local", .endpoints = endpoints_}
#define CLUSTER(endpoints_) {.endpoints = endpoints_}

static const struct row rows[] = {
    {"without annotations", false, "", {LOCAL("A/r A/r B/r")}, "A B"},
    {"ready endpoints on each node", true, "", {LOCAL("A/r A/r A/a B/r")}, "A=3 B=1"},
    {"those of all slices", true, "", {LOCAL("A/r|A/r B/r")}, "A=2 B=1"},
    {"a Pod in two slices counts once", true, "", {LOCAL("B/r A/r|A/r= B/r")}, "A=1 B=2"},
    {"also if only one slice has it as ready", true, "", {LOCAL("A/r A/n|A/r=")}, "A=2"},
    {"neither terminating ones nor those without address",
     true,
     "",
     {LOCAL("A/r A/s A/rt A/n A/r0 B/r B/r")},
     "A=1 B=2"},
    {"only terminating ones", true, "", {LOCAL("A/s A/s B/s")}, "A=1 B=1"},
    {"policy Cluster", true, "", {CLUSTER("A/r A/r")}, "A=1 B=1 C=1"},
    {"policy Cluster, without annotations", false, "", {CLUSTER("A/r A/r")}, "A B C"},
    {"numbers", false, "A=10 B=4", {CLUSTER("A/r")}, "A=10 B=4 C=1"},
    {"numbers also for policy Local", false, "A=10", {LOCAL("A/r A/r B/r")}, "A=10 B=1"},
    {"endpoints go before numbers", true, "A=10", {LOCAL("A/r A/r B/r")}, "A=2 B=1"},
    {"endpoints of Services add up",
     true,
     "",
     {LOCAL("A/r B/r"), LOCAL("A/r A/r"), LOCAL("C/r")},
     "A=3 B=1"},
    {"numbers do not", false, "A=10", {CLUSTER("A/r"), CLUSTER("A/r")}, "A=10 B=1 C=1"},
    {"both policies",
     true,
     "C=5",
     {CLUSTER("A/r"), LOCAL("A/r A/r B/r"), CLUSTER("A/r")},
     "A=2 B=1 C=5"},
};

static const char *routes_of(struct fixture *f, const struct row *row)
{
    struct decide_service services[SERVICES_MAX];
    struct bgp_verdict verdicts[SERVICES_MAX];
    CLEANUP(text_done) struct text t = {0};
    struct route_table *table;
    struct bgp_route *routes;
    size_t n = 0, count;

    for (; n < SERVICES_MAX && row->services[n].endpoints != NULL; n++) {
        services[n] = fixture_service(f, &row->services[n]);
        decide_bgp(&f->world, &services[n], f->arena, &verdicts[n]);
    }
    table = route_table_new(&f->world, services, verdicts, n, f->arena);
    routes = route_table_of(table, 0, f->arena, &count);
    for (size_t i = 0; i < count; i++) {
        text_printf(&t, "%s%s", i > 0 ? " " : "", f->cfg.nodes.items[routes[i].node]);
        if (routes[i].weight > 0)
            text_printf(&t, "=%u", routes[i].weight);
    }
    return arena_strdup(f->arena, text_str(&t));
}

static void set_numbers(struct fixture *f, const char *numbers)
{
    struct label_set set = fixture_labels(f, numbers);

    for (size_t i = 0; i < set.count; i++)
        f->nodes[fixture_node(f, set.items[i].key)].weight =
            (uint16_t)strtoul(set.items[i].value, NULL, 10);
}

static void test_routes(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct fixture f;
        const char *got;

        fixture_init(&f, "A B C");
        fixture_peer(&f, "tor", "192.0.2.1", NULL);
        fixture_bgp(&f, "main", NULL)->by_endpoints = rows[i].by_endpoints;
        set_numbers(&f, rows[i].nodes);
        got = routes_of(&f, &rows[i]);
        if (strcmp(got, rows[i].want) != 0)
            fail_msg("%s: %s, not %s", rows[i].name, got, rows[i].want);
        fixture_done(&f);
    }
}

/* Its slices of both families list the same Pods. */
static void test_dual_stack(void **state)
{
    static const struct service_spec spec = {.policy = "Local", .endpoints = "A/r A/r|A/r A/r A/r"};
    struct decide_service s;
    struct bgp_verdict v;
    struct fixture f;

    (void)state;
    fixture_init(&f, "A");
    fixture_bgp(&f, "main", NULL)->by_endpoints = true;
    s = fixture_service(&f, &spec);
    /* The fixture owns the objects, so const may be cast away. */
    ((struct object *)(uintptr_t)s.slices.items[1])->slice.address_type = "IPv6";
    decide_bgp(&f.world, &s, f.arena, &v);
    assert_int_equal(v.nodes[0].endpoints, 3);
    fixture_done(&f);
}

/* Of two advertisements of a prefix, one has weights. */
static void test_ads(void **state)
{
    static const struct service_spec spec = {.policy = "Local", .endpoints = "A/r A/r"};
    struct decide_service s;
    struct bgp_verdict v;
    struct bgp_ad *ads;
    struct fixture f;
    size_t count;

    (void)state;
    fixture_init(&f, "A");
    fixture_bgp(&f, "by", NULL)->by_endpoints = true;
    fixture_bgp(&f, "plain", NULL);
    s = fixture_service(&f, &spec);
    decide_bgp(&f.world, &s, f.arena, &v);
    ads = decide_bgp_ads(&s, &v.nodes[0], 0, f.arena, &count);
    assert_int_equal(count, 2);
    assert_true(ads[0].weight == 2 && ads[0].adds_up);
    assert_true(ads[1].weight == 0 && !ads[1].adds_up);
    fixture_done(&f);
}

static void test_highest(void **state)
{
    struct bgp_wishes w = {0};

    (void)state;
    bgp_wishes_weigh(&w, 7);
    bgp_wishes_weigh(&w, 3);
    assert_int_equal(w.weight, 7);
    bgp_wishes_weigh(&w, UINT32_MAX);
    assert_int_equal(w.weight, ROUTE_WEIGHT_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_routes),
        cmocka_unit_test(test_dual_stack),
        cmocka_unit_test(test_ads),
        cmocka_unit_test(test_highest),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
