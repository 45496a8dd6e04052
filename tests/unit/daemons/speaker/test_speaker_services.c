/* SPDX-License-Identifier: Apache-2.0 */
/* Services and EndpointSlices that are deleted, created again, or missing from a new list. */
#include "base/mem.h"
#include "scene.h"

#define OTHER_IP "198.18.1.2"
#define ROUTE WEB_IP "/32 "
#define INGRESS(ip) "'status':{'loadBalancer':{'ingress':[{'ip':'" ip "'}]}}"
#define BALANCER "'spec':{'type':'LoadBalancer'},"
#define NOT_ANNOUNCED "notAnnounced"

static void by_both(void)
{
    put_advertisement("bgpadvertisements", "routes", "{}");
    put_peer("tor", "198.18.0.2");
    scene_announce("web", WEB_IP);
}

static void check_announced(bool is_announced)
{
    speaker_run();
    assert_int_equal(is_answered(WEB_IP), is_announced);
    assert_string_equal(router_has(), is_announced ? ROUTE : "");
}

/* The watch misses the changes since fake_server.is_slow was set. The pause before a list is
 * random, and up to 3.2 s after a second expiry. */
static void list_again(void)
{
    server_expire();
    fake_server.is_slow = false;
    speaker_pass(3300);
}

static void a_successor_uses_the_remaining_endpoints(void)
{
    drop_service("web");
    check_announced(false);
    put_service("web", WEB_IP, NULL);
    check_announced(true);
}

static void a_successor_in_the_same_turn_causes_no_gap(void)
{
    drop_service("web");
    put_service("web", WEB_IP, NULL);
    check_announced(true);
    assert_int_equal(events_with("nodeAssigned"), 2); /* one for each protocol */
}

/* After the restoration of a backup, a resource version can occur twice. */
static void a_successor_with_the_same_version_is_read(void)
{
    scene_put(OBJ_SERVICE, "web", "'uid':'1','resourceVersion':'900'", BALANCER INGRESS(WEB_IP));
    scene_put(OBJ_SERVICE, "web", "'uid':'2','resourceVersion':'900'", BALANCER INGRESS(OTHER_IP));
    assert_false(is_answered(WEB_IP));
    assert_true(is_answered(OTHER_IP));
}

static void another_type_or_class_ends_the_announcement(void)
{
    scene_put(OBJ_SERVICE, "web", "", "'spec':{'type':'ClusterIP'}," INGRESS(WEB_IP));
    check_announced(false);
    put_service("web", WEB_IP, NULL);
    check_announced(true);
    scene_put(
        OBJ_SERVICE, "web", "",
        "'spec':{'type':'LoadBalancer','loadBalancerClass':'example.com/other'}," INGRESS(WEB_IP));
    check_announced(false);
}

static void an_invalid_ip_ends_the_announcement(void)
{
    put_service("web", "198.18.1", NULL);
    check_announced(false);
}

static void an_ip_that_changes_hands_stays_announced(void)
{
    put_slice("api", "api", "iris1", true);
    put_service("api", WEB_IP, NULL);
    drop_slice("web");
    drop_service("web");
    check_announced(true);
    drop_slice("api");
    drop_service("api");
    check_announced(false);
}

static void a_slice_that_changes_its_service_counts_for_the_new_one(void)
{
    put_service("api", OTHER_IP, NULL);
    put_slice("web", "api", "iris1", true);
    speaker_run();
    assert_false(is_answered(WEB_IP));
    assert_true(is_answered(OTHER_IP));
    put_slice("web", "", "iris1", true);
    check_announced(false);
    assert_false(is_answered(OTHER_IP));
}

static void only_the_last_slice_ends_the_announcement(void)
{
    put_slice("second", "web", "iris1", true);
    drop_slice("web");
    check_announced(true);
    drop_slice("second");
    check_announced(false);
    put_slice("second", "web", "iris1", true);
    check_announced(true);
}

