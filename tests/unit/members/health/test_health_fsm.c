/* SPDX-License-Identifier: Apache-2.0 */
#include "health/health_fsm.h"

#include "base/macro.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct mono at(int64_t ms)
{
    return (struct mono){NS_PER_SEC + ms * NS_PER_MS};
}

static void the_smaller_side_is_isolated(void **state)
{
    static const struct {
        struct self_evidence evidence;
        enum self_state state;
        bool has_majority;
    } cases[] = {
        {{0, 0, true, false}, SELF_CONNECTED, true},  {{0, 1, false, false}, SELF_CONNECTED, false},
        {{0, 1, true, false}, SELF_ISOLATED, false},  {{1, 1, true, false}, SELF_CONNECTED, true},
        {{0, 2, false, false}, SELF_ISOLATED, false}, {{1, 2, false, false}, SELF_CONNECTED, false},
        {{1, 3, false, false}, SELF_ISOLATED, false}, {{2, 2, false, false}, SELF_CONNECTED, true},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct self_health s = SELF_HEALTH_INIT;

        self_health_update(&s, at(0), cases[i].evidence);
        assert_int_equal(s.state, cases[i].state);
        assert_int_equal(s.has_majority, cases[i].has_majority);
    }
}

/* Lets one second pass, and returns whether the witness was probed. */
static bool probes(struct self_health *s, int64_t second, struct self_evidence e)
{
    self_health_update(s, at(1000 * second), e);
    return self_health_take_probe(s, at(1000 * second));
}

static void the_witness_only_breaks_a_tie(void **state)
{
    const struct self_evidence half = {.lost = 1, .has_witness = true};
    struct self_health s = SELF_HEALTH_INIT;

    (void)state;
    assert_false(probes(&s, 0, (struct self_evidence){.heard = 1, .has_witness = true}));
    assert_false(probes(&s, 1, (struct self_evidence){.lost = 1}));
    for (int second = 2; second <= 16; second++) {
        assert_true(probes(&s, second, half));
        assert_int_equal(self_health_deadline(&s).ns,
                         at(1000 * second + (second < 14 ? 250 : 1000)).ns);
        assert_int_equal(self_standing(&s, false, false),
                         second < 14 ? STANDING_NO_MAJORITY : STANDING_ISOLATED);
        assert_true(self_may_vote(&s, true));
    }
    self_health_on_witness(&s);
    for (int second = 17; second <= 47; second++) { /* one answer outweighs many losses */
        assert_true(probes(&s, second, half));
        assert_int_equal(self_standing(&s, false, false),
                         second < 47 ? STANDING_NO_MAJORITY : STANDING_ISOLATED);
    }
    assert_false(probes(&s, 48, (struct self_evidence){.heard = 1, .has_witness = true}));
    assert_int_equal(self_standing(&s, false, false), STANDING_MAJORITY);
    assert_int_equal(self_standing(&s, false, true), STANDING_NO_MAJORITY);
    assert_int_equal(self_standing(&s, true, false), STANDING_RESUMED);
}

static void isolation_ends_only_when_a_peer_is_heard(void **state)
{
    const struct self_evidence one_back = {.heard = 1, .lost = 1};
    struct self_health s = SELF_HEALTH_INIT;

    (void)state;
    assert_true(self_health_update(&s, at(0), (struct self_evidence){.lost = 2}));
    assert_false(self_health_update(&s, at(6000), (struct self_evidence){.lost = 1}));
    assert_false(self_may_vote(&s, false));
    assert_true(self_health_update(&s, at(9000), one_back));
    assert_string_equal(self_state_name(s.state), "just-back");
    assert_true(self_may_vote(&s, false));
    assert_false(self_may_vote(&s, true));
    assert_true(self_was_alone(&s, at(11999)));
    assert_int_equal(self_health_deadline(&s).ns, at(12000).ns);
    assert_true(self_health_update(&s, at(12000), one_back));
    assert_true(self_may_vote(&s, true));
    assert_false(self_was_alone(&s, at(12000)));
}

