/* SPDX-License-Identifier: Apache-2.0 */
/* --fast-detect=auto on a simulated network (tests/lab/detector_crowd.h), with mesh and rings. */
#include "detector_crowd.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SEC NS_PER_SEC
#define MS NS_PER_MS

static const size_t sizes[] = {2, 3, DETECTOR_AUTO_MESH_MAX + 1, 40};

static struct crowd *crowd_of(size_t nodes, int64_t jitter_ns)
{
    return crowd_new(&(struct crowd_options){.nodes = nodes,
                                             .is_auto = true,
                                             .seed = nodes,
                                             .delay_ns = 100 * NS_PER_US,
                                             .jitter_ns = jitter_ns});
}

static struct crowd *lan(size_t nodes)
{
    return crowd_of(nodes, 400 * NS_PER_US);
}

static struct crowd *speakers(size_t nodes, size_t awake, int64_t jitter_ns)
{
    return crowd_new(&(struct crowd_options){.nodes = nodes,
                                             .awake = awake,
                                             .is_auto = true,
                                             .is_timeout_fixed = true,
                                             .seed = nodes,
                                             .delay_ns = 100 * NS_PER_US,
                                             .jitter_ns = jitter_ns});
}

/* Silences node 0, and starts it again. */
static void expect_detected(struct crowd *c, int64_t from_ns, int64_t to_ns)
{
    crowd_silence(c, 0);
    assert_in_range(crowd_until(c, 0, true, 6 * SEC).all_ns, from_ns, to_ns);
    crowd_restart(c, 0, 0);
    assert_true(crowd_until(c, 0, false, 61 * SEC).all_ns >= 0);
}

/* A failure teaches no patience. */
static void detects_each_failure_as_fast(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(sizes[i]);

        for (int round = 0; round < 3; round++) {
            crowd_pass(c, 1030 * MS, NULL);
            expect_detected(c, 250 * MS, 365 * MS);
        }
    }
}

static void large_clusters_cost_little(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = lan(DETECTOR_AUTO_MESH_MAX + 1);
    uint64_t before = sim_net_sent(crowd_net(c), 0).datagrams;

    (void)state;
    crowd_pass(c, 1 * SEC, NULL);
    assert_in_range(sim_net_sent(crowd_net(c), 0).datagrams - before, 20, 40);
}

/* The rounds are 100 of them. */
static void only_its_rounds_wake_an_idle_node(void **state)
{
    static const size_t more_sizes[] = {2, 3, DETECTOR_AUTO_MESH_MAX, 40};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(more_sizes); i++) {
        CLEANUP(crowd_freep) struct crowd *c = speakers(more_sizes[i], 0, 400 * NS_PER_US);

        for (int round = 0; round < 2; round++) {
            uint64_t before;

            crowd_pass(c, 4 * SEC, NULL);
            before = crowd_events(c).wakeups;
            crowd_pass(c, 10 * SEC, NULL);
            assert_int_equal(crowd_events(c).wakeups - before, 100 * more_sizes[i]);
            expect_detected(c, 250 * MS, 365 * MS);
        }
    }
}

/* How long it takes until all know that a node is out. The last node still hears it if
 * `is_partial`. */
static int64_t verdict_ns(size_t nodes, size_t awake, int64_t phase_ns, bool is_partial)
{
    CLEANUP(crowd_freep)
    struct crowd *c = speakers(nodes, awake, 0);

    crowd_pass(c, 500 * MS + phase_ns, NULL);
    for (size_t i = 1; i < nodes - is_partial; i++)
        crowd_cut(c, 0, i);
    return crowd_until(c, 0, true, 2 * SEC).all_ns;
}

static void dozing_delays_no_verdict(void **state)
{
    static const size_t more_sizes[] = {4, DETECTOR_AUTO_MESH_MAX, 24};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(more_sizes); i++) {
        for (int k = 0; k < 8; k++) {
            const size_t n = more_sizes[i];
            const int64_t awake_ns = verdict_ns(n, n, k * 27 * MS, k % 2);

            assert_in_range(awake_ns, 250 * MS, 465 * MS);
            assert_in_range(verdict_ns(n, 0, k * 27 * MS, k % 2), awake_ns - MS, awake_ns + MS);
            assert_in_range(verdict_ns(n, n / 2, k * 27 * MS, k % 2), awake_ns - MS, awake_ns + MS);
        }
    }
}

