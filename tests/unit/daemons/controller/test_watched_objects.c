/* SPDX-License-Identifier: Apache-2.0 */
/* The controller follows each kind of object that allocation depends on, also after a deletion. */
#include "scene.h"

#include <string.h>

#define FOUR "\"192.0.2.0/30\""
#define OWN_API "'apiVersion':'metallb.io/v1beta1'"
#define IN_HOME "'namespace':'metallb-system'"
#define KEEP(time) "\"steellb.io/keep\":\"" time "\""
#define KEPT "steellb-kept-addresses"

/* --- Namespaces --- */

static void put_namespace(struct world *w, const char *labels)
{
    scene_put(w,
              "{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'default','labels':{%s}}}",
              labels);
    world_settle(w);
}

static void a_pool_follows_the_labels_of_a_namespace(void **state)
{
    struct world *w = *state;

    scene_put(w, "{" OWN_API ",'kind':'IPAddressPool','metadata':{" IN_HOME ",'name':'few'},"
                 "'spec':{'addresses':['192.0.2.8/32'],'serviceAllocation':{"
                 "'namespaceSelectors':[{'matchLabels':{'team':'web'}}]}}}");
    scene_service(w, "a", "{}", "{}");
    check_ips("a", "");
    put_namespace(w, "'team':'web'");
    check_ips("a", "192.0.2.8");
    put_namespace(w, "'team':'shop'");
    check_ips("a", "");
    put_namespace(w, "'team':'web'");
    check_ips("a", "192.0.2.8");
    world_delete(OBJ_NAMESPACE, "", "default");
    world_settle(w);
    check_ips("a", "");
}

/* --- Gateways --- */

#define OF_GATEWAY "{\"labels\":{\"gateway.networking.k8s.io/gateway-name\":\"edge\"}}"

static void put_gateway(struct world *w, const char *ip)
{
    scene_put(w,
              "{'apiVersion':'gateway.networking.k8s.io/v1','kind':'Gateway','metadata':{"
              "'namespace':'default','name':'edge'},'spec':{'addresses':[{'value':'%s'}]}}",
              ip);
    world_settle(w);
}

static void a_service_follows_its_gateway(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    scene_service(w, "b", "{}", "{}");
    put_gateway(w, "192.0.2.2");
    scene_service(w, "a", OF_GATEWAY, "{}");
    check_ips("a", "192.0.2.2");
    put_gateway(w, "192.0.2.3");
    check_ips("a", "192.0.2.2");
    assert_true(scene_events("edge Warning GatewayAddressNotAssigned: Gateway default/edge") > 0);
    world_delete(OBJ_SERVICE, "default", "a");
    scene_service(w, "a", OF_GATEWAY, "{}");
    check_ips("a", "192.0.2.3");
    world_delete(OBJ_GATEWAY, "default", "edge");
    world_delete(OBJ_SERVICE, "default", "a");
    scene_service(w, "a", OF_GATEWAY, "{}");
    check_ips("a", "192.0.2.1");
}

/* --- Nodes --- */

static void set_node_ip(struct world *w, const char *ip)
{
    struct object *o = object_new(OBJ_NODE, "", "oak");

    assert_true(ip_parse(&o->node.internal_v4, ip));
    store_put_take(w->cluster.store, o);
    reconciler_on_nodes(w->reconciler);
    world_settle(w);
}

static void the_ip_of_a_renumbered_node_is_not_assigned(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    world_settle(w);
    set_node_ip(w, "192.0.2.0");
    set_node_ip(w, "192.0.2.1");
    scene_service(w, "a", "{}", "{}");
    scene_service(w, "b", "{}", "{}");
    check_ips("a", "192.0.2.0");
    check_ips("b", "192.0.2.2");
}

/* --- the ConfigurationState --- */

static void a_deleted_configuration_state_is_created_again(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", "");
    world_settle(w);
    world_delete(OBJ_CONFIGURATION_STATE, "metallb-system", "controller");
    scene_run(w, 2000);
    assert_true(scene_reports("pool has no prefixes defined"));
}

