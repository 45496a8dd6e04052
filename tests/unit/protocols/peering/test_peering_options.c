/* SPDX-License-Identifier: Apache-2.0 */
/* BGPPeers and BFDProfiles as options of the sessions. */
#include "../../policy/decide/fixture.h"
#include "base/log.h"
#include "bench.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct opt_duration ms(int64_t n)
{
    return (struct opt_duration){.set = true, .ns = n * NS_PER_MS};
}

static void change_nothing(struct peer *p)
{
    (void)p;
}

static void make_ibgp(struct peer *p)
{
    p->peer_asn = p->my_asn;
}

static void make_multihop(struct peer *p)
{
    p->ebgp_multi_hop = true;
}

static void make_secure(struct peer *p)
{
    p->ttl_security_hops = 1;
}

static void make_unnumbered(struct peer *p)
{
    p->address = (struct ip){0};
    p->interface = "eth7";
}

static void make_unnumbered_multihop(struct peer *p)
{
    make_unnumbered(p);
    p->ebgp_multi_hop = true;
}

static void make_v6(struct peer *p)
{
    p->address = fixture_ip("2001:db8::2");
}

static void make_dual_v4(struct peer *p)
{
    p->dual_stack_address_family = true;
}

static void make_dual_v6(struct peer *p)
{
    make_v6(p);
    p->dual_stack_address_family = true;
}

static void set_local_as(struct peer *p)
{
    p->local_asn = 64520;
}

static void set_same_local_as(struct peer *p)
{
    p->local_asn = p->my_asn;
}

static void make_internal_by_local_as(struct peer *p)
{
    p->local_asn = p->peer_asn;
}

static void make_external_by_local_as(struct peer *p)
{
    p->peer_asn = p->my_asn;
    p->local_asn = 64520;
}

static void make_internal(struct peer *p)
{
    p->peer_asn = 0;
    p->dynamic_asn = ASN_INTERNAL;
}

static void make_external(struct peer *p)
{
    p->peer_asn = 0;
    p->dynamic_asn = ASN_EXTERNAL;
}

static void set_timers(struct peer *p)
{
    p->hold_time = ms(57900);
    p->keepalive_time = ms(13000);
    p->connect_time = ms(10000);
}

static void set_no_timers(struct peer *p)
{
    p->hold_time = p->keepalive_time = ms(0);
}

static void set_short_keepalive(struct peer *p)
{
    p->hold_time = ms(3000);
    p->keepalive_time = ms(300);
}

static void set_no_keepalive(struct peer *p)
{
    p->hold_time = ms(30000);
    p->keepalive_time = ms(0);
}

static void set_port_and_id(struct peer *p)
{
    p->port = 1179;
    p->router_id = fixture_ip("192.0.2.9");
    p->source_address = fixture_ip("198.18.0.1");
    p->graceful_restart = true;
}

static void set_null_id(struct peer *p)
{
    p->router_id = fixture_ip("0.0.0.0");
}

static void set_vrf_and_password(struct peer *p)
{
    p->vrf = "red";
    p->password = "secret";
}

