/* SPDX-License-Identifier: Apache-2.0 */
/* The announcer with its engines: what it passes to them, and when. */
#include "announce/announcer.h"

#include "base/log.h"
#include "base/mem.h"
#include "node.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static int set_up(void **state)
{
    static struct node_under_test n;

    node_begin(&n, true);
    *state = &n;
    return 0;
}

static int tear_down(void **state)
{
    node_end(*state);
    return 0;
}

static size_t count(const struct node_under_test *n)
{
    return l2_count(announcer_l2(n->a));
}

static void starts_the_engines(void **state)
{
    struct node_under_test *n = *state;

    assert_int_equal(fake_tcp.listens, 179);
    fixture_peer(&n->f, "tor", "198.18.0.2", NULL);
    node_configure(n, NULL);
    assert_non_null(strstr(bench_options(&n->b, "tor"), " 90/30 "));
    node_start_elm(n, true);
    bench_pass(&n->b, 2000);
    assert_true(membership_is_alive(n->elm, "oak")); /* the secret is the same */
    assert_true(n->again > 0);
}

/* A node that announces one of our addresses may not know us, so we contact it. Here it has
 * restarted. */
static void a_rival_is_sought(void **state)
{
    struct node_under_test *n = *state;

    node_put(n, &n->services[0], "192.0.2.1");
    announcer_flush(n->a, true);
    node_start_elm(n, true);
    node_join_elm(n);
    bench_pass(&n->b, 2000);
    assert_true(membership_is_alive(n->elm, "oak"));
    membership_free(n->elm);
    node_start_elm(n, false);
    bench_pass(&n->b, 2000);
    assert_false(membership_is_alive(n->elm, "oak"));
    fake_announce(fixture_ip("192.0.2.1"), NODE_IFINDEX);
    bench_run(&n->b);
    assert_true(membership_is_alive(n->elm, "oak"));
}

static void tells_the_peering_of_our_node(void **state)
{
    struct object me = {.kind = OBJ_NODE};
    struct node_under_test *n = *state;

    fixture_peer(&n->f, "elm's", "198.18.0.3", "elm");
    fixture_peer(&n->f, "ours", "198.18.0.2", "oak")->dual_stack_address_family = true;
    me.node.internal_v4 = fixture_ip("192.0.2.1");
    node_configure(n, &me);
    assert_string_equal(bench_peers(&n->b), "ours");
    assert_string_equal(bench_options(&n->b, "ours"),
                        "198.18.0.2 64512>64500 ttl 64 90/30 v4 v6 id 192.0.2.1");
    assert_non_null(bench_view(&n->b, "ours").bgp.no_next_hop[BGP_IPV6]);
    me.node.internal_v6 = fixture_ip("2001:db8::1");
    node_configure(n, &me);
    assert_null(bench_view(&n->b, "ours").bgp.no_next_hop[BGP_IPV6]);
    n->f.cfg.nodes.count = 1; /* the configuration does not know it */
    node_configure(n, &me);
    assert_string_equal(bench_peers(&n->b), "");
}

/* Two Services swap their addresses: the node answers for both without interruption. */
static void addresses_that_move_are_answered(void **state)
{
    struct node_under_test *n = *state;

    node_put(n, &n->services[0], "192.0.2.1");
    node_put(n, &n->services[1], "192.0.2.2");
    announcer_flush(n->a, true);
    node_put(n, &n->services[0], "192.0.2.2");
    announcer_flush(n->a, false);
    assert_true(node_answers("192.0.2.1")); /* the other one was not put yet */
    node_put(n, &n->services[1], "192.0.2.1");
    assert_true(node_answers("192.0.2.1"));
    announcer_flush(n->a, true);
    assert_int_equal(count(n), 2);
    assert_true(node_answers("192.0.2.1") && node_answers("192.0.2.2"));
    assert_int_equal(n->begins, 4);
    assert_int_equal(n->ends, 2);
    /* each address now belongs to the other Service */
    announcer_drop(n->a, &n->services[0], "serviceDeleted");
    announcer_flush(n->a, true);
    assert_true(node_answers("192.0.2.1") && !node_answers("192.0.2.2"));
}

/* An address that changes and changes back between two flushes is not dropped. */
static void an_address_that_returns_is_kept(void **state)
{
    struct node_under_test *n = *state;

    node_put(n, &n->services[0], "192.0.2.1");
    node_put(n, &n->services[0], "192.0.2.2");
    node_put(n, &n->services[0], "192.0.2.1");
    announcer_flush(n->a, true);
    assert_int_equal(count(n), 1);
    assert_true(node_answers("192.0.2.1"));
}

