/* SPDX-License-Identifier: Apache-2.0 */
#include "monitor/reachability_fsm.h"

#include "base/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

/*
 * A round is written as words, with a letter for the owner, the standby and each host: y answers, n
 * does not, - untold. The first word is that of this node, the second that of the standby; ??? does
 * not reply.
 */
#define CUT "--n n-y nyy"
#define WELL "--y y-y yyy"
#define BROKEN_PORT "-y- n-- ny-"

struct machine {
    struct reachability_fsm f;
    struct mono now;
};

static struct machine doubted(bool is_port)
{
    struct machine m = {.f.is_port = is_port, .now = {NS_PER_SEC}};

    reachability_fsm_on_complaint(&m.f, m.now);
    return m;
}

static void play(struct machine *m, const char *round)
{
    size_t letters = strcspn(round, " "), words = (strlen(round) + 1) / (letters + 1);

    m->now = m->f.due;
    assert_true(reachability_fsm_tick(&m->f, m->now));
    reachability_fsm_on_asked(&m->f, words - 1, m->now);
    for (size_t i = 0; i < words; i++, round += letters + 1) {
        enum reachability_answer answers[TARGETS] = {0};

        for (size_t k = 0; k < letters; k++)
            answers[k] = round[k] == 'y' ? ANSWER_YES : round[k] == 'n' ? ANSWER_NO : ANSWER_UNTOLD;
        if (round[0] != '?')
            reachability_fsm_on_answers(&m->f, (int)i - 1, answers, m->now);
    }
    if (m->f.is_asking)
        (void)reachability_fsm_tick(&m->f, m->now = m->f.due);
}

/* Plays the round while the state stays, at most 100 times. Returns how often. */
static int repeat(struct machine *m, const char *round)
{
    enum reachability_state state = m->f.state;
    int count = 0;

    for (; count < 100 && m->f.state == state; count++)
        play(m, round);
    return count;
}

static void only_evidence_makes_it_unreachable(void **state)
{
    static const struct {
        const char *name, *round;
        bool is_port;
        int rounds; /* 0: it stays reachable */
    } rows[] = {
        {"its link is cut", CUT, false, 2},
        {"no router", "--- n-- ny-", false, 2},
        {"two nodes and a router", "--n n-y", false, 2},
        {"it gets no requests", "--y n-y nyy", false, 2},
        {"another witness is cut off, too", "--- n-- nn- ny-", false, 2},
        {"one of its neighbours is gone", "--nnn n-yny", false, 2},
        {"one neighbour is cut off with the standby", "--ny n-yn", false, 0},
        {"so is another node", "--ny n-yn nyyn", false, 0},
        {"two nodes alone", "--- n--", false, 0},
        {"the standby is cut off", "--y n-n yny", false, 0},
        {"the standby of two is cut off", "--y n-n", false, 0},
        {"the router is on its side", "--y n-n nyn", false, 0},
        {"ports are isolated", "--y n-y nny", false, 0},
        {"the link is dead for all", "--n n-n nnn", false, 0},
        {"one witness reaches it", "--n n-y nyy yyy", false, 0},
        {"the standby cannot tell", "--n --- nyy", false, 0},
        {"a witness does not reply", "--n n-y ???", false, 0},
        {"nobody is left", "--n", false, 0},
        {"its proxy is broken", BROKEN_PORT, true, 8},
        {"the same with two nodes", "-y- n--", true, 8},
        {"the port is broken everywhere", "-n- n-- nn-", true, 0},
        {"only the standby is not admitted", "-y- n-- yy-", true, 0},
        {"another node replies for the standby", "--- n-- n--", true, 0},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct machine m = doubted(rows[i].is_port);
        int rounds = repeat(&m, rows[i].round);

        if (rows[i].rounds != (m.f.state == REACHABILITY_REACHABLE ? 0 : rounds))
            fail_msg("%s: state %d after %d rounds", rows[i].name, m.f.state, rounds);
    }
}

/* A kernel that does not answer for its own address must not make a standby unreachable. */
static void a_standby_must_miss_the_witness(void **state)
{
    struct machine m = {.now = {NS_PER_SEC}};

    (void)state;
    reachability_fsm_on_silence(&m.f, m.now);
    assert_int_equal(repeat(&m, "-yy n-y nyy"), 1);
    assert_int_equal(m.f.state, REACHABILITY_REACHABLE);
    reachability_fsm_on_silence(&m.f, m.now);
    assert_int_equal(repeat(&m, "-nn n-y nyy"), 2);
    assert_int_equal(m.f.state, REACHABILITY_UNREACHABLE);
}

/* The letters are for a Service IP of this node, its own IP, and a Service IP of another node. */
static void a_filter_counts_only_if_another_port_is_open(void **state)
{
    static const struct {
        const char *name, *round;
        bool moves;
    } rows[] = {
        {"two nodes", "--y nyn", true},
        {"only a witness gets through", "--n nyn nyy", true},
        {"all ports filter", "--n nyn nyn", false},
        {"one of its Service IPs answers", "--y yyy yyy", false},
        {"only the standby misses it", "--y nyy yyy", false},
        {"the standby does not reach the node at all", "--y nny", false},
        {"no other node has a Service IP", "---", false},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct machine m = doubted(false);

        play(&m, "--y n-y");
        if (repeat(&m, rows[i].round) != (rows[i].moves ? FILTER_ROUNDS : 1) ||
            (m.f.state == REACHABILITY_UNREACHABLE) != rows[i].moves)
            fail_msg("%s", rows[i].name);
    }
}

