/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gossip of many nodes on a simulated network (gossip_crowd.h): 1,000, or as many as CROWD_NODES
 * says. The bounds follow from the protocol, with the profile that MetalLB's speakers use. The seed
 * is printed; CROWD_SEED repeats a run.
 */
#include "gossip_crowd.h"

#include "gossip/gossip_members.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define SEC NS_PER_SEC
#define MS NS_PER_MS
#define MAX_NS (300 * SEC)

/* Connections that a node opens while all start. Three for a join, one a second for seeds. */
enum { START_STREAMS = 24 };

/* Time for an update to spread. Each informed node sends it to three others per round, so their
 * number at least doubles until most have it. The last ones are reached by chance. */
static int64_t spread_ns(const struct gossip_profile *p, size_t nodes)
{
    return (int64_t)(4 * ceil(log2((double)nodes))) * p->gossip_interval_ns;
}

/* Time for one pass through the gossip queue. After startup it has an update about every other
 * node, and each is sent once before any is repeated. */
static int64_t turn_ns(const struct gossip_profile *p, size_t nodes)
{
    const size_t alive_len = 100, in_a_round = p->udp_buffer_size / alive_len * p->gossip_nodes;

    return (int64_t)(nodes / in_a_round + 1) * p->gossip_interval_ns;
}

/* Time until a failed node is declared dead: the suspicion expires once three nodes have probed it.
 * On average one node does so per interval. */
static int64_t death_ns(const struct gossip_profile *p, int64_t suspicion_ns)
{
    return suspicion_ns + 12 * p->probe_interval_ns;
}

static void check(const char *what, int64_t ns, int64_t min_ns, int64_t max_ns)
{
    print_message("# %s: %.2f s, %.2f to %.2f s allowed\n", what, (double)ns / SEC,
                  (double)min_ns / SEC, (double)max_ns / SEC);
    assert_true(ns >= min_ns);
    assert_true(ns <= max_ns);
}

/* All scenarios share one cluster, since its startup takes most of the time. */
static void knows_what_happens(void **state)
{
    const struct gossip_profile p = gossip_profile_lan();
    const struct crowd_options o = {.nodes = (unsigned)sim_net_setting("CROWD_NODES", 1000),
                                    .seed = sim_net_setting("CROWD_SEED", 1),
                                    .delay_ns = 200 * NS_PER_US,
                                    .jitter_ns = 300 * NS_PER_US,
                                    .loss_ppm = 1000,
                                    .start_ns = 1 * SEC};
    const struct crowd_stalls stalls = {100 * MS, 10 * SEC};
    CLEANUP(crowd_freep) struct crowd *c = crowd_new(&o);
    int64_t spread = spread_ns(&p, o.nodes);
    int64_t suspicion = gossip_suspicion_min_ns(p.suspicion_mult, o.nodes, p.probe_interval_ns);

    (void)state;
    print_message("# %zu nodes, seed %llu\n", o.nodes, (unsigned long long)o.seed);
    check("start", crowd_start(c, MAX_NS), 1, o.start_ns + spread);
    assert_in_range(crowd_take_cost(c).most.streams, 1, START_STREAMS);
    check("join, known to 99 %", crowd_join(c, spread).most_ns, 1, p.gossip_interval_ns);
    check("farewell, known to 99 %", crowd_leave(c, spread).most_ns, 1, p.gossip_interval_ns);
    check("death, known to half", crowd_death(c, MAX_NS).half_ns, suspicion,
          death_ns(&p, suspicion) + spread);
    check("all of that, known to all", crowd_agree(c, MAX_NS), 0, 4 * turn_ns(&p, o.nodes));
    assert_int_equal(crowd_pass(c, 2 * SEC, &stalls), 0);
    assert_int_equal(crowd_dropped(c), 0);
}

static struct crowd *hundred_nodes(void)
{
    const struct crowd_options o = {.nodes = 100,
                                    .seed = sim_net_setting("CROWD_SEED", 1),
                                    .delay_ns = 200 * NS_PER_US,
                                    .jitter_ns = 300 * NS_PER_US,
                                    .encrypt = true,
                                    .compress = true};
    struct crowd *c = crowd_new(&o);

    check("start of 100", crowd_start(c, MAX_NS), 1, 5 * SEC);
    return c;
}

/* Each half has declared the other dead meanwhile. */
static void heals_after_a_partition(void **state)
{
    CLEANUP(crowd_freep) struct crowd *c = hundred_nodes();

    (void)state;
    check("end of a partition", crowd_partition(c, 30 * SEC, MAX_NS), 1, 2 * SEC);
    assert_int_equal(crowd_dropped(c), 0);
}

/* A node sends one ping and one ack per second; a dead node adds hardly any traffic. */
static void is_calm_beside_a_dead_node(void **state)
{
    enum { SECONDS = 30 };
    CLEANUP(crowd_freep) struct crowd *c = hundred_nodes();
    struct crowd_cost cost;

    (void)state;
    assert_true(crowd_death(c, MAX_NS).all_ns > 0);
    (void)crowd_pass(c, 70 * SEC, NULL);
    (void)crowd_take_cost(c);
    (void)crowd_pass(c, SECONDS * SEC, NULL);
    cost = crowd_take_cost(c);
    assert_in_range(cost.mean.datagrams, SECONDS, 5 * SECONDS / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(knows_what_happens),
        cmocka_unit_test(heals_after_a_partition),
        cmocka_unit_test(is_calm_beside_a_dead_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
