/* SPDX-License-Identifier: Apache-2.0 */
/* A Service keeps its IP if its pool is deleted together with the CRD, as in a reinstallation. */
#include "scene.h"

#define TWO "\"192.0.2.0/31\""
#define OTHER "\"198.51.100.0/31\""
#define CRD "/customresourcedefinitions/"
#define IS_BEING_DELETED "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}"
#define IS_GONE "{\"details\":{\"name\":\"ipaddresspools.metallb.io\"}}"

/* Deletes the pool of the Service "a". Returns the controller's request for the CRD. */
static size_t delete_pool(struct world *w)
{
    world_pool(w, "home", TWO);
    scene_service(w, "a", "{}", "{\"loadBalancerIP\":\"192.0.2.1\"}");
    scene_service(w, "a", "{}", "{}");
    world_settle_pools(w);
    fake_server.holds = "/";
    world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
    return scene_await(w, CRD);
}

static void the_response_for_the_crd_decides(void **state)
{
    static const struct {
        unsigned status;
        const char *body, *ips;
    } rows[] = {
        {200, "{\"metadata\":{}}", ""},
        {403, IS_GONE, ""},
        {404, "{}", ""}, /* from a proxy */
        {404, IS_GONE, "192.0.2.1"},
        {200, IS_BEING_DELETED, "192.0.2.1"},
    };
    struct world *w = *state;

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        server_answer(delete_pool(w), 0, rows[i].status, rows[i].body);
        scene_run(w, 200);
        check_ips("a", rows[i].ips);
    }
}

static void nothing_is_decided_before_the_response(void **state)
{
    struct world *w = *state;

    delete_pool(w);
    world_service(w, "a", "{\"ports\":[{\"port\":81}]}");
    scene_tell(w);
    world_pass(w, 500);
    assert_int_equal(world_request_count(w), 1);
}

static void the_wait_outlasts_any_time_without_pools(void **state)
{
    struct world *w = *state;

    server_answer(delete_pool(w), 0, 404, IS_GONE);
    scene_run(w, 35000);
    check_ips("a", "192.0.2.1");
    world_pool(w, "renamed", TWO);
    scene_run(w, 200);
    check_ips("a", "192.0.2.1");
    assert_string_equal(world_annotation("a", "metallb.io/ip-allocated-from-pool"), "renamed");
}

static void the_wait_ends_30_seconds_after_the_last_new_pool(void **state)
{
    struct world *w = *state;

    server_answer(delete_pool(w), 0, 404, IS_GONE);
    world_pool(w, "other", OTHER);
    scene_run(w, 20000);
    world_pool(w, "third", "\"2001:db8::/127\"");
    scene_run(w, 29000);
    check_ips("a", "192.0.2.1");
    scene_run(w, 2000);
    check_ips("a", "198.51.100.0");
}

static void a_successor_does_not_wait(void **state)
{
    struct world *w = *state;

    server_answer(delete_pool(w), 0, 404, IS_GONE);
    world_pool(w, "other", OTHER);
    scene_run(w, 200);
    scene_delete_unseen(OBJ_SERVICE, "a");
    scene_put(w, "{'apiVersion':'v1','kind':'Service','metadata':{'namespace':'default','name':'a',"
                 "'annotations':{'metallb.io/ip-allocated-from-pool':'home'}},'spec':{'type':"
                 "'LoadBalancer','clusterIP':'198.18.0.1','clusterIPs':['198.18.0.1']},"
                 "'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]}}}");
    scene_run(w, 200);
    check_ips("a", "198.51.100.0");
}

static void a_service_of_another_type_does_not_wait(void **state)
{
    struct world *w = *state;

    server_answer(delete_pool(w), 0, 404, IS_GONE);
    scene_run(w, 200);
    world_service(w, "a", "{\"type\":\"ClusterIP\"}");
    scene_run(w, 200);
    check_ips("a", "");
}

static void the_return_of_the_pool_ends_the_wait_for_good(void **state)
{
    struct world *w = *state;

    server_answer(delete_pool(w), 0, 404, IS_GONE);
    scene_run(w, 200);
    server_answer(delete_pool(w), 0, 200, "{}");
    scene_run(w, 200);
    check_ips("a", "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(the_response_for_the_crd_decides),
        SCENE_TEST(nothing_is_decided_before_the_response),
        SCENE_TEST(the_wait_outlasts_any_time_without_pools),
        SCENE_TEST(the_wait_ends_30_seconds_after_the_last_new_pool),
        SCENE_TEST(a_successor_does_not_wait),
        SCENE_TEST(a_service_of_another_type_does_not_wait),
        SCENE_TEST(the_return_of_the_pool_ends_the_wait_for_good),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
