/* SPDX-License-Identifier: Apache-2.0 */
/* Replayed, forged and reflected heartbeats. */
#include "heartbeat_sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define SEC NS_PER_SEC
#define MS NS_PER_MS

enum { TAPE_MAX = 4096 };

struct tape {
    struct delivery items[TAPE_MAX];
    size_t count;
};

/* Runs, and records all heartbeats. */
static void record(struct sim *s, struct tape *t, int64_t ns)
{
    for (int64_t i = 0; i < ns / MS; i++) {
        sim_run(s, MS);
        for (size_t k = 0; k < s->delivery_count && t->count < TAPE_MAX; k++)
            t->items[t->count++] = s->deliveries[k];
    }
}

/* Sends all recorded heartbeats to a node. */
static void play(struct sim *s, const struct tape *t, size_t to)
{
    for (size_t i = 0; i < t->count; i++)
        heartbeat_on_packet(s->nodes[to].p, s->now, t->items[i].d.bytes, t->items[i].d.len);
}

static struct sim *set_up(void)
{
    struct sim *s = sim_new(7, 2);

    sim_start(s, 0);
    sim_start(s, 1);
    return s;
}

static uint64_t dropped(const struct sim *s, size_t node, enum heartbeat_drop why)
{
    return heartbeat_dropped(s->nodes[node].p, why);
}

static void a_replay_keeps_no_node_alive(void **state)
{
    static struct tape tape;
    struct sim *s = set_up();

    (void)state;
    tape.count = 0;
    record(s, &tape, 2 * SEC);
    assert_true(tape.count > 20);
    assert_int_equal(dropped(s, 0, HEARTBEAT_DROP_OLD), 0);
    sim_stop(s, 1);
    for (unsigned i = 0; i < 30; i++) {
        play(s, &tape, 0);
        sim_run(s, 10 * MS);
    }
    assert_true(s->nodes[0].sees_out[1]);
    assert_true(dropped(s, 0, HEARTBEAT_DROP_OLD) > 0);
    assert_true(dropped(s, 0, HEARTBEAT_DROP_REFLECTED) > 0);
    sim_free(s);
}

/* Heartbeats from before a restart of the peer, of our node, and of both. */
static void a_recording_of_former_processes(void **state)
{
    static struct tape tape;
    struct sim *s = set_up();

    (void)state;
    tape.count = 0;
    record(s, &tape, 1 * SEC);
    sim_stop(s, 1);
    sim_run(s, 20 * MS);
    sim_start(s, 1);
    record(s, &tape, 1 * SEC);
    sim_stop(s, 0);
    sim_run(s, 20 * MS);
    sim_start(s, 0);
    record(s, &tape, 50 * MS);
    for (unsigned i = 0; i < 200; i++) { /* no effect while all nodes work */
        play(s, &tape, i % 2);
        sim_run(s, 10 * MS);
    }
    assert_int_equal(sim_outs(s), 0);
    sim_stop(s, 1);
    for (unsigned i = 0; i < 30; i++) { /* a dead node does not seem alive */
        play(s, &tape, 0);
        sim_run(s, 10 * MS);
    }
    assert_true(s->nodes[0].sees_out[1]);
    sim_free(s);
}

/* A new process must get in contact with the others in spite of replayed heartbeats. */
static void a_replay_keeps_no_node_out(void **state)
{
    static struct tape tape;
    struct sim *s = set_up();
    struct heartbeat_view v;

    (void)state;
    tape.count = 0;
    record(s, &tape, 1 * SEC);
    sim_stop(s, 1);
    sim_run(s, 1 * SEC);
    sim_start(s, 1);
    for (unsigned i = 0; i < 100; i++) {
        play(s, &tape, i % 2);
        sim_run(s, 7 * MS);
    }
    assert_true(heartbeat_view(s->nodes[0].p, heartbeat_id("n1"), &v) && v.met && !v.missed);
    assert_true(heartbeat_view(s->nodes[1].p, heartbeat_id("n0"), &v) && v.met && !v.missed);
    sim_free(s);
}

