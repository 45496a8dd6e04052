/* SPDX-License-Identifier: Apache-2.0 */
/* What a speaker announces of a Service: conditions, class filter, and rows of MetalLB's tests. */
#include "decide/decide_node.h"

#include "../decide/fixture.h"
#include "base/text.h"
#include "model/readiness.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define OK "announce"
#define LATER "later"

/* What the speaker of a node does by layer 2, as one word; a reason means withdrawal. */
static const char *verdict(const struct node_verdict *a)
{
    switch (a->action) {
    case ANNOUNCE_LATER:
        return LATER;
    case ANNOUNCE:
        return a->refusals[ANNOUNCE_LAYER2] == NULL ? OK : a->refusals[ANNOUNCE_LAYER2];
    case ANNOUNCE_WITHDRAW:
        return a->reason;
    }
    return "";
}

static void check(const char *row, const char *want, const struct node_verdict *got)
{
    if (strcmp(want, verdict(got)) != 0)
        fail_msg("%s: %s, not %s", row, verdict(got), want);
}

/* --- conditions and class --- */

static const struct {
    const char *name, *type, *class, *flag;
    const char *ingress; /* words; "-" is an entry with a hostname only */
    bool no_service, no_config;
    const char *want;
} list[] = {
    {"gone", NULL, NULL, "", "10.20.30.1", true, false, "serviceDeleted"},
    {"gone, no configuration", NULL, NULL, "", "10.20.30.1", true, true, "serviceDeleted"},
    {"gone, class set", NULL, NULL, "x", "10.20.30.1", true, false, "serviceDeleted"},
    {"type", "ClusterIP", NULL, "", "10.20.30.1", false, false, "notLoadBalancer"},
    {"type, no configuration", "NodePort", NULL, "", "", false, true, "notLoadBalancer"},
    {"type before class", "ClusterIP", NULL, "x", "10.20.30.1", false, false, "notLoadBalancer"},
    {"no configuration", "LoadBalancer", NULL, "", "10.20.30.1", false, true, LATER},
    {"no address", "LoadBalancer", NULL, "", "", false, false, "noIPAllocated"},
    {"hostname only", "LoadBalancer", NULL, "", "-", false, false, "invalidIP"},
    {"one of two", "LoadBalancer", NULL, "", "10.20.30.1 10.20.30", false, false, "invalidIP"},
    {"no pool", "LoadBalancer", NULL, "", "10.20.31.1", false, false, "ipNotAllowed"},
    {"half a pool", "LoadBalancer", NULL, "", "10.20.30.1 10.20.31.1", false, false,
     "ipNotAllowed"},
    {"announced", "LoadBalancer", NULL, "", "10.20.30.1", false, false, OK},
    {"two addresses", "LoadBalancer", NULL, "", "10.20.30.1 10.20.30.2", false, false, OK},
    {"mapped", "LoadBalancer", NULL, "", "::ffff:10.20.30.1", false, false, OK},

    {"class unset, flag set", "LoadBalancer", NULL, "x", "10.20.30.1", false, false,
     "serviceDeleted"},
    {"class set, no flag", "LoadBalancer", "x", "", "10.20.30.1", false, false, "serviceDeleted"},
    {"class set, no configuration", "LoadBalancer", "x", "", "10.20.30.1", false, true,
     "serviceDeleted"},
    {"class equal", "LoadBalancer", "x", "x", "10.20.30.1", false, false, OK},
    {"class differs", "LoadBalancer", "x", "y", "10.20.30.1", false, false, "serviceDeleted"},
    {"class empty, no flag", "LoadBalancer", "", "", "10.20.30.1", false, false, OK},
};

static void put_ingress(struct fixture *f, struct object *o, const char *words)
{
    struct string_list ips = fixture_words(f, words);

    o->service.ingress = arena_calloc(f->arena, ips.count, sizeof(*o->service.ingress));
    o->service.ingress_count = ips.count;
    for (size_t i = 0; i < ips.count; i++) {
        bool named = str_eq(ips.items[i], "-");

        o->service.ingress[i] = (struct ingress){.ip = named ? "" : ips.items[i],
                                                 .hostname = named ? "example.org" : ""};
    }
}

