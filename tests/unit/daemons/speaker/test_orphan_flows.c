/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When a whole speaker releases connections. The clock, the Pods, the other nodes and the rules
 * process are imitated. test_held_sweep.c tests what that process does with a request.
 */
#include "../../members/membership/fake_kernel_probes.h"
#include "bench.h"
#include "membership/peer_states.h"
#include "relay/relay.h"
#include "relay/relay_link.h"
#include "requests/rules_wire.h"
#include "rules/closed_flows.h"
#include "rules/rules_channel.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SERVICE ip_v4(0xc00002c8)
#define POD ip_v4(0xc6336401)
#define NEIGHBOR ip_v4(0xc6336402)
#define POD_TEXT "198.51.100.1"
#define SUCCESSOR "198.51.100.9"

enum { STEP_MS = 50, CHALLENGE_MS = 850, LONG_MS = 60000, LINK = 7 };
enum { IRIS2, IRIS3, NODES }; /* only iris2 has a speaker, and its gossip has a link of its own */

struct backend {
    struct held_path path;
    int node; /* NODES: this one */
    bool has_connections, is_alive, is_hidden;
    unsigned probes, challenges;
};

static struct world {
    struct backend pods[2];
    bool is_deaf[NODES];
    unsigned roll_calls, sweeps, failures; /* the next sweeps that fail */
    struct peer_states peers;
    struct known_node iris2;
    struct closed_flows closed;
    struct ip_list forwarded;
    rules_reply_fn replied; /* NULL: no sweep is under way */
    struct wr reply;
    int64_t reply_at_ns;
    bool has_relay, is_instant; /* a missed challenge takes no time */
} w;

static struct backend *const pod = &w.pods[0];

/* --- the rest of the speaker --- */

struct announcer;
struct relay *__wrap_announcer_relay(const struct announcer *a);
struct closed_flows *__wrap_relay_closed_flows(struct relay *r);
const struct ip_list *__wrap_relay_addresses(const struct relay *r);
const struct relay_link *__wrap_relay_link_at(const struct relay *r, size_t i);
const struct peer_states *__wrap_membership_peers(const struct membership *m);
void __wrap_rules_channel_ask(struct rules_channel *c, const struct wr *request, rules_reply_fn fn,
                              void *arg);

/* The speaker sees a relay only until it has created the object under test. */
struct relay *__wrap_announcer_relay(const struct announcer *a)
{
    (void)a;
    return w.has_relay ? (void *)&w : NULL;
}

struct closed_flows *__wrap_relay_closed_flows(struct relay *r)
{
    (void)r;
    w.has_relay = false;
    return &w.closed;
}

const struct ip_list *__wrap_relay_addresses(const struct relay *r)
{
    (void)r;
    return &w.forwarded;
}

const struct relay_link *__wrap_relay_link_at(const struct relay *r, size_t i)
{
    static const struct relay_link link = {.ifindex = LINK};

    (void)r;
    return i == 0 ? &link : NULL;
}

const struct peer_states *__wrap_membership_peers(const struct membership *m)
{
    (void)m;
    return &w.peers;
}

static bool is_reachable(const struct backend *p)
{
    return p->is_alive && (p->node == NODES || !w.is_deaf[p->node]);
}

static void sweep_pod(struct backend *p, const struct held_request *q)
{
    const struct held_path any = {
        .service.ip = SERVICE, .pod.ip = p->path.pod.ip, .source = p->path.source};
    struct held_path listed = p->path;

    for (const struct held_path *o = q->orphans; o < q->orphans + q->orphan_count; o++) {
        if (held_path_cmp(o, &any) == 0)
            p->has_connections = false;
        if (held_path_cmp(o, &p->path) != 0)
            continue;
        p->challenges++;
        if (!is_reachable(p) && !w.is_instant)
            w.reply_at_ns = fake_clock.ns + CHALLENGE_MS * NS_PER_MS;
        listed.is_doubtful = !is_reachable(p);
        p->has_connections &= is_reachable(p) || o->is_doubtful;
    }
    if (p->has_connections)
        held_path_write(&w.reply, &listed);
}

