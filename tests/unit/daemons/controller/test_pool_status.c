/* SPDX-License-Identifier: Apache-2.0 */
/* The counters in the status of a pool, while the pool changes and writes fail. */
#include "scene.h"

#include <string.h>

#define TWO "\"192.0.2.0/31\""
#define FOUR "\"192.0.2.0/30\""
#define IPV6 "{\"clusterIP\":\"2001:db8:5e::1\",\"clusterIPs\":[\"2001:db8:5e::1\"]}"
#define OF_HOME "/ipaddresspools/home"
#define PATH "/apis/metallb.io/v1beta1/namespaces/metallb-system" OF_HOME

/* The result is -1 if the status lacks the counter. */
static json_int_t counter(const char *name)
{
    const json_t *status = json_object_get(world_document(OBJ_IP_ADDRESS_POOL, "home"), "status");

    return json_is_integer(json_object_get(status, name))
               ? json_integer_value(json_object_get(status, name))
               : -1;
}

static struct world *with_pool(void **state, const char *addresses)
{
    world_pool(*state, "home", addresses);
    scene_run(*state, 2100);
    return *state;
}

static void each_counter_is_corrected(void **state)
{
    static const char *const names[] = {"assignedIPv4", "assignedIPv6", "availableIPv4",
                                        "availableIPv6"};
    struct world *w = with_pool(state, TWO);

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        scene_put(w,
                  "{'apiVersion':'metallb.io/v1beta1','kind':'IPAddressPool','metadata':{"
                  "'namespace':'metallb-system','name':'home'},'spec':{'addresses':[" TWO "]},"
                  "'status':{'assignedIPv4':%d,'assignedIPv6':%d,'availableIPv4':%d,"
                  "'availableIPv6':%d}}",
                  i == 0 ? 9 : 0, i == 1 ? 9 : 0, i == 2 ? 9 : 2, i == 3 ? 9 : 0);
        scene_run(w, 1100);
        assert_int_equal(counter(names[i]), i == 2 ? 2 : 0);
    }
}

static void a_change_during_a_write_is_written_next(void **state)
{
    struct world *w = with_pool(state, FOUR);

    world_service(w, "a", "{}");
    scene_await(w, "PUT " PATH);
    world_service(w, "b", "{}");
    scene_tell(w);
    world_pass(w, 1500);
    scene_serve(w, 1500);
    assert_int_equal(counter("assignedIPv4"), 2);
    assert_int_equal(w->pool_puts, 3);
}

static void a_late_watch_causes_no_second_write(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", TWO);
    scene_tell(w);
    scene_serve(w, 4000);
    assert_int_equal(counter("availableIPv4"), 2);
    assert_int_equal(w->reads, 1);
}

static void a_deletion_lowers_the_counter(void **state)
{
    struct world *w = with_pool(state, "\"2001:db8::/127\"");

    world_service(w, "a", IPV6);
    scene_run(w, 100);
    assert_int_equal(counter("assignedIPv6"), 1);
    world_delete(OBJ_SERVICE, "default", "a");
    scene_run(w, 100);
    assert_int_equal(counter("assignedIPv6"), 1); /* it writes once a second */
    scene_run(w, 1000);
    assert_int_equal(counter("assignedIPv6"), 0);
}

static void a_pool_that_is_created_again_gets_its_counters(void **state)
{
    struct world *w = with_pool(state, TWO);

    for (int is_seen = 0; is_seen <= 1; is_seen++) {
        world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
        if (!is_seen)
            server_lose_last();
        world_pool(w, "home", TWO);
        scene_run(w, 1100);
        assert_int_equal(counter("availableIPv4"), 2);
    }
}

/* Both pools have the generation 1. */
static void a_pool_that_is_created_again_has_its_own_ips(void **state)
{
    struct world *w = with_pool(state, TWO);

    scene_service(w, "a", "{}", "{}");
    scene_delete_unseen(OBJ_IP_ADDRESS_POOL, "home");
    world_pool(w, "home", "\"198.51.100.0/30\"");
    scene_run(w, 2100);
    check_ips("a", "198.51.100.0");
    assert_int_equal(counter("availableIPv4"), 3);
}

