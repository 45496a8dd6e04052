/* SPDX-License-Identifier: Apache-2.0 */
/* From changes in the cluster to the resulting writes, compared with MetalLB's controller. */
#include "net/loop.h"
#include "world.h"

#include "base/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ONE "\"192.0.2.1/32\""
#define TWO "\"192.0.2.0/31\""
#define SIX "\"2001:db8::/127\""
#define CLUSTER_IP "{\"type\":\"ClusterIP\"}"
#define POOL_KEY "metallb.io/ip-allocated-from-pool"
#define OLD_KEY "metallb.universe.tf/ip-allocated-from-pool"

static size_t count_told(const char *what)
{
    size_t count = 0;

    for (const char *at = text_str(&fake_server.events); (at = strstr(at, what)) != NULL; at++)
        count++;
    return count;
}

/* Starts a world with a pool. */
static void begin(struct world *w, const char *addresses)
{
    world_init(w, "");
    world_pool(w, "home", addresses);
    world_synced(w);
    world_settle(w);
}

/* The same with one Service that has an address. */
static void begin_with(struct world *w, const char *addresses, const char *name)
{
    begin(w, addresses);
    world_service(w, name, "{}");
    world_settle(w);
}

static void check_begins(const char *text, const char *want)
{
    if (text == NULL || strncmp(text, want, strlen(want)) != 0)
        fail_msg("%s, not %s", text != NULL ? text : "nothing", want);
}

static void test_assigns(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    world_service(&w, "web", "{}");
    server_tell();
    /* decided, and the write begun, before the next turn of the loop */
    assert_int_equal(kube_writer_pending(w.cluster.writer), 1);
    world_loop(&w);
    check_begins(world_request(&w, 0), "PUT /api/v1/namespaces/default/services/web/status ");
    world_settle(&w);
    check_ips("web", "192.0.2.0");
    assert_string_equal(world_annotation("web", POOL_KEY), "home");
    assert_int_equal(w.service_puts, 1);
    assert_int_equal(count_told("web Normal IPAllocated: Assigned IP [\"192.0.2.0\"]"), 1);
    assert_int_equal(w.reads, 1); /* the pool's */
    world_done(&w);
}

/* Of many Services, some are passed to the writer at once; the others follow, using the JSON from
 * the list while it is cached. */
static void test_burst(void **state)
{
    enum { COUNT = 300, GONE = 250, CHANGED = 260 };
    char name[16], want[32];
    struct world w;

    (void)state;
    world_init(&w, "");
    world_pool(&w, "home", "\"192.0.2.0/23\"");
    for (unsigned i = 0; i < COUNT; i++) {
        snprintf(name, sizeof(name), "s%03u", i);
        world_service(&w, name, "{}");
    }
    world_synced(&w);
    world_loop(&w);
    assert_in_range(world_request_count(&w), 64, COUNT / 2);
    world_delete(OBJ_SERVICE, "default", "s250");
    world_service(&w, "s260", CLUSTER_IP);
    world_settle(&w);
    assert_int_equal(w.service_puts, COUNT - 2);
    assert_int_equal(w.reads, 1); /* the pool's */
    for (unsigned i = 0; i < COUNT; i++) {
        if (i == GONE || i == CHANGED)
            continue;
        snprintf(name, sizeof(name), "s%03u", i);
        snprintf(want, sizeof(want), "192.0.%u.%u", 2 + i / 256, i % 256);
        check_ips(name, want);
    }
    check_ips("s260", "");
    world_done(&w);
}

static bool is_writing(const struct world *w, const char *name)
{
    return world_is_writing(store_find(w->cluster.store, OBJ_SERVICE, "default", name));
}

static void stop_loop(evutil_socket_t fd, short what, void *base)
{
    (void)fd;
    (void)what;
    event_base_loopbreak(base);
}

