/* SPDX-License-Identifier: Apache-2.0 */
/* When a speaker becomes Ready, and what it concludes from its own Pod when it ends. */
#include "announce/announcer.h"
#include "base/mem.h"
#include "http/health.h"
#include "scene.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

/* The linker directs these calls here. They get no argument from the test. */
static struct health_check readiness;
static struct departure departure;
static unsigned departures;

int __wrap_health_new(struct health **ret, struct event_base *base, const char *address,
                      uint16_t port, struct err *err);
struct health *__wrap_health_free(struct health *h);
void __wrap_health_require(struct health *h, const struct health_check *check);
void __wrap_announcer_set_departure(struct announcer *a, struct departure d);

int __wrap_health_new(struct health **ret, struct event_base *base, const char *address,
                      uint16_t port, struct err *err)
{
    (void)base, (void)address, (void)port, (void)err;
    *ret = xmalloc(1);
    departures = 0;
    return 0;
}

struct health *__wrap_health_free(struct health *h)
{
    free(h);
    return NULL;
}

void __wrap_health_require(struct health *h, const struct health_check *check)
{
    (void)h;
    readiness = *check;
}

void __wrap_announcer_set_departure(struct announcer *a, struct departure d)
{
    (void)a;
    departure = d;
    departures++;
}

/* --- readiness --- */

static void check_unready(const char *cause)
{
    const char *fault = readiness.fault(readiness.arg);

    assert_non_null(fault);
    if (strstr(fault, cause) == NULL)
        fail_msg("%s, not %s", fault, cause);
}

static void with_late_slices(void)
{
    fake_server.late = "endpointslices";
    put_service("web", WEB_IP, NULL);
    put_slice("web", "web", "iris1", true);
}

static void it_is_ready_when_it_has_read_everything(void)
{
    speaker_pass(1000);
    check_unready("cannot list and watch endpointslices");
    assert_false(is_answered(WEB_IP));
    fake_server.late = NULL;
    speaker_run();
    assert_null(readiness.fault(readiness.arg));
    assert_true(is_answered(WEB_IP));
}

/* A DaemonSet replaces all Pods that are not Ready at the same time. */
static void it_stays_ready_even_if_the_kubelet_has_not_asked_yet(void)
{
    speaker_pass(200);
    fake_server.forbidden = "/api/v1/services";
    server_expire();
    speaker_pass(3000);
    assert_null(readiness.fault(readiness.arg));
}

static void without_secrets(void)
{
    fake_server.forbidden = "/api/v1/namespaces/metallb-system/secrets";
}

static void it_is_ready_without_an_optional_permission(void)
{
    speaker_pass(200);
    assert_null(readiness.fault(readiness.arg));
}

static void with_a_bad_pool(void)
{
    put_pool("bad", "no address");
}

static void it_is_not_ready_while_it_skips_an_object(void)
{
    speaker_pass(200);
    check_unready("the configuration is invalid");
    scene_delete(OBJ_IP_ADDRESS_POOL, "bad");
    assert_null(readiness.fault(readiness.arg));
}

/* --- the end --- */

#define DELETED "{\"metadata\":{\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"}}"

static void terminate(void)
{
    fake_server.holds = "/pods/";
    assert_int_equal(raise(SIGTERM), 0);
    speaker_run();
    assert_int_equal(fake_server.count, 1);
}

static const struct reply {
    int code;
    unsigned status;
    const char *body;
    bool may_shut_down;
} *reply;

static void concludes_from_the_reply(void)
{
    terminate();
    server_answer(0, reply->code, reply->status, reply->body);
    speaker_pass(4000);
    assert_int_equal(departures, 1);
    assert_int_equal(departure.may_shut_down, reply->may_shut_down);
    assert_false(departure.is_guess || departure.is_out_of_service);
}

static void only_a_deleted_pod_shows_that_the_node_stays(void **state)
{
    static const struct reply replies[] = {
        {0, 200, DELETED, false}, {0, 404, "", false},
        {0, 401, "", false},      {0, 200, "{\"metadata\":{}}", true},
        {0, 403, DELETED, true},  {-ECONNREFUSED, 0, "", true},
    };

    for (reply = replies; reply < replies + ARRAY_SIZE(replies); reply++) {
        scene_play(&(void *){&(struct scene){NULL, concludes_from_the_reply, ""}});
        scene_clear(state);
    }
}

static const struct node_state {
    const char *meta, *rest;
} *node_state;

static void is_out_of_service(void)
{
    scene_put(OBJ_NODE, "iris1", node_state->meta, node_state->rest);
    terminate();
    server_answer(0, 0, 404, "");
    assert_true(departure.is_out_of_service);
}

static void each_mark_of_the_node_counts_as_out_of_service(void **state)
{
    static const struct node_state states[] = {
        {"", "'spec':{'unschedulable':true}"},
        {"", "'status':{'conditions':[{'type':'Ready','status':'False'}]}"},
        {"'labels':{'node.kubernetes.io/exclude-from-external-load-balancers':''}", ""},
        {"'annotations':{'steellb.io/drain':''}", ""},
    };

    for (node_state = states; node_state < states + ARRAY_SIZE(states); node_state++) {
        scene_play(&(void *){&(struct scene){NULL, is_out_of_service, ""}});
        scene_clear(state);
    }
}

static void cordoned(void)
{
    scene_put(OBJ_NODE, "iris1", "", "'spec':{'unschedulable':true}");
}

static void a_busy_server_is_asked_again_and_corrects_the_guess(void)
{
    terminate();
    server_answer(0, 0, 429, "");
    speaker_pass(300);
    assert_true(departure.is_guess && departure.may_shut_down);
    server_answer(1, 0, 503, "");
    speaker_pass(300);
    server_answer(2, 0, 200, DELETED);
    speaker_pass(4000);
    assert_false(departure.is_guess || departure.may_shut_down);
}

static void the_guess_becomes_final_without_a_reply(void)
{
    terminate();
    speaker_pass(3000);
    assert_true(departure.is_guess);
    assert_int_equal(fake_server.count, 1);
    speaker_pass(300);
    assert_true(departure.may_shut_down && !departure.is_guess);
}

static void a_node_in_service_does_not_wait_for_the_reply(void)
{
    terminate();
    speaker_pass(300);
    assert_true(departure.may_shut_down && !departure.is_guess);
}

static void a_second_signal_asks_no_second_time(void)
{
    terminate();
    terminate();
}

static void a_leaving_speaker_begins_nothing(void)
{
    terminate();
    scene_announce("web", WEB_IP);
    assert_false(is_answered(WEB_IP));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCENE_TEST_WITH(it_is_ready_when_it_has_read_everything, with_late_slices, ""),
        SCENE_TEST(it_stays_ready_even_if_the_kubelet_has_not_asked_yet),
        SCENE_TEST_WITH(it_is_ready_without_an_optional_permission, without_secrets, ""),
        SCENE_TEST_WITH(it_is_not_ready_while_it_skips_an_object, with_a_bad_pool, ""),
        cmocka_unit_test(only_a_deleted_pod_shows_that_the_node_stays),
        cmocka_unit_test(each_mark_of_the_node_counts_as_out_of_service),
        SCENE_TEST_WITH(a_busy_server_is_asked_again_and_corrects_the_guess, cordoned, ""),
        SCENE_TEST_WITH(the_guess_becomes_final_without_a_reply, cordoned, ""),
        SCENE_TEST(a_node_in_service_does_not_wait_for_the_reply),
        SCENE_TEST(a_second_signal_asks_no_second_time),
        SCENE_TEST(a_leaving_speaker_begins_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
