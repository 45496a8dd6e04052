/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The status objects of Services, ServiceL2Status most of the time, and Events on BGPPeers. Writes
 * of statuses wait until a test answers them.
 */
#include "../../system/net/fake_tcp.h"
#include "base/mem.h"
#include "bench.h"
#include "bgp/bgp_wire.h"
#include "router.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define HOME "/apis/metallb.io/v1beta1/namespaces/metallb-system/"
#define L2 HOME "servicel2statuses"
#define BGP HOME "servicebgpstatuses"

/* One node, a pool that is announced by Layer 2, an interface, and a router. */
static int set_up(void **state)
{
    (void)state;
    fake_interface_put("eth0", 2, "198.18.0.1/24");
    put_node("iris1", NULL, NULL, NULL);
    put_pool("lan", "10.20.30.0/24");
    put_advertisement("l2advertisements", "all", "{}");
    fake_server.holds = "statuses";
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

/* --- test utilities --- */

/* A Service is announced while it has an endpoint. */
static void announce(const char *name, bool announced)
{
    put_service(name, "10.20.30.1", NULL);
    if (announced)
        put_slice(name, name, "iris1", true);
    else
        drop_slice(name);
    speaker_run();
}

/* The status of web by that node. `status`: JSON; "" while it is not written. */
static void put_status(const char *path, const char *node, const char *version, const char *status)
{
    CLEANUP(xfreep)
    char *number =
        version[0] != '\0' ? xasprintf(",\"resourceVersion\":\"%s\"", version) : xstrdup("");
    CLEANUP(xfreep)
    char *json = xasprintf("{\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"%s\"%s,"
                           "\"labels\":{\"metallb.io/node\":\"%s\","
                           "\"metallb.io/service-name\":\"web\","
                           "\"metallb.io/service-namespace\":\"default\"}},\"status\":{%s}}",
                           strrchr(path, '/') + 1, number, node, status);

    server_put(path, json);
    speaker_run();
}

#define OF_WEB "\"serviceName\":\"web\",\"serviceNamespace\":\"default\""
#define WRITTEN "\"node\":\"iris1\"," OF_WEB
#define OF_ELM "\"node\":\"elm\"," OF_WEB

static void answer(size_t i, int code, unsigned status, const char *body)
{
    server_answer(i, code, status, body);
    speaker_run();
}

/* Checks that the last request has index `i` and starts with `begin`. */
static void check_last(size_t i, const char *begin)
{
    assert_int_equal(fake_server.count, i + 1);
    if (strncmp(fake_server.requests[i].line, begin, strlen(begin)) != 0)
        fail_msg("%s, not %s", fake_server.requests[i].line, begin);
}

static void check_has(size_t i, const char *part)
{
    if (strstr(fake_server.requests[i].line, part) == NULL)
        fail_msg("%s has no %s", fake_server.requests[i].line, part);
}

#define CREATED "{\"metadata\":{\"name\":\"l2-a\"}}"
#define PATCH_A "PATCH " L2 "/l2-a/status {\"status\":{\"node\":\"iris1\""

/* --- ServiceL2Status --- */

static void creates_and_then_patches(void)
{
    announce("web", true);
    check_last(0, "POST " L2 " {\"apiVersion\":\"metallb.io/v1beta1\"");
    check_has(0, "\"generateName\":\"l2-\"");
    check_has(0, "\"name\":\"speaker-iris1\"");
    put_status(L2 "/l2-a", "iris1", "", ""); /* may come before the answer */
    answer(0, 0, 201, CREATED);
    check_last(1, PATCH_A "," OF_WEB);
    check_has(1, "\"interfaces\":null");
    answer(1, 0, 200, "{}");
    announce("web", true);
    check_last(1, PATCH_A); /* the watch lags: no second write */
    put_status(L2 "/l2-a", "iris1", "", WRITTEN);
    announce("web", true);
    check_last(1, PATCH_A);
}

/* The watch may deliver the object without status after the status was written. */
static void is_not_misled_by_a_late_feed(void)
{
    announce("web", true);
    answer(0, 0, 201, CREATED);
    check_last(1, PATCH_A);
    answer(1, 0, 200, "{\"metadata\":{\"resourceVersion\":\"10\"}}");
    put_status(L2 "/l2-a", "iris1", "9", "");
    check_last(1, PATCH_A);
    put_status(L2 "/l2-a", "iris1", "11", OF_ELM); /* another client wrote it after us */
    check_last(2, PATCH_A);
}

static void writes_what_changed_meanwhile(void)
{
    assert_int_equal(fake_server.count, 0); /* already up to date */
    put_advertisement("l2advertisements", "all", "{\"interfaces\":[\"eth0\"]}");
    speaker_run();
    check_last(0, PATCH_A);
    check_has(0, "\"interfaces\":[{\"name\":\"eth0\"}]");
    put_advertisement("l2advertisements", "all", "{}");
    speaker_run(); /* while the first write is pending */
    check_last(0, PATCH_A);
    answer(0, 0, 200, "{}");
    check_last(0, PATCH_A); /* no write: the watch still shows the wanted state */
}

static void deletes_what_it_left_behind(void)
{
    assert_int_equal(fake_server.count, 2); /* l2-c is not ours to delete */
    assert_string_equal(fake_server.requests[0].line, "DELETE " L2 "/l2-a ");
    assert_string_equal(fake_server.requests[1].line, "DELETE " L2 "/l2-b ");
    server_delete(L2 "/l2-a");
    server_delete(L2 "/l2-b");
    answer(0, 0, 200, "{}");
    answer(1, 0, 404, "{}");
    assert_int_equal(fake_server.count, 2);
}

static void the_owner_deletes_all_but_one(void)
{
    assert_int_equal(fake_server.count, 2);
    assert_string_equal(fake_server.requests[0].line, "DELETE " L2 "/l2-c ");
    assert_string_equal(fake_server.requests[1].line, "DELETE " L2 "/l2-b ");
}

static void stops_with_a_delete(void)
{
    announce("web", true);
    announce("web", false); /* while it is being created */
    answer(0, 0, 201, CREATED);
    assert_int_equal(fake_server.count, 1); /* no status for it */
    put_status(L2 "/l2-a", "iris1", "", WRITTEN);
    check_last(1, "DELETE " L2 "/l2-a ");
    answer(1, 0, 200, "{}");
    server_delete(L2 "/l2-a");
    speaker_run();
    check_last(1, "DELETE " L2 "/l2-a ");
}

static void creates_again_what_is_gone(void)
{
    announce("web", true);
    answer(0, 0, 201, CREATED);
    put_status(L2 "/l2-a", "iris1", "", "");
    server_delete(L2 "/l2-a");
    answer(1, 0, 404, "{}"); /* another client was faster */
    check_last(2, "POST " L2 " ");
}

static void announce_many(int count)
{
    for (int i = 0; i < count; i++) {
        CLEANUP(xfreep) char *name = xasprintf("s%d", i);

        put_slice(name, name, "iris1", true);
        put_service(name, "10.20.30.1", NULL);
    }
    speaker_run();
}

static void waits_while_nobody_answers(void)
{
    size_t under_way;

    announce_many(100);
    under_way = fake_server.count;
    assert_in_range(under_way, 2, 99); /* concurrent requests are limited */
    for (size_t i = 0; i < under_way; i++)
        answer(i, -ECONNREFUSED, 0, "");
    assert_int_equal(fake_server.count, under_way); /* the others are not tried yet */
    speaker_pass(1000);
    assert_int_equal(fake_server.count, under_way * 2);
}

static void tries_a_refused_one_again(void)
{
    announce("web", true);
    answer(0, 0, 403, "{}");
    announce("other", true); /* not delayed by the refused write */
    assert_int_equal(fake_server.count, 2);
    answer(1, 0, 201, "{\"metadata\":{\"name\":\"l2-x\"}}");
    speaker_pass(2000);
    check_last(3, "POST " L2 " ");
    check_has(3, "\"web\"");
}

/* Without the permission or the CRD all writes fail: the speaker pauses instead of trying every
 * Service. */
static void pauses_when_all_are_refused(void)
{
    size_t refused;

    announce_many(200);
    for (refused = 0; refused < fake_server.count; refused++)
        answer(refused, 0, 403, "{}");
    assert_in_range(refused, 64, 150);
}

/* An object that the watch has not delivered yet would be created twice. */
static void waits_until_all_objects_are_known(void)
{
    announce("web", true);
    announce("other", false);
    assert_int_equal(fake_server.count, 0);
    fake_server.late = NULL;
    speaker_run();
    check_last(0, "POST " L2 " ");
}

/* --- ServiceBGPStatus --- */

#define PATCH_BGP "PATCH " BGP "/bgp-a/status {\"status\":{\"node\":\"iris1\""
#define PEER(name) "/apis/metallb.io/v1beta2/namespaces/metallb-system/bgppeers/" name

static void tells_the_peers(void)
{
    announce("web", true);
    assert_int_equal(fake_server.count, 0); /* no peer, no object */
    put_peer("rack1", "198.18.0.2");
    put_peer("rack2", "198.18.0.3");
    speaker_run();
    check_last(0, "POST " BGP " {\"apiVersion\":\"metallb.io/v1beta1\"");
    check_has(0, "\"kind\":\"ServiceBGPStatus\"");
    check_has(0, "\"generateName\":\"bgp-\"");
    put_status(BGP "/bgp-a", "iris1", "", "");
    answer(0, 0, 201, "{\"metadata\":{\"name\":\"bgp-a\"}}");
    check_last(1, PATCH_BGP);
    check_has(1, "\"peers\":[\"rack1\",\"rack2\"]");
    answer(1, 0, 200, "{}");
    put_status(BGP "/bgp-a", "iris1", "", WRITTEN ",\"peers\":[\"rack1\",\"rack2\"]");
    assert_int_equal(fake_server.count, 2); /* already up to date */
    server_delete(PEER("rack2"));
    speaker_run();
    check_last(2, PATCH_BGP);
    check_has(2, "\"peers\":[\"rack1\"]");
    answer(2, 0, 200, "{}");
    server_delete(PEER("rack1"));
    speaker_run();
    check_last(3, "DELETE " BGP "/bgp-a ");
}

/* Many nodes announce by BGP: each keeps its own object, and no other. */
static void leaves_the_others_alone(void)
{
    assert_string_equal(router_has(), "10.20.30.1/32 ");
    assert_int_equal(fake_server.count, 0); /* ours is up to date */
}

/* --- Events on BGPPeers --- */

/* Checks the Events since the last call. */
static void expect_events(const char *want)
{
    speaker_run();
    assert_string_equal(text_str(&fake_server.events), want);
    text_done(&fake_server.events);
}

static void say(const uint8_t *bytes, size_t len)
{
    assert_int_equal(fake_tcp.count, 1);
    assert_int_equal(send(fake_tcp.conns[0].peer, bytes, len, MSG_NOSIGNAL), len);
}

static void tells_of_errors(void)
{
    const uint8_t garbage[BGP_HEADER_LEN] = {0};
    const struct bgp_error cease = bgp_error_cease(BGP_CEASE_SHUTDOWN, "why", false);
    uint8_t bytes[BGP_MESSAGE_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));

    put_peer("tor", "198.18.0.2");
    expect_events(""); /* the session is up */
    say(garbage, sizeof(garbage));
    expect_events(
        "tor Warning notificationSent: node \"iris1\": 0x0101 (connection not synchronised)\n");
    speaker_pass(60000);
    bgp_notification_write(&w, &cease);
    say(bytes, w.len);
    expect_events(
        "tor Warning notificationReceived: node \"iris1\": 0x0602 (administrative shutdown): "
        "why\n");
    speaker_pass(60000);
    assert_int_equal(shutdown(fake_tcp.conns[0].peer, SHUT_RDWR), 0); /* no NOTIFICATION */
    expect_events("");
    server_delete(PEER("tor"));
    expect_events("");
    server_put(PEER("dual"),
               "{\"metadata\":{\"namespace\":\"metallb-system\",\"name\":\"dual\"},\"spec\":{"
               "\"myASN\":64512,\"peerASN\":64500,\"peerAddress\":\"198.18.0.3\","
               "\"dualStackAddressFamily\":true}}");
    expect_events("dual Warning noNextHop: node \"iris1\": neither the interface of the session "
                  "nor the Node has a global IPv6 address\n");
}