/* --- a new list --- */

static void a_new_list_alone_changes_nothing(void)
{
    list_again();
    check_announced(true);
    assert_int_equal(events_with("nodeAssigned"), 2);
}

static void an_object_that_a_new_list_lacks_is_deleted(void)
{
    static const enum object_kind kinds[] = {OBJ_SERVICE, OBJ_ENDPOINT_SLICE};

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        scene_announce("web", WEB_IP);
        fake_server.is_slow = true;
        scene_delete(kinds[i], "web");
        check_announced(true);
        list_again();
        check_announced(false);
    }
}

static void a_new_list_brings_missed_edits(void)
{
    fake_server.is_slow = true;
    put_slice("web", "web", "iris1", false);
    list_again();
    check_announced(false);
}

/* --- several IPs --- */

static void put_with_two_ips(void)
{
    scene_put(OBJ_SERVICE, "web", "'annotations':{'steellb.io/addresses':'2'}",
              BALANCER "'status':{'loadBalancer':{'ingress':[{'ip':'" WEB_IP "'},{'ip':'" OTHER_IP
                       "'}]}}");
    assert_true(is_answered(WEB_IP));
    assert_true(is_answered(OTHER_IP));
}

static void each_ip_of_a_service_ends_with_it(void)
{
    put_with_two_ips();
    put_service("web", WEB_IP, NULL);
    check_announced(true);
    assert_false(is_answered(OTHER_IP));
    put_with_two_ips();
    drop_slice("web");
    check_announced(false);
    assert_false(is_answered(OTHER_IP));
    put_slice("web", "web", "iris1", true);
    put_with_two_ips();
    list_again();
    assert_true(is_answered(OTHER_IP));
    drop_service("web");
    check_announced(false);
    assert_false(is_answered(OTHER_IP));
}

/* --- the Event notAnnounced --- */

static void an_outage_gets_one_event_after_five_seconds(void)
{
    for (unsigned outages = 0; outages < 2; outages++) {
        drop_slice("web");
        speaker_pass(4500);
        assert_int_equal(events_with(NOT_ANNOUNCED), outages);
        speaker_pass(1000);
        put_service("web", WEB_IP, NULL);
        speaker_pass(6000);
        assert_int_equal(events_with("web Normal " NOT_ANNOUNCED), outages + 1);
        scene_announce("web", WEB_IP);
    }
}

static void a_short_outage_or_a_deletion_gets_no_event(void)
{
    drop_slice("web");
    speaker_pass(1000);
    scene_announce("web", WEB_IP);
    speaker_pass(5000);
    drop_slice("web");
    speaker_pass(1000);
    drop_service("web");
    speaker_pass(5000);
    assert_int_equal(events_with(NOT_ANNOUNCED), 0);
}

static void each_service_gets_its_event_at_its_own_time(void)
{
    drop_slice("web");
    speaker_pass(3000);
    put_service("api", OTHER_IP, NULL);
    speaker_pass(2500);
    assert_int_equal(events_with(NOT_ANNOUNCED), 1);
    speaker_pass(3000);
    assert_int_equal(events_with("api Normal " NOT_ANNOUNCED), 1);
}

static void a_successor_gets_an_event_of_its_own(void)
{
    put_slice("web", "web", "iris1", false);
    speaker_pass(6000);
    scene_delete(OBJ_SERVICE, "web");
    put_service("web", WEB_IP, NULL);
    speaker_pass(6000);
    assert_int_equal(events_with(NOT_ANNOUNCED), 2);
}

/* --- the Events notSteered and notBalanced --- */

/* The speaker runs without forwarding, which both features need. */
static void put_steered(const char *name, const char *ip, const char *annotations, int port)
{
    CLEANUP(xfreep) char *meta = xasprintf("'annotations':{%s}", annotations);
    CLEANUP(xfreep)
    char *rest = xasprintf("'spec':{'type':'LoadBalancer','externalTrafficPolicy':'Local','ports':["
                           "{'port':%d}]},'status':{'loadBalancer':{'ingress':[{'ip':'%s'}]}}",
                           port, ip);

    scene_put(OBJ_SERVICE, name, meta, rest);
}

