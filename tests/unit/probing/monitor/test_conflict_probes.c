/* SPDX-License-Identifier: Apache-2.0 */
/* Conflict detection for new addresses, with the real probes. The test simulates the other
 * hosts. */
#include "monitor/conflict_probes.h"

#include "../../system/net/fake_clock.h"
#include "../../system/net/fake_interfaces.h"
#include "../../system/net/fake_packet.h"
#include "../probe/fake_hosts.h"
#include "base/text.h"
#include "monitor/link_hosts.h"
#include "net/loop.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { QUIET_TURNS = 3, STEP_MS = 50, ELM = 0, ROUTER = 1, HOSTS = 200 };

#define V4 "192.0.2.241"
#define V6 "2001:db8::f1"
#define FAR "198.51.100.1" /* in no network of this node */

struct fixture {
    struct event_base *base;
    struct asking_tools tools;
    struct interfaces *interfaces;
    struct routes *routes;
    struct mac_owners *mac_owners;
    struct conflict_probes *conflicts;
    struct fake_host hosts[HOSTS];
    struct prefix prefixes[2];
    struct pool pool;
    struct text told, shown;
};

static struct ip ip(const char *text)
{
    struct ip ret;

    assert_true(ip_parse(&ret, text));
    return ret;
}

/* --- stand-in for the announcer --- */

static const struct pool *pool_of(void *arg, struct ip address)
{
    const struct fixture *f = arg;

    return pool_contains(&f->pool, address) ? &f->pool : NULL;
}

/* All but the lowest address of each family. */
static void each_address(void *arg, void (*fn)(void *fn_arg, struct ip ip), void *fn_arg)
{
    const struct fixture *f = arg;

    for (size_t i = 0; i < f->pool.prefix_count; i++) {
        struct ip at = prefix_last(f->prefixes[i]);

        for (; !ip_eq(at, f->prefixes[i].addr); (void)ip_prev(&at, at))
            fn(fn_arg, at);
    }
}

static void on_found_out(void *arg)
{
    (void)arg;
}

static void on_changed(void *arg, const void *holder, struct ip address, enum conflict_state state,
                       const uint8_t mac[ETH_ALEN])
{
    struct fixture *f = arg;

    assert_ptr_equal(holder, f);
    text_printf(&f->told, "%s %s", ip_format(address).s, state == CONFLICT_NONE ? "free" : "taken");
    if (state == CONFLICT_FOUND)
        text_printf(&f->told, " by %s", mac_format(mac).s);
    text_add(&f->told, "\n");
}

/* --- test utilities --- */

static int set_up(void **state)
{
    static struct fixture f;
    struct mac_owners_options mac_owners = {.node = "oak",
                                            .pool_of = pool_of,
                                            .each_address = each_address,
                                            .found_out = on_found_out,
                                            .arg = &f};
    struct conflict_probes_options conflicts = {
        .changed = on_changed, .pool_of = pool_of, .arg = &f};
    struct err err = {0};

    memset(&f, 0, sizeof(f));
    f.base = loop_new();
    f.hosts[ELM].mac = 0x0e;
    f.hosts[ROUTER].mac = 0xfe;
    f.prefixes[0] = prefix_of(ip(V4), 29);
    f.prefixes[1] = prefix_of(ip(V6), 125);
    f.pool = (struct pool){.name = "lan", .prefixes = f.prefixes, .prefix_count = 2};
    fake_interface_put("eth0", 2, "192.0.2.1/24 2001:db8::1/64");
    assert_int_equal(interfaces_new(&f.interfaces, f.base, NULL, NULL, &err), 0);
    assert_int_equal(routes_new(&f.routes, f.base, NULL, NULL, &err), 0);
    f.tools = (struct asking_tools){f.base, f.interfaces, f.routes, prober_new(f.base)};
    mac_owners.tools = conflicts.tools = &f.tools;
    conflicts.mac_owners = f.mac_owners = mac_owners_new(&mac_owners);
    mac_owners_set_alone(f.mac_owners, true);
    f.conflicts = conflict_probes_new(&conflicts);
    *state = &f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    conflict_probes_free(f->conflicts);
    mac_owners_free(f->mac_owners);
    prober_free(f->tools.prober);
    routes_free(f->routes);
    interfaces_free(f->interfaces);
    assert_int_equal(event_base_get_num_events(f->base, EVENT_BASE_COUNT_ADDED), 0);
    event_base_free(f->base);
    text_done(&f->told);
    text_done(&f->shown);
    fake_packet_reset();
    fake_interfaces_reset();
    return 0;
}

