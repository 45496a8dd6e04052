/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of agreement.h one by one. tests/sim/run plays whole histories. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "run/agreement.h"

#define HOUR (3600 * NS_PER_SEC)
#define LIST(...)                                                                                  \
    (struct holdings)                                                                              \
    {                                                                                              \
        (struct holding[]){__VA_ARGS__}, ARRAY_SIZE(((struct holding[]){__VA_ARGS__}))             \
    }

static struct holding assigned(const char *service, uint32_t ip, uint32_t stamp)
{
    return (struct holding){.service = service, .addrs = {ip_v4(ip)}, .count = 1, .stamp = stamp};
}

static struct holding announced(const char *service, uint32_t ip, uint32_t stamp)
{
    struct holding h = assigned(service, ip, stamp);

    h.is_announced = true;
    return h;
}

static struct host_holdings host(int64_t age_ns, struct holdings list)
{
    return (struct host_holdings){.node = "oak", .age_ns = age_ns, .revision = 8, .assigned = list};
}

/* Both hosts must come to the same result. */
static void check(struct host_holdings x, struct host_holdings y, struct holdings want)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct agreement_question questions[] = {
        {.own = x, .is_running = true, .peers = &y, .peer_count = 1},
        {.own = y, .is_running = true, .peers = &x, .peer_count = 1},
    };

    for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
        const struct agreement reached = agreement_reach(&questions[i], a);

        assert_true(holdings_same(&reached.in_force, &want));
    }
}

static void an_announced_holding_comes_first(void **)
{
    check(host(HOUR, LIST(announced("web", 1, 3))),
          host(HOUR, LIST(assigned("api", 1, 7), assigned("web", 2, 7))),
          LIST(assigned("web", 1, 0)));
}

static void a_later_holding_replaces_an_earlier_one(void **)
{
    check(host(HOUR, LIST(announced("web", 1, 3))), host(HOUR, LIST(announced("web", 2, 7))),
          LIST(assigned("web", 2, 0)));
}

static void a_late_host_yields(void **)
{
    const struct holdings first = LIST(announced("web", 1, 3)),
                          second = LIST(announced("web", 2, 7));

    check(host(HOUR, first), host(HOUR - AGREEMENT_TOGETHER_NS - 1, second), first);
    check(host(HOUR, first), host(HOUR - AGREEMENT_TOGETHER_NS, second), second);
}

static void the_most_recent_state_wins_a_common_start(void **)
{
    const struct holdings old = LIST(announced("web", 1, 4)), recent = LIST(assigned("web", 2, 8));

    check(host(AGREEMENT_TOGETHER_NS - 1, old), host(0, recent), recent);
    check(host(AGREEMENT_TOGETHER_NS, old), host(0, recent), old);
}

/* Two hosts with old states have each assigned an IP, and the third one starts a moment later. */
static void first_ips_do_not_displace_a_saved_state(void **)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct agreement_question q = {.own = host(0, (struct holdings){0})};
    const struct agreement reached = agreement_reach(&q, a);
    const struct holdings saved = LIST(assigned("web", 2, q.own.revision));

    check(agreement_conclude(&q, &reached, &LIST(assigned("web", 1, 0)), a), host(0, saved), saved);
}

static void an_announcement_decides_between_first_ips(void **)
{
    const struct holdings in_use = LIST(announced("api", 2, 1), announced("web", 1, 1));

    check(host(0, LIST(assigned("api", 1, 1), assigned("web", 2, 1))), host(0, in_use), in_use);
}

static void the_host_with_more_changes_decides_between_first_ips(void **)
{
    const struct holdings grown = LIST(assigned("api", 2, 1), assigned("web", 1, 1));
    struct host_holdings fresh = host(0, LIST(assigned("api", 1, 1), assigned("web", 2, 1)));

    fresh.revision = 2;
    check(fresh, host(0, grown), grown);
}

static void services_that_one_host_has_together_share_their_ip(void **)
{
    const struct holdings both = LIST(assigned("mail", 1, 7), announced("web", 1, 3));

    check(host(HOUR, LIST(announced("web", 1, 3))), host(HOUR, both), both);
}

/* The host that still has the old name goes on serving the IP. */
static void a_renamed_service_displaces_nothing_before_its_file_arrives(void **)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct holding renamed = announced("new", 1, 7);
    const struct host_holdings peer = host(HOUR, (struct holdings){&renamed, 1});
    const struct agreement_question q = {.own = host(HOUR, LIST(announced("old", 1, 3))),
                                         .is_running = true,
                                         .peers = &peer,
                                         .peer_count = 1};

    assert_int_equal(agreement_reach(&q, a).best.count, 1);
    renamed.is_fixed = true;
    assert_int_equal(agreement_reach(&q, a).best.count, 2);
    assert_int_equal(agreement_reach(&q, a).in_force.count, 1);
}

static void a_peer_without_ranks_is_overruled_once(void **)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct holdings own = LIST(announced("web", 1, 3));
    struct host_holdings peer = host(HOUR, LIST(assigned("web", 2, 0)));
    struct agreement_question q = {
        .own = host(HOUR, own), .is_running = true, .peers = &peer, .peer_count = 1};

    peer.node = NULL;
    agreement_guess_ranks(&peer, a);
    for (int round = 0; round < 2; round++) {
        const struct agreement reached = agreement_reach(&q, a);

        assert_true(holdings_same(&reached.in_force, &own));
        q.own = agreement_conclude(&q, &reached, &own, a);
        assert_int_equal(q.own.revision, peer.revision + 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_announced_holding_comes_first),
        cmocka_unit_test(a_later_holding_replaces_an_earlier_one),
        cmocka_unit_test(a_late_host_yields),
        cmocka_unit_test(the_most_recent_state_wins_a_common_start),
        cmocka_unit_test(first_ips_do_not_displace_a_saved_state),
        cmocka_unit_test(an_announcement_decides_between_first_ips),
        cmocka_unit_test(the_host_with_more_changes_decides_between_first_ips),
        cmocka_unit_test(services_that_one_host_has_together_share_their_ip),
        cmocka_unit_test(a_renamed_service_displaces_nothing_before_its_file_arrives),
        cmocka_unit_test(a_peer_without_ranks_is_overruled_once),
    };

    return cmocka_run_group_tests_name("agreement", tests, NULL, NULL);
}
