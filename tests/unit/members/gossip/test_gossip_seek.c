/* SPDX-License-Identifier: Apache-2.0 */
/* Members find each other again after failures of a simulated network (gossip_sim.h). */
#include "gossip_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define SEC NS_PER_SEC
#define MS NS_PER_MS

enum { SEEDS = 10 };

static void start(struct sim *s, size_t node)
{
    sim_start(s, node);
    sim_join(s, node);
    sim_set_seeds(s, node);
}

/* A cluster whose nodes know each other, with the addresses of all as seeds. */
static struct sim *set_up(uint64_t seed, size_t count)
{
    struct sim *s = sim_new(seed, count);

    for (size_t i = 0; i < count; i++)
        start(s, i);
    if (sim_run_until_agreed(s, 5 * SEC) < 0)
        fail_msg("%zu nodes do not find each other", count);
    sim_run(s, 5 * SEC);
    return s;
}

static void set_cut(struct sim *s, size_t half, bool cut)
{
    for (size_t i = 0; i < half; i++) {
        for (size_t j = half; j < s->count; j++)
            s->cut[i][j] = s->cut[j][i] = cut;
    }
}

static unsigned told(const struct sim *s, enum gossip_action_kind kind)
{
    unsigned sum = 0;

    for (size_t i = 0; i < s->count; i++)
        sum += s->nodes[i].told[kind];
    return sum;
}

/* Partitions of different lengths: the other half is suspect, dead or forgotten at the end. */
static void heals_within_a_second(void **state)
{
    const int64_t apart_ns[] = {4 * SEC, 10 * SEC, 25 * SEC, 60 * SEC};

    (void)state;
    for (size_t n = 2; n <= 7; n++) {
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            struct sim *s = set_up(seed, n);
            int64_t ns = apart_ns[seed % 4];

            set_cut(s, 1 + (size_t)(seed % (n - 1)), true);
            sim_run(s, ns + (int64_t)sim_random(s, SEC));
            set_cut(s, 1 + (size_t)(seed % (n - 1)), false);
            if (sim_run_until_agreed(s, 1 * SEC) < 0)
                fail_msg("seed %u, %zu nodes, apart for %d s: still apart", (unsigned)seed, n,
                         (int)(ns / SEC));
            sim_run(s, 10 * SEC);
            assert_true(sim_agrees(s));
            sim_free(s);
        }
    }
}

/* TCP is blocked: joins and push/pulls fail, which is reported once for each seed. */
static void knows_all_without_tcp(void **state)
{
    (void)state;
    for (size_t n = 2; n <= 5; n++) {
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            struct sim *s = sim_new(seed, n);

            s->nodes[0].tcp_blocked = true;
            for (size_t i = 0; i < n; i++)
                start(s, i);
            if (sim_run_until_agreed(s, 1 * SEC) < 0)
                fail_msg("seed %u, %zu nodes: apart from the start", (unsigned)seed, n);
            sim_run(s, 60 * SEC);
            assert_true(sim_agrees(s));
            assert_int_equal(told(s, GOSSIP_TELL_LEAVE), 0);
            assert_int_equal(s->nodes[0].told[GOSSIP_TELL_UDP_ONLY], n - 1);
            set_cut(s, 1, true);
            sim_run(s, (seed % 2 == 0 ? 15 : 60) * SEC);
            assert_false(s->nodes[1].sees[0]);
            set_cut(s, 1, false);
            if (sim_run_until_agreed(s, 1 * SEC) < 0)
                fail_msg("seed %u, %zu nodes: still apart", (unsigned)seed, n);
            sim_free(s);
        }
    }
}

static void finds_by_tcp_alone(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim *s = set_up(seed, 3);

        s->nodes[0].udp_blocked = true;
        set_cut(s, 1, true);
        sim_run(s, 60 * SEC);
        set_cut(s, 1, false);
        if (sim_run_until_agreed(s, 16 * SEC) < 0) /* a connection may have to time out first */
            fail_msg("seed %u: still apart", (unsigned)seed);
        sim_free(s);
    }
}

/* A node was cut off so briefly that it noticed nothing, but the others regard it as dead. */
static void asks_live_members_too(void **state)
{
    struct sim *s = set_up(1, 3);

    (void)state;
    sim_seek(s, 0);
    sim_run(s, 100 * MS);
    assert_int_equal(s->nodes[0].told[GOSSIP_TELL_ANSWER], 2);
    assert_true(sim_agrees(s));
    sim_free(s);
}

static void is_quiet_about_the_dead(void **state)
{
    struct sim *s = set_up(1, 3);
    unsigned failed;
    uint64_t before;

    (void)state;
    sim_stop(s, 2);
    assert_true(sim_run_until_agreed(s, 20 * SEC) >= 0);
    failed = told(s, GOSSIP_TELL_PEER_FAILED);
    sim_run(s, 60 * SEC);
    before = s->datagrams;
    sim_run(s, 60 * SEC);
    assert_true(s->datagrams - before < 600); /* two pings a second for each, and the probes */
    assert_int_equal(told(s, GOSSIP_TELL_PEER_FAILED), failed);
    assert_int_equal(told(s, GOSSIP_TELL_UDP_ONLY), 0);
    sim_free(s);
}

