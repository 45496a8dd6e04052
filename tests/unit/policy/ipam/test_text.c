/* SPDX-License-Identifier: Apache-2.0 */
/* Messages of events, each produced by a Service that causes it. */
#include "builder.h"

#include "base/excerpt.h"

#include "base/text.h"

struct text_row {
    const char *name;
    struct service_row service;
    const char *want[3]; /* "reason: message" of each event */
};

#define DUAL "1.2.3.4,3000::1"
#define FAILED "AllocationFailed: Failed to allocate IP for \"default/s1\": "
#define CLEARED                                                                                    \
    "ClearAssignment: current IP for \"default/s1\" not allowed by config, will attempt for new "  \
    "IP assignment: "
#define INVALID "LoadBalancerFailed: invalid requested loadbalancer IPs: "

static const struct text_row rows[] = {
    {"assigned", {0}, {"IPAllocated: Assigned IP [\"1.2.3.0\"]"}},
    {"assigned two",
     {.policy = "RequireDualStack", .cluster = DUAL},
     {"IPAllocated: Assigned IP [\"1.2.3.0\" \"1000::\"]"}},
    {"second",
     {.policy = "PreferDualStack", .cluster = DUAL, .status = "1.2.3.0"},
     {"IPAllocated: Assigned additional IP \"1000::\""}},
    {"no second",
     {.policy = "PreferDualStack", .cluster = DUAL, .status = "9.0.0.0"},
     {"AdditionalAssignFailed: cannot assign additional IP in PreferDualStack: no available IPs in "
      "pool b for ipv6 IPFamily: pool b has no IPv6 addresses"}},
    {"dual needed",
     {.policy = "RequireDualStack"},
     {"not enough clusterips: Service requires dual stack but not enough clusterips [1.2.3.4]"}},
    {"dual needed, none listed",
     {.policy = "RequireDualStack", .cluster_ip = "1.2.3.4"},
     {"not enough clusterips: Service requires dual stack but not enough clusterips []"}},
    {"no cluster IP",
     {.cluster = "-"},
     {"NoClusterIP: the Service has no cluster IP, so its IP family is unknown"}},
    {"bad status",
     {.status = "junk,1.2.3.0"},
     {"nolbIPsIPFamily: Failed to retrieve LBIPs IPFamily for [\"<nil>\" \"1.2.3.0\"]: "
      "IPFamilyForAddresses: Invalid address [\"<nil>\" \"1.2.3.0\"]",
      "IPAllocated: Assigned IP [\"1.2.3.0\"]"}},
    {"status of one family",
     {.status = "1.2.3.1,::ffff:1.2.3.0"},
     {"nolbIPsIPFamily: Failed to retrieve LBIPs IPFamily for [\"1.2.3.1\" \"1.2.3.0\"]: "
      "IPFamilyForAddresses: same address family [\"1.2.3.1\" \"1.2.3.0\"]",
      "IPAllocated: Assigned IP [\"1.2.3.0\"]"}},
    {"headless, held",
     {.cluster = "None", .status = "1.2.3.0"},
     {"noclusterIPsIPFamily: Failed to retrieve ClusterIPs IPFamily for [\"None\"] None: "
      "IPFamilyForAddresses: Invalid address [\"None\"]"}},
    {"headless without list, held",
     {.cluster_ip = "None", .status = "1.2.3.0"},
     {"noclusterIPsIPFamily: Failed to retrieve ClusterIPs IPFamily for [] None: "
      "IPFamilyForAddresses: Invalid address [\"None\"]"}},
    {"headless", {.cluster = "None"}, {FAILED "IPFamilyForAddresses: Invalid address [\"None\"]"}},
    {"held, not ours",
     {.status = "8.8.8.8"},
     {CLEARED "[\"8.8.8.8\"] is not allowed in config", "IPAllocated: Assigned IP [\"1.2.3.0\"]"}},
    {"held, scoped",
     {.status = "7.0.0.1"},
     {CLEARED "pool locked not compatible for ip assignment",
      "IPAllocated: Assigned IP [\"1.2.3.0\"]"}},
    {"held, taken, no key",
     {.status = "1.2.3.3"},
     {CLEARED "can't change sharing key for \"default/s1\", address also in use by "
              "default/x,default/y: this Service has no allow-shared-ip annotation",
      "IPAllocated: Assigned IP [\"1.2.3.0\"]"}},
    {"requested, other key",
     {.lb_ip = "1.2.3.3", .share = "z"},
     {FAILED "can't change sharing key for \"default/s1\", address also in use by "
             "default/x,default/y: allow-shared-ip has another value there"}},
    {"requested, other backend",
     {.lb_ip = "1.2.3.3", .share = "k", .local = "a=b"},
     {FAILED "can't change sharing key for \"default/s1\", address also in use by "
             "default/x,default/y: externalTrafficPolicy, or with Local the selector, differs; set "
             "steellb.io/share: any-backends on all Services of the IP"}},
    {"requested, no key, port taken",
     {.lb_ip = "1.2.3.3", .ports = "TCP/443,UDP/53"},
     {FAILED "can't change sharing key for \"default/s1\", address also in use by "
             "default/x,default/y: default/y also has port UDP/53, so request another address"}},
    {"requested, other key and backend",
     {.lb_ip = "1.2.3.3", .share = "z", .local = "a=b"},
     {FAILED "can't change sharing key for \"default/s1\", address also in use by "
             "default/x,default/y: allow-shared-ip has another value there, and "
             "externalTrafficPolicy, or with Local the selector, differs; set "
             "steellb.io/share: any-backends on all Services of the IP"}},
    {"requested, not shared there",
     {.lb_ip = "1.2.3.2", .share = "k"},
     {FAILED "can't change sharing key for \"default/s1\", address also in use by default/w: they "
             "have no allow-shared-ip annotation"}},
    {"requested, port taken",
     {.lb_ip = "1.2.3.3", .share = "k", .ports = "TCP/443,UDP/53"},
     {FAILED "port UDP/53 is already in use on \"1.2.3.3\" by default/y"}},
    {"both requests",
     {.lb_ip = "1.2.3.0", .lb_ips = "1.2.3.0"},
     {FAILED "service can not have both metallb.io/loadBalancerIPs and svc.Spec.LoadBalancerIP"}},
    {"bad field", {.lb_ip = " 1.2.3.0"}, {FAILED "invalid spec.loadBalancerIP \" 1.2.3.0\""}},
    {"bad annotation",
     {.lb_ips = "1.2.3.0,"},
     {FAILED "invalid metallb.io/loadBalancerIPs: \"1.2.3.0,\""}},
    {"bad deprecated annotation",
     {.annotations = "metallb.universe.tf/loadBalancerIPs=x"},
     {FAILED "invalid metallb.io/loadBalancerIPs: \"x\""}},
    {"blanks are trimmed",
     {.lb_ips = " 1000::1 ,\t1.2.3.1", .policy = "PreferDualStack", .cluster = DUAL},
     {"IPAllocated: Assigned IP [\"1000::1\" \"1.2.3.1\"]"}},
    {"three requested",
     {.lb_ips = "1.2.3.0,1.2.3.1,1000::"},
     {FAILED "IPFamilyForAddresses: invalid ips length 3 [\"1.2.3.0\" \"1.2.3.1\" \"1000::\"]"}},
    {"bad request, held",
     {.lb_ip = "x", .status = "1.2.3.0"},
     {INVALID "invalid spec.loadBalancerIP \"x\""}},
    {"bad request, bad held",
     {.lb_ips = "1.2.3.0,1.2.3.1", .status = "8.8.8.8"},
     {CLEARED "[\"8.8.8.8\"] is not allowed in config",
      INVALID "IPFamilyForAddresses: same address family [\"1.2.3.0\" \"1.2.3.1\"]"}},
    {"family differs",
     {.lb_ip = "1000::"},
     {FAILED "requested loadBalancer IP(s) [\"1000::\"] does not match the ipFamily of the "
             "service"}},
    {"in another pool",
     {.lb_ip = "::ffff:1.2.3.0", .pool = "b"},
     {FAILED "requested loadBalancer IP(s) [\"1.2.3.0\"] is not compatible with requested address "
             "pool b"}},
    {"unknown pool", {.pool = "x\"y"}, {FAILED "unknown pool \"x\\\"y\""}},
    {"pool of the other family",
     {.pool = "b", .cluster = "3000::1"},
     {FAILED "no available IPs in pool b for ipv6 IPFamily: pool b has no IPv6 addresses"}},
    {"nothing dual",
     {.policy = "RequireDualStack", .cluster = DUAL, .pool = "b"},
     {FAILED "no available IPs in pool b for dual IPFamily: pool b has no IPv6 addresses"}},
};