/* --- annotations without an effect --- */

static void an_invalid_annotation_of_a_service_is_reported_when_it_appears(void **state)
{
    static const char wrong[] = "{\"annotations\":{\"steellb.io/yield\":\"never\"}}";
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    scene_service(w, "a", wrong, "{}");
    scene_service(w, "a", wrong, "{\"ports\":[{\"port\":81}]}");
    assert_int_equal(scene_events("a Warning InvalidAnnotation"), 1);
    scene_service(w, "a", "{}", "{}");
    scene_service(w, "a", wrong, "{}");
    assert_int_equal(scene_events("a Warning InvalidAnnotation"), 2);
}

static void an_invalid_annotation_of_a_pool_is_reported_when_it_appears(void **state)
{
    static const char *const annotations[] = {KEEP("long"), KEEP("long"), "", KEEP("long")};
    static const size_t events[] = {1, 1, 1, 2};
    struct world *w = *state;

    for (size_t i = 0; i < ARRAY_SIZE(annotations); i++) {
        world_pool_with(w, "home", i == 0 ? "\"192.0.2.0/31\"" : FOUR, annotations[i]);
        world_settle(w);
        assert_int_equal(scene_events("home Warning InvalidAnnotation"), events[i]);
    }
}

static void an_invalid_placement_is_reported_when_it_appears(void **state)
{
    static const char *const values[] = {"stable", "stable", "steady", "fixed"};
    static const size_t events[] = {1, 1, 1, 2};
    struct world *w = *state;

    for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
        scene_put(w,
                  "{" OWN_API ",'kind':'L2Advertisement','metadata':{" IN_HOME ",'name':'lan',"
                  "'annotations':{'steellb.io/placement':'%s'}},'spec':{}}",
                  values[i]);
        world_settle(w);
        assert_int_equal(scene_events("lan Warning InvalidAnnotation"), events[i]);
    }
}

/* --- the ConfigMap of kept IPs --- */

static const char *kept_lines(void)
{
    const json_t *data = json_object_get(world_document(OBJ_CONFIG_MAP, KEPT), "data");

    return data != NULL ? json_string_value(json_object_get(data, "addresses")) : "none";
}

static void put_kept(struct world *w, const char *lines)
{
    scene_put(w,
              "{'apiVersion':'v1','kind':'ConfigMap','metadata':{" IN_HOME ",'name':'" KEPT "'},"
              "'data':{'addresses':'%s'}}",
              lines);
}

static struct world *with_kept_service(void **state, const char *keep)
{
    world_pool_with(*state, "home", FOUR, keep);
    world_service(*state, "a", "{}");
    scene_run(*state, 1500);
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
    return *state;
}

static void a_deleted_list_is_created_again(void **state)
{
    struct world *w = with_kept_service(state, KEEP("1h"));

    world_delete(OBJ_CONFIG_MAP, "metallb-system", KEPT);
    scene_run(w, 1500);
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
}

static void a_list_that_is_deleted_during_a_write_is_created_at_once(void **state)
{
    struct world *w = with_kept_service(state, KEEP("1h"));

    world_service(w, "b", "{}");
    scene_await(w, KEPT);
    scene_delete_unseen(OBJ_CONFIG_MAP, KEPT);
    scene_run(w, 50);
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\ndefault/b 192.0.2.1\n");
}

static void a_list_that_is_created_during_a_write_is_changed_at_once(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", FOUR, KEEP("1h"));
    world_service(w, "a", "{}");
    scene_await(w, "/configmaps");
    put_kept(w, "");
    server_lose_last();
    scene_run(w, 50);
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
}