/* The nodes of a crowd have their rounds at different times. */
static void each_node_asks_a_silent_one_eight_times(void **state)
{
    (void)state;
    for (size_t silent = 0; silent < 8; silent++) {
        CLEANUP(crowd_freep) struct crowd *c = speakers(8, 0, 400 * NS_PER_US);
        uint64_t before;

        crowd_pass(c, 1 * SEC, NULL);
        before = crowd_events(c).questions;
        crowd_silence(c, silent);
        crowd_pass(c, 1 * SEC, NULL);
        assert_int_equal(crowd_events(c).questions - before, 7 * 8);
    }
}

static void loss_puts_no_speaker_out(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = speakers(2, 0, 20 * MS);

    (void)state;
    sim_net_set_loss(crowd_net(c), 150000);
    crowd_pass(c, 600 * SEC, NULL);
    assert_int_equal(crowd_alarms(c), 0);
}

/* The kernel must check the MAC address of a peer that no longer gets our heartbeats. */
static void only_a_peer_that_hears_us_is_confirmed(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = lan(2);
    uint64_t before = crowd_events(c).confirmed;

    (void)state;
    crowd_pass(c, 1 * SEC, NULL);
    assert_in_range(crowd_events(c).confirmed - before, 18, 20);
    crowd_close(c, 0, true, false);
    crowd_pass(c, 300 * MS, NULL);
    before = crowd_events(c).confirmed;
    crowd_pass(c, 1 * SEC, NULL);
    assert_int_equal(crowd_events(c).confirmed, before);
}

/* Of two nodes one decides alone; with 100msx3 this loss would put one out every minute. */
static void loss_puts_nobody_out(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        CLEANUP(crowd_freep) struct crowd *c = crowd_of(sizes[i], 20 * MS);

        sim_net_set_loss(crowd_net(c), 100000);
        crowd_pass(c, 1200 * SEC / (int64_t)sizes[i], NULL);
        assert_int_equal(crowd_alarms(c), 0);
        assert_int_equal(crowd_blocked(c), 0);
    }
}

static void stalls_lengthen_the_timeout_for_a_while(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(sizes[i]);

        sim_net_stall(crowd_net(c), 0, 240 * MS);
        crowd_pass(c, 1 * SEC, NULL);
        sim_net_stall(crowd_net(c), 0, 400 * MS);
        crowd_pass(c, 1 * SEC, NULL);
        sim_net_stall(crowd_net(c), 0, 800 * MS);
        crowd_pass(c, 1 * SEC, NULL);
        assert_int_equal(crowd_alarms(c), 0);
        crowd_pass(c, 125 * SEC, NULL);
        expect_detected(c, 250 * MS, 365 * MS);
    }
}

static void a_stall_on_a_live_kernel_changes_nothing(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(sizes[i]);

        crowd_set_kernel(c, 0, true);
        for (int64_t ns = 500 * MS; ns <= 2 * SEC; ns *= 2) {
            sim_net_stall(crowd_net(c), 0, ns);
            assert_int_equal(crowd_until(c, 0, true, 3 * SEC).first_ns, -1);
        }
        crowd_set_kernel(c, 0, false);
        expect_detected(c, 250 * MS, 365 * MS);
    }
}

static void a_node_that_dies_after_its_speaker_is_out_fast(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(sizes[i]);

        crowd_set_kernel(c, 0, true);
        crowd_silence(c, 0);
        assert_int_equal(crowd_until(c, 0, true, 2 * SEC).first_ns, -1);
        crowd_set_kernel(c, 0, false);
        assert_in_range(crowd_until(c, 0, true, 6 * SEC).all_ns, 200 * MS, 365 * MS);
    }
}

static void a_crashed_speaker_does_not_block_a_vote(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = lan(3);

    (void)state;
    crowd_set_kernel(c, 1, true);
    crowd_silence(c, 1);
    crowd_pass(c, 1 * SEC, NULL);
    crowd_silence(c, 0);
    assert_in_range(crowd_until(c, 0, true, 6 * SEC).all_ns, 250 * MS, 365 * MS);
}

static void outages_in_turn_are_detected_equally_fast(void **state)
{
    static const size_t counts[] = {2, 3, 5, DETECTOR_AUTO_MESH_MAX + 1};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(counts); i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(counts[i]);

        for (size_t turn = 0; turn < 2 * counts[i]; turn++) {
            size_t n = turn % counts[i];

            sim_net_set_side(crowd_net(c), n, 1);
            assert_in_range(crowd_until(c, n, true, 6 * SEC).all_ns, 250 * MS, 365 * MS);
            crowd_pass(c, 1 * SEC, NULL);
            sim_net_set_side(crowd_net(c), n, 0);
            crowd_pass(c, 9 * SEC, NULL);
        }
    }
}

