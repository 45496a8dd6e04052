/* SPDX-License-Identifier: Apache-2.0 */
/* Which peers keep shadows, lose their connections and get them back. */
#include "relay/shadow_peers.h"

#include "relay/handoff_post.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NOW ((struct mono){1000 * NS_PER_SEC})

enum { ELM, FIR, NODES, LINKS = 2 };

static const char *const names[NODES] = {"elm", "fir"};

static struct lab {
    struct shadow_peers peers;
    struct relay_link link[LINKS], *items[LINKS];
    struct relay_links links;
    struct known_node fir;
} lab;

static struct relay_peer *peer(size_t link, size_t node)
{
    return &lab.link[link].fsm.peers[node];
}

static void set_epoch(size_t node, uint32_t epoch)
{
    for (size_t i = 0; i < LINKS; i++)
        peer(i, node)->shadow_epoch = epoch;
}

static void note_change(void *changed, uint64_t id)
{
    *(unsigned *)changed += id == handoff_id_of(names[ELM]) ? 1 : 10;
}

/* Reads the links. Each report of elm adds 1 to the result, and each of fir 10. */
static unsigned changes(void)
{
    unsigned changed = 0;

    (void)shadow_peers_read(&lab.peers, &(struct peer_states){0}, &lab.links, NOW, note_change,
                            &changed);
    return changed;
}

static bool is_keeper(size_t node)
{
    return shadow_peers_get(&lab.peers, handoff_id_of(names[node])).version != 0;
}

static int begin(void **state)
{
    (void)state;
    memset(&lab, 0, sizeof(lab));
    lab.links = (struct relay_links){lab.items, LINKS, LINKS};
    for (size_t i = 0; i < LINKS; i++) {
        lab.items[i] = &lab.link[i];
        lab.link[i].fsm.count = NODES;
        for (size_t node = 0; node < NODES; node++) {
            *peer(i, node) = (struct relay_peer){.is_verified = true, .shadow_epoch = 7};
            (void)snprintf(peer(i, node)->node, RELAY_NAME_SIZE, "%s", names[node]);
        }
    }
    assert_int_equal(changes(), 11);
    return 0;
}

static int end(void **state)
{
    (void)state;
    free(lab.peers.items);
    return 0;
}

/* --- keepers --- */

static void a_new_epoch_is_reported_once(void **state)
{
    (void)state;
    assert_int_equal(changes(), 0);
    set_epoch(FIR, 9);
    assert_int_equal(changes(), 10);
    assert_int_equal(changes(), 0);
    set_epoch(FIR, 3); /* a new speaker starts with any number */
    assert_int_equal(changes(), 10);
    assert_true(is_keeper(ELM) && is_keeper(FIR));
}

static void a_keeper_needs_no_verified_link_and_each_return_is_reported(void **state)
{
    (void)state;
    peer(0, ELM)->is_verified = false;
    (void)changes();
    assert_true(is_keeper(ELM));
    peer(1, ELM)->is_verified = false;
    assert_int_equal(changes(), 1);
    assert_true(is_keeper(ELM));
    assert_int_equal(changes(), 0);
    for (size_t i = 0; i < LINKS; i++) {
        peer(i, ELM)->is_verified = true;
        assert_int_equal(changes(), 1);
    }
}

static void a_keeper_needs_a_running_speaker_with_the_feature(void **state)
{
    static const enum relay_member gone[] = {RELAY_MEMBER_NO_SPEAKER, RELAY_MEMBER_LEFT,
                                             RELAY_MEMBER_DEAD};

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(gone); i++) {
        peer(0, FIR)->member = peer(1, FIR)->member = gone[i];
        assert_int_equal(changes(), 10);
        assert_false(is_keeper(FIR));
        peer(0, FIR)->member = peer(1, FIR)->member = RELAY_MEMBER_ALIVE;
        assert_int_equal(changes(), 10);
    }
    set_epoch(FIR, 0);
    assert_int_equal(changes(), 10);
    assert_false(is_keeper(FIR));
}

/* It would never release its entries. */
static void a_peer_without_the_feature_is_foreign_until_it_has_it(void **state)
{
    (void)state;
    set_epoch(FIR, 0);
    (void)changes();
    assert_int_equal(shadow_peers_get(&lab.peers, handoff_id_of("fir")).health,
                     SHADOW_PEER_FOREIGN);
    assert_int_equal(shadow_peers_get(&lab.peers, handoff_id_of("elm")).health, SHADOW_PEER_ALIVE);
    set_epoch(FIR, 7);
    (void)changes();
    assert_int_equal(shadow_peers_get(&lab.peers, handoff_id_of("fir")).health, SHADOW_PEER_ALIVE);
}

/* --- health --- */

static bool has_new_death(void)
{
    struct peer_states states = {0};
    static char name[] = "fir";
    bool result;

    lab.fir.name = name;
    (void)map_put_str(&states.peers, "fir", &lab.fir);
    result = shadow_peers_read(&lab.peers, &states, &lab.links, NOW, note_change, &(unsigned){0});
    map_done(&states.peers);
    return result;
}

static enum shadow_health health_of_fir(void)
{
    (void)has_new_death();
    return shadow_peers_get(&lab.peers, handoff_id_of("fir")).health;
}

