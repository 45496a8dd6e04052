/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_buckets.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { SEEDS = 300, NODES_MAX = RELAY_PEERS_MAX + 1 };

struct cluster {
    struct bucket_node nodes[NODES_MAX];
    char names[NODES_MAX][16];
    size_t count;
    uint64_t random, pods;
    uint8_t buckets[RELAY_BUCKETS];
};

/* At least two nodes, all fit. Two of three clusters have unequal numbers of Pods. */
static struct cluster *cluster_new(uint64_t seed, size_t most_nodes)
{
    static const uint32_t most_pods[] = {1, 4, 110};
    struct cluster *c = xcalloc(1, sizeof(*c));

    c->random = seed;
    c->count = 2 + (size_t)random_below(&c->random, most_nodes - 1);
    for (size_t i = 0; i < c->count; i++) {
        (void)snprintf(c->names[i], sizeof(c->names[i]), "n%u-%03u", (uint16_t)seed, (uint8_t)i);
        c->nodes[i] = (struct bucket_node){
            c->names[i], 1 + (uint32_t)random_below(&c->random, most_pods[seed % 3]), true,
            (uint8_t)i};
        c->pods += c->nodes[i].weight;
    }
    relay_buckets_fill(c->buckets, c->nodes, c->count);
    return c;
}

static size_t count_of(const uint8_t *buckets, size_t id)
{
    size_t count = 0;

    for (size_t i = 0; i < RELAY_BUCKETS; i++)
        count += buckets[i] == id;
    return count;
}

static void each_node_gets_its_share_to_within_one_bucket(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        CLEANUP(xfreep) struct cluster *c = cluster_new(seed, NODES_MAX);

        for (size_t i = 0; i < c->count; i++) {
            const uint64_t exact = (uint64_t)c->nodes[i].weight * RELAY_BUCKETS;

            assert_in_range(count_of(c->buckets, i), exact / c->pods,
                            (exact + c->pods - 1) / c->pods);
        }
    }
}

/* Only those take one element in the kernel. */
static void most_blocks_have_one_owner(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        CLEANUP(xfreep) struct cluster *c = cluster_new(seed, NODES_MAX);
        size_t split = 0;

        for (size_t i = 0; i < RELAY_BUCKETS; i += RELAY_BLOCK)
            split += memcmp(&c->buckets[i], &c->buckets[i + 1], RELAY_BLOCK - 1) != 0;
        assert_in_range(split, 0, c->count);
    }
}

static void failures_move_no_bucket_of_a_healthy_node(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        CLEANUP(xfreep) struct cluster *c = cluster_new(seed, 12);
        const size_t first = (size_t)random_below(&c->random, c->count);

        for (size_t n = 0; n < c->count; n++) {
            const size_t failed = (first + n) % c->count;
            uint8_t before[RELAY_BUCKETS];

            memcpy(before, c->buckets, sizeof(before));
            c->nodes[failed].is_fit = false;
            relay_buckets_fill(c->buckets, c->nodes, c->count);
            for (size_t i = 0; i < RELAY_BUCKETS; i++)
                assert_int_equal(c->buckets[i] != before[i], before[i] == failed);
        }
        assert_int_equal(count_of(c->buckets, RELAY_NO_PEER), RELAY_BUCKETS);
    }
}

static void the_others_share_the_buckets_of_a_failed_node_by_weight(void **state)
{
    const struct bucket_node nodes[] = {
        {"elm", 1, true, 0}, {"fir", 4, false, 1}, {"oak", 3, true, 2}};
    uint8_t buckets[RELAY_BUCKETS];

    (void)state;
    relay_buckets_fill(buckets, nodes, ARRAY_SIZE(nodes));
    assert_in_range(count_of(buckets, 0), RELAY_BUCKETS / 4 * 9 / 10, RELAY_BUCKETS / 4 * 11 / 10);
}

/* The buckets that a node gains must move. The test counts those that move in addition. */
static void scaling_moves_few_buckets(void **state)
{
    size_t total = 0;

    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        CLEANUP(xfreep) struct cluster *c = cluster_new(seed, 20);
        uint8_t after[RELAY_BUCKETS];
        size_t extra = 0;

        if (seed % 2 == 0)
            c->nodes[random_below(&c->random, c->count)].weight++;
        relay_buckets_fill(after, c->nodes, c->count - seed % 2);
        for (size_t i = 0; i < RELAY_BUCKETS; i++)
            extra += after[i] != c->buckets[i];
        for (size_t i = 0; i < c->count; i++) {
            if (count_of(after, i) > count_of(c->buckets, i))
                extra -= count_of(after, i) - count_of(c->buckets, i);
        }
        assert_in_range(extra, 0, RELAY_BUCKETS / 6);
        total += extra;
    }
    assert_in_range(total / SEEDS, 0, RELAY_BUCKETS / 20);
}

/* Otherwise a failover between two releases, or two architectures, would move most connections. */
static void the_result_never_changes(void **state)
{
    CLEANUP(xfreep) struct cluster *c = cluster_new(1, 20);

    (void)state;
    assert_int_equal(hash_bytes(HASH_START, c->buckets, RELAY_BUCKETS),
                     UINT64_C(0x38b601eca02007c4));
    relay_buckets_fill(c->buckets, c->nodes, 0);
    assert_int_equal(count_of(c->buckets, RELAY_NO_PEER), RELAY_BUCKETS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_node_gets_its_share_to_within_one_bucket),
        cmocka_unit_test(most_blocks_have_one_owner),
        cmocka_unit_test(failures_move_no_bucket_of_a_healthy_node),
        cmocka_unit_test(the_others_share_the_buckets_of_a_failed_node_by_weight),
        cmocka_unit_test(scaling_moves_few_buckets),
        cmocka_unit_test(the_result_never_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
