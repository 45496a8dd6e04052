/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulates a day in a large cluster, and counts the false alarms of fast failure detection.
 *
 *     detector_day [NODES [HOURS [SEED]]]      5000 24 1
 *
 * 1 % of the packets are lost, the others take up to 20 ms, and each process stalls for 100 ms once
 * an hour. Heartbeats are sent every 50 ms, and three may be missing.
 *
 * Most of the day nothing can go wrong: a watcher misses a node only after three heartbeats in a
 * row were lost, or after some were lost close to a stall. The number of such moments is therefore
 * drawn at random, and only these are simulated, in sequence, with the real state machines and
 * codecs: the node concerned among eight others, four of which watch it. Between them the state
 * does not change.
 */
#include "base/random.h"
#include "heartbeat/ring_fsm.h"
#include "sim_net.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define INTERVAL_NS (50 * NS_PER_MS)
#define STALL_NS (100 * NS_PER_MS)
#define MOMENT_NS (400 * NS_PER_MS) /* until all losses have taken effect */
#define LOSS 0.01

enum {
    MACHINES = 9,
    SUBJECT = 0, /* the node that stalls or loses packets */
    WATCHERS = 4,
    RUN = 3,        /* heartbeats lost in a row */
    NEAR_STALL = 5, /* heartbeats around a stall whose loss can matter */
};

struct day {
    struct sim_net *net;
    struct ring *machines[MACHINES];
    struct heartbeat_peer peers[MACHINES];
    unsigned lose[MACHINES]; /* per receiver: bit n drops the subject's n-th next packet */
    uint64_t moments, missed, alarms;
    uint64_t random;
};

static bool is_lost(struct day *d, size_t from, size_t to)
{
    bool lost = from == SUBJECT && (d->lose[to] & 1) != 0;

    if (from == SUBJECT)
        d->lose[to] >>= 1;
    return lost;
}

static void act(struct day *d, size_t i)
{
    struct heartbeat_datagram h;

    while (ring_next(d->machines[i], &h)) {
        const struct sim_packet p = {
            .from = i, .to = ip_to_v4(h.to.ip), .bytes = h.bytes, .len = h.len};

        if (!is_lost(d, i, p.to))
            sim_net_send(d->net, &p);
    }
    sim_net_set_timer(d->net, i, ring_deadline(d->machines[i]));
}

static void on_packet(void *arg, const struct sim_packet *p)
{
    struct day *d = arg;

    if (d->machines[p->to] == NULL)
        return; /* not started yet */
    ring_on_packet(d->machines[p->to], sim_net_now(d->net), p->bytes, p->len);
    act(d, p->to);
}

static void on_timer(void *arg, size_t host)
{
    struct day *d = arg;

    ring_tick(d->machines[host], sim_net_now(d->net));
    act(d, host);
}

static void start(struct day *d)
{
    static const char *const names[MACHINES] = {"a", "b", "c", "d", "e", "f", "g", "h", "i"};

    for (size_t i = 0; i < MACHINES; i++)
        d->peers[i] = (struct heartbeat_peer){
            .name = names[i], .id = heartbeat_id(names[i]), .addr = {ip_v4((uint32_t)i), 1}};
    for (size_t i = 0; i < MACHINES; i++) {
        struct heartbeat_peer others[MACHINES];
        size_t count = 0;
        struct heartbeat_options o = {.name = names[i],
                                      .interval_ns = INTERVAL_NS,
                                      .count = 3,
                                      .boot = i + 1,
                                      .key = heartbeat_key_from_secret(NULL, 0)};

        for (size_t k = 0; k < MACHINES; k++) {
            if (k != i)
                others[count++] = d->peers[k];
        }
        d->machines[i] = ring_new(&o, sim_net_now(d->net));
        ring_set_peers(d->machines[i], sim_net_now(d->net), others, count);
        act(d, i);
        sim_net_run(d->net, INTERVAL_NS / MACHINES); /* different phases */
    }
    sim_net_run(d->net, NS_PER_SEC);
}

/* --- moments --- */

static double chance(struct day *d)
{
    return (double)(random_next(&d->random) >> 11) / (double)(UINT64_C(1) << 53);
}