/* Runs the work that is due now, but not the work that it schedules. */
static void one_turn(const struct world *w)
{
    struct event *end = event_new(w->cluster.base, -1, 0, stop_loop, w->cluster.base);

    event_priority_set(end, LOOP_PRIORITY_WORK);
    event_active(end, 0, 0);
    event_base_loop(w->cluster.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
    event_free(end);
}

/* All Services are decided at once, but written over several turns of the loop. Changes arrive in
 * between. */
static void test_turns(void **state)
{
    enum { COUNT = 500 };
    char name[16];
    struct world w;

    (void)state;
    begin(&w, "\"198.51.100.0/32\"");
    world_service(&w, "first", "{}"); /* takes the only address */
    world_settle(&w);
    for (unsigned i = 0; i < COUNT; i++) {
        snprintf(name, sizeof(name), "s%03u", i);
        world_service(&w, name, "{}");
    }
    world_settle(&w);
    check_ips("s499", "");

    world_pool(&w, "more", "\"192.0.2.0/23\"");
    server_tell();
    one_turn(&w);
    assert_true(is_writing(&w, "s000"));
    assert_false(is_writing(&w, "s497"));
    world_delete(OBJ_SERVICE, "default", "s497");
    world_service_meta(&w, "s498", "{\"labels\":{\"a\":\"b\"}}", "{}");
    world_service(&w, "s499", CLUSTER_IP);
    while (server_tell())
        ;
    assert_true(is_writing(&w, "s498"));
    world_settle(&w);
    check_ips("s496", "192.0.3.240");
    check_ips("s498", "192.0.3.242");
    check_ips("s499", "");
    assert_int_equal(count_told("s498 Normal IPAllocated: "), 1);
    assert_int_equal(count_told(" Normal IPAllocated: "), COUNT); /* without s497, with first */
    world_done(&w);
}

static void test_gate(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "");
    world_service(&w, "web", "{}");
    server_tell();
    world_loop(&w);
    assert_null(world_request(&w, 0));
    world_pool(&w, "home", "");
    world_synced(&w);
    /* an invalid configuration at startup changes nothing */
    assert_string_equal(world_fault(), "parsing address pool home: pool has no prefixes defined");
    assert_null(world_request(&w, 0));
    world_service(&w, "api", "{}");
    world_settle(&w);
    assert_int_equal(w.service_puts, 0);
    world_pool(&w, "home", TWO);
    world_settle(&w);
    assert_null(world_fault());
    check_ips("api", "192.0.2.0"); /* same age: ordered by name */
    check_ips("web", "192.0.2.1");
    /* a later invalid one does not replace it */
    world_pool(&w, "more", "\"192.0.2.0/24\"");
    world_settle(&w);
    assert_string_equal(world_fault(), "CIDR \"192.0.2.0/24\" in pool \"more\" overlaps "
                                       "with already defined CIDR \"192.0.2.0/31\"");
    check_ips("web", "192.0.2.1");
    assert_int_equal(w.service_puts, 2);
    world_done(&w);
}

static void test_empty_configuration(void **state)
{
    struct world w;

    (void)state;
    begin_with(&w, TWO, "web");
    world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
    world_settle(&w);
    check_ips("web", "");
    assert_null(world_annotation("web", POOL_KEY));
    world_pool(&w, "home", TWO);
    world_settle(&w);
    check_ips("web", "192.0.2.0");
    world_done(&w);
}

/* A released address is assigned to the waiting Service, and no other Service is written. */
static void check_wakes(void (*give_up)(struct world *))
{
    struct world w;

    begin_with(&w, ONE, "a");
    world_service(&w, "b", "{}");
    world_settle(&w);
    check_ips("b", "");
    assert_int_equal(count_told("b Warning AllocationFailed"), 1);
    give_up(&w);
    world_settle(&w);
    check_ips("b", "192.0.2.1");
    world_done(&w);
}

static void by_deletion(struct world *w)
{
    (void)w;
    world_delete(OBJ_SERVICE, "default", "a");
}

static void by_type(struct world *w)
{
    world_service(w, "a", CLUSTER_IP);
}

static void by_request(struct world *w)
{
    world_pool_with(w, "other", "\"192.0.2.77/32\"",
                    "\"steellb.io/reserve\":\"192.0.2.77=default/a\"");
    world_service(w, "a", "{\"loadBalancerIP\":\"192.0.2.77\"}");
}

/* A new Service with the same name, before the deletion of the first one was delivered. */
static void by_replacement(struct world *w)
{
    world_delete(OBJ_SERVICE, "default", "a");
    server_lose_last();
    world_service(w, "a", CLUSTER_IP);
}

static void test_wakes(void **state)
{
    (void)state;
    check_wakes(by_deletion);
    check_wakes(by_type);
    check_wakes(by_request);
    check_wakes(by_replacement);
}

