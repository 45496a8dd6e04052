/* SPDX-License-Identifier: Apache-2.0 */
/* The gossip Secret is restored after a deletion, unless that was meant or another tool owns it. */
#include "controller/memberlist_watch.h"

#include "scene.h"

#include <stdlib.h>
#include <string.h>

#define OWNER "/apis/apps/v1/namespaces/metallb-system/deployments/controller"
#define OWNED_BY(name) ",'ownerReferences':[{'name':'" name "'}]"
#define POST "POST /api/v1/namespaces/metallb-system/secrets"

static struct memberlist_watch *watch; /* beside the world, which is the state of the test */

static void put_secret(struct world *w, const char *key, const char *meta)
{
    scene_put(w,
              "{'apiVersion':'v1','kind':'Secret','metadata':{'namespace':'metallb-system',"
              "'name':'memberlist'%s},'data':{'secretkey':'%s'}}",
              meta, key);
    scene_tell(w);
}

static void delete_secret(void)
{
    world_delete(OBJ_SECRET, "metallb-system", "memberlist");
}

static bool secret_has(const char *part)
{
    CLEANUP(xfreep) char *json = json_dumps(world_document(OBJ_SECRET, "memberlist"), 0);

    return json != NULL && strstr(json, part) != NULL;
}

static int set_up(void **state)
{
    struct world *w;

    scene_set_up(state);
    w = *state;
    server_put(OWNER, "{\"metadata\":{\"uid\":\"uid-of-owner\"}}");
    watch = memberlist_watch_new(&(struct memberlist_secret_options){
        w->cluster.base, w->cluster.client, "metallb-system", "memberlist", "controller"});
    world_loop(w);
    put_secret(w, "b2xk", OWNED_BY("controller"));
    return 0;
}

static int tear_down(void **state)
{
    memberlist_watch_free(watch);
    return scene_tear_down(state);
}

static void the_last_key_is_restored_after_two_seconds(void **state)
{
    struct world *w = *state;

    put_secret(w, "bmV3", "");
    delete_secret();
    scene_run(w, 1800);
    assert_null(world_document(OBJ_SECRET, "memberlist"));
    scene_run(w, 400);
    assert_true(secret_has("bmV3"));
    assert_true(secret_has("uid-of-owner"));
}

static void a_replacement_ends_the_restoration(void **state)
{
    struct world *w = *state;

    for (int has_asked = 0; has_asked <= 1; has_asked++) {
        delete_secret();
        scene_tell(w);
        if (has_asked)
            scene_await(w, OWNER);
        put_secret(w, "bmV3", "");
        assert_int_equal(scene_refuse(w, POST, 409, 3000), 0);
    }
}

static void the_secret_of_another_tool_is_not_restored(void **state)
{
    static const char *const marks[] = {OWNED_BY("external-secret"), ",'labels':{'a':'b'}",
                                        ",'annotations':{'a':'b'}"};
    struct world *w = *state;

    for (size_t i = 0; i < ARRAY_SIZE(marks); i++) {
        put_secret(w, "bmV3", marks[i]);
        delete_secret();
        assert_int_equal(scene_refuse(w, OWNER, 500, 3000), 0);
    }
}

static void an_uninstallation_restores_nothing(void **state)
{
    struct world *w = *state;

    server_put(OWNER,
               "{\"metadata\":{\"uid\":\"1\",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}");
    delete_secret();
    scene_run(w, 13000);
    assert_null(world_document(OBJ_SECRET, "memberlist"));
    put_secret(w, "bmV3", "");
    delete_secret();
    assert_int_equal(scene_refuse(w, OWNER, 404, 13000), 1);
}

static void a_failure_is_retried(void **state)
{
    struct world *w = *state;

    delete_secret();
    assert_int_equal(scene_refuse(w, OWNER, 500, 3000), 1);
    assert_int_equal(scene_refuse(w, POST, 500, 10000), 1);
    scene_run(w, 10000);
    assert_true(secret_has("b2xk"));
}

static void the_secret_of_a_faster_replica_suffices(void **state)
{
    delete_secret();
    assert_int_equal(scene_refuse(*state, POST, 409, 13000), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_last_key_is_restored_after_two_seconds, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_replacement_ends_the_restoration, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_secret_of_another_tool_is_not_restored, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_uninstallation_restores_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_failure_is_retried, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_secret_of_a_faster_replica_suffices, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
