/* SPDX-License-Identifier: Apache-2.0 */
/* Addresses that a pool reserves for a Service, and those kept for a Service that is gone. */
#include "builder.h"

#include "base/text.h"

#include <stdio.h>

#define DUAL "1.2.3.4,3000::1"

/* Converges a new Service, and checks its addresses or the reason why it has none. */
static void expect(struct ipam *m, const char *step, const struct service_row *row,
                   const char *want)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(object_freep) struct object *o = build_service(row);
    struct ipam_verdict v;

    ipam_converge(m, o, ipam_held_from_status(&o->service, a), a, &v);
    if (v.state == IPAM_ASSIGNED)
        check_text(step, ips_text(a, v.addrs, v.addr_count), want);
    else
        check_text(step, event_text(a, &v.events[v.event_count - 1]), want);
}

#define EXPECT(m, want, ...) expect(m, __func__, &(struct service_row){__VA_ARGS__}, want)

static void keep(struct ipam *m, const char *service, const char *ip, int64_t since)
{
    const struct ip address = ip_of(ip);

    ipam_keep(m, service, &address, 1, since);
}

static void listed_addresses_go_to_their_service(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(
        m, POOLS(POOL("p", "1.2.3.0/30", .reserved = "1.2.3.0=default/web,1.2.3.2=default/db")));
    EXPECT(m, "1.2.3.1", .name = "first");
    EXPECT(m, "1.2.3.3", .name = "second");
    EXPECT(m,
           "Failed to allocate IP for \"default/third\": no available IPs: pool p has no free "
           "IPv4 address",
           .name = "third");
    EXPECT(m, "1.2.3.2", .name = "db");
    EXPECT(m,
           "Failed to allocate IP for \"default/thief\": [\"1.2.3.0\"] is reserved for "
           "default/web by an annotation of IPAddressPool p",
           .name = "thief", .lb_ip = "1.2.3.0");
    EXPECT(m, "1.2.3.0", .name = "web");
    EXPECT(m, "1.2.3.2", .name = "db", .status = "1.2.3.2");
}

static void a_service_keeps_an_address_that_is_reserved_for_another(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "1.2.3.0/30", .reserved = "1.2.3.0=default/web")));
    EXPECT(m, "1.2.3.0", .name = "old", .status = "1.2.3.0");
    EXPECT(m, "1.2.3.1", .name = "web"); /* falls back to another address */
    ipam_release(m, "default", "old");
    EXPECT(m, "1.2.3.1", .name = "web", .status = "1.2.3.1");
    ipam_release(m, "default", "web");
    EXPECT(m, "1.2.3.0", .name = "web");
}

static void a_request_comes_before_a_reservation(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("manual", "1.2.4.0/30", .manual = true,
                               .reserved = "1.2.4.1=default/a,1.2.4.2=default/b"),
                          POOL("p", "1.2.3.0/30")));
    EXPECT(m, "1.2.4.1", .name = "a"); /* listed: autoAssign does not matter */
    EXPECT(m, "1.2.3.0", .name = "b", .pool = "p");
    ipam_release(m, "default", "b");
    EXPECT(m, "1.2.3.3", .name = "b", .lb_ip = "1.2.3.3");
}

static void services_that_share_a_reserved_address(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(
        m, POOLS(POOL("p", "1.2.3.0/30", .reserved = "1.2.3.2=default/tcp,1.2.3.2=default/udp")));
    EXPECT(m, "1.2.3.2", .name = "udp", .share = "dns", .ports = "UDP/53");
    EXPECT(m, "1.2.3.2", .name = "tcp", .share = "dns", .ports = "TCP/53");
    ipam_release(m, "default", "tcp");
    EXPECT(m, "1.2.3.0", .name = "tcp", .ports = "TCP/53"); /* it does not share any more */
}

static void a_sharing_key_does_not_open_a_listed_address(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "192.0.2.0/30", .reserved = "192.0.2.0=default/web")));
    EXPECT(m, "192.0.2.0", .name = "web", .share = "k", .ports = "TCP/80");
    EXPECT(m, "192.0.2.1", .namespace = "tenant", .name = "auto", .share = "k", .ports = "TCP/443");
    EXPECT(m,
           "Failed to allocate IP for \"tenant/asks\": [\"192.0.2.0\"] is reserved for "
           "default/web by an annotation of IPAddressPool p",
           .namespace = "tenant", .name = "asks", .share = "k", .ports = "TCP/22",
           .lb_ip = "192.0.2.0");
    EXPECT(m, "192.0.2.0", .name = "old", .share = "k", .ports = "TCP/25", .status = "192.0.2.0");
}

static void a_listed_address_is_not_kept_for_another(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "192.0.2.0/30", .reserved = "192.0.2.0=default/web")));
    keep(m, "default/old", "192.0.2.0", 100);
    EXPECT(m, "192.0.2.1", .name = "old");
    EXPECT(m, "192.0.2.0", .name = "web");
}

