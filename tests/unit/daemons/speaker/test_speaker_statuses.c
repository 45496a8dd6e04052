/* SPDX-License-Identifier: Apache-2.0 */
/* The status objects of a Service, when they or the Service change during a request, or it fails.
 */
#include "base/mem.h"
#include "base/mono.h"
#include "scene.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#define L2 OWN_API "servicel2statuses"
#define POST "POST " L2 " "
#define PATCH "PATCH " L2 "/ours/status "
#define DELETE(name) "DELETE " L2 "/" name " "
#define CREATED "{\"metadata\":{\"name\":\"ours\"}}"

static size_t answered; /* requests before this one */

static void hold(void)
{
    fake_server.holds = "statuses";
    answered = 0;
}

/* `is_written`: it has the status that the node would write. */
static void put_status(enum object_kind kind, const char *node, const char *service,
                       bool is_written)
{
    CLEANUP(xfreep)
    char *labels = xasprintf("'labels':{'metallb.io/node':'%s','metallb.io/service-name':'%s',"
                             "'metallb.io/service-namespace':'default'}",
                             node, service);
    CLEANUP(xfreep)
    char *status = xasprintf(
        "'status':{'node':'%s','serviceName':'%s','serviceNamespace':'default'}", node, service);

    scene_put(kind, str_eq(node, "iris1") ? "ours" : node, labels, is_written ? status : "");
}

static void put_ours(void)
{
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "web", true);
}

static void put_of_elm(void)
{
    put_status(OBJ_SERVICE_L2_STATUS, "elm", "web", true);
}

static void is_written(void)
{
    hold();
    scene_announce("web", WEB_IP);
    put_ours();
}

/* Exactly one request is open, and it begins like that. */
static void expect(const char *begin)
{
    if (fake_server.count != answered + 1)
        fail_msg("%zu open requests instead of %s", fake_server.count - answered, begin);
    if (strncmp(fake_server.requests[answered].line, begin, strlen(begin)) != 0)
        fail_msg("%s, not %s", fake_server.requests[answered].line, begin);
}

/* The status 0 stands for a broken connection. */
static void answer(const char *begin, unsigned status)
{
    expect(begin);
    server_answer(answered++, status == 0 ? -ECONNRESET : 0, status, CREATED);
    speaker_run();
}

static void expect_none_for(int64_t ms)
{
    speaker_pass(ms);
    if (fake_server.count != answered)
        fail_msg("unexpected: %s", fake_server.requests[answered].line);
}

/* The seconds until the next request, rounded. */
static int64_t seconds_to_next(void)
{
    int64_t ms = 0;

    for (; fake_server.count == answered && ms < 200000; ms += 250) {
        fake_clock.ns += 250 * NS_PER_MS;
        speaker_run();
    }
    return (ms + 400) / 1000;
}

/* --- deletions --- */

static void a_deleted_status_is_created_again(void)
{
    scene_announce("web", WEB_IP);
    answer(POST, 201);
    answer(PATCH, 200);
    put_ours();
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    expect(POST);
}

/* The watch skips the version with the status. */
static void a_status_that_is_deleted_before_it_is_seen_is_created_again(void)
{
    scene_announce("web", WEB_IP);
    answer(POST, 201);
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "web", false);
    expect(PATCH);
    server_answer(answered++, 0, 200, "{\"metadata\":{\"resourceVersion\":\"1000\"}}");
    expect_none_for(0);
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    expect(POST);
}

static void a_service_that_is_deleted_during_a_create_leaves_no_status(void)
{
    scene_announce("web", WEB_IP);
    drop_slice("web");
    scene_delete(OBJ_SERVICE, "web");
    answer(POST, 201);
    expect_none_for(0);
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "web", false);
    expect(DELETE("ours"));
}

static void a_service_that_is_deleted_during_a_patch_leaves_no_status(void)
{
    scene_announce("web", WEB_IP);
    answer(POST, 201);
    put_ours();
    drop_slice("web");
    scene_delete(OBJ_SERVICE, "web");
    answer(PATCH, 200);
    expect(DELETE("ours"));
}

static void a_service_that_is_deleted_after_a_refusal_is_not_retried(void)
{
    scene_announce("web", WEB_IP);
    answer(POST, 500);
    drop_slice("web");
    scene_delete(OBJ_SERVICE, "web");
    scene_announce("api", "198.18.1.2"); /* it may get the memory of the first one */
    answer(POST, 201);
    answer(PATCH, 200);
    expect_none_for(5000);
}