/* After its freezes, node 1 has the longer timeout, so only node 0 is missed during the flap. */
static void a_flapping_node_does_not_put_its_only_peer_out(void **state)
{
    (void)state;
    for (int notices = 0; notices <= 1; notices++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(2);
        uint64_t alarms;

        for (int64_t ns = 240 * MS; ns < 2 * SEC; ns += ns / 2) {
            sim_net_stall(crowd_net(c), 1, ns);
            crowd_pass(c, 2 * SEC, NULL);
        }
        crowd_pass(c, 7 * SEC, NULL);
        alarms = crowd_alarms(c);
        sim_net_set_side(crowd_net(c), 1, 1);
        detector_set_no_carrier(crowd_detector(c, 1), notices);
        crowd_pass(c, 2500 * MS, NULL);
        assert_int_equal(crowd_errors(c), notices ? 0 : 1);
        sim_net_set_side(crowd_net(c), 1, 0);
        detector_set_no_carrier(crowd_detector(c, 1), false);
        crowd_pass(c, 300 * MS, NULL);
        assert_int_equal(crowd_alarms(c), alarms);
        assert_int_equal(crowd_errors(c), 0);
    }
}

/* The new process on node 1 meets node 0 first, which has not heard node 2 again yet. */
static void a_new_speaker_gets_no_vote_from_a_returning_node(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = lan(3);

    (void)state;
    sim_net_set_side(crowd_net(c), 0, 1);
    crowd_pass(c, 2 * SEC, NULL);
    crowd_silence(c, 1);
    sim_net_set_side(crowd_net(c), 1, 1);
    crowd_restart(c, 1, 0);
    crowd_pass(c, 300 * MS, NULL);
    assert_false(detector_is_out(crowd_detector(c, 1), heartbeat_id("node2")));
}

static void a_link_that_keeps_flapping_stops_causing_failovers(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = lan(2);

    (void)state;
    for (int flap = 0; flap < 8; flap++) {
        sim_net_set_side(crowd_net(c), 1, 1);
        crowd_pass(c, 1 * SEC, NULL);
        assert_int_equal(crowd_errors(c), flap < 2 ? 2 : 0);
        sim_net_set_side(crowd_net(c), 1, 0);
        crowd_pass(c, 1 * SEC, NULL);
    }
}

static void a_fixed_timeout_survives_a_flapping_link(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        CLEANUP(crowd_freep)
        struct crowd *c = crowd_new(&(struct crowd_options){.nodes = sizes[i],
                                                            .is_auto = true,
                                                            .is_timeout_fixed = true,
                                                            .seed = 1,
                                                            .delay_ns = MS});

        for (int flap = 0; flap < 4; flap++) {
            sim_net_set_side(crowd_net(c), 0, 1);
            crowd_pass(c, 1500 * MS, NULL);
            sim_net_set_side(crowd_net(c), 0, 0);
            crowd_pass(c, 1500 * MS, NULL);
        }
        assert_true(crowd_until(c, 0, false, 61 * SEC).all_ns >= 0);
        expect_detected(c, 250 * MS, 365 * MS);
    }
}

static void a_node_without_peers_needs_no_timer(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = lan(1);

    (void)state;
    assert_false(mono_is_set(detector_deadline(crowd_detector(c, 0))));
}

/* Of two or three nodes, the vote of the one that was stalled is needed. */
static void a_stall_does_not_delay_the_verdict_about_another(void **state)
{
    (void)state;
    for (size_t i = 0; i < 3; i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(sizes[i]);

        for (size_t n = 1; n < sizes[i]; n++) {
            sim_net_stall(crowd_net(c), n, 1500 * MS);
            crowd_pass(c, 6 * SEC, NULL);
        }
        expect_detected(c, 250 * MS, 365 * MS);
    }
}

static void a_closed_port_puts_nobody_out(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(sizes[i]);

        /* In, out and both for one node; then for all. */
        for (unsigned way = 1; way <= 4; way++) {
            for (size_t n = 0; n < (way == 4 ? sizes[i] : 1); n++)
                crowd_close(c, n, way != 2, way != 1);
            crowd_pass(c, 2 * SEC, NULL);
            assert_true(crowd_blocked(c) > 0);
            crowd_pass(c, 6 * SEC, NULL);
            for (size_t n = 0; n < sizes[i]; n++)
                crowd_close(c, n, false, false);
            crowd_pass(c, 3 * SEC, NULL);
            assert_int_equal(crowd_blocked(c), 0);
        }
        assert_int_equal(crowd_alarms(c), 0);
        expect_detected(c, 250 * MS, 365 * MS);
    }
}

