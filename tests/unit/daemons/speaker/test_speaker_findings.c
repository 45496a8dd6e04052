/* SPDX-License-Identifier: Apache-2.0 */
/* The report in the speaker's ConfigurationState: why a BGP session is down. Also the limit for
 * Events about BGP. */
#include "../../system/kube/fake_writes.h"
#include "../../system/net/fake_tcp.h"
#include "base/log.h"
#include "base/mem.h"
#include "bench.h"
#include "model/json_text.h"
#include "model/speaker_report.h"
#include "router.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define STATE "/apis/metallb.io/v1beta1/namespaces/metallb-system/configurationstates/speaker-iris1"
#define REFUSED "Connection refused"
#define SILENT "no answer to the connection attempt"

static bool serve(void)
{
    for (size_t i = 0; i < fake_server.count; i++) {
        CLEANUP(xfreep) char *body = NULL;
        unsigned status;

        if (fake_server.requests[i].fetch == NULL)
            continue;
        status = server_write(fake_server.requests[i].line, &body);
        server_answer(i, 0, status, body);
        return true;
    }
    return router_serve();
}

static bool reports(const char *text)
{
    CLEANUP(xfreep) char *state = json_dumps(server_object(STATE), JSON_COMPACT);

    assert_non_null(state);
    return strstr(state, text) != NULL;
}

static void put_router(void)
{
    server_put("/apis/metallb.io/v1beta2/namespaces/metallb-system/bgppeers/tor",
               "{\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"tor\"},\"spec\":{"
               "\"myASN\":64512,\"peerASN\":64500,\"peerAddress\":\"198.18.0.2\","
               "\"connectTime\":\"1s\"}}");
}

/* The session stays in the state Connect, so that the engine has no event for the new error. */
static void follows_the_error(void)
{
    size_t writes;

    fake_tcp.refuses = true;
    put_router();
    speaker_pass(60000);
    assert_true(reports(REFUSED));
    fake_tcp.is_silent = true;
    speaker_pass(6000 + 16000); /* until an attempt has failed; the longest delay */
    assert_true(reports(SILENT));
    writes = fake_server.count;
    speaker_pass(120000);
    assert_int_equal(fake_server.count, writes);
}

static void alternate(int times)
{
    for (int i = 0; i < times; i++) {
        fake_tcp.is_silent = !fake_tcp.is_silent;
        speaker_pass(40000);
    }
}

static void rests_while_errors_alternate(void)
{
    size_t writes;

    fake_tcp.refuses = true;
    put_router();
    alternate(20);
    writes = fake_server.count;
    alternate(20);
    assert_in_range(fake_server.count, writes, writes + 1); /* the wait may have to double once */

    fake_tcp.is_silent = reports(REFUSED); /* the other error, and it lasts */
    speaker_pass(180000);
    assert_true(reports(fake_tcp.is_silent ? SILENT : REFUSED));

    fake_tcp.is_silent = fake_tcp.refuses = false;
    speaker_pass(10000);
    assert_false(reports(REFUSED) || reports(SILENT));
}

static int set_up(void **state)
{
    (void)state;
    fake_interface_put("eth0", 2, "198.18.0.1/24");
    put_node("iris1", NULL, NULL, NULL);
    fake_server.holds = "configurationstates";
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    server_reset();
    router_reset();
    fake_interfaces_reset();
    return 0;
}

static void test_a_new_error(void **state)
{
    (void)state;
    speaker_live(follows_the_error, "");
}

static void test_alternating_errors(void **state)
{
    (void)state;
    speaker_live(rests_while_errors_alternate, "");
}

static void put_large_cluster(void)
{
    for (int i = 1; i < 1000; i++) {
        CLEANUP(xfreep) char *name = xasprintf("other%d", i);

        put_node(name, NULL, NULL, "{}");
    }
    put_router();
    put_pool("many", "198.51.100.0/24");
    put_advertisement("bgpadvertisements", "all", "{\"aggregationLength\":24}");
    speaker_pass(5000);
}

static void announce_numbered(unsigned i)
{
    CLEANUP(xfreep) char *name = xasprintf("web%u", i);
    CLEANUP(xfreep) char *address = xasprintf("198.51.100.%u", i);

    put_slice(name, name, "iris1", true);
    put_service(name, address, NULL);
    speaker_pass(500);
}

/* The simulated router has no hold time. */
static void reports_a_slow_peer(void)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct speaker_report r = {0};
    const json_t *condition;
    size_t i;

    put_peer("tor", "198.18.0.2");
    speaker_pass(30000);
    json_array_foreach(
        json_object_get(json_object_get(server_object(STATE), "status"), "conditions"), i,
        condition)
    {
        if (str_eq(json_member_text(condition, "type"), SPEAKER_REPORT_CONDITION))
            assert_true(speaker_report_decode(&r, json_member_text(condition, "message"), a));
    }
    assert_true(r.lists_established && named_number_of(&r.established, "tor") != 0);
    assert_true(string_list_has(&r.slow_peers, "tor"));
    assert_int_equal(r.suit_short_hold.count, 0);
    assert_int_equal(r.slowest_peer_s, UINT32_MAX);
}

static void test_a_slow_peer(void **state)
{
    (void)state;
    speaker_live(reports_a_slow_peer, "");
}

/* With 1,000 nodes, each may send 100 of the 100,000 Events of an hour. */
static void limits_events(void)
{
    put_large_cluster();
    for (unsigned i = 1; i <= 101; i++)
        announce_numbered(i);
    speaker_pass(5000);
    assert_int_equal(events_with("nodeAssigned"), 100);
}

static void test_budget_of_events(void **state)
{
    (void)state;
    speaker_live(limits_events, "");
}

static void on_log(void *arg, enum log_level level, const char *line, size_t len)
{
    (void)level;
    text_add_n(arg, line, len);
}

/* Adds the ServiceBGPStatus that this node has written for a Service. */
static void put_bgp_status(unsigned i)
{
    CLEANUP(xfreep)
    char *path = xasprintf(
        "/apis/metallb.io/v1beta1/namespaces/metallb-system/servicebgpstatuses/bgp-%u", i);
    CLEANUP(xfreep)
    char *json = xasprintf("{\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"bgp-%u\","
                           "\"labels\":{\"metallb.io/node\":\"iris1\","
                           "\"metallb.io/service-name\":\"web%u\","
                           "\"metallb.io/service-namespace\":\"default\"}},\"status\":{}}",
                           i, i);

    server_put(path, json);
}

/* With 1,000 nodes, the cluster has 100,000 statuses when each node has 100. */
static void warns_about_statuses(void)
{
    CLEANUP(text_done) struct text log = {0};

    put_large_cluster();
    log_set_output(on_log, &log);
    for (unsigned i = 1; i <= 100; i++) {
        announce_numbered(i);
        put_bgp_status(i);
        speaker_pass(500);
        assert_int_equal(strstr(text_str(&log), "each node writes a status") != NULL, i == 100);
    }
    log_set_output(NULL, NULL);
}

static void test_warning_about_statuses(void **state)
{
    (void)state;
    speaker_live(warns_about_statuses, "--log-level=warn");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        /* It comes first, because the others silence the log of the process for good. */
        cmocka_unit_test_setup_teardown(test_warning_about_statuses, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_new_error, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_alternating_errors, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_slow_peer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_budget_of_events, set_up, tear_down),
    };

    speaker_serve(serve);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