static void a_failed_deletion_is_retried(void)
{
    drop_slice("web");
    scene_delete(OBJ_SERVICE, "web");
    answer(DELETE("ours"), 500);
    assert_int_equal(seconds_to_next(), 2);
    answer(DELETE("ours"), 0);
    assert_int_equal(seconds_to_next(), 1);
    answer(DELETE("ours"), 404);
    expect_none_for(10000);
}

static void a_service_that_returns_during_a_deletion_gets_a_new_status(void)
{
    scene_delete(OBJ_SERVICE, "web");
    scene_announce("web", WEB_IP);
    answer(DELETE("ours"), 200);
    expect_none_for(0);
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    answer(POST, 201);
    expect(PATCH);
}

/* --- edits --- */

static void a_change_during_a_patch_is_written_next(void)
{
    put_advertisement("l2advertisements", "all", "{\"interfaces\":[\"eth0\"]}");
    speaker_run();
    put_advertisement("l2advertisements", "all", "{\"interfaces\":[\"eth0\",\"eth1\"]}");
    speaker_run();
    answer(PATCH, 200);
    expect(PATCH);
    assert_non_null(strstr(fake_server.requests[answered].line, "eth1"));
}

static void a_status_that_is_overwritten_is_corrected(void)
{
    scene_announce("web", WEB_IP);
    answer(POST, 201);
    answer(PATCH, 200);
    put_ours();
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "web", false);
    expect(PATCH);
}

static void a_status_without_its_labels_is_replaced(void)
{
    scene_put(OBJ_SERVICE_L2_STATUS, "ours", "", "");
    expect(POST);
}

static void a_status_that_names_another_service_is_replaced_and_deleted(void)
{
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "api", true);
    assert_int_equal(fake_server.count, 2);
    assert_memory_equal(fake_server.requests[0].line, POST, strlen(POST));
    assert_string_equal(fake_server.requests[1].line, DELETE("ours"));
}

/* --- a new list --- */

static void a_status_that_a_new_list_lacks_is_created_again(void)
{
    fake_server.is_slow = true;
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    server_expire();
    speaker_pass(3000);
    expect(POST);
}

static void a_bgp_status_that_a_new_list_lacks_is_created_again(void)
{
    scene_use_bgp();
    put_status(OBJ_SERVICE_BGP_STATUS, "iris1", "web", false);
    answer("DELETE " OWN_API "servicebgpstatuses/ours", 500);
    scene_announce("web", WEB_IP);
    answer("PATCH " OWN_API "servicebgpstatuses/ours", 200);
    fake_server.is_slow = true;
    scene_delete(OBJ_SERVICE_BGP_STATUS, "ours");
    server_expire();
    speaker_pass(3000);
    expect("POST " OWN_API "servicebgpstatuses");
}

/* --- failures --- */

/* The times are multiples of the pause, counted from the first failure. */
static void the_pause_of_a_refused_service_doubles_until_a_success(void)
{
    static const int64_t pauses[] = {2, 2, 4, 8, 16, 32, 64, 64};

    scene_announce("web", WEB_IP);
    for (size_t i = 0; i < ARRAY_SIZE(pauses); i++) {
        answer(POST, i % 2 == 0 ? 500 : 404); /* with 404, the CRD is missing */
        assert_int_equal(seconds_to_next(), pauses[i]);
    }
    answer(POST, 201);
    answer(PATCH, 200);
    put_ours();
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    answer(POST, 500);
    assert_in_range(seconds_to_next(), 1, 2);
}

static void the_pause_without_a_server_doubles_until_a_response(void)
{
    static const int64_t pauses[] = {1, 2, 4, 8, 16, 30, 30};

    scene_announce("web", WEB_IP);
    for (size_t i = 0; i < ARRAY_SIZE(pauses); i++) {
        answer(POST, 0);
        assert_int_equal(seconds_to_next(), pauses[i]);
    }
    answer(POST, 201);
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "web", false);
    answer(PATCH, 0);
    assert_int_equal(seconds_to_next(), 1);
    expect(PATCH);
}

static void a_refused_patch_is_repeated(void)
{
    scene_announce("web", WEB_IP);
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "web", false);
    answer(POST, 201);
    answer(PATCH, 422);
    answer(PATCH, 422); /* for the watch event during the first requests */
    assert_in_range(seconds_to_next(), 1, 4);
    expect(PATCH);
}

/* --- the status of another node --- */

static void evict(void)
{
    answer(DELETE("elm"), 200);
    scene_delete(OBJ_SERVICE_L2_STATUS, "elm");
}

