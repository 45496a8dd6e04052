/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/probe_fsm.h"

#include "base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define MS NS_PER_MS

static const uint8_t owner[MAC_LEN] = {2, 0, 0, 0, 0, 1}, other[MAC_LEN] = {2, 0, 0, 0, 0, 2};

/* One probe of 192.0.2.240 port 443, with a clock that the test advances. */
struct bench {
    struct probe_fsm f;
    struct mono start, now;
    unsigned requests, syns, rsts;
};

static void take(struct bench *b, enum probe_act act)
{
    b->requests += act == PROBE_SEND_REQUEST;
    b->syns += act == PROBE_SEND_SYN;
    b->rsts += act == PROBE_SEND_RST;
}

/* Advances to `ns` after the start, with a tick at each due time. */
static void run_until(struct bench *b, int64_t ns)
{
    struct mono end = mono_add(b->start, ns);

    while (b->f.step != PROBE_DONE && !mono_before(end, b->f.due)) {
        if (mono_before(b->now, b->f.due))
            b->now = b->f.due;
        take(b, probe_fsm_tick(&b->f, b->now));
    }
    b->now = end;
}

static struct bench begin(uint16_t port)
{
    struct bench b = {.start = {1000 * NS_PER_SEC}, .now = {1000 * NS_PER_SEC}};
    const struct probe_question q = {
        .ip = ip_v4(0xc00002f0), .via = ip_v4(0xc00002f0), .port = port};

    b.f.sequence = 0x12340007;
    b.f.from_port = 61000;
    probe_fsm_start(&b.f, &q, b.now);
    run_until(&b, 0);
    return b;
}

static struct probe_heard heard(const struct bench *b, enum probe_heard_kind kind)
{
    struct probe_heard h = {.kind = kind, .ip = b->f.question.ip};

    memcpy(h.mac, owner, MAC_LEN);
    if (kind != PROBE_HEARD_STATION) {
        h.from_port = b->f.from_port;
        h.to_port = b->f.question.port;
        h.sequence = b->f.sequence;
    }
    return h;
}

static void hear(struct bench *b, enum probe_heard_kind kind)
{
    const struct probe_heard h = heard(b, kind);

    take(b, probe_fsm_hear(&b->f, &h, b->now));
    take(b, probe_fsm_tick(&b->f, b->now));
}