/* The event of the edit arrives before the response to our write. */
static void an_edit_of_the_list_during_a_write_counts(void **state)
{
    struct world *w = with_kept_service(state, KEEP("1h"));

    world_service(w, "b", "{}");
    scene_await(w, KEPT);
    w->holds_replies = true;
    world_answer(w, 0, false);
    w->holds_replies = false;
    put_kept(w, "default/a 192.0.2.0\\ndefault/b 192.0.2.1\\ndefault/c 192.0.2.3\\n");
    scene_tell(w);
    world_reply(w);
    world_service(w, "c", "{}");
    scene_run(w, 1500);
    check_ips("c", "192.0.2.3");
}

static void an_ip_is_assigned_only_after_it_is_in_the_list(void **state)
{
    struct world *w = with_kept_service(state, KEEP("1h"));

    world_service(w, "b", "{}");
    scene_await(w, KEPT);
    world_service(w, "c", "{}");
    scene_tell(w);
    world_pass(w, 500);
    assert_int_equal(world_request_count(w), 2); /* the other one is for the status of the pool */
    world_answer(w, 0, false);
    scene_await(w, KEPT);
    check_ips("c", "");
    scene_run(w, 500);
    check_ips("b", "192.0.2.1");
    check_ips("c", "192.0.2.2");
}

static void a_list_that_cannot_be_written_holds_up_no_service(void **state)
{
    static const unsigned statuses[] = {403, 0};
    struct world *w = with_kept_service(state, KEEP("1h"));

    for (size_t i = 0; i < ARRAY_SIZE(statuses); i++) {
        const char *name = i == 0 ? "b" : "c";

        world_service(w, name, "{}");
        assert_int_equal(scene_refuse(w, KEPT, statuses[i], 4000), 3);
        check_ips(name, i == 0 ? "192.0.2.1" : "192.0.2.2");
        assert_int_equal(scene_reports("may not use the ConfigMap"), statuses[i] == 403);
        scene_run(w, 5000);
        assert_non_null(strstr(kept_lines(), i == 0 ? "default/b" : "default/c"));
        assert_false(scene_reports("may not use the ConfigMap"));
    }
    world_service(w, "d", "{}");
    scene_await(w, KEPT);
    check_ips("d", ""); /* Services wait for the list again */
}

static void a_kept_ip_expires_and_goes_to_a_waiting_service(void **state)
{
    struct world *w = *state;

    world_pool_with(w, "home", "\"192.0.2.0/32\"", KEEP("5s"));
    world_service(w, "a", "{}");
    scene_run(w, 7000);
    world_service(w, "a", "{\"type\":\"ClusterIP\"}");
    scene_run(w, 3000);
    assert_non_null(strstr(kept_lines(), "default/a 192.0.2.0 "));
    scene_run(w, 4000);
    assert_string_equal(kept_lines(), "");
    world_service(w, "b", "{}");
    scene_run(w, 500);
    check_ips("b", "192.0.2.0");
    assert_int_equal(scene_events("KeptAddressTaken"), 0);
}

static void a_service_that_returns_stops_the_expiry(void **state)
{
    struct world *w = with_kept_service(state, KEEP("5s"));

    world_delete(OBJ_SERVICE, "default", "a");
    scene_run(w, 2000);
    world_service(w, "a", "{}");
    scene_run(w, 8000);
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
}

static void a_deletion_during_a_restart_starts_the_expiry(void **state)
{
    struct world *w = with_kept_service(state, KEEP("5s"));

    world_delete(OBJ_SERVICE, "default", "a");
    world_restart(w);
    world_synced(w);
    scene_run(w, 2000);
    assert_non_null(strstr(kept_lines(), "default/a 192.0.2.0 "));
    scene_run(w, 6000);
    assert_string_equal(kept_lines(), "");
}

static void an_added_line_without_a_service_expires(void **state)
{
    struct world *w = with_kept_service(state, KEEP("5s"));

    put_kept(w, "default/a 192.0.2.0\\ndefault/c 192.0.2.3\\n");
    scene_run(w, 8000);
    assert_string_equal(kept_lines(), "default/a 192.0.2.0\n");
}