/* Gossip has given it its addresses back, so it must not be out when the port opens. */
static void a_node_returns_behind_a_closed_port(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
        CLEANUP(crowd_freep) struct crowd *c = lan(sizes[i]);

        crowd_silence(c, 0);
        crowd_pass(c, 1 * SEC, NULL);
        crowd_close(c, 0, true, true);
        crowd_restart(c, 0, 0);
        crowd_pass(c, 2 * SEC, NULL);
        assert_true(crowd_blocked(c) > 1);
        assert_int_equal(crowd_errors(c), 0);
    }
}

/* As when a switch reboots. Its ports come back at once, or within 2 s. */
static void a_failure_of_the_network_puts_nobody_out(void **state)
{
    static const size_t counts[] = {2, 3, 5, DETECTOR_AUTO_MESH_MAX + 1, 40};

    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_SIZE(counts); i++) {
        size_t nodes = counts[i / 2];
        CLEANUP(crowd_freep) struct crowd *c = lan(nodes);

        for (size_t n = 0; n < nodes; n++)
            sim_net_set_side(crowd_net(c), n, (unsigned)n + 1);
        crowd_pass(c, 4 * SEC, NULL);
        for (size_t n = 0; n < nodes; n++) {
            sim_net_set_side(crowd_net(c), n, 0);
            crowd_pass(c, (int64_t)(i % 2) * 2 * SEC / (int64_t)nodes, NULL);
        }
        crowd_pass(c, 4 * SEC, NULL);
        assert_int_equal(crowd_alarms(c), 0);
        assert_int_equal(crowd_errors(c), 0);
        expect_detected(c, 250 * MS, 365 * MS);
    }
}

/* The nodes learn of the change at different times. */
static void outgrows_the_mesh_and_shrinks(void **state)
{
    CLEANUP(crowd_freep)
    struct crowd *c = crowd_new(&(struct crowd_options){.nodes = DETECTOR_AUTO_MESH_MAX + 1,
                                                        .later = 1,
                                                        .is_auto = true,
                                                        .seed = 1,
                                                        .delay_ns = MS,
                                                        .gossip_ns = 2 * SEC});

    (void)state;
    crowd_join(c);
    for (int second = 0; second < 30; second++) {
        if (second == 15) {
            crowd_silence(c, DETECTOR_AUTO_MESH_MAX);
            crowd_bury(c, DETECTOR_AUTO_MESH_MAX);
        }
        assert_int_equal(crowd_blocked(c), 0);
        crowd_pass(c, 1 * SEC, NULL);
    }
    assert_int_equal(crowd_alarms(c), 0);
    expect_detected(c, 250 * MS, 365 * MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(detects_each_failure_as_fast),
        cmocka_unit_test(large_clusters_cost_little),
        cmocka_unit_test(only_its_rounds_wake_an_idle_node),
        cmocka_unit_test(dozing_delays_no_verdict),
        cmocka_unit_test(loss_puts_no_speaker_out),
        cmocka_unit_test(each_node_asks_a_silent_one_eight_times),
        cmocka_unit_test(only_a_peer_that_hears_us_is_confirmed),
        cmocka_unit_test(loss_puts_nobody_out),
        cmocka_unit_test(stalls_lengthen_the_timeout_for_a_while),
        cmocka_unit_test(a_stall_on_a_live_kernel_changes_nothing),
        cmocka_unit_test(a_node_that_dies_after_its_speaker_is_out_fast),
        cmocka_unit_test(a_crashed_speaker_does_not_block_a_vote),
        cmocka_unit_test(outages_in_turn_are_detected_equally_fast),
        cmocka_unit_test(a_flapping_node_does_not_put_its_only_peer_out),
        cmocka_unit_test(a_new_speaker_gets_no_vote_from_a_returning_node),
        cmocka_unit_test(a_link_that_keeps_flapping_stops_causing_failovers),
        cmocka_unit_test(a_fixed_timeout_survives_a_flapping_link),
        cmocka_unit_test(a_node_without_peers_needs_no_timer),
        cmocka_unit_test(a_stall_does_not_delay_the_verdict_about_another),
        cmocka_unit_test(a_closed_port_puts_nobody_out),
        cmocka_unit_test(a_node_returns_behind_a_closed_port),
        cmocka_unit_test(a_failure_of_the_network_puts_nobody_out),
        cmocka_unit_test(outgrows_the_mesh_and_shrinks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
