/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gossip in a large cluster, on a simulated network: how long it takes until all nodes know of a
 * join, a failure, a leave and the end of a partition, and what a node sends.
 *
 *     gossip_cluster [--nodes 1000] [--seed N] [--loss PPM] ...      --help lists all
 *
 * The same seed gives the same run.
 */
#include "base/flags.h"
#include "base/mono.h"
#include "gossip_crowd.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { MAX_S = 300 };
#define MAX_NS (MAX_S * NS_PER_SEC)

struct run {
    int64_t nodes, seed, loss_ppm, delay_us, jitter_us, meta, contacts, start_ms;
    int64_t settle_s, pause_s, apart_s, quiet_s;
    const char *scenes;
    bool encrypt, compress, formed;
};

static void print_time(const char *what, int64_t ns)
{
    if (ns < 0)
        printf("%-58s        not in %d s\n", what, MAX_S);
    else
        printf("%-58s %10.2f s\n", what, (double)ns / NS_PER_SEC);
    fflush(stdout);
}

static void print_times(const char *what, struct crowd_times t)
{
    char line[80];

    snprintf(line, sizeof(line), "%s: the first knows", what);
    print_time(line, t.first_ns);
    snprintf(line, sizeof(line), "%s: half of them know", what);
    print_time(line, t.half_ns);
    snprintf(line, sizeof(line), "%s: 99 of 100 know", what);
    print_time(line, t.most_ns);
    snprintf(line, sizeof(line), "%s: all know", what);
    print_time(line, t.all_ns);
}

static void print_traffic(const char *what, const struct sim_traffic *t, double seconds)
{
    printf("  %-18s %9.1f datagrams/s %9.0f B/s; TCP %8.2f/s %10.0f B/s\n", what,
           (double)t->datagrams / seconds, (double)t->datagram_bytes / seconds,
           (double)t->streams / seconds, (double)t->stream_bytes / seconds);
}

/* Prints the traffic since the last crowd_take_cost. */
static void print_cost(struct crowd *c, int64_t ns)
{
    struct crowd_cost cost = crowd_take_cost(c);
    double seconds = (double)ns / NS_PER_SEC;

    print_traffic("a node", &cost.mean, seconds);
    print_traffic("the busiest", &cost.most, seconds);
}

/* --- the scenes, in this order; each leaves a cluster that has gossiped for a while --- */

static void play_join(const struct run *r, struct crowd *c)
{
    print_times("join", crowd_join(c, MAX_NS));
    (void)crowd_pass(c, r->pause_s * NS_PER_SEC, NULL);
}

static void play_death(const struct run *r, struct crowd *c)
{
    print_times("death", crowd_death(c, MAX_NS));
    (void)crowd_pass(c, r->pause_s * NS_PER_SEC, NULL);
}

static void play_farewell(const struct run *r, struct crowd *c)
{
    print_times("farewell", crowd_leave(c, MAX_NS));
    (void)crowd_pass(c, r->pause_s * NS_PER_SEC, NULL);
}

static void play_partition(const struct run *r, struct crowd *c)
{
    int64_t ns;

    (void)crowd_take_cost(c);
    ns = crowd_partition(c, r->apart_s * NS_PER_SEC, MAX_NS);
    print_time("end of a partition: each knows all", ns);
    print_cost(c, r->apart_s * NS_PER_SEC + ns);
    (void)crowd_pass(c, r->settle_s * NS_PER_SEC, NULL);
}

static void play_quiet(const struct run *r, struct crowd *c)
{
    const struct crowd_stalls stalls = {100 * NS_PER_MS, 10 * NS_PER_SEC};
    int64_t ns = r->quiet_s * NS_PER_SEC;

    crowd_set_loss(c, 10000);
    (void)crowd_take_cost(c);
    printf("%-58s %10" PRIu64 "\n", "false deaths, 1 % loss, stalls", crowd_pass(c, ns, &stalls));
    print_cost(c, ns);
}