void __wrap_rules_channel_ask(struct rules_channel *c, const struct wr *request, rules_reply_fn fn,
                              void *arg)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct held_request q;

    (void)c;
    if (arg != &w.closed)
        return;
    assert_true(held_request_read(&q, rd_from(request->start, request->len), a));
    assert_true(q.link_count == 1 && q.links[0] == LINK);
    assert_true(q.ip_count == 1 && ip_eq(q.ips[0], SERVICE));
    w.sweeps++;
    w.replied = fn;
    w.reply = wr_growing();
    for (size_t i = 0; i < ARRAY_SIZE(w.pods) && w.failures == 0; i++)
        sweep_pod(&w.pods[i], &q);
}

static bool answers(struct ip ip, uint16_t port)
{
    for (struct backend *p = w.pods; p < w.pods + ARRAY_SIZE(w.pods); p++) {
        if (ip_eq(ip, p->path.pod.ip)) {
            assert_true(port == 9 || port == p->path.pod.port);
            p->probes++;
            return is_reachable(p) && !p->is_hidden;
        }
    }
    if (gossip_addr_eq((struct gossip_addr){ip, port}, w.iris2.addr))
        return !w.is_deaf[IRIS2];
    if (ip_eq(ip, ip_v4(0xc0000202))) /* a firewall */
        return false;
    assert_true(ip_eq(ip, ip_v4(0xc0000203)) || (ip.family == IP_V6 && ip.lo == 3));
    w.roll_calls++;
    return !w.is_deaf[IRIS3];
}

/* --- steps --- */

static void pass(int ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        speaker_pass(STEP_MS);
        (void)fake_probes_end(answers);
        if (w.replied != NULL && fake_clock.ns >= w.reply_at_ns) {
            CLEANUP(wr_done) struct wr reply = TAKE_STRUCT(w.reply);
            const rules_reply_fn replied = w.replied;

            w.replied = NULL;
            replied(&w.closed, w.failures > 0 ? -ENOBUFS : 0, rd_from(reply.start, reply.len));
            w.failures -= w.failures > 0;
        }
    }
}

/* Returns LONG_MS if they stay. */
static int ms_until_released(void)
{
    int ms = 0;

    for (; ms < LONG_MS && pod->has_connections; ms += STEP_MS)
        pass(STEP_MS);
    return ms;
}

static void until_challenged(void)
{
    const unsigned before = pod->challenges;

    for (int ms = 0; pod->challenges == before; ms += STEP_MS) {
        assert_true(ms < LONG_MS);
        pass(STEP_MS);
    }
}

static void put_web(const char *name, const char *policy, const char *protocol, int port)
{
    CLEANUP(xfreep) char *path = xasprintf("/api/v1/namespaces/default/services/%s", name);
    CLEANUP(xfreep)
    char *json =
        xasprintf("{\"metadata\":{\"namespace\":\"default\",\"name\":\"%s\"},"
                  "\"spec\":{\"type\":\"LoadBalancer\",\"externalTrafficPolicy\":\"%s\","
                  "\"ports\":[{\"protocol\":\"%s\",\"port\":%d}]},"
                  "\"status\":{\"loadBalancer\":{\"ingress\":[{\"ip\":\"192.0.2.200\"}]}}}",
                  name, policy, protocol, port);

    server_put(path, json);
}

/* The IP has just moved away, and this node holds connections to a listed Pod on that node. */
static void hold(int node)
{
    const char *names[] = {"iris2", "iris3", "iris1"};

    *pod = (struct backend){.path = {.service = {SERVICE, 80},
                                     .pod = {POD, 8080},
                                     .source = node == NODES ? HELD_CLIENT : HELD_THIS_NODE},
                            .node = node,
                            .has_connections = true,
                            .is_alive = true};
    put_web("web", node == NODES ? "Local" : "Cluster", "TCP", 80);
    put_slice_with("web-1", "web", names[node], true, POD_TEXT);
    closed_flows_add(&w.closed, (struct ip[]){SERVICE}, 1);
    pass(10000);
}

static void replace_by_pod_on(const char *node)
{
    put_slice_with("web-1", "web", node, true, SUCCESSOR);
}