static struct heartbeat_packet forged(const char *from, const char *to)
{
    return (struct heartbeat_packet){.head = {.from = heartbeat_id(from),
                                              .to = heartbeat_id(to),
                                              .boot = 5,
                                              .seq = UINT64_MAX,
                                              .interval_us = 50000},
                                     .count = 1,
                                     .entries = {{.id = heartbeat_id("n0"), .epoch = 1}}};
}

static void forgery(void **state)
{
    const struct {
        const char *name, *from, *to, *secret;
        enum heartbeat_drop want;
    } cases[] = {
        {"another secret", "n1", "n0", "other!", HEARTBEAT_DROP_TAG},
        {"no secret", "n1", "n0", "", HEARTBEAT_DROP_TAG},
        {"for another node", "n1", "n2", "secret", HEARTBEAT_DROP_REFLECTED},
        {"our own", "n0", "n0", "secret", HEARTBEAT_DROP_REFLECTED},
        {"from a stranger", "n9", "n0", "secret", HEARTBEAT_DROP_STRANGER},
        {"not for this process", "n1", "n0", "secret", HEARTBEAT_DROP_OLD},
    };
    struct sim *s = set_up();

    (void)state;
    sim_run(s, 1 * SEC);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct heartbeat_key key =
            heartbeat_key_from_secret((const uint8_t *)cases[i].secret, strlen(cases[i].secret));
        struct heartbeat_packet k = forged(cases[i].from, cases[i].to);
        uint8_t bytes[HEARTBEAT_PACKET_MAX];
        uint64_t before = dropped(s, 0, cases[i].want);

        heartbeat_on_packet(s->nodes[0].p, s->now, bytes, heartbeat_write(bytes, &k, &key));
        if (dropped(s, 0, cases[i].want) != before + 1)
            fail_msg("%s: not dropped as %s", cases[i].name, heartbeat_drop_name(cases[i].want));
    }
    heartbeat_on_packet(s->nodes[0].p, s->now, (const uint8_t *)"hello", 5);
    assert_int_equal(dropped(s, 0, HEARTBEAT_DROP_FORM), 1);
    assert_false(heartbeat_is_out(s->nodes[0].p, heartbeat_id("n0")));
    sim_run(s, 2 * SEC);
    assert_int_equal(sim_outs(s), 0);
    sim_free(s);
}

/* Heartbeats that arrive out of order are dropped, without harm: no gap is longer than 170 ms. */
static void order_does_not_matter(void **state)
{
    struct sim *s = set_up();

    (void)state;
    s->delay_ns = 120 * MS;
    sim_run(s, 30 * SEC);
    assert_true(dropped(s, 0, HEARTBEAT_DROP_OLD) > 0);
    assert_int_equal(sim_outs(s), 0);
    sim_free(s);
}

/* While more datagrams arrive than we can read, no node is missed, and we still send heartbeats. */
static void a_flood_silences_no_node(void **state)
{
    struct sim *s = set_up();
    struct heartbeat *p = s->nodes[0].p;
    struct heartbeat_datagram d;
    struct heartbeat_view v;
    struct mono now;

    (void)state;
    sim_run(s, 1 * SEC);
    now = s->now;
    for (unsigned i = 0; i < 20; i++) {
        now = mono_add(now, s->interval_ns);
        heartbeat_beat(p, now);
        assert_true(heartbeat_next(p, &d));
        assert_true(heartbeat_view(p, heartbeat_id(s->nodes[1].name), &v) && v.met && !v.missed &&
                    !v.out);
    }
    assert_false(heartbeat_next(p, &d));
    heartbeat_tick(p, now);
    assert_true(heartbeat_view(p, heartbeat_id(s->nodes[1].name), &v) &&
                v.missed); /* now it is missed */
    sim_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replay_keeps_no_node_alive),
        cmocka_unit_test(a_recording_of_former_processes),
        cmocka_unit_test(a_replay_keeps_no_node_out),
        cmocka_unit_test(forgery),
        cmocka_unit_test(order_does_not_matter),
        cmocka_unit_test(a_flood_silences_no_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
