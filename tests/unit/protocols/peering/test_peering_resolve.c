/* SPDX-License-Identifier: Apache-2.0 */
/* Peers whose addresses the node finds itself, with a simulated clock. Also covers choice_fsm. */
#include "peering/peering.h"

#include "../../policy/decide/fixture.h"
#include "bench.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define ETH0 "198.18.0.1/24 2001:db8::1/64 fe80::1/64"

/* The node A with a default route through 198.18.0.2 on eth0. Its InternalIP is 203.0.113.7. */
struct world {
    struct bench b;
    struct fixture f;
    struct bfd profile;
};

static void route(const char *gateway, uint32_t ifindex)
{
    fake_default_route_put(gateway != NULL ? fixture_ip(gateway) : (struct ip){0}, ifindex);
}

static int setup(void **state)
{
    static const struct peering_options options = {.node = "A"};
    struct world *w = xcalloc(1, sizeof(*w));

    fake_interface_put("lo", 1, "127.0.0.1/8 ::1/128");
    fake_interface_put("eth0", 2, ETH0);
    fake_interface_put("eth1", 3, "192.0.2.1/24");
    route("198.18.0.2", 2);
    bench_begin(&w->b, &options);
    fixture_init(&w->f, "A B");
    w->profile.name = "fast";
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    bench_end(&w->b);
    fixture_done(&w->f);
    free(w);
    return 0;
}

static struct peer *gateway(struct world *w, const char *name, enum ip_family family)
{
    struct peer *p = fixture_peer(&w->f, name, NULL, NULL);

    p->interface = "";
    p->gateway = family;
    return p;
}

static const char *configure(struct world *w)
{
    peering_set_config(w->b.peering, fixture_snapshot(&w->f), 0, fixture_ip("203.0.113.7"),
                       (struct ip){0});
    return bench_told(&w->b);
}

static const char *after(struct world *w, int64_t ms)
{
    bench_pass(&w->b, ms);
    return bench_told(&w->b);
}

static void readdress(struct world *w, const char *name, uint32_t ifindex, const char *addresses)
{
    fake_interface_del(name);
    fake_interface_put(name, ifindex, addresses);
    peering_on_interfaces(w->b.peering);
}

static void expect_ends(struct world *w, const char *peer, const char *from, const char *to)
{
    const struct fake_conn *c = bench_conn(&w->b, peer);

    assert_string_equal(ip_format(c->from).s, from);
    assert_string_equal(ip_format(c->to).s, to);
    assert_int_equal(bench_view(&w->b, peer).bgp.state, BGP_STATE_ESTABLISHED);
}