static const struct scene {
    const char *name;
    void (*play)(const struct run *r, struct crowd *c);
} scenes[] = {{"join", play_join},
              {"death", play_death},
              {"farewell", play_farewell},
              {"partition", play_partition},
              {"quiet", play_quiet}};

static void play(const struct run *r, struct crowd *c)
{
    if (r->formed) {
        crowd_form(c);
    } else {
        int64_t ns = crowd_start(c, MAX_NS);

        print_time("start of all nodes: each knows all", ns);
        print_cost(c, ns);
    }
    (void)crowd_pass(c, r->settle_s * NS_PER_SEC, NULL);
    for (size_t i = 0; i < ARRAY_SIZE(scenes); i++) {
        if (strstr(r->scenes, scenes[i].name) != NULL)
            scenes[i].play(r, c);
    }
    printf("%-58s %10" PRIu64 "\n", "datagrams and frames that a node could not read",
           crowd_dropped(c));
}

int main(int argc, char **argv)
{
    struct run r = {.nodes = 1000,
                    .seed = 1,
                    .delay_us = 200,
                    .jitter_us = 300,
                    .start_ms = 1000,
                    .settle_s = 60,
                    .pause_s = 5,
                    .apart_s = 60,
                    .quiet_s = 60,
                    .scenes = "join,death,farewell,partition,quiet"};
    const struct flag flags[] = {
        {"nodes", FLAG_INT, &r.nodes, NULL, "how many"},
        {"seed", FLAG_INT, &r.seed, NULL, "of everything that is left to chance"},
        {"scenes", FLAG_STRING, &r.scenes, NULL, "names, with commas"},
        {"delay", FLAG_INT, &r.delay_us, NULL, "us that a packet takes at least"},
        {"jitter", FLAG_INT, &r.jitter_us, NULL, "us that it takes longer by chance"},
        {"loss", FLAG_INT, &r.loss_ppm, NULL, "packets lost of a million, before quiet"},
        {"meta", FLAG_INT, &r.meta, NULL, "bytes of metadata of each node"},
        {"contacts", FLAG_INT, &r.contacts, NULL, "addresses that a node is given; 0: all"},
        {"encrypt", FLAG_BOOL, &r.encrypt, NULL, "as with a secret"},
        {"compress", FLAG_BOOL, &r.compress, NULL, "as memberlist does"},
        {"formed", FLAG_BOOL, &r.formed, NULL, "all know all from the start"},
        {"start", FLAG_INT, &r.start_ms, NULL, "ms in which all nodes start"},
        {"settle", FLAG_INT, &r.settle_s, NULL, "s after the start, and after the partition"},
        {"pause", FLAG_INT, &r.pause_s, NULL, "s after the other scenes"},
        {"apart", FLAG_INT, &r.apart_s, NULL, "s that the partition lasts"},
        {"quiet", FLAG_INT, &r.quiet_s, NULL, "s with 1 % loss and stalls of 100 ms"},
    };
    int code;

    if (flags_parse("gossip_cluster", flags, ARRAY_SIZE(flags), argc, argv, &code) < 0)
        return code;
    struct crowd_options o = {.nodes = (size_t)r.nodes,
                              .seed = (uint64_t)r.seed,
                              .delay_ns = r.delay_us * NS_PER_US,
                              .jitter_ns = r.jitter_us * NS_PER_US,
                              .loss_ppm = (unsigned)r.loss_ppm,
                              .encrypt = r.encrypt,
                              .compress = r.compress,
                              .meta_len = (size_t)r.meta,
                              .contacts = (size_t)r.contacts,
                              .start_ns = r.start_ms * NS_PER_MS};
    CLEANUP(crowd_freep) struct crowd *c = crowd_new(&o);

    printf("%" PRId64 " nodes, seed %" PRId64 "\n", r.nodes, r.seed);
    play(&r, c);
    return 0;
}