static void the_witness_ends_an_isolation_by_the_carrier(void **state)
{
    const struct self_evidence half = {.lost = 1, .has_witness = true};

    (void)state;
    for (size_t lost = 1; lost <= 2; lost++) {
        const struct self_evidence down = {.lost = lost, .no_carrier = true, .has_witness = true};
        struct self_health s = SELF_HEALTH_INIT;

        assert_false(probes(&s, 0, down));
        assert_int_equal(probes(&s, 1, half), lost == 1);
        assert_int_equal(s.state, SELF_ISOLATED);
        self_health_on_witness(&s);
        (void)probes(&s, 2, half);
        (void)probes(&s, 5, half);
        assert_int_equal(self_standing(&s, false, false),
                         lost == 1 ? STANDING_NO_MAJORITY : STANDING_ISOLATED);
    }
}

static void a_stall_counts_once(void **state)
{
    struct self_health s = SELF_HEALTH_INIT;

    (void)state;
    self_health_resume(&s, at(0));
    assert_int_equal(s.state, SELF_JUST_BACK);
    self_health_update(&s, at(3000), (struct self_evidence){.heard = 2});
    self_health_resume(&s, at(0));
    assert_int_equal(s.state, SELF_CONNECTED);
}

/* Gossip reports the end of the silence before or after the peer counts as heard. */
static void the_return_of_the_only_peer_is_no_outage_of_this_node(void **state)
{
    const struct self_evidence both = {.heard = 1};

    (void)state;
    for (int64_t ended_ms = 8500; ended_ms <= 9500; ended_ms += 1000) {
        struct self_health s = SELF_HEALTH_INIT;

        self_health_update(&s, at(0), (struct self_evidence){.lost = 1});
        for (int64_t ms = 8500; ms <= 13000; ms += 100) {
            if (ms >= ended_ms)
                self_health_resume(&s, at(ended_ms));
            if (ms >= 9000)
                self_health_update(&s, at(ms), both);
            assert_int_equal(s.state, SELF_CONNECTED);
        }
        self_health_resume(&s, at(20000)); /* it has not noticed this outage */
        assert_int_equal(s.state, SELF_JUST_BACK);
    }
}

struct watch {
    struct peer_health peer;
    struct self_health self;
    int64_t ms;
    size_t more_peers; /* than two */
    unsigned probes, changes;
};

static enum peer_state pass(struct watch *w, int64_t ms, enum speaker_evidence speaker,
                            bool answers)
{
    w->probes = w->changes = 0;
    for (int64_t end = w->ms + ms; w->ms < end; w->ms += 10) {
        w->changes += peer_health_update(&w->peer, at(w->ms), speaker, &w->self);
        if (!peer_health_take_probe(&w->peer, at(w->ms), 2 + w->more_peers))
            continue;
        w->probes++;
        if (answers)
            peer_health_on_kernel(&w->peer, at(w->ms));
    }
    return w->peer.state;
}

static void a_reboot_after_a_graceful_leave_is_noticed(void **state)
{
    struct watch w = {0};

    (void)state;
    assert_int_equal(pass(&w, 1000, SPEAKER_HEARD, true), PEER_HEALTHY);
    assert_int_equal(w.probes, 0);
    assert_int_equal(pass(&w, 30000, SPEAKER_LEFT, true), PEER_SPEAKER_DOWN);
    assert_int_equal(w.changes, 1);
    assert_int_equal(pass(&w, 900, SPEAKER_LEFT, false), PEER_SPEAKER_DOWN);
    assert_int_equal(pass(&w, 400, SPEAKER_LEFT, false), PEER_DEAD);
    assert_int_equal(pass(&w, 59000, SPEAKER_LEFT, true), PEER_DEAD); /* its Pods are not up yet */
    assert_int_equal(pass(&w, 2000, SPEAKER_LEFT, true), PEER_SPEAKER_DOWN);
    pass(&w, 300000, SPEAKER_LEFT, true);
    pass(&w, 60000, SPEAKER_LEFT, true);
    assert_in_range(w.probes, 10, 12);
}