static void test_results(void **state)
{
    static const struct {
        enum probe_heard_kind answer;
        enum probe_result result;
        unsigned rsts;
    } cases[] = {
        {PROBE_HEARD_ACCEPT, PROBE_ANSWERS, 1},
        {PROBE_HEARD_RESET, PROBE_RESET, 0},
        {PROBE_HEARD_REJECT, PROBE_REJECTED, 0},
        {PROBE_HEARD_OWN_PROBE, PROBE_RETURNED, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct bench b = begin(443);

        assert_int_equal(b.requests, 1);
        run_until(&b, 1 * MS);
        hear(&b, PROBE_HEARD_STATION);
        assert_int_equal(b.syns, 1);
        run_until(&b, 3 * MS);
        hear(&b, cases[i].answer);
        assert_int_equal(b.f.result, cases[i].result);
        assert_int_equal(b.f.took_ns, 2 * MS);
        assert_int_equal(b.rsts, cases[i].rsts);
        assert_int_equal(b.f.step, PROBE_WAITING);
        run_until(&b, 100 * MS);
        assert_int_equal(b.f.step, PROBE_DONE);
    }
}

/* A proxy has translated the SYN for a Pod on this node. If it has also masqueraded it, the reply
 * takes the way back through that proxy, and will be heard. */
static void test_syn_for_a_pod_of_this_node(void **state)
{
    struct bench b = begin(443);
    struct probe_heard h = heard(&b, PROBE_HEARD_OWN_PROBE);

    (void)state;
    b.f.from = ip_v4(0xc000020b);
    hear(&b, PROBE_HEARD_STATION);
    h.ip = ip_v4(0xc6120102);
    h.to_port = 8443;
    h.source = ip_v4(0xc000020c);
    take(&b, probe_fsm_hear(&b.f, &h, b.now));
    assert_int_equal(b.f.result, PROBE_UNDECIDED);
    h.source = b.f.from;
    take(&b, probe_fsm_hear(&b.f, &h, b.now));
    assert_int_equal(b.f.result, PROBE_RETURNED);
}

static void test_silence(void **state)
{
    struct bench b = begin(443);

    (void)state;
    run_until(&b, 2000 * MS - 1);
    assert_int_equal(b.f.step, PROBE_ASKING);
    run_until(&b, 2000 * MS);
    assert_int_equal(b.f.step, PROBE_DONE);
    assert_int_equal(b.f.result, PROBE_NO_STATION);
    assert_int_equal(b.requests, 3);

    b = begin(443);
    hear(&b, PROBE_HEARD_STATION);
    run_until(&b, 2000 * MS);
    assert_int_equal(b.f.result, PROBE_SILENT);
    assert_int_equal(b.syns, 3);
}

/* The second owner answers after the port did. */
static void test_two_owners(void **state)
{
    struct bench b = begin(443);
    struct probe_heard h;

    (void)state;
    hear(&b, PROBE_HEARD_STATION);
    hear(&b, PROBE_HEARD_ACCEPT);
    run_until(&b, 20 * MS);
    h = heard(&b, PROBE_HEARD_STATION);
    memcpy(h.mac, other, MAC_LEN);
    take(&b, probe_fsm_hear(&b.f, &h, b.now));
    run_until(&b, 100 * MS);
    assert_int_equal(b.f.station_count, 2);
    assert_memory_equal(b.f.stations[0], owner, MAC_LEN);
    assert_memory_equal(b.f.stations[1], other, MAC_LEN);
    assert_int_equal(b.f.result, PROBE_ANSWERS);
}

static void test_without_port(void **state)
{
    struct bench b = begin(0);

    (void)state;
    hear(&b, PROBE_HEARD_STATION);
    run_until(&b, 100 * MS);
    assert_int_equal(b.f.result, PROBE_HAS_STATION);
    assert_int_equal(b.syns, 0);
}

/* Answers to other probes, and forged ones that do not know the sequence number. */
static void test_foreign_answers(void **state)
{
    struct bench b = begin(443);
    struct probe_heard h;

    (void)state;
    hear(&b, PROBE_HEARD_ACCEPT); /* before the SYN */
    assert_int_equal(b.f.step, PROBE_ASKING);
    hear(&b, PROBE_HEARD_STATION);
    for (int i = 0; i < 3; i++) {
        h = heard(&b, PROBE_HEARD_ACCEPT);
        h.sequence += i == 0;
        h.to_port = (uint16_t)(h.to_port + (i == 1));
        h.ip.lo += i == 2;
        take(&b, probe_fsm_hear(&b.f, &h, b.now));
    }
    assert_int_equal(b.f.step, PROBE_KNOCKING);
    assert_int_equal(b.rsts, 0);
    h = heard(&b, PROBE_HEARD_ACCEPT);
    h.from_port++; /* a program of tc has changed it */
    take(&b, probe_fsm_hear(&b.f, &h, b.now));
    assert_int_equal(b.f.result, PROBE_ANSWERS);
}

/* For any input and timing, a probe ends within 4.1 s, sends at most 3 requests and 3 SYNs, and has
 * a result. */
static void test_invariants(void **state)
{
    uint64_t random = 1;

    (void)state;
    for (int run = 0; run < 20000; run++) {
        struct bench b = begin((uint16_t)(run % 3 == 0 ? 0 : 443));
        int64_t at = 0;

        while (b.f.step != PROBE_DONE) {
            struct probe_heard h =
                heard(&b, (enum probe_heard_kind)random_below(&random, PROBE_HEARD_OWN_PROBE + 1));

            at += (int64_t)random_below(&random, 900) * MS;
            run_until(&b, at);
            h.mac[5] = (uint8_t)random_below(&random, 8);
            h.sequence += random_below(&random, 4) == 0;
            take(&b, probe_fsm_hear(&b.f, &h, b.now));
            assert_true(at < 6000 * MS);
        }
        assert_true(b.requests <= 3 && b.syns <= 3);
        assert_int_not_equal(b.f.result, PROBE_UNDECIDED);
        assert_true(b.f.station_count <= PROBE_STATIONS_MAX);
        assert_true((b.f.result == PROBE_NO_STATION) == (b.f.station_count == 0));
        assert_false(mono_is_set(b.f.due));
    }
}

/* Three witnesses ask at once, and the owner replies to each request. */
static void test_saves_requests(void **state)
{
    struct bench b = begin(0);
    const struct probe_question q = b.f.question;

    (void)state;
    b.requests = 0;
    b.f.saves_requests = true;
    probe_fsm_start(&b.f, &q, b.now);
    run_until(&b, 999 * MS);
    assert_int_equal(b.requests, 1);
    run_until(&b, 1999 * MS);
    assert_int_equal(b.requests, 2);
    assert_int_equal(b.f.result, PROBE_UNDECIDED);
    run_until(&b, 2000 * MS);
    assert_int_equal(b.f.result, PROBE_NO_STATION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_saves_requests),
        cmocka_unit_test(test_results),
        cmocka_unit_test(test_syn_for_a_pod_of_this_node),
        cmocka_unit_test(test_silence),
        cmocka_unit_test(test_two_owners),
        cmocka_unit_test(test_without_port),
        cmocka_unit_test(test_foreign_answers),
        cmocka_unit_test(test_invariants),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