static void only_a_service_ip_shows_that_the_filter_is_gone(void **state)
{
    struct machine m = doubted(false);

    (void)state;
    play(&m, "--y n-y nyy");
    play(&m, WELL);
    assert_int_equal(repeat(&m, "--y nyy nyy"), FILTER_ROUNDS);
    assert_int_equal(repeat(&m, "---"), 100);
    assert_int_equal(repeat(&m, "--- n-- n--"), 100);
    assert_int_equal(repeat(&m, "--- y-- y--"), 4);
    assert_false(m.f.is_filter);
}

static void a_lost_message_only_delays(void **state)
{
    struct machine m = doubted(false);

    (void)state;
    play(&m, CUT);
    play(&m, "--n ??? nyy");
    assert_int_equal(repeat(&m, CUT), 1);
    assert_int_equal(m.f.state, REACHABILITY_UNREACHABLE);
}

static void only_evidence_ends_it(void **state)
{
    static const struct {
        const char *name, *round;
        bool is_port, ends;
    } rows[] = {
        {"all reach it", WELL, false, true},
        {"the standby is cut off now", "--- n-- yn-", false, true},
        {"the same with two nodes", "--y n-n", false, true},
        {"one witness does not reply", "--- y-- ???", false, true},
        {"it is alone, and reaches the router", "--y", false, true},
        {"it is alone, and knows no host", "---", false, true},
        {"it is alone, and still cut", "--n", false, false},
        {"still cut", CUT, false, false},
        {"it shares a cut-off switch with a witness", "--n n-y ynn", false, false},
        {"no witness replies", "--y ??? ???", false, false},
        {"the only witness cannot tell", "--- n--", false, false},
        {"the port accepts", "--- y-- y--", true, true},
        {"but not for all", "--- y-- n--", true, false},
        {"another node accepts in its place", "--- --- ---", true, false},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct machine m = doubted(rows[i].is_port);

        (void)repeat(&m, rows[i].is_port ? BROKEN_PORT : CUT);
        if ((repeat(&m, rows[i].round) < 100) != rows[i].ends)
            fail_msg("%s", rows[i].name);
    }
}

static int relapse(struct machine *m)
{
    reachability_fsm_on_complaint(&m->f, m->now);
    (void)repeat(m, CUT);
    return (repeat(m, WELL) - 1) * 10;
}

static void each_relapse_doubles_the_wait(void **state)
{
    static const int seconds[] = {30, 60, 120, 240, 480, 480};
    struct machine m = doubted(false);

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(seconds); i++)
        assert_int_equal(relapse(&m), seconds[i]);
    m.now = mono_add(m.now, REACHABILITY_MEMORY_NS + 1);
    assert_int_equal(relapse(&m), 30);
}

static void a_reminder_counts_only_in_a_new_process(void **state)
{
    struct machine m = {.now = {NS_PER_SEC}};

    (void)state;
    reachability_fsm_on_reminder(&m.f, m.now);
    assert_int_equal(repeat(&m, WELL), 4);
    reachability_fsm_on_reminder(&m.f, m.now);
    assert_int_equal(m.f.state, REACHABILITY_REACHABLE);
}

static void random_event(struct machine *m, uint64_t *random, bool is_heard)
{
    enum reachability_answer answers[TARGETS];

    for (int k = 0; k < TARGETS; k++)
        answers[k] = (enum reachability_answer)random_below(random, 3);
    if (is_heard)
        answers[TARGET_OWNER] = ANSWER_YES;
    m->now = mono_add(m->now, (int64_t)random_below(random, 300) * NS_PER_MS);
    if (random_below(random, 8) == 0)
        reachability_fsm_on_complaint(&m->f, m->now);
    if (reachability_fsm_tick(&m->f, m->now))
        reachability_fsm_on_asked(&m->f, (size_t)random_below(random, WITNESSES_MAX + 1), m->now);
    reachability_fsm_on_answers(&m->f, (int)random_below(random, WITNESSES_MAX + 1) - 1, answers,
                                m->now);
}

/* A node that answers stays reachable; one that does not stays unreachable for 40 s at least; and
 * only at rest is there no deadline. */
static void invariants_hold_for_random_answers(void **state)
{
    unsigned moves = 0;

    (void)state;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct machine m = doubted(seed % 4 == 0);
        uint64_t random = seed;
        struct mono since = {0};

        for (int i = 0; i < 20000; i++) {
            bool was = m.f.state == REACHABILITY_UNREACHABLE, is;

            random_event(&m, &random, seed % 3 == 0);
            is = m.f.state == REACHABILITY_UNREACHABLE;
            since = is && !was ? m.now : since;
            moves += is && !was;
            assert_false(is && seed % 3 == 0);
            assert_true(is || !was || mono_sub(m.now, since) >= 40 * NS_PER_SEC);
            assert_int_equal(mono_is_set(m.f.due), m.f.state != REACHABILITY_REACHABLE);
        }
    }
    assert_true(moves > 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_evidence_makes_it_unreachable),
        cmocka_unit_test(a_standby_must_miss_the_witness),
        cmocka_unit_test(a_lost_message_only_delays),
        cmocka_unit_test(a_filter_counts_only_if_another_port_is_open),
        cmocka_unit_test(only_a_service_ip_shows_that_the_filter_is_gone),
        cmocka_unit_test(only_evidence_ends_it),
        cmocka_unit_test(each_relapse_doubles_the_wait),
        cmocka_unit_test(a_reminder_counts_only_in_a_new_process),
        cmocka_unit_test(invariants_hold_for_random_answers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