static void assign(struct ipam *m, const struct service_row *row, const char *ip)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(object_freep) struct object *o = build_service(row);
    const struct ip addr = ip_of(ip);
    struct ipam_reason why;

    assert_int_equal(ipam_assign(m, o, &addr, 1, a, &why), IPAM_OK);
}

static void run_row(const struct text_row *r)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();
    CLEANUP(object_freep) struct object *o = build_service(&r->service);
    struct ipam_verdict v;

    use_snapshot(m, POOLS(POOL("a", "1.2.3.0/30,1000::/126"), POOL("b", "9.0.0.0/32"),
                          POOL("locked", "7.0.0.0/24", .namespaces = "other")));
    assign(m, &(struct service_row){.name = "w"}, "1.2.3.2");
    assign(m, &(struct service_row){.name = "y", .share = "k", .ports = "UDP/53"}, "1.2.3.3");
    assign(m, &(struct service_row){.name = "x", .share = "k", .ports = "TCP/80"}, "1.2.3.3");
    ipam_converge(m, o, ipam_held_from_status(&o->service, a), a, &v);
    for (size_t i = 0; i < ARRAY_SIZE(r->want) && (i < v.event_count || r->want[i] != NULL); i++) {
        const char *got = "";

        if (i < v.event_count)
            got = arena_printf(a, "%s: %s", ipam_event_reason(v.events[i].kind),
                               event_text(a, &v.events[i]));
        check_text(r->name, got, r->want[i] != NULL ? r->want[i] : "");
    }
}