/* Withdraws addresses incrementally, like a feed with thousands of Services. */
static void addresses_end_one_by_one(void **state)
{
    struct node_under_test *n = *state;

    node_put(n, &n->services[0], "192.0.2.1");
    node_put(n, &n->services[1], "192.0.2.2");
    assert_true(announcer_is_settled(n->a));
    announcer_drop(n->a, &n->services[0], "serviceDeleted");
    announcer_drop(n->a, &n->services[1], "serviceDeleted");
    for (int left = 2; left > 0; left--) {
        assert_int_equal(count(n), left);
        assert_int_equal(n->services[0].replaced + n->services[1].replaced, left);
        assert_false(announcer_is_settled(n->a));
        announcer_settle_one(n->a);
    }
    assert_int_equal(count(n), 0);
    assert_true(announcer_is_settled(n->a));
}

/* Another Service has the same address, and keeps it. */
static void a_record_can_be_freed(void **state)
{
    struct node_under_test *n = *state;
    struct announced *record = xcalloc(1, sizeof(*record));

    node_put(n, record, "192.0.2.1");
    node_put(n, &n->services[1], "192.0.2.1");
    announcer_drop(n->a, record, "serviceDeleted");
    assert_false(announcer_is_settled(n->a));
    announcer_forget(n->a, record);
    free(record);
    assert_true(announcer_is_settled(n->a));
    assert_true(node_answers("192.0.2.1"));
    announcer_flush(n->a, true);
    assert_true(node_answers("192.0.2.1"));
    announcer_drop(n->a, &n->services[1], "serviceDeleted");
    announcer_flush(n->a, true);
    assert_int_equal(count(n), 0);
}

/* The records of other Services stand before its own among the addresses to release. */
static void a_record_is_freed_among_others(void **state)
{
    struct node_under_test *n = *state;

    node_put(n, &n->services[0], "192.0.2.1");
    node_put(n, &n->services[1], "192.0.2.2");
    announcer_drop(n->a, &n->services[0], "serviceDeleted");
    announcer_drop(n->a, &n->services[1], "serviceDeleted");
    announcer_forget(n->a, &n->services[0]);
    assert_false(node_answers("192.0.2.1"));
    assert_true(node_answers("192.0.2.2")); /* until the next flush */
    assert_false(announcer_is_settled(n->a));
}

static void discard(void *arg, enum log_level level, const char *line, size_t len)
{
    (void)arg;
    (void)level;
    (void)line;
    (void)len;
}

static void count_conflicts(void *arg, enum log_level level, const char *line, size_t len)
{
    CLEANUP(xfreep) char *text = xstrndup(line, len);

    if (level == LOG_ERROR && strstr(text, "event=conflictingAdvertisements service=default/web "
                                           "advertisement=one other=two field=localPref") != NULL)
        ++*(unsigned *)arg;
}

static void a_conflict_is_logged_once(void **state)
{
    struct node_under_test *n = *state;
    const struct ip ip = fixture_ip("192.0.2.1");
    const struct node_verdict verdict = {
        .action = ANNOUNCE,
        .ips = &ip,
        .ip_count = 1,
        .pool = &n->f.pool,
        .refusals = {"conflictingAdvertisements", "notOwner"},
        .bgp = {.reason = BGP_CONFLICTING_ADVERTISEMENTS,
                .conflict = ADV_CONFLICT_LOCAL_PREF,
                .conflict_a = fixture_bgp(&n->f, "one", NULL),
                .conflict_b = fixture_bgp(&n->f, "two", NULL)},
    };
    unsigned lines = 0;

    log_set_output(count_conflicts, &lines);
    announcer_put(n->a, &n->services[0], &verdict);
    announcer_put(n->a, &n->services[0], &verdict);
    log_set_output(discard, NULL);
    assert_int_equal(lines, 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(starts_the_engines),
        TEST(a_rival_is_sought),
        TEST(tells_the_peering_of_our_node),
        TEST(addresses_that_move_are_answered),
        TEST(an_address_that_returns_is_kept),
        TEST(addresses_end_one_by_one),
        TEST(a_record_can_be_freed),
        TEST(a_record_is_freed_among_others),
        TEST(a_conflict_is_logged_once),
    };

    log_set_output(discard, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