/* Runs until that Service is written, and makes the write fail. */
static void fail_write(struct world *w, const char *name)
{
    CLEANUP(xfreep)
    char *put = xasprintf("PUT /api/v1/namespaces/default/services/%s/status ", name);

    for (;;) {
        const char *request;

        while (server_tell())
            ;
        world_loop(w);
        request = world_request(w, 0);
        if (request == NULL) {
            world_pass(w, 5);
            continue;
        }
        if (strncmp(request, put, strlen(put)) == 0)
            break;
        world_answer(w, 0, false);
    }
    world_answer(w, 0, true);
}

/* In MetalLB, waiting Services are not processed when the write that clears the status fails. */
static void test_wakes_despite_failure(void **state)
{
    struct world w;

    (void)state;
    begin_with(&w, ONE, "a");
    world_service(&w, "b", "{}");
    world_settle(&w);
    world_service(&w, "a", CLUSTER_IP);
    fail_write(&w, "a");
    world_settle(&w);
    check_ips("b", "192.0.2.1");
    check_ips("a", "");
    world_done(&w);
}

/* After several failures, the address that was decided first is written. */
static void test_retries(void **state)
{
    struct world w;

    (void)state;
    begin(&w, "\"192.0.2.0/28\"");
    world_service(&w, "a", "{}");
    server_tell();
    for (int i = 0; i < 3; i++) {
        fail_write(&w, "a");
        world_service(&w, i == 0 ? "b" : "c", "{}"); /* must not get it meanwhile */
    }
    world_settle(&w);
    check_ips("a", "192.0.2.0");
    check_ips("b", "192.0.2.1");
    check_ips("c", "192.0.2.2");
    world_done(&w);
}

/* Between our write and its watch event the store is out of date. */
static void test_stale_store(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    world_service(&w, "a", "{}");
    server_tell();
    world_loop(&w);
    world_service(&w, "a", "{\"ports\":[{\"port\":81}]}"); /* before the PUT, so the object is
                                                              read again */
    world_answer(&w, 0, false);
    server_tell(); /* the changed ports, without a status */
    world_pool(&w, "more", "\"198.51.100.0/24\"");
    world_loop(&w);
    world_settle(&w);
    check_ips("a", "192.0.2.0");
    assert_int_equal(w.service_puts, 1);
    assert_int_equal(count_told("IPAllocated"), 1);
    world_done(&w);
}

#define FOREIGN(status)                                                                            \
    "{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{\"namespace\":\"default\","         \
    "\"name\":\"a\"},\"spec\":{\"type\":\"LoadBalancer\",\"clusterIP\":\"198.18.0.1\","            \
    "\"clusterIPs\":[\"198.18.0.1\"],\"ports\":[{\"port\":80}]},\"status\":" status "}"
#define INGRESS(ip) "{\"loadBalancer\":{\"ingress\":[{\"ip\":\"" ip "\"}]}}"

static void test_foreign_status(void **state)
{
    struct world w;

    (void)state;
    begin_with(&w, TWO, "a");
    world_put(&w, FOREIGN(INGRESS("203.0.113.9")));
    world_settle(&w);
    check_ips("a", "192.0.2.0");
    assert_int_equal(count_told("Normal ClearAssignment"), 1);
    /* another address of the pool is adopted, as in MetalLB */
    world_put(&w, FOREIGN(INGRESS("192.0.2.1")));
    world_settle(&w);
    check_ips("a", "192.0.2.1");
    world_done(&w);
}

/* Another controller restores its own address each time. Two changes may be manual edits. */
static void test_other_controller(void **state)
{
    struct mono begin;
    struct world w;

    (void)state;
    begin_with(&w, TWO, "a");
    w.manager = "klipper-lb";
    for (int i = 0; i < 22; i++) {
        assert_int_equal(count_told("Warning StatusConflict"), i >= 3);
        begin = mono_now();
        world_put(&w, FOREIGN(INGRESS("203.0.113.9")));
        world_settle(&w);
        check_ips("a", "192.0.2.0");
    }
    /* one second; timers start at the beginning of a turn of the loop */
    assert_true(mono_sub(mono_now(), begin) >= NS_PER_SEC * 9 / 10);
    assert_int_equal(count_told("Warning StatusConflict: \"klipper-lb\" also writes"), 1);
    assert_int_equal(w.service_puts, 23);
    world_done(&w);
}

