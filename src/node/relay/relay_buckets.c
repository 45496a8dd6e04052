/* SPDX-License-Identifier: Apache-2.0 */
/*
 * This is weighted rendezvous hashing in the form of a race, so it needs neither floating point nor
 * a score for each pair of node and bucket. Each node draws buckets from a sequence that depends
 * only on its name, at a pace that follows its weight. The first node to draw a bucket gets it.
 */
#include "relay/relay_buckets.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/random.h"

#include <string.h>

struct runner {
    const struct bucket_node *node;
    uint64_t sequence;
    size_t room; /* how many more buckets it may take */
};

static struct runner runner_of(const struct bucket_node *node, size_t room, size_t step)
{
    return (struct runner){node, hash_text(HASH_START, node->name) + step, room};
}

/* Gives `vacant` buckets an owner, `step` at a time. The runners must have room for them. */
static void race(const struct bucket_node **owners, size_t vacant, size_t step, struct runner *all,
                 size_t count)
{
    while (vacant > 0) {
        size_t left = 0;

        for (struct runner *r = all; r < all + count; r++) {
            for (uint32_t i = 0; i < r->node->weight && r->room > 0; i++) {
                const size_t first =
                    (size_t)random_below(&r->sequence, RELAY_BUCKETS) / step * step;

                if (owners[first] != NULL)
                    continue;
                for (size_t k = 0; k < step; k++)
                    owners[first + k] = r->node;
                r->room -= step;
                vacant -= step;
            }
            if (r->room > 0)
                all[left++] = *r;
        }
        count = left;
    }
}

/* Hands out the whole blocks of each share if `step` is RELAY_BLOCK, and the rest if it is 1.
 * Rounding the running total makes the shares add up. If each share were rounded up instead, the
 * slowest runner would get too few buckets. */
static void race_for_shares(const struct bucket_node **owners, size_t step, struct runner *runners,
                            const struct bucket_node *nodes, size_t count)
{
    uint64_t total = 0, sum = 0;
    size_t given = 0, vacant = 0;

    for (size_t i = 0; i < count; i++)
        total += nodes[i].weight;
    for (size_t i = 0; total > 0 && i < count; i++) {
        size_t share;

        sum += nodes[i].weight;
        share = (size_t)((sum * RELAY_BUCKETS + total / 2) / total) - given;
        given += share;
        runners[i] =
            runner_of(&nodes[i], step == 1 ? share % RELAY_BLOCK : share / step * step, step);
        vacant += runners[i].room;
    }
    race(owners, vacant, step, runners, count);
}

void relay_buckets_fill(uint8_t ret[RELAY_BUCKETS], const struct bucket_node *nodes, size_t count)
{
    CLEANUP(xfreep) const struct bucket_node **owners = xcalloc(RELAY_BUCKETS, sizeof(*owners));
    CLEANUP(xfreep) struct runner *runners = xcalloc(count + 1, sizeof(*runners));
    size_t fit = 0, vacant = 0;

    race_for_shares(owners, RELAY_BLOCK, runners, nodes, count);
    race_for_shares(owners, 1, runners, nodes, count);
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].is_fit)
            runners[fit++] = runner_of(&nodes[i], RELAY_BUCKETS, 1);
    }
    if (fit == 0) {
        memset(ret, RELAY_NO_PEER, RELAY_BUCKETS);
        return;
    }
    for (size_t i = 0; i < RELAY_BUCKETS; i++) {
        if (!owners[i]->is_fit) {
            owners[i] = NULL;
            vacant++;
        }
    }
    race(owners, vacant, 1, runners, fit);
    for (size_t i = 0; i < RELAY_BUCKETS; i++)
        ret[i] = owners[i]->id;
}