#define SHARES "'metallb.io/allow-shared-ip':'k','steellb.io/share':'any-backends'"

static void a_sharer_that_cannot_be_steered_gets_one_event(void)
{
    put_node("iris2", "\"node.kubernetes.io/exclude-from-external-load-balancers\":\"\"", NULL,
             NULL);
    put_slice("api", "api", "iris2", true);
    put_steered("web", WEB_IP, SHARES, 80);
    put_steered("api", WEB_IP, SHARES, 81);
    speaker_pass(3000);
    assert_int_equal(events_with("notSteered"), 0);
    scene_delete(OBJ_SERVICE, "api");
    speaker_pass(6000);
    assert_int_equal(events_with("notSteered"), 0);
    put_steered("api", WEB_IP, SHARES, 81);
    speaker_pass(3000);
    put_slice("web", "web", "iris1", true);
    put_steered("web", WEB_IP, SHARES, 82); /* the groups are built again */
    speaker_pass(3000);
    assert_int_equal(events_with("api Warning notSteered"), 1);
    speaker_pass(10000);
    assert_int_equal(events_with("notSteered"), 1);
}

static void a_service_that_cannot_be_balanced_gets_one_event(void)
{
    put_steered("web", WEB_IP, "'steellb.io/balance':'pods'", 80);
    speaker_pass(3000);
    scene_delete(OBJ_SERVICE, "web");
    put_steered("web", WEB_IP, "'steellb.io/balance':'pods'", 80);
    speaker_pass(3000);
    assert_int_equal(events_with("notBalanced"), 0);
    put_slice("second", "web", "iris1", true);
    speaker_pass(3000);
    assert_int_equal(events_with("web Warning notBalanced"), 1);
    speaker_pass(10000);
    assert_int_equal(events_with("notBalanced"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST_WITH(a_successor_uses_the_remaining_endpoints, by_both, ""),
        SCENE_TEST_WITH(a_successor_in_the_same_turn_causes_no_gap, by_both, ""),
        SCENE_TEST_WITH(a_successor_with_the_same_version_is_read, by_both, ""),
        SCENE_TEST_WITH(another_type_or_class_ends_the_announcement, by_both, ""),
        SCENE_TEST_WITH(an_invalid_ip_ends_the_announcement, by_both, ""),
        SCENE_TEST_WITH(an_ip_that_changes_hands_stays_announced, by_both, ""),
        SCENE_TEST_WITH(a_slice_that_changes_its_service_counts_for_the_new_one, by_both, ""),
        SCENE_TEST_WITH(only_the_last_slice_ends_the_announcement, by_both, ""),
        SCENE_TEST_WITH(a_new_list_alone_changes_nothing, by_both, ""),
        SCENE_TEST_WITH(an_object_that_a_new_list_lacks_is_deleted, by_both, ""),
        SCENE_TEST_WITH(a_new_list_brings_missed_edits, by_both, ""),
        SCENE_TEST_WITH(each_ip_of_a_service_ends_with_it, by_both, ""),
        SCENE_TEST_WITH(an_outage_gets_one_event_after_five_seconds, by_both, ""),
        SCENE_TEST_WITH(a_short_outage_or_a_deletion_gets_no_event, by_both, ""),
        SCENE_TEST_WITH(each_service_gets_its_event_at_its_own_time, by_both, ""),
        SCENE_TEST_WITH(a_successor_gets_an_event_of_its_own, by_both, ""),
        SCENE_TEST_WITH(a_sharer_that_cannot_be_steered_gets_one_event, by_both, ""),
        SCENE_TEST_WITH(a_service_that_cannot_be_balanced_gets_one_event, by_both, ""),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