/* Only addresses that we assigned are cleared. */
static void test_addresses_of_others(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "");
    world_service(&w, "a", "{}");
    world_put(&w, FOREIGN(INGRESS("203.0.113.9")));
    world_synced(&w);
    world_settle(&w);
    check_ips("a", "203.0.113.9");
    assert_int_equal(w.service_puts, 0);
    world_pool(&w, "home", ONE);
    world_settle(&w);
    check_ips("a", "192.0.2.1");
    world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
    world_settle(&w);
    check_ips("a", "");
    world_done(&w);
}

/* Another client overwrites our write, and that event arrives before the response to our write. */
static void test_overtaken(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    world_service(&w, "a", "{}");
    server_tell();
    world_loop(&w);
    w.holds_replies = true;
    world_answer(&w, 0, false);
    world_put(&w, FOREIGN(INGRESS("203.0.113.9")));
    while (server_tell())
        ;
    w.holds_replies = false;
    world_settle(&w);
    check_ips("a", "192.0.2.0");
    assert_int_equal(w.service_puts, 2);
    world_done(&w);
}

/* A Service with an emptied status keeps its address, although a lower one is free. */
static void test_emptied_status(void **state)
{
    struct world w;

    (void)state;
    begin_with(&w, TWO, "b");
    world_service(&w, "a", "{}");
    world_settle(&w);
    world_delete(OBJ_SERVICE, "default", "b");
    world_put(&w, FOREIGN("{}"));
    world_settle(&w);
    check_ips("a", "192.0.2.1");
    world_done(&w);
}

static void test_restart_writes_nothing(void **state)
{
    struct world w;

    (void)state;
    begin(&w, "\"192.0.2.0/24\",\"2001:db8::/120\"");
    world_service(&w, "a", "{}");
    world_service(&w, "dual",
                  "{\"clusterIPs\":[\"198.18.0.1\",\"2001:db8:5e::1\"],\"ipFamilyPolicy\":"
                  "\"RequireDualStack\"}");
    world_service_meta(&w, "s1", "{\"annotations\":{\"metallb.io/allow-shared-ip\":\"k\"}}",
                       "{\"externalTrafficPolicy\":\"Local\",\"selector\":{\"a\":\"b\"}}");
    world_service(&w, "inner", CLUSTER_IP);
    world_settle_pools(&w);
    world_restart(&w);
    world_synced(&w);
    world_settle_pools(&w);
    assert_int_equal(w.service_puts + w.pool_puts + w.reads, 0);
    check_ips("dual", "192.0.2.1 2001:db8::");
    assert_string_equal(text_str(&fake_server.events), "");
    world_done(&w);
}

/* A new Service must not get the address of one whose status is read later. */
static void test_restart_moves_nothing(void **state)
{
    struct world w;

    (void)state;
    begin_with(&w, TWO, "b");
    world_service(&w, "a", "{}"); /* sorts before it */
    world_restart(&w);
    world_synced(&w);
    world_settle(&w);
    check_ips("b", "192.0.2.0");
    check_ips("a", "192.0.2.1");
    assert_int_equal(w.service_puts, 1);
    world_done(&w);
}

static void test_repeated_failures_are_told_once(void **state)
{
    struct world w;

    (void)state;
    begin_with(&w, ONE, "a");
    world_service(&w, "b", "{}");
    world_settle(&w);
    for (int i = 0; i < 5; i++) {
        world_put(&w, i % 2 == 0 ? "{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":"
                                   "{\"name\":\"n\",\"labels\":{\"a\":\"b\"}}}"
                                 : "{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":"
                                   "{\"name\":\"n\"}}");
        world_settle(&w);
        world_service(&w, "c", "{}"); /* waiting, so its deletion releases nothing */
        world_settle(&w);
        world_delete(OBJ_SERVICE, "default", "c");
        world_settle(&w);
    }
    assert_int_equal(count_told("b Warning AllocationFailed"), 1);
    /* a new reason is reported, and the same one again after a change of the Service */
    world_pool(&w, "home", "\"192.0.2.2/32\"");
    world_settle(&w);
    world_service(&w, "b", "{\"ports\":[{\"port\":81}]}");
    world_settle(&w);
    assert_int_equal(count_told("b Warning AllocationFailed"), 2);
    world_done(&w);
}