/* --- a Pod of this node --- */

static void a_listed_pod_costs_nothing(void)
{
    hold(NODES);
    put_service("other", "192.0.2.201", NULL);
    pod->is_alive = false;
    w.sweeps = 0;
    assert_int_equal(ms_until_released(), LONG_MS);
    assert_int_equal(pod->probes + pod->challenges + w.sweeps, 0);
}

static void a_moved_ip_is_released_at_once_without_a_question(void)
{
    hold(NODES);
    put_slice_with("web-1", "web", "iris2", true, POD_TEXT);
    assert_in_range(ms_until_released(), 0, STEP_MS);
    assert_int_equal(pod->probes + pod->challenges, 0);
}

static void a_moved_ip_is_released_before_any_listing(void)
{
    hold(NODES);
    pod->has_connections = false;
    closed_flows_add(&w.closed, (struct ip[]){SERVICE}, 1);
    pass(10000);
    pod->has_connections = true;
    put_slice_with("web-1", "web", "iris2", true, POD_TEXT);
    assert_in_range(ms_until_released(), 0, STEP_MS);
}

static void a_move_that_was_missed_is_found_by_a_listing(void)
{
    hold(IRIS2);
    put_web("web", "Local", "TCP", 80);
    pod->path.source = HELD_CLIENT;
    closed_flows_add(&w.closed, (struct ip[]){SERVICE}, 1);
    assert_in_range(ms_until_released(), 0, 1500);
    assert_int_equal(pod->probes + pod->challenges, 0);
}

static void a_replaced_pod_gets_a_second(void)
{
    hold(NODES);
    w.peers.dead = 1; /* other nodes do not matter */
    pod->is_alive = false;
    replace_by_pod_on("iris2");
    assert_in_range(ms_until_released(), 1000, 1200);
    assert_int_equal(w.roll_calls, 0);
    w.sweeps = 0;
    pass(5000);
    assert_int_equal(w.sweeps, 1); /* it nudges the clients */
    pod->probes = 0;
    pass(LONG_MS);
    assert_int_equal(w.sweeps + pod->probes, 1);
}

static void a_pod_with_a_successor_here_gets_three_seconds(void)
{
    hold(NODES);
    pod->is_alive = false;
    replace_by_pod_on("iris1");
    assert_in_range(ms_until_released(), 3000, 3200);
}

static void a_live_pod_is_probed_until_its_connections_close(void)
{
    hold(NODES);
    replace_by_pod_on("iris2");
    assert_int_equal(ms_until_released(), LONG_MS);
    assert_in_range(pod->probes, 50, 61);
    assert_int_equal(pod->challenges, 0);
    pod->has_connections = false;
    pass(35000);
    pod->probes = 0;
    pass(10000);
    assert_int_equal(pod->probes, 0);
}

static void a_hidden_pod_may_miss_every_other_challenge(void)
{
    for (int node = IRIS2; node <= NODES; node += NODES) {
        hold(node);
        pod->is_hidden = true;
        replace_by_pod_on("iris2");
        for (int i = 0; i < 7; i++) {
            pod->is_alive = i % 2 == 0;
            until_challenged();
            assert_true(pod->has_connections);
        }
        pod->is_alive = false;
        assert_in_range(ms_until_released(), 10000, 15000);
        pass(10000);
    }
}

static void a_failed_sweep_is_repeated(void)
{
    hold(NODES);
    pod->is_alive = false;
    replace_by_pod_on("iris2");
    pass(500);
    w.failures = 1;
    assert_in_range(ms_until_released(), 2000, 7000);
}

static void an_ip_that_also_serves_here_has_not_moved(void)
{
    hold(NODES);
    put_slice_with("web-2", "web", "iris2", false, POD_TEXT);
    put_slice_with("web-2", "web", "iris2", true, POD_TEXT);
    assert_int_equal(ms_until_released(), LONG_MS);
}

static void with_the_policy_cluster_a_moved_ip_keeps_its_connections(void)
{
    hold(NODES);
    put_web("web", "Cluster", "TCP", 80);
    put_slice_with("web-1", "web", "iris2", true, POD_TEXT);
    assert_int_equal(ms_until_released(), LONG_MS);
}

