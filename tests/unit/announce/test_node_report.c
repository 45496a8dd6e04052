/* SPDX-License-Identifier: Apache-2.0 */
/* What another member learns of the interfaces of this node, and the same as text. */
#include "announce/node_report.h"

#include "base/log.h"
#include "node.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static int set_up(void **state)
{
    static struct node_under_test n;

    node_begin(&n, true);
    node_start_elm(&n, true);
    *state = &n;
    return 0;
}

static int tear_down(void **state)
{
    node_end(*state);
    return 0;
}

static void advertise(struct node_under_test *n, const char *name, const char *interfaces)
{
    fixture_l2(&n->f, name, NULL)->interfaces = fixture_words(&n->f, interfaces);
}

/* What elm knows of oak, after oak has applied the interfaces and the fixture. */
static struct decide_node heard(struct node_under_test *n)
{
    struct decide_node oak = {0};

    fake_interfaces_changed();
    node_configure(n, NULL);
    bench_pass(&n->b, 3000);
    node_report_received(&oak, n->elm, "oak", n->f.arena);
    assert_int_equal(oak.report, REPORT_RECEIVED);
    return oak;
}

static void named_interfaces_that_are_missing(void **state)
{
    struct node_under_test *n = *state;
    struct decide_node oak;

    fake_interface_put("eth1", 3, "");
    fake_interface("eth1")->carrier = false;
    advertise(n, "one", "eth0 eth1 eth2");
    advertise(n, "two", "eth1 eth2");
    oak = heard(n);
    assert_string_equal(fixture_join(&n->f, &oak.no_carrier), "eth1");
    assert_string_equal(fixture_join(&n->f, &oak.absent), "eth2");
}

static void only_named_interfaces_give_a_family(void **state)
{
    struct node_under_test *n = *state;

    fake_interface_put("eth1", 3, "fe80::3/64 2001:db8::3/64");
    assert_true(heard(n).answers_v6);
    advertise(n, "one", "eth0");
    assert_false(heard(n).answers_v6);
}

static void more_addresses_than_fit(void **state)
{
    CLEANUP(text_done) struct text addresses = {0};
    struct node_under_test *n = *state;
    struct decide_node oak;

    for (int i = 1; i < MEMBER_ADDRESSES_MAX; i++)
        text_printf(&addresses, "%s198.19.%d.1/24", i > 1 ? " " : "", i);
    fake_interface_put("eth1", 3, text_str(&addresses));
    assert_false(heard(n).has_more);
    fake_interface_put("eth2", 4, "192.0.2.1/24");
    oak = heard(n);
    assert_true(oak.has_more);
    assert_int_equal(oak.address_count, MEMBER_ADDRESSES_MAX);
}

static void an_unserved_address_counts_as_cut_off(void **state)
{
    struct node_under_test *n = *state;
    const struct ip ips[] = {fixture_ip("192.0.2.1"), fixture_ip("2001:db8::1")};

    assert_int_equal(heard(n).cut_off_count, 0);
    for (size_t i = 0; i < ARRAY_SIZE(ips); i++) {
        struct decide_node oak = {0};

        announcer_set_unserved(n->a, &ips[i], 1);
        bench_pass(&n->b, 3000);
        node_report_received(&oak, n->elm, "oak", n->f.arena);
        assert_int_equal(oak.cut_off_count, 1);
        assert_string_equal(prefix_format(oak.cut_off[0]).s,
                            i == 0 ? "192.0.2.1/32" : "2001:db8::1/128");
    }
}

/* The first port has the hardware address of the bond. */
static void the_ports_of_a_bond_are_ours(void **state)
{
    struct node_under_test *n = *state;
    const struct member_report *r;

    fake_interface("eth0")->bond = true;
    fake_interface_put("port1", 3, "");
    fake_interface_put("port2", 4, "");
    fake_interface("port1")->master = fake_interface("port2")->master = NODE_IFINDEX;
    fake_interface("port1")->mac[5] = NODE_IFINDEX;
    (void)heard(n);
    r = &membership_interfaces(n->elm, "oak")->report;
    assert_int_equal(r->mac_count, 2);
    assert_string_equal(mac_format(r->macs[0]).s, "02:00:00:00:00:02");
    assert_string_equal(mac_format(r->macs[1]).s, "02:00:00:00:00:04");
}

static void the_text_has_interfaces_of_pods_only_if_named(void **state)
{
    struct node_under_test *n = *state;
    CLEANUP(xfreep) char *text = NULL;

    fake_interface_put("veth1", 3, "");
    fake_interface_put("veth2", 4, "");
    fake_interface("veth1")->leads_elsewhere = fake_interface("veth2")->leads_elsewhere = true;
    advertise(n, "one", "eth9 veth2");
    advertise(n, "two", "eth9");
    (void)heard(n);
    text = node_report_text(announcer_l2(n->a), &n->f.cfg, "speaker-1", false);
    assert_non_null(strstr(text, " yield steady-placement handover last-resort"));
    *strstr(text, "\n! ") = '\0';
    assert_string_equal(text, "speaker-1\n"
                              "eth0 02:00:00:00:00:02 198.18.0.1/24 homes no-ipv6\n"
                              "veth2 02:00:00:00:00:04 homes no-ipv6\n"
                              "!eth9\n"
                              "...");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(named_interfaces_that_are_missing),
        TEST(only_named_interfaces_give_a_family),
        TEST(more_addresses_than_fit),
        TEST(an_unserved_address_counts_as_cut_off),
        TEST(the_ports_of_a_bond_are_ours),
        TEST(the_text_has_interfaces_of_pods_only_if_named),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