static void a_pool_that_is_created_again_during_a_write_is_written_once(void **state)
{
    struct world *w = *state;

    for (int is_read = 0; is_read <= 1; is_read++) {
        const size_t puts = w->pool_puts;

        world_pool(w, "home", TWO);
        scene_await(w, is_read ? "PUT " PATH : "GET " PATH);
        world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
        world_pool(w, "home", FOUR);
        scene_run(w, 2100);
        assert_int_equal(counter("availableIPv4"), 4);
        assert_int_equal(w->pool_puts, puts + 1);
        world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
        world_settle(w);
    }
}

static void a_deleted_pool_is_forgotten(void **state)
{
    struct world *w = with_pool(state, TWO);

    for (int is_writing = 0; is_writing <= 1; is_writing++) {
        world_pool(w, "home", FOUR);
        if (is_writing)
            scene_await(w, "PUT " PATH);
        else
            scene_run(w, 2100);
        world_delete(OBJ_IP_ADDRESS_POOL, "metallb-system", "home");
        scene_run(w, 100);
        assert_int_equal(scene_refuse(w, OF_HOME, 404, 5000), 0);
    }
}

static void the_pause_doubles_until_a_write_succeeds(void **state)
{
    static const unsigned statuses[] = {500, 403, 0};
    struct world *w = with_pool(state, FOUR);

    for (size_t i = 0; i < ARRAY_SIZE(statuses); i++) {
        const char name[] = {(char)('a' + i), '\0'};

        world_service(w, name, "{}");
        assert_int_equal(scene_refuse(w, "PUT " PATH, statuses[i], 7000), 3);
        scene_run(w, 9000);
        assert_int_equal(counter("assignedIPv4"), i + 1);
    }
}

static void nothing_is_written_without_the_lease(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", TWO);
    scene_await(w, "GET " PATH);
    reconciler_stop(w->reconciler);
    scene_run(w, 100);
    assert_int_equal(scene_refuse(w, OF_HOME, 500, 3000), 0);
    assert_int_equal(counter("availableIPv4"), -1);
    reconciler_resume(w->reconciler);
    scene_run(w, 100);
    assert_int_equal(counter("availableIPv4"), 2);
}

static void a_due_write_waits_for_the_lease(void **state)
{
    struct world *w = *state;

    world_pool(w, "home", TWO);
    world_settle(w);
    scene_service(w, "a", "{}", "{}");
    reconciler_stop(w->reconciler);
    assert_int_equal(scene_refuse(w, OF_HOME, 500, 3000), 0);
    reconciler_resume(w->reconciler);
    scene_run(w, 100);
    assert_int_equal(counter("assignedIPv4"), 1);
}

/* Without a valid configuration, the controller does not know how many IPs are in use. */
static void the_counters_stay_while_the_first_configuration_is_invalid(void **state)
{
    struct world *w = with_pool(state, TWO);

    world_pool(w, "overlaps", FOUR);
    world_restart(w);
    world_synced(w);
    scene_run(w, 2100);
    world_pool(w, "overlaps", TWO);
    scene_run(w, 2100);
    assert_int_equal(counter("availableIPv4"), 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST(each_counter_is_corrected),
        SCENE_TEST(a_change_during_a_write_is_written_next),
        SCENE_TEST(a_late_watch_causes_no_second_write),
        SCENE_TEST(a_deletion_lowers_the_counter),
        SCENE_TEST(a_pool_that_is_created_again_gets_its_counters),
        SCENE_TEST(a_pool_that_is_created_again_has_its_own_ips),
        SCENE_TEST(a_pool_that_is_created_again_during_a_write_is_written_once),
        SCENE_TEST(a_deleted_pool_is_forgotten),
        SCENE_TEST(the_pause_doubles_until_a_write_succeeds),
        SCENE_TEST(nothing_is_written_without_the_lease),
        SCENE_TEST(a_due_write_waits_for_the_lease),
        SCENE_TEST(the_counters_stay_while_the_first_configuration_is_invalid),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