static void run(struct fixture *f)
{
    for (int quiet = 0; quiet < QUIET_TURNS; quiet++) {
        event_base_loop(f->base, EVLOOP_NONBLOCK);
        if (fake_hosts_serve(f->hosts, HOSTS))
            quiet = -1;
    }
}

static void pass(struct fixture *f, int64_t ms)
{
    run(f);
    for (; ms > 0; ms -= STEP_MS) {
        fake_clock.ns += STEP_MS * NS_PER_MS;
        run(f);
    }
}

/* Returns the reports since the last call. */
static const char *told(struct fixture *f)
{
    text_done(&f->shown);
    f->shown = f->told;
    f->told = (struct text){0};
    return text_str(&f->shown);
}

/* --- tests --- */

static void a_free_address_is_known_after_300_ms(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V6)), CONFLICT_PROBING);
    pass(f, 250);
    assert_string_equal(told(f), "");
    pass(f, 50);
    assert_string_equal(told(f), V6 " free\n" V4 " free\n");
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_NONE);
}

static void an_address_of_another_network_is_not_asked(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(FAR)), CONFLICT_NONE);
    pass(f, 1000);
    assert_string_equal(told(f), "");
}

static void another_host_has_it_for_a_while(void **state)
{
    struct fixture *f = *state;

    f->hosts[ELM].ips[0] = ip(V4);
    f->hosts[ELM].ips[1] = ip(V6);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V6)), CONFLICT_PROBING);
    pass(f, 600); /* second probe: does the host answer for a free address, too? */
    assert_string_equal(told(f),
                        V6 " taken by 02:00:00:00:00:0e\n" V4 " taken by 02:00:00:00:00:0e\n");
    pass(f, 60000);
    assert_string_equal(told(f), ""); /* once */
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_FOUND);
    f->hosts[ELM].ips[0] = (struct ip){0};
    pass(f, 4500);
    assert_string_equal(told(f), V4 " free\n");
    f->hosts[ELM].ips[1] = (struct ip){0};
    pass(f, 4500);
    assert_string_equal(told(f), V6 " free\n");
}

static void a_router_with_proxy_arp_is_disregarded(void **state)
{
    struct fixture *f = *state;

    f->hosts[ROUTER].is_proxy = true;
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    pass(f, 600);
    assert_string_equal(told(f), V4 " free\n");
    f->hosts[ELM].ips[0] = ip(V6); /* beside the router, which is known now */
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V6)), CONFLICT_PROBING);
    pass(f, 600);
    assert_string_equal(told(f), V6 " taken by 02:00:00:00:00:0e\n");
}

/* The router does not reply to the IPv6 probe that classifies the other host. */
static void a_router_is_tested_in_its_own_family(void **state)
{
    struct fixture *f = *state;

    f->hosts[ELM].ips[0] = ip(V6);
    f->hosts[ROUTER].proxied = prefix_of(ip(V4), 24);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V6)), CONFLICT_PROBING);
    pass(f, 100);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    pass(f, 1000);
    assert_string_equal(told(f), V6 " taken by 02:00:00:00:00:0e\n" V4 " free\n");
}

/* The pool spans two networks, and the router is in the second one. */
static void a_router_is_tested_on_its_own_interface(void **state)
{
    struct fixture *f = *state;

    fake_interface_put("eth1", 3, "203.0.113.1/24");
    f->prefixes[1] = prefix_of(ip("203.0.113.241"), 29);
    f->hosts[ROUTER].proxied = prefix_of(ip("203.0.113.241"), 24);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip("203.0.113.241")), CONFLICT_PROBING);
    pass(f, 600);
    assert_string_equal(told(f), "203.0.113.241 free\n");
}

/* An owner check or a probe of the monitor takes it for a proxy. */
static void a_host_with_the_whole_pool_is_no_proxy(void **state)
{
    struct fixture *f = *state;
    const uint8_t mac[ETH_ALEN] = {2, 0, 0, 0, 0, 0x0e};

    f->hosts[ELM].proxied = prefix_of(ip(V4), 25);
    assert_int_equal(mac_owners_look(f->mac_owners, mac, ip(V4)).kind, STATION_SUSPECT);
    pass(f, 1000);
    assert_true(mac_owners_is_proxy(f->mac_owners, mac));
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    pass(f, 60000);
    assert_string_equal(told(f), V4 " taken by 02:00:00:00:00:0e\n");
}

static void a_subnet_without_far_addresses_has_no_proxy(void **state)
{
    struct fixture *f = *state;

    f->hosts[ROUTER].is_proxy = true;
    f->prefixes[0] = prefix_of(ip(V4), 24);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    pass(f, 300);
    assert_string_equal(told(f), V4 " taken by 02:00:00:00:00:fe\n");
}