static void follows_the_list(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(list); i++) {
        CLEANUP(fixture_done) struct fixture f;
        struct service_spec spec = {.endpoints = "iris1/r"};
        struct announce_question q = {.node = "iris1", .lb_class = list[i].flag};
        struct node_verdict a;
        struct decide_service s;
        struct object o;

        fixture_init(&f, "iris1");
        fixture_l2(&f, "adv", NULL);
        s = fixture_service(&f, &spec);
        o = *s.service;
        o.service.type = list[i].type != NULL ? list[i].type : "LoadBalancer";
        o.service.load_balancer_class = list[i].class;
        put_ingress(&f, &o, list[i].ingress);
        q.service = list[i].no_service ? NULL : &o;
        q.slices = s.slices;
        q.world = list[i].no_config ? NULL : &f.world;
        announce_decide(&q, f.arena, &a);
        check(list[i].name, list[i].want, &a);
    }
}

/* --- two speakers --- */

#define NOT_OWNER "notOwner"
#define NO_MATCH "noMatchingAdvertisement"

static const struct {
    const char *name, *policy, *address, *endpoints;
    const char *advs;     /* node lists, separated by "|"; "*" is all */
    const char *excluded; /* nodes with the label */
    bool ignore_label;
    const char *want[2]; /* iris1, iris2 */
} pairs[] = {
    {"ready on one", "Local", "10.20.30.1", "iris1/r iris1/r", "*", "", false, {OK, NOT_OWNER}},
    {"not ready", "Local", "10.20.30.1", "iris1/n", "*", "", false, {NOT_OWNER, NOT_OWNER}},
    {"serving counts", "Local", "10.20.30.1", "iris1/r iris2/s", "*", "", false, {NOT_OWNER, OK}},
    {".1 on both", "Local", "10.20.30.1", "iris1/r iris2/r", "*", "", false, {NOT_OWNER, OK}},
    {".2 on both", "Local", "10.20.30.2", "iris1/r iris2/r", "*", "", false, {OK, NOT_OWNER}},
    {"two slices",
     "Local",
     "10.20.30.1",
     "iris1/r iris2/r|iris2/r",
     "*",
     "",
     false,
     {NOT_OWNER, OK}},
    {"cluster", "Cluster", "10.20.30.1", "iris1/r", "*", "", false, {NOT_OWNER, OK}},
    {"ad lists iris1", "Cluster", "10.20.30.1", "iris1/r", "iris1", "", false, {OK, NO_MATCH}},
    {"an ad each, Local",
     "Local",
     "10.20.30.1",
     "iris1/r",
     "iris1|iris2",
     "",
     false,
     {OK, NOT_OWNER}},
    {"ad lists iris2, Local",
     "Local",
     "10.20.30.1",
     "iris1/r",
     "iris2",
     "",
     false,
     {NO_MATCH, NOT_OWNER}},
    {"iris2 excluded", "Cluster", "10.20.30.1", "iris1/r", "*", "iris2", false, {OK, NOT_OWNER}},
    {"iris1 excluded", "Cluster", "10.20.30.1", "iris1/r", "*", "iris1", false, {NOT_OWNER, OK}},
    {"both excluded",
     "Cluster",
     "10.20.30.1",
     "iris1/r",
     "*",
     "iris1 iris2",
     false,
     {NOT_OWNER, NOT_OWNER}},
    {"label ignored", "Local", "10.20.30.1", "iris1/r", "*", "iris1 iris2", true, {OK, NOT_OWNER}},
};

static void add_advs(struct fixture *f, char *lists)
{
    for (char *rest = lists, *nodes; (nodes = strsep(&rest, "|")) != NULL;)
        fixture_l2(f, nodes, str_eq(nodes, "*") ? NULL : nodes);
}