static void test_deprecated_annotations(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    world_service_meta(&w, "a",
                       "{\"annotations\":{\"" OLD_KEY "\":\"home\","
                       "\"metallb.universe.tf/address-pool\":\"home\"}}",
                       "{}");
    world_settle(&w);
    assert_null(world_annotation("a", OLD_KEY));
    assert_int_equal(
        count_told("a Warning deprecatedAnnotation: Service uses deprecated annotation "), 2);
    /* removed from a Service of any type, with one write */
    world_service_meta(&w, "inner", "{\"annotations\":{\"" OLD_KEY "\":\"home\"}}", CLUSTER_IP);
    world_settle(&w);
    assert_null(world_annotation("inner", OLD_KEY));
    assert_int_equal(w.service_puts, 2);
    world_done(&w);
}

static const struct {
    const char *name, *flag, *more, *want;
} class_rows[] = {
    {"none, none", "", "{}", "192.0.2.0"},
    {"none, foo", "foo", "{}", ""},
    {"foo, none", "", "{\"loadBalancerClass\":\"foo\"}", ""},
    {"foo, bar", "bar", "{\"loadBalancerClass\":\"foo\"}", ""},
    {"foo, foo", "foo", "{\"loadBalancerClass\":\"foo\"}", "192.0.2.0"},
};

static void test_classes(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(class_rows); i++) {
        struct world w;

        world_init(&w, class_rows[i].flag);
        world_pool(&w, "home", TWO);
        world_service(&w, "a", class_rows[i].more);
        world_synced(&w);
        world_settle(&w);
        check_ips("a", class_rows[i].want);
        world_done(&w);
    }
}

/* In MetalLB the address is never released. */
static void test_class_is_lost_with_the_type(void **state)
{
    struct world w;

    (void)state;
    world_init(&w, "foo");
    world_pool(&w, "home", ONE);
    world_synced(&w);
    world_service(&w, "a", "{\"loadBalancerClass\":\"foo\"}");
    world_settle(&w);
    world_service(&w, "b", "{\"loadBalancerClass\":\"foo\"}");
    world_settle(&w);
    world_service(&w, "a", CLUSTER_IP);
    world_settle(&w);
    check_ips("a", "");
    check_ips("b", "192.0.2.1");
    world_done(&w);
}

static void check_counters(const char *name, const char *want)
{
    const json_t *status = json_object_get(world_document(OBJ_IP_ADDRESS_POOL, name), "status");
    CLEANUP(xfreep)
    char *got = xasprintf("%lld/%lld %lld/%lld",
                          json_integer_value(json_object_get(status, "assignedIPv4")),
                          json_integer_value(json_object_get(status, "availableIPv4")),
                          json_integer_value(json_object_get(status, "assignedIPv6")),
                          json_integer_value(json_object_get(status, "availableIPv6")));

    assert_string_equal(got, want);
}

static void test_pool_status(void **state)
{
    struct world w;

    (void)state;
    begin(&w, "\"192.0.2.0/30\"," SIX);
    check_counters("home", "0/4 0/2");
    for (int i = 0; i < 3; i++) {
        CLEANUP(xfreep) char *name = xasprintf("s%d", i);

        world_service(&w, name, "{}");
        world_settle(&w);
    }
    assert_int_equal(w.pool_puts, 1); /* the rest is due a second later, together */
    world_settle_pools(&w);
    check_counters("home", "3/1 0/2");
    assert_int_equal(w.pool_puts, 2);
    /* counters written by another client are corrected */
    world_put(&w, "{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"IPAddressPool\",\"metadata\":"
                  "{\"namespace\":\"metallb-system\",\"name\":\"home\"},\"spec\":{\"addresses\":"
                  "[\"192.0.2.0/30\"," SIX "]},\"status\":{\"assignedIPv4\":9,\"assignedIPv6\":9,"
                  "\"availableIPv4\":9,\"availableIPv6\":9}}");
    world_settle_pools(&w);
    check_counters("home", "3/1 0/2");
    /* a pool that is not in use */
    world_pool(&w, "bad", "\"192.0.2.0/24\"");
    world_settle_pools(&w);
    check_counters("bad", "0/0 0/0");
    assert_int_equal(w.pool_puts, 4);
    world_done(&w);
}

