/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One owner for each address, whatever happens to nodes, network and folder (owner_sim.h): random
 * sequences of cuts, lost carriers, kills, restarts and edits, each healed in the end.
 *
 * OWNER_SEQUENCES=10000 runs more of them, OWNER_SEED=N begins with another seed.
 */
#include "owner_sim.h"
#include "sim_net.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define SEC NS_PER_SEC
#define MS NS_PER_MS

enum { SEQUENCES = 300, LENGTH_MAX = 4 };

static void disturb(struct sim *s)
{
    size_t node = (size_t)sim_random(s, s->count);

    /* No edits if TCP is blocked: the nodes need it to agree on them. */
    switch (sim_random(s, s->tcp_blocked ? 6 : 9)) {
    case 0:
    case 1:
        sim_set_group(s, node, (unsigned)sim_random(s, 2));
        return;
    case 2:
        sim_set_carrier(s, node, !s->nodes[node].carrier);
        return;
    case 3: /* the network switch fails */
        for (size_t i = 0; i < s->count; i++)
            sim_set_carrier(s, i, false);
        return;
    case 4:
        if (s->nodes[node].g != NULL)
            sim_kill(s, node);
        return;
    case 5:
        if (s->nodes[node].g != NULL)
            sim_kill(s, node);
        sim_start(s, node);
        return;
    case 6:
    case 7:
        sim_toggle_service(s, (size_t)sim_random(s, SIM_SERVICES));
        return;
    default:
        sim_set_pool(s, (int)sim_random(s, 5));
        return;
    }
}

static void heal(struct sim *s)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->nodes[i].group != 0)
            sim_set_group(s, i, 0);
        if (!s->nodes[i].carrier)
            sim_set_carrier(s, i, true);
        if (s->nodes[i].g == NULL && sim_random(s, 2) == 0)
            sim_start(s, i);
    }
}

/* Mostly short pauses, since intermediate states are the difficult cases. */
static int64_t pause_ns(struct sim *s)
{
    const int64_t most_ns[] = {500 * MS, 5 * SEC, 15 * SEC, 40 * SEC};

    return (int64_t)sim_random(s, (uint64_t)most_ns[sim_random(s, 4)]);
}

static void run_sequence(uint64_t seed, bool fast, int64_t *two_ns, int64_t *none_ns)
{
    struct sim *s = sim_new(seed, 2 + (size_t)(seed % 3), fast);

    s->tcp_blocked = seed % 8 == 0;
    for (size_t i = 0; i < s->count; i++)
        sim_start(s, i);
    sim_run(s, 4 * SEC);
    for (uint64_t i = 1 + sim_random(s, LENGTH_MAX); i > 0; i--) {
        disturb(s);
        sim_run(s, pause_ns(s));
    }
    heal(s);
    sim_run(s, 38 * SEC);
    if (s->fault[0] != '\0')
        fail_msg("%s", s->fault);
    if (!s->tcp_blocked && !sim_tables_agree(s))
        fail_msg("seed %llu: the nodes disagree about addresses", (unsigned long long)seed);
    *two_ns = s->longest_two_ns > *two_ns ? s->longest_two_ns : *two_ns;
    *none_ns = s->longest_none_ns > *none_ns ? s->longest_none_ns : *none_ns;
    sim_free(s);
}

static void run_sequences(bool fast, uint64_t count)
{
    uint64_t first = sim_net_setting("OWNER_SEED", 1);
    int64_t two_ns = 0, none_ns = 0;

    print_message("# %llu sequences from seed %llu\n", (unsigned long long)count,
                  (unsigned long long)first);
    for (uint64_t i = 0; i < count; i++)
        run_sequence(first + i, fast, &two_ns, &none_ns);
    print_message("# two owners for up to %d ms, none for up to %d ms\n", (int)(two_ns / MS),
                  (int)(none_ns / MS));
}

static void one_owner_by_gossip(void **state)
{
    (void)state;
    run_sequences(false, sim_net_setting("OWNER_SEQUENCES", SEQUENCES));
}

/* Fewer sequences, since heartbeats dominate the run time. */
static void one_owner_with_fast_detection(void **state)
{
    (void)state;
    run_sequences(true, sim_net_setting("OWNER_SEQUENCES", SEQUENCES) / 10);
}

/* Each node considered the others failed. None announces before it has heard from them again. */
static void a_dark_switch_leaves_one_owner(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct sim *s = sim_new(seed, 3, seed % 2 == 0);

        for (size_t i = 0; i < s->count; i++)
            sim_start(s, i);
        sim_run(s, 4 * SEC);
        for (size_t i = 0; i < s->count; i++)
            sim_set_carrier(s, i, false);
        sim_run(s, 40 * SEC);
        s->longest_two_ns = 0;
        for (size_t i = 0; i < s->count; i++)
            sim_set_carrier(s, i, true);
        sim_run(s, 10 * SEC);
        assert_string_equal(s->fault, "");
        if (s->longest_two_ns > 20 * MS)
            fail_msg("seed %u: two owners for %d ms", (unsigned)seed,
                     (int)(s->longest_two_ns / MS));
        sim_free(s);
    }
}

static void a_node_that_is_alone_announces(void **state)
{
    struct sim *s = sim_new(1, 3, false);

    (void)state;
    sim_start(s, 0);
    sim_run(s, 3 * SEC);
    assert_true(s->nodes[0].owns[4]);
    sim_set_carrier(s, 0, false);
    sim_run(s, 1 * SEC);
    assert_false(s->nodes[0].owns[4]);
    sim_set_carrier(s, 0, true);
    assert_false(s->nodes[0].owns[4]);
    sim_run(s, 1100 * MS);
    assert_true(s->nodes[0].owns[4]);
    sim_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_owner_by_gossip),
        cmocka_unit_test(one_owner_with_fast_detection),
        cmocka_unit_test(a_dark_switch_leaves_one_owner),
        cmocka_unit_test(a_node_that_is_alone_announces),
    };

    return cmocka_run_group_tests_name("owners", tests, NULL, NULL);
}