static void a_move_is_ignored_for_an_ip_that_is_not_forwarded(void)
{
    hold(NODES);
    w.forwarded.count = 0;
    closed_flows_add(&w.closed, (struct ip[]){SERVICE}, 1);
    pass(10000);
    put_slice_with("web-1", "web", "iris2", true, POD_TEXT);
    assert_int_equal(ms_until_released(), LONG_MS);
}

/* The release has to wait for the sweep that this starts. */
static void delay_release(void)
{
    hold(NODES);
    pod->is_alive = false;
    w.reply_at_ns = fake_clock.ns + 5 * NS_PER_SEC;
    replace_by_pod_on("iris2");
    pass(4950);
    assert_true(pod->has_connections);
}

static void a_pod_that_answers_while_its_sweep_waits_is_spared(void)
{
    delay_release();
    w.reply_at_ns += 200 * NS_PER_MS;
    pod->is_alive = true;
    assert_int_equal(ms_until_released(), LONG_MS);
    assert_int_equal(pod->challenges, 0);
}

static void a_speaker_that_shuts_down_releases_nothing(void)
{
    delay_release();
    event_base_active_by_signal(speaker_base(), SIGTERM);
    speaker_run();
    pod->probes = 0;
    assert_int_equal(ms_until_released(), LONG_MS);
    assert_int_equal(pod->probes, 0);
}

static void the_announcing_node_releases_its_own_pod(void)
{
    put_advertisement("l2advertisements", "lan", "{}");
    server_delete("/api/v1/nodes/iris2");
    server_delete("/api/v1/nodes/iris3");
    hold(NODES);
    pod->is_alive = false;
    replace_by_pod_on("iris1");
    pass(1000);
    assert_true(is_answered("192.0.2.200"));
    assert_in_range(ms_until_released(), 2000, 2200);
}

/* --- a Pod that may be on any node --- */

static void a_gone_pod_misses_two_challenges_around_a_roll_call(void)
{
    hold(IRIS2);
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    assert_in_range(ms_until_released(), 8000, 10000);
    assert_int_equal(pod->challenges, 2);
    assert_int_equal(w.roll_calls, 1);
}

static void a_hidden_pod_that_answers_needs_no_roll_call(void)
{
    hold(IRIS2);
    pod->is_hidden = true;
    replace_by_pod_on("iris3");
    assert_int_equal(ms_until_released(), LONG_MS);
    assert_in_range(pod->challenges, 7, 12);
    assert_in_range(w.sweeps, 0, 2 * pod->challenges + 2);
    assert_int_equal(w.roll_calls, 0);
}

/* Gossip never notices it here. */
static void a_deaf_node_keeps_its_pod_for_any_time(void)
{
    for (int node = 0; node < NODES; node++) {
        hold(node);
        w.is_deaf[node] = true;
        replace_by_pod_on("iris1");
        assert_int_equal(ms_until_released(), LONG_MS);
        w.is_deaf[node] = false;
        assert_int_equal(ms_until_released(), LONG_MS);
        pod->is_alive = false;
        assert_in_range(ms_until_released(), 8000, 12000);
        pass(10000);
    }
}

static void no_single_outage_costs_a_hidden_pod_its_connections(void)
{
    hold(IRIS2);
    pod->is_hidden = true;
    replace_by_pod_on("iris3");
    for (int ms = 500; ms < 20000; ms += 650) {
        w.is_deaf[IRIS2] = true;
        pass(ms);
        w.is_deaf[IRIS2] = false;
        until_challenged();
        assert_true(pod->has_connections);
    }
}

static void a_roll_call_does_not_count_twice(void)
{
    hold(IRIS2);
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    while (w.roll_calls == 0 && pod->probes < 100)
        pass(STEP_MS);
    w.failures = 1;
    pod->is_alive = w.is_deaf[IRIS2] = true;
    assert_int_equal(ms_until_released(), LONG_MS);
}