static void elects_as_metallb(void **state)
{
    static const char *const nodes[] = {"iris1", "iris2"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        CLEANUP(fixture_done) struct fixture f;
        struct service_spec spec = {
            .policy = pairs[i].policy, .addrs = pairs[i].address, .endpoints = pairs[i].endpoints};
        struct string_list excluded;
        struct decide_service s;
        struct object o;

        fixture_init(&f, "iris1 iris2");
        add_advs(&f, arena_strdup(f.arena, pairs[i].advs));
        excluded = fixture_words(&f, pairs[i].excluded);
        for (size_t k = 0; k < excluded.count; k++)
            f.nodes[fixture_node(&f, excluded.items[k])].exclude_from_lb = true;
        f.world.ignore_exclude_lb = pairs[i].ignore_label;
        s = fixture_service(&f, &spec);
        o = *s.service;
        o.service.type = "LoadBalancer";
        put_ingress(&f, &o, pairs[i].address);
        for (size_t k = 0; k < ARRAY_SIZE(nodes); k++) {
            const struct announce_question q = {.world = &f.world,
                                                .node = nodes[k],
                                                .lb_class = "",
                                                .service = &o,
                                                .slices = s.slices};
            struct node_verdict a;

            announce_decide(&q, f.arena, &a);
            check(pairs[i].name, pairs[i].want[k], &a);
        }
    }
}

/* --- other parts of the answer --- */

struct world {
    struct fixture f;
    struct object o;
    struct announce_question q;
};

static void world_init(struct world *w, const char *nodes, const char *endpoints)
{
    struct service_spec spec = {.endpoints = endpoints};
    struct decide_service s;

    fixture_init(&w->f, nodes);
    s = fixture_service(&w->f, &spec);
    w->o = *s.service;
    w->o.service.type = "LoadBalancer";
    put_ingress(&w->f, &w->o, "10.20.30.1");
    w->q = (struct announce_question){.world = &w->f.world,
                                      .node = w->f.cfg.nodes.items[0],
                                      .lb_class = "",
                                      .service = &w->o,
                                      .slices = s.slices};
}

static void world_done(struct world *w)
{
    fixture_done(&w->f);
}

static void merges_interfaces(void **state)
{
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1", "iris1/r");
    fixture_l2(&w.f, "a", NULL)->interfaces = fixture_words(&w.f, "eth1 eth0");
    fixture_l2(&w.f, "b", NULL)->interfaces = fixture_words(&w.f, "eth2 eth0");
    announce_decide(&w.q, w.f.arena, &a);
    assert_false(a.all_interfaces);
    assert_string_equal(fixture_join(&w.f, &a.interfaces), "eth0,eth1,eth2");
    fixture_l2(&w.f, "c", NULL);
    announce_decide(&w.q, w.f.arena, &a);
    assert_true(a.all_interfaces);
    assert_int_equal(a.interfaces.count, 0);
}

/* Exactly one speaker reports that no node announces the Service. */
static void one_node_reports(void **state)
{
    CLEANUP(world_done) struct world w;
    int reporters = 0;

    (void)state;
    world_init(&w, "iris1 iris2 iris3", "iris1/r");
    for (size_t i = 0; i < w.f.cfg.nodes.count; i++) {
        struct node_verdict a;

        w.q.node = w.f.cfg.nodes.items[i];
        announce_decide(&w.q, w.f.arena, &a);
        check(w.q.node, NO_MATCH, &a);
        assert_non_null(a.missing);
        assert_non_null(strstr(a.missing, "no L2Advertisement"));
        reporters += a.is_reporter;
    }
    assert_int_equal(reporters, 1);
}

/* When the reporter's speaker dies, another one takes over. */
static void only_a_live_node_reports(void **state)
{
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    for (size_t i = 0; i < 2; i++) {
        w.f.nodes[i].liveness = NODE_ALIVE;
        w.f.nodes[1 - i].liveness = NODE_NO_SPEAKER;
        w.q.node = w.f.cfg.nodes.items[i];
        announce_decide(&w.q, w.f.arena, &a);
        assert_true(a.is_reporter);
    }
}

/* BGP does not depend on what the membership says of our own node. */
static void routes_need_no_membership(void **state)
{
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    fixture_l2(&w.f, "a", NULL);
    fixture_bgp(&w.f, "routes", NULL);
    w.f.nodes[0].liveness = NODE_NO_SPEAKER;
    announce_decide(&w.q, w.f.arena, &a);
    assert_int_equal(a.action, ANNOUNCE);
    assert_null(a.refusals[ANNOUNCE_BGP]);
    assert_int_equal(a.ad_count, 1);
    assert_non_null(a.refusals[ANNOUNCE_LAYER2]);
}

static void an_owner_elsewhere_is_nothing_to_report(void **state)
{
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    fixture_l2(&w.f, "a", NULL);
    announce_decide(&w.q, w.f.arena, &a);
    check("iris1", NOT_OWNER, &a);
    assert_null(a.missing);
    assert_false(a.is_reporter);
}