static void the_line_of_an_existing_service_cannot_be_edited(void **state)
{
    struct world *w = with_kept_service(state, KEEP("1h"));

    put_kept(w, "default/a 192.0.2.3\\n");
    scene_tell(w);
    world_delete(OBJ_SERVICE, "default", "a");
    world_service(w, "a", "{}");
    scene_run(w, 1500);
    check_ips("a", "192.0.2.0");
}

/* The list has an older IP, which the controller has yet to replace. */
static void an_edit_of_the_list_leaves_a_line_that_is_not_stored_yet(void **state)
{
    static const char *const edits[] = {"default/a 192.0.2.0\\n#\\n", ""};
    struct world *w = with_kept_service(state, KEEP("1h"));

    world_service(w, "a", "{\"loadBalancerIP\":\"192.0.2.3\"}");
    scene_refuse(w, KEPT, 500, 200);
    world_delete(OBJ_SERVICE, "default", "a");
    for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
        put_kept(w, edits[i]);
        scene_refuse(w, KEPT, 500, 200);
    }
    scene_run(w, 2000);
    assert_non_null(strstr(kept_lines(), "default/a 192.0.2.3 "));
}

static void a_pool_that_no_longer_keeps_drops_its_lines(void **state)
{
    struct world *w = with_kept_service(state, KEEP("1h"));

    world_pool(w, "home", FOUR);
    scene_run(w, 3000);
    assert_string_equal(kept_lines(), "");
}

/* --- prefixes --- */

#define FOLLOWS "\"steellb.io/prefix-from\":\"eth0\""
#define HOST_PARTS "\"::f000:0-::f000:ff\""

static void report_prefix(struct world *w, const char *node, const char *prefix)
{
    scene_put(w,
              "{" OWN_API ",'kind':'ConfigurationState','metadata':{" IN_HOME ",'name':'%s',"
              "'annotations':{'steellb.io/interfaces':'pod\\neth0 02:00:00:00:00:01 prefix=%s'}}}",
              node, prefix);
}

static void check_prefix(const char *prefix)
{
    const json_t *meta = json_object_get(world_document(OBJ_IP_ADDRESS_POOL, "home"), "metadata");
    const char *text = json_string_value(
        json_object_get(json_object_get(meta, "annotations"), "steellb.io/prefix"));

    assert_non_null(text);
    assert_memory_equal(text, prefix, strlen(prefix));
}

static void a_pool_that_is_created_again_gets_the_current_prefix(void **state)
{
    struct world *w = *state;

    report_prefix(w, "oak", "2001:db8:1::/64");
    world_pool_with(w, "home", HOST_PARTS, FOLLOWS);
    scene_run(w, 200);
    check_prefix("2001:db8:1::/64");
    world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
    scene_run(w, 200);
    report_prefix(w, "oak", "2001:db8:2::/64");
    world_pool_with(w, "home", HOST_PARTS, FOLLOWS);
    scene_run(w, 200);
    check_prefix("2001:db8:2::/64");
}

static void a_deleted_report_loses_its_vote(void **state)
{
    struct world *w = *state;

    report_prefix(w, "oak", "2001:db8:1::/64");
    world_pool_with(w, "home", HOST_PARTS, FOLLOWS);
    scene_run(w, 200);
    report_prefix(w, "elm", "2001:db8:2::/64");
    scene_run(w, 200);
    check_prefix("2001:db8:1::/64");
    world_delete(OBJ_CONFIGURATION_STATE, "metallb-system", "oak");
    scene_run(w, 200);
    check_prefix("2001:db8:2::/64");
}