static void the_second_family_follows_the_same_rules(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(
        m, POOLS(POOL("p", "192.0.2.0/30,2001:db8::/126", .reserved = "2001:db8::3=default/a")));
    keep(m, "default/old", "2001:db8::", 100);
    keep(m, "default/older", "2001:db8::2", 50);
    EXPECT(m, "192.0.2.0 2001:db8::3", .name = "a", .cluster = DUAL, .policy = "PreferDualStack",
           .status = "192.0.2.0");
    EXPECT(m, "192.0.2.1 2001:db8::1", .name = "b", .cluster = DUAL, .policy = "PreferDualStack",
           .status = "192.0.2.1");
    EXPECT(m, "192.0.2.2 2001:db8::2", .name = "c", .cluster = DUAL, .policy = "PreferDualStack",
           .status = "192.0.2.2");
}

static void a_listed_address_is_paired_with_a_kept_one(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(
        m, POOLS(POOL("p", "192.0.2.0/32,2001:db8::/128", .reserved = "2001:db8::=default/a")));
    keep(m, "default/old", "192.0.2.0", 100);
    EXPECT(m, "192.0.2.0 2001:db8::", .name = "a", .cluster = DUAL, .policy = "RequireDualStack");
}

/* The newcomer would take the port of the deleted Service. */
static void a_sharing_key_does_not_open_a_kept_address(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "192.0.2.0/31")));
    keep(m, "default/udp", "192.0.2.0", INT64_MAX);
    EXPECT(m, "192.0.2.0", .name = "udp", .share = "k", .ports = "UDP/53");
    EXPECT(m, "192.0.2.0", .name = "tcp", .share = "k", .ports = "TCP/53");
    ipam_release(m, "default", "tcp");
    keep(m, "default/tcp", "192.0.2.0", 100);
    EXPECT(m, "192.0.2.1", .name = "new", .share = "k", .ports = "TCP/53");
    EXPECT(m, "192.0.2.0", .name = "tcp", .share = "k", .ports = "TCP/53");
    ipam_release(m, "default", "tcp");
    EXPECT(m, "192.0.2.0", .name = "last", .share = "k", .ports = "TCP/53"); /* no other is free */
}

static void a_shared_address_is_kept_as_long_as_for_any(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "192.0.2.0/31")));
    keep(m, "default/udp", "192.0.2.0", 100);
    keep(m, "default/tcp", "192.0.2.0", 200);
    ipam_forget(m, "default/udp");
    EXPECT(m, "192.0.2.1", .name = "new");
}

/* In the order of the times, then of the addresses, in whatever order they were added. */
static void kept_addresses_are_taken_oldest_first(void **state)
{
    enum { COUNT = 64, TIMES = 8 };
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "192.0.2.0/26")));
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 0; i < COUNT; i++) {
            unsigned host = i * 37 % COUNT;

            keep(m, arena_printf(a, "default/old%u", host), arena_printf(a, "192.0.2.%u", host),
                 round == 0 ? i : host % TIMES);
        }
    }
    for (unsigned i = 0; i < COUNT; i++)
        EXPECT(m, arena_printf(a, "192.0.2.%u", i % TIMES * TIMES + i / TIMES),
               .name = arena_printf(a, "new%u", i));
}

static void both_families(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m,
                 POOLS(POOL("p", "1.2.3.0/30,1000::/126",
                            .reserved = "1.2.3.1=default/a,1000::2=default/a,1000::=default/b")));
    EXPECT(m, "1.2.3.1 1000::2", .name = "a", .cluster = DUAL, .policy = "RequireDualStack");
    EXPECT(m, "1.2.3.0 1000::", .name = "b", .cluster = DUAL, .policy = "PreferDualStack");
    EXPECT(m, "1000::1", .name = "c", .cluster = "3000::1");
}

static void kept_addresses_wait_for_their_service(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "1.2.3.0/30")));
    keep(m, "default/old", "1.2.3.0", 100);
    keep(m, "default/older", "1.2.3.1", 50);
    EXPECT(m, "1.2.3.2", .name = "a");
    EXPECT(m, "1.2.3.0", .name = "old");
    ipam_release(m, "default", "old");
    EXPECT(m, "1.2.3.3", .name = "b");
    EXPECT(m, "1.2.3.1", .name = "c"); /* the one that has been kept for longest */
    EXPECT(m, "1.2.3.0", .name = "older");
    ipam_release(m, "default", "older");
    EXPECT(m, "1.2.3.0", .name = "d", .lb_ip = "1.2.3.0"); /* a request comes first */
}

static void kept_addresses_stay_with_another_configuration(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    keep(m, "default/old", "1.2.3.0", 100);
    use_snapshot(m, POOLS(POOL("p", "1.2.3.0/30")));
    use_snapshot(m, POOLS(POOL("q", "1.2.3.0/29")));
    EXPECT(m, "1.2.3.1", .name = "a");
    ipam_forget(m, "default/old");
    ipam_forget(m, "default/old");
    EXPECT(m, "1.2.3.0", .name = "b");
}

/* A Service that is recreated in time gets its address back, regardless of other changes, unless
 * the pool is exhausted. */
