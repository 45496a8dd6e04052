/* SPDX-License-Identifier: Apache-2.0 */
#include "relay/relay_fsm.h"

#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* One letter stands for a peer's name, IP and MAC address. */
static struct relay_host host(int ip, int mac)
{
    return (struct relay_host){ip_v4(0xc0000200 + (uint32_t)ip), {2, 0, 0, 0, 0, (uint8_t)mac}};
}

static bool hello(struct relay_fsm *f, int name, int ip, int mac)
{
    const struct relay_hello h = {.host = host(ip, mac), .node = {(char)name}};

    return relay_fsm_on_hello(f, f->tested, &h);
}

/* `peers` have returned the test of the previous round, which was `ms` ago. */
static void round_after(struct relay_fsm *f, uint32_t ms, const char *peers)
{
    struct relay_echo echoes[4] = {0};
    size_t n = 0;

    for (; peers[n] != '\0'; n++)
        echoes[n] = (struct relay_echo){host(peers[n], peers[n]), RELAY_LEASE_MS - ms};
    relay_fsm_on_round(f, mono_add(f->tested, ms * NS_PER_MS), echoes, n);
}

static void assert_asked(const struct relay_fsm *f, const char *want)
{
    CLEANUP(xfreep) struct relay_order *order = xmalloc(sizeof(*order));
    char got[RELAY_PEERS_MAX + 1] = "";

    relay_fsm_order(f, order);
    assert_int_equal(order->count, f->count);
    for (size_t i = 0; i < order->asked; i++)
        got[i] = (char)order->hosts[i].mac[5];
    assert_string_equal(got, want);
}

static struct relay_fsm *with_three_peers(void)
{
    struct relay_fsm *f = xcalloc(1, sizeof(*f));

    round_after(f, 1000, "");
    for (int c = 'a'; c <= 'c'; c++)
        assert_true(hello(f, c, c, c));
    assert_asked(f, "");
    round_after(f, 1000, "abc");
    assert_asked(f, "abc");
    return f;
}

static void a_silent_peer_is_asked_last_and_then_not_at_all(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = with_three_peers();

    (void)state;
    for (int i = 0; i < 3; i++) {
        round_after(f, 1000, "bc");
        assert_asked(f, "bca");
    }
    round_after(f, 1000, "bc");
    assert_asked(f, "bc");
    round_after(f, 1000, "abc");
    assert_asked(f, "abc");
    relay_fsm_find(f, "b")->is_dead = true;
    assert_asked(f, "acb");
    for (int i = 0; i < RELAY_LEASE_MS / 1000; i++)
        round_after(f, 1000, "bc");
    assert_null(relay_fsm_find(f, "a"));
}

static void a_node_that_hears_nothing_keeps_its_peers(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = with_three_peers();

    (void)state;
    for (int i = 0; i < 60; i++) {
        round_after(f, 1000, "");
        relay_fsm_on_arrivals(f, 7);
    }
    for (int i = 0; i < 3; i++) { /* one packet shows that the link works */
        assert_asked(f, "abc");
        round_after(f, 1000, "");
        relay_fsm_on_arrivals(f, 8);
    }
    assert_asked(f, "");
}

static void a_peer_or_a_client_shows_that_the_others_have_failed(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = with_three_peers();

    (void)state;
    for (int i = 0; i < 4; i++) {
        round_after(f, 1000, "c");
        relay_fsm_on_arrivals(f, 0);
    }
    for (uint64_t i = 0; i < 4; i++) {
        assert_asked(f, "c");
        round_after(f, 1000, "");
        relay_fsm_on_arrivals(f, i);
    }
    assert_asked(f, "");
}

static void a_stall_counts_as_one_lost_test(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = with_three_peers();

    (void)state;
    round_after(f, 60000, "c");
    assert_asked(f, "cab");
}

static void an_old_result_is_no_answer(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = with_three_peers();
    const struct relay_echo echoes[] = {{host('a', 'a'), RELAY_LEASE_MS - 2000},
                                        {host('b', 'b'), RELAY_LEASE_MS - 1000}};

    (void)state;
    relay_fsm_on_round(f, mono_add(f->tested, NS_PER_SEC), echoes, 2);
    assert_asked(f, "bac");
}

static void a_restart_keeps_the_peers_that_were_verified(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = xcalloc(1, sizeof(*f));
    const struct relay_echo echoes[] = {
        {host('a', 'a'), 90000}, {host('b', 'b'), 99000}, {host('c', 'c'), 100000}};

    (void)state;
    relay_fsm_on_round(f, (struct mono){NS_PER_SEC}, echoes, 3);
    assert_false(hello(f, 'b', 'b', 'b'));
    assert_non_null(relay_fsm_find(f, "b"));
    assert_asked(f, "bc");
}

static void no_name_or_address_appears_twice(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = with_three_peers();

    (void)state;
    assert_true(hello(f, 'a', 'b', 'c'));
    assert_int_equal(f->count, 1);
    assert_asked(f, "");
    for (int i = 1; i < 200; i++)
        hello(f, i, i, i);
    assert_int_equal(f->count, RELAY_PEERS_MAX);
}

static void resets_are_held_back_while_peers_may_be_missing(void **state)
{
    CLEANUP(xfreep) struct relay_fsm *f = with_three_peers();

    (void)state;
    assert_int_equal(relay_fsm_hold_ms(f, f->tested), 2000);
    round_after(f, 5000, "abc");
    hello(f, 'a', 'a', 'a');
    assert_int_equal(relay_fsm_hold_ms(f, f->tested), 100);
    hello(f, 'd', 'd', 'd');
    assert_int_equal(relay_fsm_hold_ms(f, f->tested), 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_silent_peer_is_asked_last_and_then_not_at_all),
        cmocka_unit_test(a_node_that_hears_nothing_keeps_its_peers),
        cmocka_unit_test(a_peer_or_a_client_shows_that_the_others_have_failed),
        cmocka_unit_test(a_stall_counts_as_one_lost_test),
        cmocka_unit_test(an_old_result_is_no_answer),
        cmocka_unit_test(a_restart_keeps_the_peers_that_were_verified),
        cmocka_unit_test(no_name_or_address_appears_twice),
        cmocka_unit_test(resets_are_held_back_while_peers_may_be_missing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