/* Only the counters are written; conditions of other components stay. */
static void test_keeps_what_is_not_ours(void **state)
{
    struct world w;
    const json_t *status, *metadata, *conditions;

    (void)state;
    begin(&w, TWO);
    world_put(&w, "{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{\"namespace\":"
                  "\"default\",\"name\":\"a\",\"labels\":{\"l\":\"v\"},\"finalizers\":[\"f\"],"
                  "\"annotations\":{\"x\":\"y\"}},\"spec\":{\"type\":\"LoadBalancer\","
                  "\"clusterIP\":\"198.18.0.1\",\"ports\":[{\"port\":80}]},\"status\":"
                  "{\"conditions\":[{\"type\":\"T\"}],\"loadBalancer\":{}}}");
    world_settle(&w);
    check_ips("a", "192.0.2.0");
    status = json_object_get(world_document(OBJ_SERVICE, "a"), "status");
    conditions = json_object_get(status, "conditions");
    assert_int_equal(json_array_size(conditions), 2); /* the second one lists the new IP */
    assert_string_equal(json_string_value(json_object_get(json_array_get(conditions, 0), "type")),
                        "T");
    assert_string_equal(world_annotation("a", "x"), "y");
    metadata = json_object_get(world_document(OBJ_SERVICE, "a"), "metadata");
    assert_int_equal(json_array_size(json_object_get(metadata, "finalizers")), 1);
    world_done(&w);
}

static void test_unchanged_configuration(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    w.reports = 0;
    world_put(&w, "{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"Community\",\"metadata\":"
                  "{\"namespace\":\"metallb-system\",\"name\":\"c\"},\"spec\":{\"communities\":"
                  "[{\"name\":\"n\",\"value\":\"nonsense\"}]}}");
    world_settle(&w);
    assert_non_null(world_fault());
    assert_true(reconciler_is_stale(w.reconciler));
    world_delete(OBJ_COMMUNITY, "metallb-system", "c");
    world_settle(&w);
    assert_null(world_fault());
    assert_false(reconciler_is_stale(w.reconciler)); /* in MetalLB it stays stale */
    assert_int_equal(w.reports, 2);
    world_done(&w);
}

/* As while the Lease cannot be renewed: records all changes, and writes once it is allowed to. */
static void test_stops_and_resumes(void **state)
{
    struct world w;

    (void)state;
    begin_with(&w, TWO, "a");
    reconciler_stop(w.reconciler);
    world_service(&w, "b", "{}");
    while (server_tell())
        ;
    world_loop(&w);
    assert_null(world_request(&w, 0));
    reconciler_resume(w.reconciler);
    world_settle(&w);
    check_ips("a", "192.0.2.0");
    check_ips("b", "192.0.2.1");
    world_done(&w);
}

/* Without permission to read Namespaces addresses are assigned, but a configuration with a pool
 * that selects Namespaces is not used: the pool's Services would lose their addresses. */
static void test_without_namespaces(void **state)
{
    static const char chooses[] =
        "{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"IPAddressPool\",\"metadata\":{"
        "\"namespace\":\"metallb-system\",\"name\":\"few\"},\"spec\":{\"addresses\":[\"192.0.2.8/32\"],"
        "\"serviceAllocation\":{\"namespaceSelectors\":[{\"matchLabels\":{\"a\":\"b\"}}]}}}";
    struct world w;

    (void)state;
    world_init(&w, "");
    fake_server.forbidden = "/api/v1/namespaces";
    world_pool(&w, "home", TWO);
    world_service(&w, "web", "{}");
    world_synced(&w);
    world_settle(&w);
    check_ips("web", "192.0.2.0");
    world_put(&w, chooses);
    world_settle(&w);
    assert_non_null(strstr(world_fault(), "may not read Namespaces"));
    check_ips("web", "192.0.2.0");
    fake_server.forbidden = NULL;
    world_pass(&w, 300000); /* it asks again at least every five minutes */
    world_settle(&w);
    assert_null(world_fault());
    world_done(&w);
}

/* The Events are MetalLB's, but for the last one, where it has none. */
static void test_unusable_cluster_ips(void **state)
{
    static const struct {
        const char *spec, *event, *ips;
    } rows[] = {
        {"{\"ipFamilyPolicy\":\"RequireDualStack\"}", "web Warning not enough clusterips: ", ""},
        {"{\"clusterIP\":\"None\",\"clusterIPs\":[\"None\"]}",
         "web Warning noclusterIPsIPFamily: ", "192.0.2.1"},
        {"{\"clusterIP\":\"\",\"clusterIPs\":[]}", "web Warning NoClusterIP: ", ""},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct world w;

        begin_with(&w, ONE, "web");
        world_service(&w, "web", rows[i].spec);
        world_settle(&w);
        assert_int_equal(count_told(rows[i].event), 1);
        check_ips("web", rows[i].ips);
        world_done(&w);
    }
}