static const struct {
    const char *name;
    void (*change)(struct peer *p);
    const char *want;
} rows[] = {
    {"plain eBGP", change_nothing, "198.18.0.2 64512>64500 ttl 64 90/30 v4 id 192.0.2.16"},
    {"iBGP", make_ibgp, "198.18.0.2 64512>64512 ttl 255 90/30 v4 id 192.0.2.16"},
    {"multihop", make_multihop, "198.18.0.2 64512>64500 ttl 255 90/30 v4 id 192.0.2.16"},
    {"GTSM", make_secure, "198.18.0.2 64512>64500 ttl 255>=255 90/30 v4 id 192.0.2.16"},
    {"unnumbered", make_unnumbered, "eth7 64512>64500 ttl 64 90/30 v4 v6 8950 id 192.0.2.16"},
    {"unnumbered ignores multihop", make_unnumbered_multihop,
     "eth7 64512>64500 ttl 64 90/30 v4 v6 8950 id 192.0.2.16"},
    {"IPv6", make_v6, "2001:db8::2 64512>64500 ttl 64 90/30 v6 id 192.0.2.16"},
    {"both over IPv4", make_dual_v4, "198.18.0.2 64512>64500 ttl 64 90/30 v4 v6 id 192.0.2.16"},
    {"both over IPv6", make_dual_v6,
     "2001:db8::2 64512>64500 ttl 64 90/30 v4 v6 8950 id 192.0.2.16"},
    {"localASN", set_local_as, "198.18.0.2 64512/64520>64500 ttl 64 90/30 v4 id 192.0.2.16"},
    {"localASN is myASN", set_same_local_as,
     "198.18.0.2 64512>64500 ttl 64 90/30 v4 id 192.0.2.16"},
    {"localASN makes it internal", make_internal_by_local_as,
     "198.18.0.2 64512/64500>64500 ttl 255 90/30 v4 id 192.0.2.16"},
    {"localASN makes it external: the TTL goes by myASN", make_external_by_local_as,
     "198.18.0.2 64512/64520>64512 ttl 255 90/30 v4 id 192.0.2.16"},
    {"internal", make_internal, "198.18.0.2 64512>internal ttl 255 90/30 v4 id 192.0.2.16"},
    {"external", make_external, "198.18.0.2 64512>external ttl 64 90/30 v4 id 192.0.2.16"},
    {"timers are cut to seconds", set_timers,
     "198.18.0.2 64512>64500 ttl 64 57/13 connect 10 v4 id 192.0.2.16"},
    {"no timers", set_no_timers, "198.18.0.2 64512>64500 ttl 64 0/0 v4 id 192.0.2.16"},
    {"a keepalive below 1 s", set_short_keepalive,
     "198.18.0.2 64512>64500 ttl 64 3/1 v4 id 192.0.2.16"},
    {"a keepalive of 0 with a hold time", set_no_keepalive,
     "198.18.0.2 64512>64500 ttl 64 30/10 v4 id 192.0.2.16"},
    {"port, id, source, graceful", set_port_and_id,
     "198.18.0.2:1179 64512>64500 ttl 64 90/30 v4 id 192.0.2.9 from 198.18.0.1 graceful 120"},
    {"id 0.0.0.0 is none", set_null_id, "198.18.0.2 64512>64500 ttl 64 90/30 v4 id 192.0.2.16"},
    {"VRF and password", set_vrf_and_password,
     "198.18.0.2%red 64512>64500 ttl 64 90/30 v4 id 192.0.2.16 password secret"},
};

/* The node A with a loopback address, an interface without a network, and a VRF. */
struct world {
    struct bench b;
    struct fixture f;
    struct peer *peer; /* of the next configuration */
};

enum { ETH7 = 7 };

static int setup(void **state)
{
    struct world *w = xcalloc(1, sizeof(*w));
    struct peering_options options = {.node = "A"};

    fake_interface_put("lo", 1, "192.0.2.16/32");
    fake_interface_put("eth0", 2, "198.18.0.1/24 2001:db8::1/64");
    fake_interface_put("eth7", ETH7, "fe80::7/64");
    fake_interface_put("red", 8, "192.0.2.16/32");
    fake_interface("red")->vrf = true;
    bench_begin(&w->b, &options);
    fixture_init(&w->f, "A");
    w->peer = fixture_peer(&w->f, "tor", "198.18.0.2", NULL);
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

static void configure(struct world *w)
{
    peering_set_config(w->b.peering, fixture_snapshot(&w->f), 0, (struct ip){0}, (struct ip){0});
    bench_run(&w->b);
}

static void test_options(void **state)
{
    struct world *w = *state;
    const struct peer plain = *w->peer;

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        *w->peer = plain;
        rows[i].change(w->peer);
        configure(w);
        if (fake_ra.joined[ETH7])
            fake_ra_hear(ETH7, "fe80::99", RA_HOP_LIMIT);
        bench_run(&w->b);
        if (!str_eq(bench_options(&w->b, "tor"), rows[i].want))
            fail_msg("%s: %s, not %s", rows[i].name, bench_options(&w->b, "tor"), rows[i].want);
    }
}

