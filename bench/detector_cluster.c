/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fast failure detection in a large cluster, simulated: how long it takes until all nodes know that
 * one is silent, and what it costs each of them.
 *
 *     detector_cluster [NODES [SEED [auto]]]      5000 1
 *
 * The nodes have --fast-detect=50msx3, or auto if that is given. A packet takes 0.1 to 0.5 ms; in
 * the second half 1 % are lost, and the others take up to 20 ms.
 */
#include "detector_crowd.h"

#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { OUTAGES = 15, WATCHED_S = 2 };

static size_t heap_bytes(void)
{
    struct mallinfo2 m = mallinfo2();

    return m.uordblks + m.hblkhd;
}

static double cpu_s(void)
{
    struct timespec t;

    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t) < 0)
        abort();
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static int by_size(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

static void print_cost(struct crowd *c, size_t nodes)
{
    struct sim_traffic before = sim_net_sent(crowd_net(c), 0), after;
    double start = cpu_s();

    crowd_pass(c, WATCHED_S * NS_PER_SEC, NULL);
    after = sim_net_sent(crowd_net(c), 0);
    printf("a node sends %.0f packets and %.1f KiB a second, and needs %.0f us of CPU time for it "
           "(with the simulation)\n",
           (double)(after.datagrams - before.datagrams) / WATCHED_S,
           (double)(after.datagram_bytes - before.datagram_bytes) / WATCHED_S / 1024,
           (cpu_s() - start) * 1e6 / (double)nodes / WATCHED_S);
}

/* Each round silences another node permanently. */
static void print_outages(struct crowd *c, const char *network)
{
    int64_t first_ns[OUTAGES], all_ns[OUTAGES];

    for (size_t i = 0; i < OUTAGES; i++) {
        size_t node = crowd_any(c);
        struct crowd_times t;

        crowd_pass(c, (int64_t)sim_net_random(crowd_net(c), 100 * (uint64_t)NS_PER_MS), NULL);
        crowd_silence(c, node);
        t = crowd_until(c, node, true, NS_PER_SEC);
        first_ns[i] = t.first_ns;
        all_ns[i] = t.all_ns;
    }
    qsort(first_ns, OUTAGES, sizeof(*first_ns), by_size);
    qsort(all_ns, OUTAGES, sizeof(*all_ns), by_size);
    printf("%s: silence to first verdict %" PRId64 " ms, to that of the last node %" PRId64
           " ms (medians of %d; most %" PRId64 " ms)\n",
           network, first_ns[OUTAGES / 2] / NS_PER_MS, all_ns[OUTAGES / 2] / NS_PER_MS, OUTAGES,
           all_ns[OUTAGES - 1] / NS_PER_MS);
}

int main(int argc, char **argv)
{
    struct crowd_options o = {
        .nodes = argc > 1 ? strtoul(argv[1], NULL, 10) : 5000,
        .seed = argc > 2 ? strtoull(argv[2], NULL, 10) : 1,
        .is_auto = argc > 3 && strcmp(argv[3], "auto") == 0,
        .delay_ns = 100 * NS_PER_US,
        .jitter_ns = 400 * NS_PER_US,
    };
    size_t before = heap_bytes();
    struct crowd *c = crowd_new(&o);

    printf("%zu nodes with %s, seed %" PRIu64 "; %.0f KiB of memory each (with the simulation)\n",
           o.nodes, o.is_auto ? "auto" : "50msx3", o.seed,
           (double)(heap_bytes() - before) / (double)o.nodes / 1024);
    print_cost(c, o.nodes);
    print_outages(c, "LAN");
    crowd_free(c);
    o.jitter_ns = 20 * NS_PER_MS;
    o.loss_ppm = 10000;
    c = crowd_new(&o);
    print_outages(c, "1 % loss, 20 ms jitter");
    printf("living nodes that were told that they are out: %" PRIu64 "\n", crowd_alarms(c));
    crowd_free(c);
    return 0;
}