static void nothing_is_tried_while_a_node_is_dead(void)
{
    hold(IRIS2);
    w.peers.dead = 1;
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    assert_int_equal(ms_until_released(), LONG_MS);
    assert_int_equal(pod->probes + pod->challenges, 0);
    w.peers.dead = 0;
    until_challenged();
    w.peers.dead = 1;
    assert_int_equal(ms_until_released(), LONG_MS);
    w.peers.dead = 0;
    assert_in_range(ms_until_released(), 8000, 10000);
}

static void a_pod_that_is_listed_again_starts_anew(void)
{
    hold(IRIS2);
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    until_challenged();
    put_slice_with("web-1", "web", "iris2", true, POD_TEXT);
    assert_int_equal(ms_until_released(), LONG_MS);
    replace_by_pod_on("iris3");
    assert_in_range(ms_until_released(), 8000, 10000);
}

static void the_announcing_node_keeps_the_connections(void)
{
    put_advertisement("l2advertisements", "lan",
                      "{\"nodeSelectors\":[{\"matchLabels\":{\"a\":\"1\"}}]}");
    hold(IRIS2);
    assert_true(is_answered("192.0.2.200"));
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    assert_int_equal(ms_until_released(), LONG_MS);
    put_node("iris1", NULL, NULL, NULL);
    assert_in_range(ms_until_released(), 8000, 15000);
}

static void each_service_of_a_shared_ip_judges_only_its_own_ports(void)
{
    struct backend *neighbor = &w.pods[1];

    *neighbor = (struct backend){
        .path = {.service = {SERVICE, 443}, .pod = {NEIGHBOR, 8443}, .source = HELD_THIS_NODE},
        .has_connections = true};
    put_web("tls", "Cluster", "TCP", 443);
    put_slice_with("tls-1", "tls", "iris2", true, "198.51.100.2");
    put_web("udp", "Cluster", "UDP", 443);
    hold(IRIS2);
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    pass(1000);
    put_slice_with("udp-1", "udp", "iris2", true, POD_TEXT);
    assert_in_range(ms_until_released(), 7000, 10000);
    pass(LONG_MS);
    assert_true(neighbor->has_connections);
    assert_int_equal(neighbor->probes, 0);
}

static void an_ip_that_is_no_longer_forwarded_is_forgotten(void)
{
    hold(IRIS2);
    replace_by_pod_on("iris3");
    w.forwarded.count = 0;
    pass(35000);
    pod->is_alive = false;
    assert_int_equal(ms_until_released(), LONG_MS);
}

static void other_changes_of_the_service_do_not_delay_the_release(void)
{
    hold(IRIS2);
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    for (int i = 0; i < 10; i++) {
        put_slice_with("web-2", "web", "iris3", i % 2 == 0, "198.51.100.10");
        pass(1000);
    }
    assert_false(pod->has_connections);
}

/* The first Pod's roll call reaches iris2 just before that node goes deaf. */
static void a_roll_call_counts_only_for_the_pods_that_were_waiting(void)
{
    w.is_instant = true;
    for (int lag_ms = 0; lag_ms <= 500; lag_ms += 250) {
        struct backend *late = &w.pods[1];

        *late = (struct backend){
            .path = {.service = {SERVICE, 80}, .pod = {NEIGHBOR, 8080}, .source = HELD_THIS_NODE},
            .node = IRIS2,
            .has_connections = true};
        put_slice_with("web-2", "web", "iris2", true, "198.51.100.2");
        hold(IRIS3);
        pod->is_alive = false;
        replace_by_pod_on("iris3");
        pass(lag_ms + STEP_MS);
        drop_slice("web-2");
        for (w.roll_calls = 0; w.roll_calls == 0; pass(STEP_MS))
            assert_true(pod->has_connections);
        late->is_alive = w.is_deaf[IRIS2] = true;
        pass(LONG_MS);
        assert_false(pod->has_connections);
        assert_true(late->has_connections);
        w.is_deaf[IRIS2] = false;
    }
}

static void a_node_without_a_speaker_is_asked_at_its_own_ip(void)
{
    put_node("iris3", NULL, NULL,
             "{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"2001:db8::3\"}]}");
    hold(IRIS2);
    pod->is_alive = w.iris2.is_watched = false;
    replace_by_pod_on("iris3");
    assert_int_equal(ms_until_released(), LONG_MS);
    server_delete("/api/v1/nodes/iris2");
    assert_in_range(ms_until_released(), 0, 30000);
}