/* A node without carrier is no candidate for addresses behind that interface. */
static void a_cut_off_node_loses(void **state)
{
    CLEANUP(world_done) struct world w;
    struct prefix behind = {0};
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    fixture_l2(&w.f, "a", NULL);
    w.f.nodes[1].cut_off = &behind; /* of the node that would be elected */
    w.f.nodes[1].cut_off_count = 1;
    assert_true(prefix_parse(&behind, "10.20.30.0/24"));
    announce_decide(&w.q, w.f.arena, &a);
    check("iris1", OK, &a);
    assert_true(prefix_parse(&behind, "10.20.31.0/24"));
    announce_decide(&w.q, w.f.arena, &a);
    check("iris1, other network", NOT_OWNER, &a);
}

static void an_unreachable_node_is_the_last_resort(void **state)
{
    CLEANUP(world_done) struct world w;
    struct unreachable where = {0};
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    fixture_l2(&w.f, "a", NULL);
    w.q.are_asked = true;
    w.f.nodes[1].unreachable = &where; /* of the node that would be elected */
    w.f.nodes[1].unreachable_count = 1;
    assert_true(prefix_parse(&where.prefix, "10.20.31.0/24"));
    announce_decide(&w.q, w.f.arena, &a);
    check("iris1, other network", NOT_OWNER, &a);
    assert_true(prefix_parse(&where.prefix, "10.20.30.0/24"));
    announce_decide(&w.q, w.f.arena, &a);
    check("iris1", OK, &a);
    assert_int_equal(decide_l2_reason(a.world, &a.service, &a.l2, 1), L2_UNREACHABLE);
    assert_int_equal(decide_l2_fitness(a.world, &a.service, &a.l2, 1), L2_LAST_RESORT);
    assert_int_equal(a.askers.nodes[0], -1);
    w.f.nodes[0].exclude_from_lb = true;
    w.q.node = "iris2";
    announce_decide(&w.q, w.f.arena, &a);
    check("iris2, alone", OK, &a);
}

static void a_node_without_its_object_stays_silent(void **state)
{
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1", "iris1/r");
    fixture_l2(&w.f, "a", NULL);
    w.q.node = "iris9";
    announce_decide(&w.q, w.f.arena, &a);
    check("iris9", NO_MATCH, &a);
}

static void compares_sets_of_addresses(void **state)
{
    const struct ip a = fixture_ip("10.0.0.1"), b = fixture_ip("10.0.0.2"),
                    c = fixture_ip("2001:db8::1");

    (void)state;
    assert_true(announce_same_ips((struct ip[]){a, c}, 2, (struct ip[]){c, a}, 2));
    assert_false(announce_same_ips((struct ip[]){a, c}, 2, (struct ip[]){a, b}, 2));
    assert_false(announce_same_ips((struct ip[]){a, c}, 2, &a, 1));
    assert_false(announce_same_ips(&a, 1, (struct ip[]){a, c}, 2));
    assert_false(announce_same_ips((struct ip[]){a, a}, 2, (struct ip[]){a, b}, 2));
    assert_false(announce_same_ips((struct ip[]){a, b}, 2, (struct ip[]){a, a}, 2));
    assert_true(announce_same_ips(NULL, 0, NULL, 0));
}

/* With `steellb run`, a node's own probe overrides the slices. */
static void a_node_whose_endpoint_is_not_ready_loses(void **state)
{
    uint32_t unready[] = {readiness_id("default", "db"), readiness_id("default", "web")};
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r iris2/r");
    w.o.service.external_traffic_policy = "Local";
    fixture_l2(&w.f, "a", NULL);
    w.f.nodes[1].unready = unready; /* of the node that would be elected */
    w.f.nodes[1].unready_count = 1;
    announce_decide(&w.q, w.f.arena, &a);
    check("another Service", NOT_OWNER, &a);
    w.f.nodes[1].unready_count = 2;
    announce_decide(&w.q, w.f.arena, &a);
    check("this Service", OK, &a);
}