static void test_short_hold_time(void **state)
{
    static const struct bfd profile = {0};
    struct world *w = *state;
    const struct peer plain = *w->peer;

    for (unsigned set = 0; set < 64; set++) {
        *w->peer = plain;
        if ((set & 1) != 0)
            w->peer->connect_time = ms(5000); /* does not concern a session */
        if ((set & 2) != 0)
            w->peer->hold_time = ms(90000);
        w->peer->bfd = (set & 4) != 0 ? &profile : NULL;
        w->peer->graceful_restart = (set & 8) != 0;
        w->peer->fails_over_by_med = (set & 16) != 0;
        w->peer->ebgp_multi_hop = (set & 32) != 0;
        configure(w);
        assert_int_equal(bench_view(&w->b, "tor").bgp.options->short_hold_s, set < 2 ? 11 : 0);
    }
}

static void test_place(void **state)
{
    struct world *w = *state;

    fake_interface_del("eth7");
    fake_interface_put("eth7", ETH7, "198.18.7.3/31");
    make_unnumbered(w->peer);
    peering_on_interfaces(w->b.peering);
    configure(w);
    /* With a /31 network the peer has an address, and the session both families. */
    assert_string_equal(bench_options(&w->b, "tor"),
                        "198.18.7.2 64512>64500 ttl 64 90/30 v4 v6 id 192.0.2.16");
}

static struct bfd_params bfd_params_of(struct world *w, const struct bfd *profile)
{
    w->peer->bfd = profile;
    configure(w);
    return bench_view(&w->b, "tor").bfd.params;
}

static void expect_params(struct bfd_params got, struct bfd_params want)
{
    assert_int_equal(got.receive_us, want.receive_us);
    assert_int_equal(got.transmit_us, want.transmit_us);
    assert_int_equal(got.echo_us, want.echo_us);
    assert_int_equal(got.multiplier, want.multiplier);
    assert_int_equal(got.min_ttl, want.min_ttl);
    assert_int_equal(got.echo, want.echo);
    assert_int_equal(got.passive, want.passive);
}

static void test_bfd_params(void **state)
{
    const struct bfd none = {.name = "none"}, all = {.name = "all",
                                                     .values = {.receive_interval = {true, 60},
                                                                .transmit_interval = {true, 61},
                                                                .echo_interval = {true, 62},
                                                                .detect_multiplier = {true, 5},
                                                                .minimum_ttl = {true, 250},
                                                                .echo_mode = true,
                                                                .passive_mode = true}};
    struct world *w = *state;

    expect_params(bfd_params_of(w, &none), bfd_params_default());
    expect_params(bfd_params_of(w, &all),
                  (struct bfd_params){60000, 61000, 62000, 5, 250, true, true});
    w->peer->ebgp_multi_hop = true;
    expect_params(bfd_params_of(w, &all),
                  (struct bfd_params){60000, 61000, 50000, 5, 250, false, true});
}

static const struct {
    const char *own, *want; /* want "": the peer is unnumbered */
} ends[] = {
    {"198.18.7.0/31", "198.18.7.1"}, {"198.18.7.1/31", "198.18.7.0"},
    {"198.18.7.1/30", "198.18.7.2"}, {"198.18.7.6/30", "198.18.7.5"},
    {"198.18.7.4/30", ""},           {"198.18.7.7/30", ""},
    {"198.18.7.1/29", ""},           {"198.18.7.1/32", ""},
    {"2001:db8:7::/31", ""},
};

static void test_other_end(void **state)
{
    struct world *w = *state;

    make_unnumbered(w->peer);
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        struct ip got;

        fake_interface_del("eth7");
        fake_interface_put("eth7", ETH7 + (uint32_t)i, ends[i].own);
        peering_on_interfaces(w->b.peering);
        configure(w);
        got = bench_view(&w->b, "tor").bgp.key.address;
        assert_string_equal(got.family == IP_NONE ? "" : ip_format(got).s, ends[i].want);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_options),    TEST(test_short_hold_time), TEST(test_place),
        TEST(test_bfd_params), TEST(test_other_end),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