static void a_node_that_announces_with_bgp_keeps_the_connections(void)
{
    put_advertisement("bgpadvertisements", "routed", "{}");
    hold(IRIS2);
    pod->is_alive = false;
    replace_by_pod_on("iris3");
    assert_int_equal(ms_until_released(), LONG_MS);
}

/* --- the frame --- */

static void (*scene)(void);

static void play(void)
{
    const struct held_watcher watcher = w.closed.watcher;

    closed_flows_init(&w.closed, speaker_base());
    w.closed.watcher = watcher;
    scene();
    closed_flows_done(&w.closed);
}

static void run(void **state)
{
    static char name[] = "iris2";

    w = (struct world){
        .has_relay = true,
        .iris2 = {.name = name, .addr = {ip_v4(0xcb007102), 7000}, .is_watched = true}};
    scene = *(void (**)(void))*state;
    (void)map_put_str(&w.peers.peers, name, &w.iris2);
    ip_list_add(&w.forwarded, SERVICE);
    fake_interface_put("eth0", 2, "192.0.2.1/24");
    put_pool("home", "192.0.2.192/26");
    put_node("iris1", "\"a\":\"1\"", NULL, NULL);
    put_node("iris2", NULL, NULL,
             "{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"192.0.2.2\"}]}");
    put_node("iris3", NULL, NULL,
             "{\"addresses\":[{\"type\":\"InternalIP\",\"address\":\"192.0.2.3\"}]}");
    speaker_live(play, "--forward-connections");
    map_done(&w.peers.peers);
    ip_list_done(&w.forwarded);
    wr_done(&w.reply);
    server_reset();
    fake_interfaces_reset();
}

#define TEST(scene)                                                                                \
    {                                                                                              \
        .name = #scene, .test_func = run, .initial_state = (void (*[])(void))                      \
        {                                                                                          \
            scene                                                                                  \
        }                                                                                          \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_listed_pod_costs_nothing),
        TEST(a_moved_ip_is_released_at_once_without_a_question),
        TEST(a_moved_ip_is_released_before_any_listing),
        TEST(a_move_that_was_missed_is_found_by_a_listing),
        TEST(a_replaced_pod_gets_a_second),
        TEST(a_pod_with_a_successor_here_gets_three_seconds),
        TEST(a_live_pod_is_probed_until_its_connections_close),
        TEST(a_hidden_pod_may_miss_every_other_challenge),
        TEST(a_failed_sweep_is_repeated),
        TEST(a_gone_pod_misses_two_challenges_around_a_roll_call),
        TEST(a_hidden_pod_that_answers_needs_no_roll_call),
        TEST(a_deaf_node_keeps_its_pod_for_any_time),
        TEST(no_single_outage_costs_a_hidden_pod_its_connections),
        TEST(a_roll_call_does_not_count_twice),
        TEST(nothing_is_tried_while_a_node_is_dead),
        TEST(a_pod_that_is_listed_again_starts_anew),
        TEST(the_announcing_node_keeps_the_connections),
        TEST(each_service_of_a_shared_ip_judges_only_its_own_ports),
        TEST(an_ip_that_is_no_longer_forwarded_is_forgotten),
        TEST(an_ip_that_also_serves_here_has_not_moved),
        TEST(with_the_policy_cluster_a_moved_ip_keeps_its_connections),
        TEST(a_move_is_ignored_for_an_ip_that_is_not_forwarded),
        TEST(a_pod_that_answers_while_its_sweep_waits_is_spared),
        TEST(a_speaker_that_shuts_down_releases_nothing),
        TEST(the_announcing_node_releases_its_own_pod),
        TEST(other_changes_of_the_service_do_not_delay_the_release),
        TEST(a_roll_call_counts_only_for_the_pods_that_were_waiting),
        TEST(a_node_without_a_speaker_is_asked_at_its_own_ip),
        TEST(a_node_that_announces_with_bgp_keeps_the_connections),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