static void services_that_come_back(void **state)
{
    enum { SERVICES = 100, STEPS = 20000 };
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();
    struct ip had[SERVICES] = {{0}};
    bool is_there[SERVICES] = {0};
    uint64_t seed = 7;

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "1.2.3.0/25")));
    for (int64_t step = 0; step < STEPS; step++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        unsigned i = draw(&seed, SERVICES);
        const char *name = arena_printf(a, "s%u", i), *key = arena_printf(a, "default/s%u", i);

        if (is_there[i]) {
            ipam_release(m, "default", name);
            ipam_keep(m, key, &had[i], 1, step);
        } else {
            const struct service_row row = {.name = name};
            CLEANUP(object_freep) struct object *o = build_service(&row);
            struct ipam_verdict v;

            ipam_converge(m, o, (struct ipam_held){0}, a, &v);
            assert_int_equal(v.state, IPAM_ASSIGNED);
            if (had[i].family != IP_NONE)
                assert_true(ip_eq(v.addrs[0], had[i]));
            had[i] = v.addrs[0];
            ipam_keep(m, key, &had[i], 1, INT64_MAX);
        }
        is_there[i] = !is_there[i];
    }
}

/* Several Services have shared it. */
static void an_address_is_kept_for_the_service_that_is_gone(void **state)
{
    (void)state;
    for (int is_first = 0; is_first < 2; is_first++) {
        CLEANUP(ipam_freep) struct ipam *m = ipam_new();

        use_snapshot(m, POOLS(POOL("p", "1.2.3.0/30")));
        keep(m, "default/a", "1.2.3.0", is_first ? 1 : INT64_MAX);
        keep(m, "default/b", "1.2.3.0", is_first ? INT64_MAX : 1);
        assert_string_equal(ipam_kept_for_deleted(m, ip_of("1.2.3.0")),
                            is_first ? "default/a" : "default/b");
    }
}

static void a_repeated_or_invalid_entry_of_the_status_is_no_address(void **state)
{
    static const char *const statuses[] = {"1.2.3.2,1.2.3.2,1.2.3.3", "junk,1.2.3.2,1.2.3.3"};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(statuses); i++) {
        CLEANUP(ipam_freep) struct ipam *m = ipam_new();

        use_snapshot(m, POOLS(POOL("p", "1.2.3.0/30")));
        EXPECT(m, "1.2.3.2 1.2.3.3", .annotations = "steellb.io/addresses=2",
               .status = statuses[i]);
    }
}

static void withheld_addresses_stay_so_with_another_configuration(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();

    (void)state;
    use_snapshot(m, POOLS(POOL("p", "1.2.3.0/30")));
    ipam_withhold(m, ip_of("1.2.3.0"), true);
    ipam_withhold(m, ip_of("1.2.3.1"), true);
    use_snapshot(m, POOLS(POOL("p", "1.2.3.0/29")));
    EXPECT(m, "1.2.3.2", .name = "first");
    ipam_withhold(m, ip_of("1.2.3.1"), false);
    EXPECT(m, "1.2.3.1", .name = "second");
}

static void all_reservations_of_a_service_count(void **state)
{
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();
    CLEANUP(text_done) struct text list = {0};

    (void)state;
    for (int i = 0; i < 16; i++)
        text_printf(&list, "%s1.2.3.%d=default/web", i > 0 ? "," : "", i);
    use_snapshot(m, POOLS(POOL("a", "1.2.3.0/24", .reserved = text_str(&list)),
                          POOL("b", "1.2.4.0/24", .reserved = "1.2.4.9=default/web")));
    EXPECT(m, "1.2.4.9", .name = "web", .pool = "b");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(listed_addresses_go_to_their_service),
        cmocka_unit_test(a_service_keeps_an_address_that_is_reserved_for_another),
        cmocka_unit_test(a_request_comes_before_a_reservation),
        cmocka_unit_test(services_that_share_a_reserved_address),
        cmocka_unit_test(a_sharing_key_does_not_open_a_listed_address),
        cmocka_unit_test(a_listed_address_is_not_kept_for_another),
        cmocka_unit_test(the_second_family_follows_the_same_rules),
        cmocka_unit_test(a_sharing_key_does_not_open_a_kept_address),
        cmocka_unit_test(a_shared_address_is_kept_as_long_as_for_any),
        cmocka_unit_test(kept_addresses_are_taken_oldest_first),
        cmocka_unit_test(a_listed_address_is_paired_with_a_kept_one),
        cmocka_unit_test(both_families),
        cmocka_unit_test(kept_addresses_wait_for_their_service),
        cmocka_unit_test(kept_addresses_stay_with_another_configuration),
        cmocka_unit_test(services_that_come_back),
        cmocka_unit_test(an_address_is_kept_for_the_service_that_is_gone),
        cmocka_unit_test(a_repeated_or_invalid_entry_of_the_status_is_no_address),
        cmocka_unit_test(withheld_addresses_stay_so_with_another_configuration),
        cmocka_unit_test(all_reservations_of_a_service_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