static void test_many_faults_are_counted(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    for (int i = 0; i < 23; i++) {
        CLEANUP(xfreep) char *name = xasprintf("p%d", i);

        world_pool(&w, name, "\"nonsense\"");
    }
    world_settle(&w);
    assert_string_equal(strrchr(world_fault(), '\n'), "\nand 3 more");
    world_done(&w);
}

static void put_service_in(struct world *w, const char *namespace, const char *name,
                           const char *type, const char *labels)
{
    CLEANUP(xfreep)
    char *json = xasprintf("{\"apiVersion\":\"v1\",\"kind\":\"Service\",\"metadata\":{"
                           "\"namespace\":\"%s\",\"name\":\"%s\",\"labels\":{%s}},\"spec\":{"
                           "\"type\":\"%s\",\"clusterIPs\":[\"198.18.0.1\"]}}",
                           namespace, name, labels, type);

    world_put(w, json);
}

/* Only a Service in a namespace of Envoy Gateway gets the address of a Gateway elsewhere. */
static void test_envoy_gateway_moves(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    world_put(&w, "{\"apiVersion\":\"gateway.networking.k8s.io/v1\",\"kind\":\"Gateway\","
                  "\"metadata\":{\"namespace\":\"shop\",\"name\":\"edge\"},"
                  "\"spec\":{\"addresses\":[{\"value\":\"192.0.2.1\"}]}}");
    put_service_in(&w, "earlier", "envoy-gateway", "ClusterIP", "");
    world_settle(&w);
    put_service_in(&w, "default", "proxy", "LoadBalancer",
                   "\"gateway.envoyproxy.io/owning-gateway-name\":\"edge\","
                   "\"gateway.envoyproxy.io/owning-gateway-namespace\":\"shop\"");
    world_settle(&w);
    check_ips("proxy", "192.0.2.0");
    assert_true(count_told("proxy Warning GatewayAddressNotAssigned: Gateway shop/edge asks for "
                           "192.0.2.1, which Service default/proxy does not get: it is neither in "
                           "the namespace of the Gateway nor in one of Envoy Gateway") > 0);
    assert_int_equal(count_told("edge Warning"), 0);
    world_delete(OBJ_SERVICE, "earlier", "envoy-gateway");
    put_service_in(&w, "default", "envoy-gateway", "ClusterIP", "");
    world_delete(OBJ_SERVICE, "default", "proxy");
    world_settle(&w);
    put_service_in(&w, "default", "proxy", "LoadBalancer",
                   "\"gateway.envoyproxy.io/owning-gateway-name\":\"edge\","
                   "\"gateway.envoyproxy.io/owning-gateway-namespace\":\"shop\"");
    world_settle(&w);
    check_ips("proxy", "192.0.2.1");
    world_done(&w);
}

/* Two Services and two pools are deleted while they are written. The responses come in the order of
 * the requests, or the process ends first. */
static void test_deleted_during_writes(void **state)
{
    (void)state;
    for (int ends = 0; ends < 2; ends++) {
        struct world w;

        begin(&w, TWO);
        world_settle_pools(&w);
        world_pool(&w, "p", "\"198.51.100.0/32\"");
        world_pool(&w, "q", "\"198.51.100.1/32\"");
        world_service(&w, "a", "{}");
        world_service(&w, "b", "{}");
        while (server_tell())
            world_loop(&w);
        assert_true(world_request_count(&w) >= 4);
        world_delete(OBJ_SERVICE, "default", "a");
        world_delete(OBJ_SERVICE, "default", "b");
        world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "p");
        world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "q");
        while (server_tell())
            world_loop(&w);
        if (ends) {
            world_restart(&w);
            world_synced(&w);
        }
        world_service(&w, "c", "{}");
        world_settle(&w);
        check_ips("c", "192.0.2.0");
        world_done(&w);
    }
}