/* --- objects that exist before the speaker starts --- */

static void is_announced_and_written(void)
{
    announce("web", true);
    put_status(L2 "/l2-a", "iris1", "", WRITTEN);
}

static void statuses_without_service(void)
{
    put_status(L2 "/l2-a", "iris1", "", WRITTEN);
    put_status(L2 "/l2-b", "iris1", "", WRITTEN);
    put_status(L2 "/l2-c", "elm", "", OF_ELM);
}

static void statuses_of_several_nodes(void)
{
    announce("web", true);
    put_status(L2 "/l2-c", "elm", "", OF_ELM);
    put_status(L2 "/l2-a", "iris1", "", WRITTEN);
    put_status(L2 "/l2-b", "iris1", "", WRITTEN);
}

static void the_watch_is_late(void)
{
    fake_server.late = "servicel2statuses";
}

static void only_by_bgp(void)
{
    server_delete(HOME "l2advertisements/all");
    put_advertisement("bgpadvertisements", "routes", "{}");
}

static void bgp_statuses_of_several_nodes(void)
{
    only_by_bgp();
    put_peer("rack1", "198.18.0.2");
    announce("web", true);
    put_status(BGP "/bgp-b", "elm", "", OF_ELM);
    put_status(BGP "/bgp-a", "iris1", "", WRITTEN ",\"peers\":[\"rack1\"]");
}