/* Draws from a Poisson distribution with the mean `expected`. */
static uint64_t successes(struct day *d, double expected)
{
    double at = -log(1 - chance(d));
    uint64_t n = 0;

    while (at < expected) {
        at -= log(1 - chance(d));
        n++;
    }
    return n;
}

static size_t watchers_of(const struct day *d, size_t ret[MACHINES])
{
    size_t count = 0;

    for (size_t i = 1; i < MACHINES; i++) {
        struct heartbeat_view v;

        if (ring_view(d->machines[i], d->peers[SUBJECT].id, &v) && v.met)
            ret[count++] = i;
    }
    return count;
}

static void pass_moment(struct day *d)
{
    bool is_missed = false, is_out = false;
    struct mono end = mono_add(sim_net_now(d->net), MOMENT_NS);

    while (sim_net_step(d->net, end)) {
        for (size_t i = 1; i < MACHINES && !is_missed; i++) {
            struct heartbeat_view v;

            is_missed = ring_view(d->machines[i], d->peers[SUBJECT].id, &v) && v.missed;
        }
    }
    for (size_t i = 0; i < MACHINES; i++)
        is_out = is_out || ring_is_out(d->machines[i], d->peers[SUBJECT].id);
    d->moments++;
    d->missed += is_missed ? 1 : 0;
    d->alarms += is_out ? 1 : 0;
    if (is_out)
        sim_net_run(d->net, 400 * NS_PER_SEC); /* until it is forgotten */
}

/* One watcher gets none of three or more heartbeats. */
static void lose_a_run(struct day *d)
{
    size_t watchers[MACHINES], count = watchers_of(d, watchers);
    size_t who = watchers[random_below(&d->random, count)];

    d->lose[who] = (1u << RUN) - 1;
    while (chance(d) < LOSS)
        d->lose[who] = d->lose[who] << 1 | 1;
    pass_moment(d);
}

static void stall(struct day *d)
{
    size_t watchers[MACHINES], count = watchers_of(d, watchers);
    bool any = false;

    for (size_t i = 0; i < count; i++) {
        for (unsigned k = 0; k < NEAR_STALL; k++)
            d->lose[watchers[i]] |= (chance(d) < LOSS ? 1u : 0u) << k;
        any = any || d->lose[watchers[i]] != 0;
    }
    if (!any)
        return; /* then the longest silence is 170 ms, which is no outage */
    sim_net_run(d->net, (int64_t)random_below(&d->random, 2 * (uint64_t)INTERVAL_NS));
    sim_net_stall(d->net, SUBJECT, STALL_NS);
    pass_moment(d);
}

int main(int argc, char **argv)
{
    double nodes = argc > 1 ? strtod(argv[1], NULL) : 5000;
    double hours = argc > 2 ? strtod(argv[2], NULL) : 24;
    struct day d = {.random = argc > 3 ? strtoull(argv[3], NULL, 10) : 1};
    double heartbeats = nodes * WATCHERS * hours * 3600 * (double)(NS_PER_SEC / INTERVAL_NS);
    const struct sim_net_options net = {.hosts = MACHINES,
                                        .seed = d.random,
                                        .jitter_ns = 20 * NS_PER_MS,
                                        .loss_ppm = (unsigned)(LOSS * 1000000),
                                        .receive = on_packet,
                                        .wake = on_timer,
                                        .arg = &d};
    uint64_t runs = successes(&d, heartbeats * (1 - LOSS) * pow(LOSS, RUN));
    uint64_t stalls = successes(&d, nodes * hours);

    printf("%.0f nodes, %.0f hours, seed %" PRIu64 ": %.3g heartbeats\n", nodes, hours, net.seed,
           heartbeats);
    d.net = sim_net_new(&net);
    start(&d);
    for (uint64_t i = 0; i < runs; i++)
        lose_a_run(&d);
    for (uint64_t i = 0; i < stalls; i++)
        stall(&d);
    printf("%" PRIu64 " runs of lost heartbeats, %" PRIu64 " stalls; in %" PRIu64 " of %" PRIu64
           " moments a watcher missed its node; false alarms: %" PRIu64 "\n",
           runs, stalls, d.missed, d.moments, d.alarms);
    for (size_t i = 0; i < MACHINES; i++)
        ring_free(d.machines[i]);
    sim_net_free(d.net);
    return d.alarms > 0;
}