/* The verdicts that wait for their turn refer to the old pool. */
static void test_pool_renamed_between_turns(void **state)
{
    enum { COUNT = 500 };
    char name[16];
    struct world w;

    (void)state;
    world_init(&w, "");
    for (unsigned i = 0; i < COUNT; i++) {
        snprintf(name, sizeof(name), "s%03u", i);
        world_service(&w, name, "{}");
    }
    world_synced(&w);
    world_settle(&w);
    world_pool(&w, "home", "\"198.19.0.0/23\"");
    server_tell();
    one_turn(&w);
    assert_true(is_writing(&w, "s000"));
    assert_false(is_writing(&w, "s499"));
    world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
    world_pool(&w, "renamed", "\"198.19.0.0/23\"");
    while (server_tell())
        ;
    world_settle(&w);
    check_ips("s499", "198.19.1.243");
    assert_string_equal(world_annotation("s499", POOL_KEY), "renamed");
    assert_int_equal(count_told(" Normal IPAllocated: "), COUNT);
    world_done(&w);
}

static void test_twenty_faults_are_listed(void **state)
{
    struct world w;

    (void)state;
    begin(&w, TWO);
    for (int i = 1; i <= 21; i++) {
        CLEANUP(xfreep) char *name = xasprintf("p%02d", i);

        world_pool(&w, name, "\"nonsense\"");
        if (i < 20)
            continue;
        world_pass(&w, 60000);
        world_settle(&w);
        assert_non_null(strstr(world_fault(), "p20"));
        assert_null(strstr(world_fault(), "p21"));
        assert_int_equal(strstr(world_fault(), "\nand 1 more") != NULL, i == 21);
    }
    world_done(&w);
}

static void test_waits_for_helm(void **state)
{
    static const char notice[] =
        "{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"Community\",\"metadata\":{\"name\":\"up\","
        "\"namespace\":\"metallb-system\",\"annotations\":{\"chart.steellb.io/objects\":\"[]\"}}}";
    struct world w;

    (void)state;
    for (int is_abandoned = 0; is_abandoned <= 1; is_abandoned++) {
        begin_with(&w, TWO, "web");
        world_put(&w, notice);
        world_settle(&w);
        world_pool(&w, "home", ONE);
        world_settle(&w);
        world_pass(&w, 10000);
        world_pool(&w, "split", "\"192.0.2.0/32\"");
        if (!is_abandoned)
            world_delete(OBJ_COMMUNITY, "metallb-system", "up");
        world_settle(&w);
        assert_string_equal(world_annotation("web", POOL_KEY), "home");
        world_pass(&w, is_abandoned ? 20100 : 1100);
        world_settle(&w);
        check_ips("web", "192.0.2.0");
        assert_string_equal(world_annotation("web", POOL_KEY), "split");
        world_done(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_assigns),
        cmocka_unit_test(test_burst),
        cmocka_unit_test(test_turns),
        cmocka_unit_test(test_gate),
        cmocka_unit_test(test_empty_configuration),
        cmocka_unit_test(test_wakes),
        cmocka_unit_test(test_wakes_despite_failure),
        cmocka_unit_test(test_retries),
        cmocka_unit_test(test_stale_store),
        cmocka_unit_test(test_foreign_status),
        cmocka_unit_test(test_other_controller),
        cmocka_unit_test(test_addresses_of_others),
        cmocka_unit_test(test_overtaken),
        cmocka_unit_test(test_emptied_status),
        cmocka_unit_test(test_restart_writes_nothing),
        cmocka_unit_test(test_restart_moves_nothing),
        cmocka_unit_test(test_repeated_failures_are_told_once),
        cmocka_unit_test(test_deprecated_annotations),
        cmocka_unit_test(test_classes),
        cmocka_unit_test(test_class_is_lost_with_the_type),
        cmocka_unit_test(test_pool_status),
        cmocka_unit_test(test_keeps_what_is_not_ours),
        cmocka_unit_test(test_unchanged_configuration),
        cmocka_unit_test(test_without_namespaces),
        cmocka_unit_test(test_stops_and_resumes),
        cmocka_unit_test(test_unusable_cluster_ips),
        cmocka_unit_test(test_many_faults_are_counted),
        cmocka_unit_test(test_twenty_faults_are_listed),
        cmocka_unit_test(test_envoy_gateway_moves),
        cmocka_unit_test(test_deleted_during_writes),
        cmocka_unit_test(test_pool_renamed_between_turns),
        cmocka_unit_test(test_waits_for_helm),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
