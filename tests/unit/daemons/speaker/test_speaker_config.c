/* SPDX-License-Identifier: Apache-2.0 */
/* The speaker follows each kind of object in its configuration, and keeps what works if one is
 * invalid. */
#include "../../system/net/fake_tcp.h"
#include "base/mem.h"
#include "decide/decide.h"
#include "scene.h"

#define OTHER_IP "198.18.2.1"
#define ROUTE WEB_IP "/32 "
#define PEER "'myASN':64512,'peerASN':64500,'peerAddress':'198.18.0.2'"
#define ON_RACK "'nodeSelectors':[{'matchLabels':{'rack':'1'}}]"
#define RACK "\"rack\":\"1\""
#define INVALID_POOL "'spec':{'addresses':['no address']}"

static void with_web(void)
{
    scene_keep_reports();
    scene_announce("web", WEB_IP);
}

/* --- deletions --- */

static void an_advertisement_is_deleted_and_created_again(void)
{
    scene_use_bgp();
    assert_false(is_answered(WEB_IP));
    assert_string_equal(router_has(), ROUTE);
    put_advertisement("l2advertisements", "all", "{}");
    scene_delete(OBJ_BGP_ADVERTISEMENT, "routes");
    assert_true(is_answered(WEB_IP));
    assert_string_equal(router_has(), "");
    scene_use_bgp();
    assert_string_equal(router_has(), ROUTE);
}

static void a_peer_is_deleted_and_created_again(void)
{
    scene_use_bgp();
    scene_delete(OBJ_BGP_PEER, "tor");
    speaker_pass(1000);
    assert_int_equal(fake_tcp.count, 0);
    put_peer("tor", "198.18.0.2");
    speaker_run();
    assert_string_equal(router_has(), ROUTE);
}

static void the_own_node_is_deleted_and_created_again(void)
{
    scene_delete(OBJ_NODE, "iris1");
    assert_false(is_answered(WEB_IP));
    put_node("iris1", NULL, NULL, NULL);
    speaker_run();
    assert_true(is_answered(WEB_IP));
}

/* The configuration stays the same, and only the state of the Node differs. */
static void a_node_that_is_replaced_in_one_turn_is_read_again(void)
{
    server_delete("/api/v1/nodes/iris1");
    put_node("iris1", NULL, NULL,
             "{\"conditions\":[{\"type\":\"NetworkUnavailable\",\"status\":\"True\"}]}");
    speaker_run();
    assert_false(is_answered(WEB_IP));
}

#define REFUSAL "IPAddressPool lan must keep " WEB_IP " while Service default/web uses it"

static void a_deleted_pool_is_used_until_its_service_is_gone(void)
{
    put_pool("new", "198.18.2.0/24");
    scene_delete(OBJ_IP_ADDRESS_POOL, "lan");
    scene_announce("api", OTHER_IP);
    assert_true(is_answered(WEB_IP));
    assert_false(is_answered(OTHER_IP));
    assert_true(scene_reports(REFUSAL));
    scene_delete(OBJ_SERVICE, "web");
    assert_true(is_answered(OTHER_IP));
    assert_false(scene_reports(REFUSAL));
}

static void a_pool_that_returns_ends_the_error(void)
{
    scene_delete(OBJ_IP_ADDRESS_POOL, "lan");
    assert_true(scene_reports(REFUSAL));
    put_pool("lan", "198.18.1.0/24");
    speaker_run();
    assert_false(scene_reports(REFUSAL));
    assert_int_equal(events_with("nodeAssigned"), 1);
}

static void a_deleted_configuration_state_is_created_again(void)
{
    speaker_pass(2000);
    scene_delete(OBJ_CONFIGURATION_STATE, "speaker-iris1");
    speaker_pass(2000);
    assert_true(scene_reports("\"Valid\""));
    assert_true(scene_reports("eth0"));
}

/* --- objects that others refer to --- */

static void put_secret(const char *base64)
{
    CLEANUP(xfreep)
    char *rest = xasprintf("'type':'kubernetes.io/basic-auth','data':{'password':'%s'}", base64);

    scene_put(OBJ_SECRET, "key", "", rest);
    speaker_pass(2000);
}

static void check_password(const char *password)
{
    assert_int_equal(fake_tcp.count, 1);
    assert_string_equal(fake_tcp.conns[0].md5, password);
}

static void a_session_follows_its_secret(void)
{
    put_secret("b2xk");
    scene_put(OBJ_BGP_PEER, "tor", "", "'spec':{" PEER ",'passwordSecret':{'name':'key'}}");
    check_password("old");
    put_secret("bmV3");
    check_password("new");
    speaker_pass(20000);
    assert_false(scene_reports("unusableSecret"));
    scene_delete(OBJ_SECRET, "key");
    speaker_pass(2000);
    check_password("new");
    assert_true(scene_reports("unusableSecret"));
    put_secret("b2xk");
    check_password("old");
    assert_false(scene_reports("unusableSecret"));
}