static void each_death_is_reported_once(void **state)
{
    (void)state;
    lab.fir.health.state = PEER_DEAD;
    assert_int_equal(health_of_fir(), SHADOW_PEER_ALIVE); /* it is no longer in the cluster */
    lab.fir.is_watched = true;
    for (int i = 0; i < 2; i++) {
        lab.fir.health.state = PEER_SPEAKER_DOWN;
        assert_false(has_new_death());
        assert_int_equal(health_of_fir(), SHADOW_PEER_UNSURE);
        lab.fir.health.state = PEER_DEAD;
        assert_true(has_new_death());
        peer(0, FIR)->shuts_down = peer(1, FIR)->shuts_down = i == 1;
        assert_false(has_new_death());
        assert_int_equal(health_of_fir(), SHADOW_PEER_DEAD);
    }
}

static void a_shutdown_counts_as_a_death_but_a_restart_does_not(void **state)
{
    (void)state;
    peer(0, FIR)->member = RELAY_MEMBER_LEFT;
    assert_int_equal(health_of_fir(), SHADOW_PEER_UNSURE);
    peer(1, FIR)->shuts_down = true;
    assert_true(has_new_death());
    assert_int_equal(health_of_fir(), SHADOW_PEER_DEAD);
}

static void a_peer_is_alive_once_it_has_been_back_and_passed_a_test_on_each_link(void **state)
{
    struct relay_peer *p = peer(1, FIR);

    (void)state;
    p->member_since = p->passed = mono_add(NOW, -2 * NS_PER_SEC);
    for (int fault = 0; fault < 5; fault++) {
        const struct relay_peer good = *p;

        assert_int_equal(health_of_fir(), SHADOW_PEER_ALIVE);
        p->is_verified = fault != 0;
        p->is_cut_off = fault == 1;
        p->silent_ns = fault == 2 ? NS_PER_SEC : 0;
        p->passed.ns -= fault == 3;
        if (fault == 4)
            p->member_since = p->passed = mono_add(NOW, -NS_PER_SEC);
        assert_int_equal(health_of_fir(), SHADOW_PEER_UNSURE);
        *p = good;
    }
}

static void a_peer_that_has_sent_no_hello_is_alive_only_after_the_time_for_tests(void **state)
{
    (void)state;
    lab.link[0].fsm.count = lab.link[1].fsm.count = 1;
    lab.fir.is_watched = true;
    (void)peer_health_update(&lab.fir.health, mono_add(NOW, -9 * NS_PER_SEC), SPEAKER_HEARD,
                             &SELF_HEALTH_INIT);
    assert_int_equal(health_of_fir(), SHADOW_PEER_UNSURE);
    assert_false(is_keeper(FIR));
    lab.fir.health.came.ns -= NS_PER_SEC;
    assert_int_equal(health_of_fir(), SHADOW_PEER_ALIVE);

    (void)peer_health_update(&lab.fir.health, NOW, SPEAKER_MISSED, &SELF_HEALTH_INIT);
    (void)peer_health_update(&lab.fir.health, NOW, SPEAKER_HEARD, &SELF_HEALTH_INIT);
    assert_int_equal(health_of_fir(), SHADOW_PEER_UNSURE);
    lab.link[0].fsm.count = NODES; /* a link that knows it decides */
    assert_int_equal(health_of_fir(), SHADOW_PEER_ALIVE);
}

static void a_crash_is_no_death(void **state)
{
    (void)state;
    peer(0, FIR)->member = peer(1, FIR)->member = RELAY_MEMBER_NO_SPEAKER;
    assert_int_equal(health_of_fir(), SHADOW_PEER_UNSURE);
}

static void a_dead_peer_without_the_feature_keeps_its_connections(void **state)
{
    (void)state;
    set_epoch(FIR, 0);
    lab.fir.is_watched = true;
    lab.fir.health.state = PEER_DEAD;
    assert_false(has_new_death());
}

static void a_keeper_that_the_links_forget_is_reported_once(void **state)
{
    (void)state;
    lab.link[0].fsm.count = lab.link[1].fsm.count = 1;
    assert_int_equal(changes(), 10);
    assert_int_equal(changes(), 0);
    assert_false(is_keeper(FIR));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

static void lost_entries_count_as_a_death_while_the_peer_says_so(void **state)
{
    (void)state;
    peer(1, FIR)->has_lost_entries = true;
    assert_true(has_new_death());
    peer(1, FIR)->has_lost_entries = false;
    assert_int_equal(health_of_fir(), SHADOW_PEER_ALIVE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_epoch_is_reported_once),
        TEST(a_keeper_needs_no_verified_link_and_each_return_is_reported),
        TEST(a_keeper_needs_a_running_speaker_with_the_feature),
        TEST(a_peer_without_the_feature_is_foreign_until_it_has_it),
        TEST(each_death_is_reported_once),
        TEST(a_shutdown_counts_as_a_death_but_a_restart_does_not),
        TEST(lost_entries_count_as_a_death_while_the_peer_says_so),
        TEST(a_peer_is_alive_once_it_has_been_back_and_passed_a_test_on_each_link),
        TEST(a_peer_that_has_sent_no_hello_is_alive_only_after_the_time_for_tests),
        TEST(a_crash_is_no_death),
        TEST(a_dead_peer_without_the_feature_keeps_its_connections),
        TEST(a_keeper_that_the_links_forget_is_reported_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