static void a_proxy_that_starts_late_ends_the_hold(void **state)
{
    struct fixture *f = *state;

    f->hosts[ROUTER].ips[0] = ip(V4);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    pass(f, 1000);
    assert_string_equal(told(f), V4 " taken by 02:00:00:00:00:fe\n");
    f->hosts[ROUTER].is_proxy = true;
    pass(f, 10000);
    assert_string_equal(told(f), V4 " free\n");
}

/* The test for the first host has just found no proxy. */
static void a_proxy_that_has_just_started_causes_no_hold(void **state)
{
    struct fixture *f = *state;

    f->hosts[ELM].ips[0] = ip(V4);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    pass(f, 1000);
    assert_string_equal(told(f), V4 " taken by 02:00:00:00:00:0e\n");
    f->hosts[ROUTER].is_proxy = true;
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip("192.0.2.242")), CONFLICT_PROBING);
    pass(f, 300);
    assert_string_equal(told(f), "192.0.2.242 free\n");
}

static void a_short_silence_ends_no_hold(void **state)
{
    struct fixture *f = *state;

    f->hosts[ELM].ips[0] = ip(V6);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V6)), CONFLICT_PROBING);
    for (int phase_ms = 0; phase_ms < 2500; phase_ms += 100) {
        pass(f, 3000 + phase_ms);
        f->hosts[ELM].ips[0] = (struct ip){0};
        pass(f, 2600);
        f->hosts[ELM].ips[0] = ip(V6);
    }
    assert_string_equal(told(f), V6 " taken by 02:00:00:00:00:0e\n");
}

/* The host misses the first two requests. */
static void a_proxy_hides_no_host(void **state)
{
    struct fixture *f = *state;

    f->hosts[ROUTER].is_proxy = true;
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V6)), CONFLICT_PROBING);
    pass(f, 150);
    f->hosts[ELM].ips[0] = ip(V6);
    pass(f, 1000);
    assert_string_equal(told(f), V6 " taken by 02:00:00:00:00:0e\n");
}

static size_t count_in_state(struct fixture *f, enum conflict_state state)
{
    size_t count = 0;

    for (size_t i = 0; i < HOSTS; i++)
        count += conflict_probes_look(f->conflicts, f, ip_v4(0xc6120100 + (uint32_t)i)) == state;
    return count;
}

static void checks_end_with_any_number_of_hosts(void **state)
{
    struct fixture *f = *state;

    fake_interface_put("eth0", 2, "198.18.0.1/15");
    f->prefixes[0] = prefix_of(ip("198.18.1.0"), 24);
    for (size_t i = 0; i < HOSTS; i++)
        f->hosts[i] = (struct fake_host){.mac = (uint8_t)(0x10 + i),
                                         .ips = {ip_v4(0xc6120100 + (uint32_t)i)}};
    assert_int_equal(count_in_state(f, CONFLICT_PROBING), HOSTS);
    pass(f, 1000);
    assert_int_equal(count_in_state(f, CONFLICT_FOUND), HOSTS);
    memset(f->hosts, 0, sizeof(f->hosts));
    pass(f, 5000);
    assert_int_equal(count_in_state(f, CONFLICT_NONE), HOSTS);
}

static void the_holder_goes_meanwhile(void **state)
{
    struct fixture *f = *state;

    f->hosts[ELM].ips[0] = ip(V4);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V4)), CONFLICT_PROBING);
    assert_int_equal(conflict_probes_look(f->conflicts, f, ip(V6)), CONFLICT_PROBING);
    pass(f, 100);
    conflict_probes_forget(f->conflicts, f);
    pass(f, 20000);
    assert_string_equal(told(f), "");
}

/* A flood of claims from forged MAC addresses occupies only a few entries. */
static void forged_stations_are_bounded(void **state)
{
    enum { FORGED = 5000 };
    struct fixture *f = *state;

    for (uint32_t i = 0; i < FORGED; i++) {
        const uint8_t mac[ETH_ALEN] = {2, 1, 0, 0, (uint8_t)(i >> 8), (uint8_t)i};

        assert_int_equal(mac_owners_look(f->mac_owners, mac, ip(V4)).kind, STATION_SUSPECT);
    }
    pass(f, 1000); /* one probe for all of them */
    assert_string_equal(told(f), "");
}

static void on_unexpected_end(void *arg, const struct probe_fsm *f)
{
    (void)arg;
    fail_msg("the probe of %s has ended", ip_format(f->question.ip).s);
}