/* A reply from before the node stopped does not show that a firewall blocks TCP. */
static void does_not_blame_tcp_for_a_stopped_node(void **state)
{
    struct sim *s = set_up(1, 3);

    (void)state;
    sim_seek(s, 0);
    sim_run(s, 10 * SEC);
    sim_leave(s, 2);
    sim_run(s, 10 * MS);
    sim_stop(s, 2);
    sim_run(s, 20 * SEC);
    start(s, 2);
    assert_true(sim_run_until_agreed(s, 1 * SEC) >= 0);
    assert_int_equal(told(s, GOSSIP_TELL_UDP_ONLY), 0);
    sim_free(s);
}

/* Pings that a node without members sends within this time. */
static size_t pings_within(struct gossip *g, struct mono *now, int64_t ns)
{
    struct mono end = mono_add(*now, ns);
    struct gossip_action a;
    size_t sent = 0;

    while (!mono_before(end, gossip_deadline(g))) {
        *now = gossip_deadline(g);
        gossip_tick(g, *now);
        while (gossip_next_action(g, &a))
            sent += a.kind == GOSSIP_DO_SEND ? 1 : 0;
    }
    *now = end;
    return sent;
}

/* Most seeds that do not reply are not running. When some reply, a partition may have ended. */
static void asks_more_when_some_answer(void **state)
{
    enum { MANY = 1000, BATCH = 64, ANSWERS = 20, MORE = 8, PORT = 7946 };
    static const struct gossip_keyring none;
    const struct gossip_options o = {
        .profile = gossip_profile_lan(), .name = "n", .addr = {ip_v4(1), PORT}, .keys = &none};
    struct mono now = {1000 * SEC};
    struct gossip *g = gossip_new(&o, now);
    static struct gossip_addr addrs[MANY];
    struct gossip_action a;

    (void)state;
    for (unsigned i = 0; i < MANY; i++)
        addrs[i] = (struct gossip_addr){ip_v4(2 + i), PORT};
    gossip_set_seeds(g, now, addrs, MANY);
    assert_int_equal(pings_within(g, &now, 900 * MS), BATCH);
    for (uint32_t seq = 1; seq <= ANSWERS; seq++) {
        uint8_t bytes[GOSSIP_MESSAGE_MAX];
        struct wr w = wr_to(bytes, sizeof(bytes));

        gossip_write_ack(&w, seq);
        gossip_on_packet(g, now, addrs[seq - 1], (struct gossip_part){bytes, w.len});
    }
    while (gossip_next_action(g, &a))
        continue;
    assert_int_equal(pings_within(g, &now, 100 * MS), BATCH + MORE * ANSWERS);
    assert_int_equal(pings_within(g, &now, 500 * MS), BATCH);
    gossip_free(g);
}

static bool all_have_its_address(const struct sim *s, size_t node)
{
    for (size_t i = 0; i < s->count; i++) {
        if (!gossip_addr_eq(sim_view(s, i, node).addr, s->nodes[node].addr))
            return false;
    }
    return true;
}

/* The others have the node as alive, suspect, dead or forgotten when it returns. Their seeds keep
 * its old address. */
static void follows_a_node_to_another_address(void **state)
{
    const int64_t away_ns[] = {0, 3 * SEC, 6 * SEC, 20 * SEC, 60 * SEC};

    (void)state;
    for (size_t n = 2; n <= 7; n++) {
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            struct sim *s = set_up(seed, n);
            unsigned lost;

            sim_stop(s, 0);
            sim_run(s, away_ns[seed % 5] + (int64_t)sim_random(s, SEC));
            s->nodes[0].addr.ip = ip_v4(0xc6120100);
            start(s, 0);
            sim_run(s, 700 * MS);
            if (!sim_agrees(s) || !all_have_its_address(s, 0))
                fail_msg("seed %u, %zu nodes: it is not back", (unsigned)seed, n);
            lost = told(s, GOSSIP_TELL_LEAVE);
            sim_run(s, 40 * SEC);
            assert_true(sim_agrees(s) && all_have_its_address(s, 0));
            assert_int_equal(told(s, GOSSIP_TELL_LEAVE), lost);
            assert_int_equal(told(s, GOSSIP_TELL_CONFLICT), 0);
            sim_free(s);
        }
    }
}

static void keeps_the_first_of_two_nodes_with_one_name(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct sim *s = set_up(seed, 5);

        sim_leave(s, 4);
        sim_run(s, SEC);
        sim_stop(s, 4);
        memcpy(s->nodes[4].name, s->nodes[0].name, sizeof(s->nodes[4].name));
        s->loss_percent = 2;
        start(s, 4);
        for (int turn = 0; turn < 600; turn++) {
            sim_run(s, 100 * MS);
            for (size_t i = 1; i <= 3; i++) {
                assert_true(gossip_addr_eq(sim_view(s, i, 0).addr, s->nodes[0].addr));
                assert_true(gossip_is_live(sim_view(s, i, 0).state));
            }
        }
        for (size_t i = 1; i <= 4; i++)
            assert_true(s->nodes[i].told[GOSSIP_TELL_CONFLICT] > 0);
        sim_free(s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heals_within_a_second),
        cmocka_unit_test(knows_all_without_tcp),
        cmocka_unit_test(finds_by_tcp_alone),
        cmocka_unit_test(asks_live_members_too),
        cmocka_unit_test(is_quiet_about_the_dead),
        cmocka_unit_test(does_not_blame_tcp_for_a_stopped_node),
        cmocka_unit_test(asks_more_when_some_answer),
        cmocka_unit_test(follows_a_node_to_another_address),
        cmocka_unit_test(keeps_the_first_of_two_nodes_with_one_name),
    };

    return cmocka_run_group_tests_name("gossip_seek", tests, NULL, NULL);
}