static void a_community_and_a_profile_complete_the_configuration(void)
{
    scene_use_bgp();
    scene_put(OBJ_BGP_ADVERTISEMENT, "routes", "", "'spec':{'communities':['leave']}");
    assert_true(scene_reports("\"Invalid\""));
    scene_put(OBJ_COMMUNITY, "names", "",
              "'spec':{'communities':[{'name':'leave','value':'65535:0'}]}");
    assert_string_equal(router_has(), ROUTE "draining ");
    scene_put(
        OBJ_BGP_PEER, "other", "",
        "'spec':{'myASN':64512,'peerASN':64500,'peerAddress':'198.18.0.3','bfdProfile':'fast'," ON_RACK
        "}");
    scene_put(OBJ_BFD_PROFILE, "fast", "", "'spec':{}");
    assert_true(scene_reports("\"Valid\""));
    scene_delete(OBJ_COMMUNITY, "names");
    assert_true(scene_reports("\"Invalid\""));
}

static void another_asn_of_the_node_restarts_the_session(void)
{
    scene_use_bgp();
    fake_tcp.refuses = true;
    put_node("iris1", NULL, "\"steellb.io/asn\":\"64513\"", NULL);
    speaker_pass(1000);
    assert_string_equal(router_has(), "");
}

/* --- invalid objects --- */

static void a_bad_edit_changes_nothing(void)
{
    scene_put(OBJ_IP_ADDRESS_POOL, "bad", "", INVALID_POOL);
    scene_delete(OBJ_L2_ADVERTISEMENT, "all");
    assert_true(is_answered(WEB_IP));
    assert_true(scene_reports("\"Invalid\""));
    scene_delete(OBJ_IP_ADDRESS_POOL, "bad");
    assert_false(is_answered(WEB_IP));
    assert_true(scene_reports("\"Valid\""));
}

static void an_invalid_object_concerns_only_the_nodes_that_it_selects(void)
{
    scene_put(OBJ_BGP_PEER, "bad", "", "'spec':{" PEER ",'bfdProfile':'none'," ON_RACK "}");
    scene_put(OBJ_BGP_ADVERTISEMENT, "bad", "", "'spec':{'communities':['none']," ON_RACK "}");
    put_pool("new", "198.18.2.0/24");
    scene_announce("api", OTHER_IP);
    assert_true(is_answered(OTHER_IP));
    assert_true(scene_reports("\"Valid\""));
    drop_slice("api");
    speaker_pass(6000);
    assert_int_equal(events_with("notAnnounced"), 0); /* other nodes may announce it by BGP */
    put_node("iris1", RACK, NULL, NULL);
    speaker_run();
    assert_true(scene_reports("\"Invalid\""));
}

static void an_invalid_selector_concerns_every_node(void)
{
    scene_put(OBJ_BGP_PEER, "bad", "",
              "'spec':{" PEER
              ",'nodeSelectors':[{'matchExpressions':[{'key':'a','operator':'Near'}]}]}");
    assert_true(scene_reports("\"Invalid\""));
}

static void with_a_bad_pool(void)
{
    with_web();
    scene_put(OBJ_IP_ADDRESS_POOL, "bad", "", INVALID_POOL);
}

static void only_the_faults_of_the_start_are_skipped(void)
{
    assert_true(is_answered(WEB_IP));
    put_pool("new", "198.18.2.0/24");
    scene_announce("api", OTHER_IP);
    assert_true(is_answered(OTHER_IP));
    scene_put(OBJ_L2_ADVERTISEMENT, "all", "",
              "'spec':{'nodeSelectors':[{'matchExpressions':[{'key':'a','operator':'Near'}]}]}");
    assert_true(is_answered(WEB_IP));
}

static void with_a_bad_advertisement(void)
{
    with_web();
    scene_put(OBJ_L2_ADVERTISEMENT, "bad", "",
              "'spec':{'nodeSelectors':[{'matchExpressions':[{'key':'a','operator':'Near'}]}]}");
}

static void a_node_ranks_last_while_it_skips_an_advertisement(void)
{
    speaker_pass(2000);
    assert_true(scene_reports(DECIDE_RANKS_LAST));
    scene_delete(OBJ_L2_ADVERTISEMENT, "bad");
    speaker_pass(2000);
    assert_false(scene_reports(DECIDE_RANKS_LAST));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST_WITH(an_advertisement_is_deleted_and_created_again, with_web, ""),
        SCENE_TEST_WITH(a_peer_is_deleted_and_created_again, with_web, ""),
        SCENE_TEST_WITH(the_own_node_is_deleted_and_created_again, with_web, ""),
        SCENE_TEST_WITH(a_node_that_is_replaced_in_one_turn_is_read_again, with_web, ""),
        SCENE_TEST_WITH(a_deleted_pool_is_used_until_its_service_is_gone, with_web, ""),
        SCENE_TEST_WITH(a_pool_that_returns_ends_the_error, with_web, ""),
        SCENE_TEST_WITH(a_deleted_configuration_state_is_created_again, with_web, ""),
        SCENE_TEST_WITH(a_session_follows_its_secret, with_web, ""),
        SCENE_TEST_WITH(a_community_and_a_profile_complete_the_configuration, with_web, ""),
        SCENE_TEST_WITH(another_asn_of_the_node_restarts_the_session, with_web, ""),
        SCENE_TEST_WITH(a_bad_edit_changes_nothing, with_web, ""),
        SCENE_TEST_WITH(an_invalid_object_concerns_only_the_nodes_that_it_selects, with_web, ""),
        SCENE_TEST_WITH(an_invalid_selector_concerns_every_node, with_web, ""),
        SCENE_TEST_WITH(only_the_faults_of_the_start_are_skipped, with_a_bad_pool, ""),
        SCENE_TEST_WITH(a_node_ranks_last_while_it_skips_an_advertisement, with_a_bad_advertisement,
                        ""),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