static void a_stalled_speaker_is_never_dead_in_between(void **state)
{
    struct watch w = {0};

    (void)state;
    assert_int_equal(pass(&w, 5000, SPEAKER_STALLED, true), PEER_SPEAKER_DOWN);
    peer_health_on_kernel(&w.peer, at(w.ms - 150));
    pass(&w, 5000, SPEAKER_LOST, true);
    assert_int_equal(w.changes, 0);
}

static void a_crash_is_no_death_for_a_node_that_has_not_watched(void **state)
{
    struct watch w = {.peer.lacks_heartbeats = true, .more_peers = 1000};

    (void)state;
    assert_int_equal(pass(&w, 500, SPEAKER_LOST, false), PEER_SPEAKER_DOWN);
    assert_int_equal(pass(&w, 500, SPEAKER_LOST, true), PEER_SPEAKER_DOWN);
    assert_int_equal(pass(&w, 24000, SPEAKER_LOST, true), PEER_SPEAKER_DOWN);
    assert_in_range(w.probes, 3, 4);
    assert_int_equal(w.changes, 0);
}

/* Its watchers may have died with it, or this node may be on the smaller side. */
static void a_death_without_a_vote_takes_one_second_at_any_size(void **state)
{
    (void)state;
    for (int isolates = 0; isolates < 2; isolates++) {
        struct watch w = {.peer.lacks_heartbeats = true, .more_peers = 1000};

        assert_int_equal(pass(&w, 500, SPEAKER_LOST, false), PEER_SPEAKER_DOWN);
        w.self.state = isolates ? SELF_ISOLATED : SELF_CONNECTED;
        assert_int_equal(pass(&w, 510, SPEAKER_LOST, false), PEER_DEAD);
    }
}

static void other_deaths_wait_for_no_probe(void **state)
{
    struct watch voted = {.peer.lacks_heartbeats = true}, unwatched = {0};
    struct watch isolated = {.peer.lacks_heartbeats = true, .self.state = SELF_ISOLATED};

    (void)state;
    assert_int_equal(pass(&voted, 10, SPEAKER_MISSED, false), PEER_DEAD);
    assert_int_equal(pass(&unwatched, 10, SPEAKER_LOST, false), PEER_DEAD);
    assert_int_equal(pass(&isolated, 10, SPEAKER_LOST, false), PEER_DEAD);
}

static void each_step_of_a_failure_is_one_change(void **state)
{
    static const struct {
        enum speaker_evidence speaker;
        const char *state;
        unsigned changes;
    } steps[] = {
        {SPEAKER_MISSED, "dead", 1},
        {SPEAKER_LOST, "dead", 0},
        {SPEAKER_HELD_DOWN, "healthy", 1},
        {SPEAKER_HEARD, "healthy", 1},
        {SPEAKER_UNREACHABLE, "unreachable", 1},
    };
    struct watch w = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        assert_string_equal(peer_state_name(pass(&w, 3000, steps[i].speaker, false)),
                            steps[i].state);
        assert_int_equal(w.changes, steps[i].changes);
    }
}

static void probes_of_an_isolated_node_prove_nothing(void **state)
{
    struct watch w = {.self.state = SELF_ISOLATED};

    (void)state;
    assert_int_equal(pass(&w, 10000, SPEAKER_LEFT, false), PEER_SPEAKER_DOWN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_smaller_side_is_isolated),
        cmocka_unit_test(the_witness_only_breaks_a_tie),
        cmocka_unit_test(isolation_ends_only_when_a_peer_is_heard),
        cmocka_unit_test(the_witness_ends_an_isolation_by_the_carrier),
        cmocka_unit_test(a_stall_counts_once),
        cmocka_unit_test(the_return_of_the_only_peer_is_no_outage_of_this_node),
        cmocka_unit_test(a_reboot_after_a_graceful_leave_is_noticed),
        cmocka_unit_test(a_stalled_speaker_is_never_dead_in_between),
        cmocka_unit_test(a_crash_is_no_death_for_a_node_that_has_not_watched),
        cmocka_unit_test(a_death_without_a_vote_takes_one_second_at_any_size),
        cmocka_unit_test(other_deaths_wait_for_no_probe),
        cmocka_unit_test(each_step_of_a_failure_is_one_change),
        cmocka_unit_test(probes_of_an_isolated_node_prove_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