static void an_unmonitored_pool_is_not_probed(void **state)
{
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    fixture_l2(&w.f, "a", NULL);
    w.q.are_asked = true;
    announce_decide(&w.q, w.f.arena, &a);
    assert_true(a.asks);
    w.f.pool.is_unmonitored = true;
    announce_decide(&w.q, w.f.arena, &a);
    assert_false(a.asks);
    assert_int_equal(a.askers.nodes[0], -1);
}

static void a_peer_of_other_nodes_is_no_way_out(void **state)
{
    CLEANUP(world_done) struct world w;
    struct node_verdict a;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    fixture_bgp(&w.f, "a", "iris1");
    fixture_peer(&w.f, "tor", "192.0.2.1", "iris2");
    announce_decide(&w.q, w.f.arena, &a);
    assert_non_null(a.missing);
    assert_non_null(strstr(a.missing, "no BGPPeer selects a node that may announce"));
}

/* Sets the state of a node from the lowest three bits. */
static void vary(struct decide_node *n, unsigned bits)
{
    n->liveness = bits & 1 ? NODE_NO_SPEAKER : NODE_ALIVE;
    n->exclude_from_lb = (bits & 2) != 0;
    n->drain = bits & 4 ? NODE_DRAIN : NODE_DRAIN_NO;
}

static void check_same(const struct node_verdict *got, const struct node_verdict *want)
{
    assert_int_equal(got->action, want->action);
    for (int p = 0; p < ANNOUNCE_PROTOCOLS; p++)
        assert_true(got->refusals[p] == want->refusals[p] ||
                    str_eq(got->refusals[p], want->refusals[p]));
    assert_int_equal(got->ad_count, want->ad_count);
    assert_int_equal(got->draining, want->draining);
    assert_int_equal(got->bgp_others.any, want->bgp_others.any);
    assert_int_equal(got->is_elsewhere, want->is_elsewhere);
    assert_int_equal(got->asks, want->asks);
}

static void compare_with_a_plan(const struct world *w, const struct decide_service *s)
{
    struct arena *a = w->f.arena;
    const struct decide_world alive = decide_world_alive(&w->f.world, 0, a);
    struct node_verdict *got = arena_alloc(a, sizeof(*got)), *want = arena_alloc(a, sizeof(*want));
    struct bgp_verdict bgp;
    struct l2_verdict l2;

    announce_decide(&w->q, a, want);
    decide_l2(&w->f.world, s, a, &l2);
    decide_bgp(&w->f.world, s, a, &bgp);
    announce_decided(&w->q, &(struct announce_verdicts){s, &l2, &bgp, &alive}, a, got);
    check_same(got, want);
}

/* `steellb run` takes the verdicts of a plan, and must announce what a speaker would. */
static void a_plan_gives_the_same_verdict(void **state)
{
    CLEANUP(world_done) struct world w;
    struct decide_service s;

    (void)state;
    world_init(&w, "iris1 iris2", "iris1/r");
    fixture_l2(&w.f, "a", NULL);
    fixture_bgp(&w.f, "b", NULL);
    fixture_peer(&w.f, "tor", "192.0.2.1", NULL);
    s = fixture_service(&w.f, &(struct service_spec){.endpoints = "iris1/r"});
    w.q.are_asked = true;
    for (unsigned bits = 0; bits < 128; bits++) {
        vary(&w.f.nodes[0], bits);
        vary(&w.f.nodes[1], bits >> 3);
        w.q.drain_delay_over = bits >= 64;
        compare_with_a_plan(&w, &s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(follows_the_list),
        cmocka_unit_test(elects_as_metallb),
        cmocka_unit_test(merges_interfaces),
        cmocka_unit_test(one_node_reports),
        cmocka_unit_test(only_a_live_node_reports),
        cmocka_unit_test(routes_need_no_membership),
        cmocka_unit_test(an_owner_elsewhere_is_nothing_to_report),
        cmocka_unit_test(a_cut_off_node_loses),
        cmocka_unit_test(an_unreachable_node_is_the_last_resort),
        cmocka_unit_test(a_node_without_its_object_stays_silent),
        cmocka_unit_test(compares_sets_of_addresses),
        cmocka_unit_test(a_node_whose_endpoint_is_not_ready_loses),
        cmocka_unit_test(an_unmonitored_pool_is_not_probed),
        cmocka_unit_test(a_peer_of_other_nodes_is_no_way_out),
        cmocka_unit_test(a_plan_gives_the_same_verdict),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