static void a_prefix_waits_for_the_lease_and_the_api_server(void **state)
{
    struct world *w = *state;

    report_prefix(w, "oak", "2001:db8:1::/64");
    world_pool_with(w, "home", HOST_PARTS, FOLLOWS);
    scene_run(w, 200);
    reconciler_stop(w->reconciler);
    report_prefix(w, "oak", "2001:db8:2::/64");
    scene_run(w, 200);
    check_prefix("2001:db8:1::/64");
    reconciler_resume(w->reconciler);
    assert_in_range(
        scene_refuse(w, "PATCH /apis/metallb.io/v1beta1/namespaces/metallb-system/ip", 0, 2000), 4,
        7);
    scene_run(w, 2500);
    check_prefix("2001:db8:2::/64");
    report_prefix(w, "oak", "2001:db8:3::/64");
    assert_true(scene_refuse(w, "steellb.io/prefix\":\"2001:db8:3", 500, 500) >= 3);
}

/* --- the first lists --- */

/* The version 0 allows a cache that lacks the IPs which the previous controller has just assigned.
 */
static void the_first_list_of_services_does_not_come_from_a_cache(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", FOUR);
    world_service(w, "a", "{}");
    world_restart(w);
    text_done(&fake_server.calls);
    fake_server.has_no_watch_lists = true;
    world_synced(w);
    scene_run(w, 1000);
    check_ips("a", "192.0.2.0");
    assert_null(strstr(text_str(&fake_server.calls), "resourceVersion=0"));
}

static void a_new_list_shows_what_was_deleted_and_created_again(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", "\"192.0.2.0/31\"");
    scene_service(w, "a", "{}", "{}");
    scene_service(w, "b", "{}", "{}");
    scene_service(w, "c", "{}", "{}");
    world_delete(OBJ_SERVICE, "default", "a");
    world_delete(OBJ_SERVICE, "default", "b");
    world_service(w, "b", "{}");
    server_expire();
    scene_run(w, 3000);
    assert_non_null(world_annotation("b", "metallb.io/ip-allocated-from-pool"));
    assert_non_null(world_annotation("c", "metallb.io/ip-allocated-from-pool"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(a_pool_follows_the_labels_of_a_namespace),
        SCENE_TEST(a_service_follows_its_gateway),
        SCENE_TEST(the_ip_of_a_renumbered_node_is_not_assigned),
        SCENE_TEST(a_deleted_configuration_state_is_created_again),
        SCENE_TEST(an_invalid_annotation_of_a_service_is_reported_when_it_appears),
        SCENE_TEST(an_invalid_annotation_of_a_pool_is_reported_when_it_appears),
        SCENE_TEST(an_invalid_placement_is_reported_when_it_appears),
        SCENE_TEST(a_deleted_list_is_created_again),
        SCENE_TEST(a_list_that_is_deleted_during_a_write_is_created_at_once),
        SCENE_TEST(a_list_that_is_created_during_a_write_is_changed_at_once),
        SCENE_TEST(an_edit_of_the_list_during_a_write_counts),
        SCENE_TEST(an_ip_is_assigned_only_after_it_is_in_the_list),
        SCENE_TEST(a_list_that_cannot_be_written_holds_up_no_service),
        SCENE_TEST(a_kept_ip_expires_and_goes_to_a_waiting_service),
        SCENE_TEST(a_service_that_returns_stops_the_expiry),
        SCENE_TEST(a_deletion_during_a_restart_starts_the_expiry),
        SCENE_TEST(an_added_line_without_a_service_expires),
        SCENE_TEST(the_line_of_an_existing_service_cannot_be_edited),
        SCENE_TEST(an_edit_of_the_list_leaves_a_line_that_is_not_stored_yet),
        SCENE_TEST(a_pool_that_no_longer_keeps_drops_its_lines),
        SCENE_TEST(a_pool_that_is_created_again_gets_the_current_prefix),
        SCENE_TEST(a_deleted_report_loses_its_vote),
        SCENE_TEST(a_prefix_waits_for_the_lease_and_the_api_server),
        SCENE_TEST(the_first_list_of_services_does_not_come_from_a_cache),
        SCENE_TEST(a_new_list_shows_what_was_deleted_and_created_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