static void test_texts(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
        run_row(&rows[i]);
}

static void test_no_pools(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();
    CLEANUP(object_freep) struct object *o = build_service(&(struct service_row){0});
    struct ipam_verdict v;

    (void)state;
    use_snapshot(m, build_snapshot(NULL, 0));
    ipam_converge(m, o, (struct ipam_held){0}, a, &v);
    assert_int_equal(v.event_count, 1);
    assert_int_equal(v.state, IPAM_PENDING);
    check_text("no pools", event_text(a, &v.events[0]),
               "there is no IPAddressPool in the configuration; create one");
}

/* A long list of Services on one address fits into an Event. */
static void test_many_sharers(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();
    CLEANUP(object_freep) struct object *o = build_service(&(struct service_row){0});
    const struct ip ip = ip_of("1.2.3.0");
    struct ipam_reason why;

    (void)state;
    use_snapshot(m, POOLS(POOL("a", "1.2.3.0/30")));
    for (int i = 0; i < 15; i++)
        assign(m, &(struct service_row){.name = arena_printf(a, "x%02d", i * 7 % 15), .share = "k"},
               "1.2.3.0");
    assert_int_equal(ipam_assign(m, o, &ip, 1, a, &why), IPAM_SHARING_KEY_IN_USE);
    assert_int_equal(why.names.count, IPAM_NAMES_MAX); /* each waiting Service has a copy */
    check_text("sharers", reason_text(a, &why),
               "can't change sharing key for \"default/s1\", address also in use by "
               "default/x00,default/x01,default/x02,default/x03,default/x04,default/x05,"
               "default/x06,default/x07,default/x08,default/x09 and 5 more: this Service has no "
               "allow-shared-ip annotation");
}

static void test_long_values(void **state)
{
    static const char *const ends[][2] = {{"x", "x"}, {"xy", "x..."}, {"\xc3\xa4", "..."}};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct ip ips[IPAM_NAMES_MAX + 1] = {{0}};
    struct ipam_reason why = {.code = IPAM_UNKNOWN_POOL};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
        why.text = arena_printf(a, "%*s%s", EXCERPT_MAX - 1, "", ends[i][0]);
        check_text("pool", reason_text(a, &why),
                   arena_printf(a, "unknown pool \"%*s%s\"", EXCERPT_MAX - 1, "", ends[i][1]));
    }
    why = (struct ipam_reason){
        .code = IPAM_NOT_IN_ANY_POOL, .addrs = ips, .addr_count = IPAM_NAMES_MAX};
    assert_null(strstr(reason_text(a, &why), "more"));
    why.addr_count++;
    assert_non_null(strstr(reason_text(a, &why), " and 1 more]"));
}

static void test_ten_sharers_are_named(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(ipam_freep) struct ipam *m = ipam_new();
    CLEANUP(object_freep) struct object *o = build_service(&(struct service_row){0});
    const struct ip ip = ip_of("192.0.2.0");
    struct ipam_reason why;

    (void)state;
    use_snapshot(m, POOLS(POOL("a", "192.0.2.0/30")));
    for (int i = 1; i <= 11; i++) {
        assign(m, &(struct service_row){.name = arena_printf(a, "x%02d", i), .share = "k"},
               "192.0.2.0");
        assert_int_equal(ipam_assign(m, o, &ip, 1, a, &why), IPAM_SHARING_KEY_IN_USE);
        if (i >= 10)
            assert_non_null(strstr(reason_text(a, &why), i == 10 ? "/x10: " : "/x10 and 1 more: "));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts),        cmocka_unit_test(test_no_pools),
        cmocka_unit_test(test_many_sharers), cmocka_unit_test(test_ten_sharers_are_named),
        cmocka_unit_test(test_long_values),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