static void concurrent_probes_are_bounded(void **state)
{
    struct fixture *f = *state;
    const struct probe_question q = {.ip = ip(V4), .via = ip(V4)};
    struct probe_path path;

    prober_set_gap(f->tools.prober, NS_PER_SEC);
    assert_true(probe_path_find(&path, f->interfaces, f->routes, q.ip));
    for (int i = 1; i <= 257; i++)
        assert_int_equal(prober_ask(f->tools.prober, &path, &q, on_unexpected_end, f),
                         i <= 256 ? 0 : -EAGAIN);
    prober_cancel(f->tools.prober, f);
    pass(f, 2000);
    assert_int_equal(prober_ask(f->tools.prober, &path, &q, on_unexpected_end, f), 0);
}

/* `arg` is the time before which no request may leave. */
static struct mono take_turn(void *arg, uint32_t ifindex, enum arp_use use, struct ip target)
{
    const struct mono *at = arg;

    (void)ifindex;
    (void)use;
    (void)target;
    return mono_before(mono_now(), *at) ? *at : (struct mono){0};
}

static void probe_does_not_fail_while_it_waits(void **state)
{
    struct fixture *f = *state;
    const struct probe_question q = {.ip = ip(V4), .via = ip(V4)};
    struct mono at = mono_add(mono_now(), 10 * NS_PER_SEC);
    struct probe_path path;
    struct fake_frame frame;

    prober_pace_all_arp(f->tools.prober, take_turn, &at);
    assert_true(probe_path_find(&path, f->interfaces, f->routes, q.ip));
    assert_int_equal(prober_ask(f->tools.prober, &path, &q, on_unexpected_end, f), 0);
    assert_int_equal(prober_busy_until(f->tools.prober).ns, at.ns);
    for (int second = 1; second <= 10; second++) {
        fake_clock.ns += NS_PER_SEC;
        event_base_loop(f->base, EVLOOP_NONBLOCK);
        assert_int_equal(fake_packet_take(&frame), second == 10);
    }
}

/* Many new addresses at once would make a switch with Dynamic ARP Inspection disable the port. */
static void paced_conflict_probes_keep_the_gap(void **state)
{
    struct fixture *f = *state;
    const struct probe_question q = {.ip = ip(V4), .via = ip(V4), .is_conflict_probe = true};
    struct probe_path path;
    struct fake_frame frame;
    unsigned frames = 0;

    prober_set_gap(f->tools.prober, 200 * NS_PER_MS);
    prober_pace_all_arp(f->tools.prober, take_turn, &(struct mono){0});
    assert_true(probe_path_find(&path, f->interfaces, f->routes, q.ip));
    for (int i = 0; i < 20; i++)
        assert_int_equal(prober_ask(f->tools.prober, &path, &q, on_unexpected_end, f), 0);
    for (int step = 0; step < 5; step++) {
        event_base_loop(f->base, EVLOOP_NONBLOCK);
        while (fake_packet_take(&frame))
            frames++;
        fake_clock.ns += 100 * NS_PER_MS;
    }
    assert_int_equal(frames, 3);
}

static void subnets_of_a_link_are_bounded(void **state)
{
    const struct fixture *f = *state;
    CLEANUP(text_done) struct text addresses = {0};

    for (unsigned count = 1; count <= 9; count++) {
        struct link_subnets found;

        text_printf(&addresses, "%s198.18.%u.1/24 198.18.%u.2/24", count > 1 ? " " : "", count,
                    count);
        fake_interface_put("eth1", 3, text_str(&addresses));
        found = link_subnets_of(f->interfaces, 3, IP_V4);
        assert_int_equal(found.count, count <= 8 ? count : 8);
        assert_int_equal(found.has_more, count > 8);
        fake_interface_del("eth1");
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_free_address_is_known_after_300_ms),
        TEST(an_address_of_another_network_is_not_asked),
        TEST(another_host_has_it_for_a_while),
        TEST(a_router_with_proxy_arp_is_disregarded),
        TEST(a_router_is_tested_in_its_own_family),
        TEST(a_router_is_tested_on_its_own_interface),
        TEST(a_host_with_the_whole_pool_is_no_proxy),
        TEST(a_subnet_without_far_addresses_has_no_proxy),
        TEST(a_proxy_that_starts_late_ends_the_hold),
        TEST(a_proxy_that_has_just_started_causes_no_hold),
        TEST(a_short_silence_ends_no_hold),
        TEST(a_proxy_hides_no_host),
        TEST(checks_end_with_any_number_of_hosts),
        TEST(the_holder_goes_meanwhile),
        TEST(forged_stations_are_bounded),
        TEST(concurrent_probes_are_bounded),
        TEST(probe_does_not_fail_while_it_waits),
        TEST(paced_conflict_probes_keep_the_gap),
        TEST(subnets_of_a_link_are_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
