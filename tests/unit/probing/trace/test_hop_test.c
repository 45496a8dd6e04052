/* SPDX-License-Identifier: Apache-2.0 */
#include "trace/hop_test.h"

#include "../../system/net/fake_clock.h"
#include "../../system/net/fake_packet.h"
#include "../probe/fake_hosts.h"
#include "net/loop.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { STEP_MS = 10 };

static struct scene {
    struct fake_host oak;
    unsigned lost_messages; /* the first ones */
    unsigned extensions;    /* answers of "not yet" */
    struct hop_test *test;
    struct probe_tally front;
    bool has_summary;
    unsigned syns_in_first_second;
} scene;

static void on_send(void *arg, const char *node, const struct trace_message *m)
{
    struct trace_message reply = {.kind = TRACE_STARTED, .id = m->id};

    (void)arg;
    assert_string_equal(node, "oak");
    if (scene.lost_messages > 0) {
        scene.lost_messages--;
        return;
    }
    if (m->kind == TRACE_START)
        assert_int_equal(scene.oak.syns, 0);
    else if (scene.extensions == 0)
        reply.kind = TRACE_SUMMARY;
    else
        scene.extensions--;
    hop_test_heard(scene.test, &reply);
}

static void on_done(void *arg, const struct path_evidence *e)
{
    (void)arg;
    scene.front = e->front;
    scene.has_summary = e->nodes[0].has_summary;
    scene.test = hop_test_free(scene.test);
}

/* Returns the duration in ms. */
static unsigned run(uint16_t open_port, unsigned lost_messages, unsigned extensions, bool is_slow)
{
    const struct ip vip = ip_v4(0xc00002f0);
    static struct hop_test_options o = {.node = "elm",
                                        .send = on_send,
                                        .done = on_done,
                                        .evidence = {.nodes[0].name = "oak", .node_count = 1}};
    unsigned ms = 0;

    o.is_slow = is_slow;
    o.base = loop_new();
    o.prober = prober_new(o.base);
    o.evidence.target = (struct capture_target){.ip = vip, .ports = {80}, .port_count = 1};
    o.path = (struct probe_path){.ifindex = 2, .source = {{2}, ip_v4(0xc0000201)}, .via = vip};
    scene = (struct scene){.oak = {.mac = 10, .ips = {vip}, .port = open_port},
                           .lost_messages = lost_messages,
                           .extensions = extensions};
    for (scene.test = hop_test_new(&o); scene.test != NULL && ms < 60000; ms += STEP_MS) {
        fake_clock.ns += STEP_MS * NS_PER_MS;
        for (int turn = 0; turn < 4; turn++) {
            event_base_loop(o.base, EVLOOP_NONBLOCK);
            (void)fake_hosts_serve(&scene.oak, 1);
        }
        if (ms < 1000)
            scene.syns_in_first_second = scene.oak.syns;
    }
    prober_free(o.prober);
    event_base_free(o.base);
    fake_packet_reset();
    return ms;
}

static void lost_requests_are_repeated(void **state)
{
    (void)state;
    assert_in_range(run(80, 2, 0, false), 3400, 3600);
    assert_true(scene.has_summary && scene.front.passed == 64 && scene.oak.resets == 64);
}

static void a_silent_node_gets_each_syn_once(void **state)
{
    (void)state;
    assert_in_range(run(0, 1000, 0, false), 5000, 5200);
    assert_true(!scene.has_summary && scene.front.failed == 64 && scene.oak.syns == 64);
}

static void a_node_may_extend_the_test_within_limits(void **state)
{
    (void)state;
    assert_in_range(run(80, 0, 15, false), 6000, 6400);
    assert_true(scene.has_summary);
    assert_in_range(run(80, 0, 1000, false), 9000, 9400);
}

static void probes_are_paced(void **state)
{
    (void)state;
    run(80, 0, 0, false);
    assert_in_range(scene.syns_in_first_second, 20, 25);
    run(80, 0, 0, true);
    assert_in_range(scene.syns_in_first_second, 8, 10);
    assert_true(scene.has_summary && scene.front.passed == 64);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_requests_are_repeated),
        cmocka_unit_test(a_silent_node_gets_each_syn_once),
        cmocka_unit_test(a_node_may_extend_the_test_within_limits),
        cmocka_unit_test(probes_are_paced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