static void a_status_that_returns_is_deleted_ever_more_slowly(void)
{
    put_of_elm();
    evict();
    put_of_elm();
    assert_in_range(seconds_to_next(), 1, 2);
    evict();
    put_of_elm();
    assert_in_range(seconds_to_next(), 8, 9);
    evict();
    expect_none_for(130000); /* the pause of 64 s, and a minute */
    put_of_elm();
    evict();
    put_of_elm();
    assert_in_range(seconds_to_next(), 1, 2);
}

static void a_new_announcement_deletes_it_at_once(void)
{
    put_of_elm();
    evict();
    scene_delete(OBJ_ENDPOINT_SLICE, "web");
    answer(DELETE("ours"), 200);
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    put_of_elm();
    expect_none_for(0); /* this node does not announce the Service */
    scene_announce("web", WEB_IP);
    assert_string_equal(fake_server.requests[answered].line, DELETE("elm"));
}

static void a_failed_eviction_does_not_lengthen_the_pause(void)
{
    put_of_elm();
    answer(DELETE("elm"), 0);
    assert_int_equal(seconds_to_next(), 1);
    answer(DELETE("elm"), 500);
    put_of_elm();
    expect_none_for(0);
    assert_in_range(seconds_to_next(), 1, 2);
    evict();
    put_of_elm();
    assert_in_range(seconds_to_next(), 1, 2);
}

static void a_service_that_is_deleted_during_the_pause_is_forgotten(void)
{
    put_of_elm();
    evict();
    put_of_elm();
    drop_slice("web");
    scene_delete(OBJ_SERVICE, "web");
    answer(DELETE("ours"), 200);
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    expect_none_for(3000);
}

/* The successor has begun, and a response lets the speaker look at the Service once more. */
static void a_leaving_speaker_leaves_the_status_to_its_successor(void)
{
    put_status(OBJ_SERVICE_L2_STATUS, "iris1", "web", false);
    assert_int_equal(raise(SIGTERM), 0);
    speaker_run();
    put_of_elm();
    scene_delete(OBJ_SERVICE_L2_STATUS, "ours");
    answer(PATCH, 404);
    expect_none_for(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST_WITH(a_deleted_status_is_created_again, hold, ""),
        SCENE_TEST_WITH(a_status_that_is_deleted_before_it_is_seen_is_created_again, hold, ""),
        SCENE_TEST_WITH(a_service_that_is_deleted_during_a_create_leaves_no_status, hold, ""),
        SCENE_TEST_WITH(a_service_that_is_deleted_during_a_patch_leaves_no_status, hold, ""),
        SCENE_TEST_WITH(a_service_that_is_deleted_after_a_refusal_is_not_retried, hold, ""),
        SCENE_TEST_WITH(a_failed_deletion_is_retried, is_written, ""),
        SCENE_TEST_WITH(a_service_that_returns_during_a_deletion_gets_a_new_status, is_written, ""),
        SCENE_TEST_WITH(a_change_during_a_patch_is_written_next, is_written, ""),
        SCENE_TEST_WITH(a_status_that_is_overwritten_is_corrected, hold, ""),
        SCENE_TEST_WITH(a_status_without_its_labels_is_replaced, is_written, ""),
        SCENE_TEST_WITH(a_status_that_names_another_service_is_replaced_and_deleted, is_written,
                        ""),
        SCENE_TEST_WITH(a_status_that_a_new_list_lacks_is_created_again, is_written, ""),
        SCENE_TEST_WITH(a_bgp_status_that_a_new_list_lacks_is_created_again, hold, ""),
        SCENE_TEST_WITH(the_pause_of_a_refused_service_doubles_until_a_success, hold, ""),
        SCENE_TEST_WITH(the_pause_without_a_server_doubles_until_a_response, hold, ""),
        SCENE_TEST_WITH(a_refused_patch_is_repeated, hold, ""),
        SCENE_TEST_WITH(a_status_that_returns_is_deleted_ever_more_slowly, is_written, ""),
        SCENE_TEST_WITH(a_new_announcement_deletes_it_at_once, is_written, ""),
        SCENE_TEST_WITH(a_failed_eviction_does_not_lengthen_the_pause, is_written, ""),
        SCENE_TEST_WITH(a_service_that_is_deleted_during_the_pause_is_forgotten, is_written, ""),
        SCENE_TEST_WITH(a_leaving_speaker_leaves_the_status_to_its_successor, is_written, ""),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