static void expect_part(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static void test_a_session_outlives_the_default_route(void **state)
{
    struct world *w = *state;

    gateway(w, "a", IP_V4);
    assert_string_equal(configure(w), "a up");
    route(NULL, 0);
    assert_string_equal(after(w, 60000), "");
    route("198.18.0.2", 2);
    assert_string_equal(after(w, 60000), "");
    expect_ends(w, "a", "198.18.0.1", "198.18.0.2");
}

static void test_a_backup_route_is_used_only_if_it_lasts(void **state)
{
    struct world *w = *state;

    gateway(w, "a", IP_V4)->bfd = &w->profile;
    fixture_peer(&w->f, "b", "198.18.0.9", NULL);
    assert_string_equal(configure(w), "a up; b up");
    for (int i = 0; i < 2; i++) {
        route("192.0.2.2", 3);
        assert_string_equal(after(w, 4900), "");
        route("198.18.0.2", 2);
    }
    route("192.0.2.2", 3);
    assert_string_equal(after(w, 4900), "");
    assert_null(strstr(after(w, 200), "b down"));
    expect_ends(w, "a", "192.0.2.1", "192.0.2.2");
    expect_part(bench_bfd(&w->b, "a"), "192.0.2.2");
}

static void test_a_renewed_address_keeps_the_session_and_a_new_one_does_not(void **state)
{
    struct world *w = *state;

    gateway(w, "a", IP_V4);
    assert_string_equal(configure(w), "a up");
    readdress(w, "eth0", 2, "");
    route(NULL, 0);
    assert_string_equal(after(w, 900), "");
    readdress(w, "eth0", 2, ETH0);
    route("198.18.0.2", 2);
    assert_string_equal(after(w, 10000), "");
    readdress(w, "eth0", 2, "198.18.0.7/24");
    expect_part(after(w, 2500), "a down");
    expect_ends(w, "a", "198.18.0.7", "198.18.0.2");
}

static void test_a_link_local_gateway_follows_its_interface(void **state)
{
    struct world *w = *state;

    gateway(w, "a", IP_V6)->bfd = &w->profile;
    assert_string_equal(configure(w), "");
    expect_part(bench_peers(&w->b), "the node has no IPv6 default gateway");
    assert_string_equal(bench_bfd(&w->b, "a"), "");
    route("fe80::2", 2);
    assert_string_equal(after(w, 100), "a up");
    assert_int_equal(bench_conn(&w->b, "a")->scope, 2);
    expect_part(bench_bfd(&w->b, "a"), "dev 2");
    readdress(w, "eth1", 3, "192.0.2.1/30 fe80::3/64");
    route("fe80::2", 3);
    expect_part(after(w, 5100), "a up");
    assert_int_equal(bench_conn(&w->b, "a")->scope, 3);
    assert_string_equal(ip_format(bench_conn(&w->b, "a")->to).s, "fe80::2");
}

static void test_a_link_local_gateway_gets_no_global_source(void **state)
{
    struct world *w = *state;
    struct peer *p = gateway(w, "a", IP_V6);

    route("fe80::2", 2);
    p->source_from = "2001:db8::/64";
    assert_string_equal(configure(w), "");
    expect_part(bench_peers(&w->b), "the gateway is link-local");
    p->source_from = "eth0";
    assert_string_equal(configure(w), "a up");
    assert_int_equal(bench_view(&w->b, "a").bgp.key.source.family, IP_NONE);
}

static void test_which_address_is_the_source(void **state)
{
    static const struct {
        const char *from, *addresses, *want;
    } rows[] = {
        {"eth1", "192.0.2.9/24 192.0.2.3/24", "192.0.2.9"},       /* the primary one */
        {"eth1", "192.0.2.3/32 192.0.2.9/24", "192.0.2.9"},       /* not another program's VIP */
        {"eth1", "192.0.2.3/24 198.18.0.9/24", "198.18.0.9"},     /* in the peer's subnet */
        {"eth1", "203.0.113.3/24 203.0.113.7/24", "203.0.113.7"}, /* the Node's, though in a pool */
        {"eth1", "203.0.113.3/24 192.0.2.3/32", "192.0.2.3"},
        {"192.0.2.8/29", "192.0.2.3/24 192.0.2.9/24", "192.0.2.9"},
        {"eth1", "203.0.113.3/24 169.254.0.1/16 2001:db8:1::1/64", NULL},
        {"198.51.100.0/24", "", NULL}, /* only kube-ipvs0 matches */
        {"lo", "", NULL},
        {"eth9", "", NULL},
    };
    struct world *w = *state;
    struct prefix range = prefix_of(fixture_ip("203.0.113.0"), 24);
    const struct pool pool = {.name = "home", .prefixes = &range, .prefix_count = 1};
    struct peer *p = fixture_peer(&w->f, "a", "198.18.0.2", NULL);

    w->f.cfg.pools = &pool;
    w->f.cfg.pool_count = 1;
    fake_interface_put("kube-ipvs0", 4, "198.51.100.1/32");
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        w->f.cfg.peer_count = 0;
        (void)configure(w);
        readdress(w, "eth1", 3, rows[i].addresses);
        (void)after(w, 2000);
        w->f.cfg.peer_count = 1;
        p->source_from = rows[i].from;
        assert_string_equal(configure(w), rows[i].want != NULL ? "a up" : "");
        if (rows[i].want != NULL)
            expect_ends(w, "a", rows[i].want, "198.18.0.2");
        else
            expect_part(bench_peers(&w->b), "steellb.io/source-from");
    }
}

static void test_another_address_does_not_replace_the_source(void **state)
{
    struct world *w = *state;

    fixture_peer(&w->f, "a", "2001:db8::2", NULL)->source_from = "eth0";
    readdress(w, "eth0", 2, "2001:db8::9/64");
    (void)after(w, 2000);
    assert_string_equal(configure(w), "a up");
    readdress(w, "eth0", 2, "2001:db8::3/64 2001:db8::9/64");
    assert_string_equal(after(w, 10000), "");
}

static void test_it_takes_over_the_session_of_a_fixed_peer(void **state)
{
    struct world *w = *state;

    gateway(w, "a", IP_V4);
    fixture_peer(&w->f, "b", "198.18.0.2", NULL)->source_address = fixture_ip("198.18.0.1");
    assert_string_equal(configure(w), "b up");
    expect_part(bench_peers(&w->b), "a: another BGPPeer has the same addresses");
    w->f.cfg.peer_count--;
    assert_string_equal(configure(w), "");
    expect_ends(w, "a", "198.18.0.1", "198.18.0.2");
}

static void test_only_the_asn_of_this_node_counts(void **state)
{
    static const struct node_asn other[] = {{0}, {.asn = 64602}}, own[] = {{.asn = 64601}, {0}};
    struct world *w = *state;

    fixture_peer(&w->f, "a", "198.18.0.2", NULL);
    assert_string_equal(configure(w), "a up");
    w->f.cfg.node_asns = other;
    assert_string_equal(configure(w), "");
    w->f.cfg.node_asns = own;
    expect_part(configure(w), "a down");
    assert_int_equal(bench_view(&w->b, "a").bgp.options->local_as, 64601);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_session_outlives_the_default_route),
        TEST(test_a_backup_route_is_used_only_if_it_lasts),
        TEST(test_a_renewed_address_keeps_the_session_and_a_new_one_does_not),
        TEST(test_a_link_local_gateway_follows_its_interface),
        TEST(test_a_link_local_gateway_gets_no_global_source),
        TEST(test_which_address_is_the_source),
        TEST(test_another_address_does_not_replace_the_source),
        TEST(test_it_takes_over_the_session_of_a_fixed_peer),
        TEST(test_only_the_asn_of_this_node_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