static void nothing(void)
{
}

struct life {
    void (*before)(void), (*test)(void);
};

static void live(void **state)
{
    const struct life *l = *state;

    l->before();
    speaker_live(l->test, "");
}

int main(void)
{
#define LIFE(test, before)                                                                         \
    {                                                                                              \
        #test, live, set_up, tear_down, &(struct life)                                             \
        {                                                                                          \
            before, test                                                                           \
        }                                                                                          \
    }
    const struct CMUnitTest tests[] = {
        LIFE(creates_and_then_patches, nothing),
        LIFE(is_not_misled_by_a_late_feed, nothing),
        LIFE(writes_what_changed_meanwhile, is_announced_and_written),
        LIFE(deletes_what_it_left_behind, statuses_without_service),
        LIFE(the_owner_deletes_all_but_one, statuses_of_several_nodes),
        LIFE(stops_with_a_delete, nothing),
        LIFE(creates_again_what_is_gone, nothing),
        LIFE(waits_while_nobody_answers, nothing),
        LIFE(tries_a_refused_one_again, nothing),
        LIFE(pauses_when_all_are_refused, nothing),
        LIFE(waits_until_all_objects_are_known, the_watch_is_late),
        LIFE(tells_the_peers, only_by_bgp),
        LIFE(leaves_the_others_alone, bgp_statuses_of_several_nodes),
        LIFE(tells_of_errors, nothing),
    };

    speaker_serve(router_serve);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
