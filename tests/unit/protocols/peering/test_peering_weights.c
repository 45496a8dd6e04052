/* SPDX-License-Identifier: Apache-2.0 */
/* Weights of routes, and the rate limit for sending their changes to peers. */
#include "peering/peering.h"

#include "../../policy/decide/fixture.h"
#include "base/log.h"
#include "bench.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { HOLDERS = 3 };

/* The node A with the peer "ext". The advertisements are "one" and "two". */
struct world {
    struct bench b;
    struct fixture f;
    struct snapshot *cfg;
    struct bgp_adv *adv[2];
    char holders[HOLDERS];
};

static int setup(void **state)
{
    struct world *w = xcalloc(1, sizeof(*w));
    const struct peering_options options = {.node = "A"};

    fake_interface_put("eth0", 2, "198.18.0.1/24");
    bench_begin(&w->b, &options);
    fixture_init(&w->f, "A");
    fixture_peer(&w->f, "ext", "198.18.0.2", NULL);
    w->adv[0] = fixture_bgp(&w->f, "one", NULL);
    w->adv[1] = fixture_bgp(&w->f, "two", NULL);
    w->cfg = fixture_snapshot(&w->f);
    peering_set_config(w->b.peering, w->cfg, 0, fixture_ip("198.18.0.1"), (struct ip){0});
    assert_string_equal(bench_told(&w->b), "ext up");
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    bench_end(&w->b);
    fixture_done(&w->f);
    free(w);
    return 0;
}

static void put(struct world *w, size_t h, const char *address, uint16_t weight, bool adds_up)
{
    const struct bgp_ad ad = {
        .prefix = {fixture_ip(address), 32},
        .adv = w->adv[0],
        .weight = weight,
        .adds_up = adds_up,
    };

    peering_put(w->b.peering, &w->holders[h], &ad, 1, false);
}

static void put_endpoints(struct world *w, size_t h, uint16_t count)
{
    put(w, h, "10.20.30.1", count, true);
}

static void expect(struct world *w, const char *updates, const char *routes)
{
    assert_string_equal(bench_heard(&w->b), updates);
    assert_string_equal(bench_routes(&w->b), routes);
}

#define TOLD "198.18.0.2 +1"

static void test_sum(void **state)
{
    struct world *w = *state;

    put_endpoints(w, 0, 3);
    expect(w, TOLD, "10.20.30.1/32 ext weight=3");
    put_endpoints(w, 1, 2);
    bench_pass(&w->b, 1000);
    expect(w, TOLD, "10.20.30.1/32 ext weight=5");
    peering_drop(w->b.peering, &w->holders[0]);
    bench_pass(&w->b, 1000);
    expect(w, TOLD, "10.20.30.1/32 ext weight=2");
    put(w, 2, "10.20.30.1", 7, false); /* the node's weight: sent at once, as it rarely changes */
    expect(w, TOLD, "10.20.30.1/32 ext weight=7");
    put(w, 0, "10.20.30.1", 7, false);
    expect(w, "", "10.20.30.1/32 ext weight=7");
}

/* A rolling update: a Pod comes or goes every 100 ms. */
static void test_once_a_second(void **state)
{
    enum { SECONDS = 10 };
    struct world *w = *state;
    unsigned updates = 0;

    put_endpoints(w, 0, 5);
    expect(w, TOLD, "10.20.30.1/32 ext weight=5");
    for (unsigned i = 0; i < SECONDS * 10; i++) {
        put_endpoints(w, 0, i % 2 == 0 ? 4 : (uint16_t)(5 + i));
        bench_pass(&w->b, 100);
        updates += bench_heard(&w->b)[0] != '\0';
    }
    assert_in_range(updates, SECONDS - 1, SECONDS);
    put_endpoints(w, 0, 6);
    bench_pass(&w->b, 1000);
    expect(w, TOLD, "10.20.30.1/32 ext weight=6");
}

static void test_back_in_time(void **state)
{
    struct world *w = *state;

    put_endpoints(w, 0, 5);
    (void)bench_heard(&w->b);
    put_endpoints(w, 0, 4);
    bench_pass(&w->b, 500);
    put_endpoints(w, 0, 5);
    bench_pass(&w->b, 2000);
    expect(w, "", "10.20.30.1/32 ext weight=5");
}

/* Withdrawals and other attributes are sent at once; the next weight waits a second from then. */
static void test_urgent(void **state)
{
    struct world *w = *state;

    put_endpoints(w, 0, 5);
    (void)bench_heard(&w->b);
    put_endpoints(w, 0, 4);
    bench_pass(&w->b, 900);
    w->adv[0]->med = 9;
    put_endpoints(w, 0, 4);
    expect(w, TOLD, "10.20.30.1/32 ext med=9 weight=4");
    put_endpoints(w, 0, 3);
    bench_pass(&w->b, 900);
    expect(w, "", "10.20.30.1/32 ext med=9 weight=4");
    peering_drop(w->b.peering, &w->holders[0]);
    expect(w, "198.18.0.2 -1", "");
    put_endpoints(w, 0, 1);
    put_endpoints(w, 0, 2);
    bench_pass(&w->b, 900);
    expect(w, TOLD, "10.20.30.1/32 ext med=9 weight=1");
    bench_pass(&w->b, 100);
    expect(w, TOLD, "10.20.30.1/32 ext med=9 weight=2");
}

/* More routes than one turn of the loop updates; some are withdrawn while pending. */
static void test_many(void **state)
{
    enum { MANY = 1000 };
    struct world *w = *state;
    char many[MANY];

    for (uint16_t weight = 1; weight <= 2; weight++) {
        for (uint32_t i = 0; i < MANY; i++) {
            const struct bgp_ad ad = {
                .prefix = {ip_v4(0x0a140000 + i), 32},
                .adv = w->adv[0],
                .weight = weight,
                .adds_up = true,
            };

            peering_put(w->b.peering, &many[i], &ad, 1, false);
        }
        assert_string_equal(bench_heard(&w->b),
                            weight == 1 ? "198.18.0.2 +805; 198.18.0.2 +195" : "");
    }
    for (size_t i = 0; i < MANY; i += 2)
        peering_drop(w->b.peering, &many[i]);
    assert_string_equal(bench_heard(&w->b), "198.18.0.2 -500");
    bench_pass(&w->b, 1000);
    assert_non_null(strstr(bench_heard(&w->b), "198.18.0.2 +"));
    for (size_t i = 1; i < MANY; i += 2)
        peering_drop(w->b.peering, &many[i]);
    assert_string_equal(bench_heard(&w->b), "198.18.0.2 -500");
}

/* An advertisement without weights for the same prefix, whatever the order. */
static void test_one_of_two(void **state)
{
    struct world *w = *state;
    struct bgp_ad ads[2] = {
        {.prefix = {fixture_ip("10.20.30.1"), 32}, .adv = w->adv[0]},
        {.prefix = {fixture_ip("10.20.30.1"), 32}, .adv = w->adv[1], .weight = 2, .adds_up = true},
    };

    peering_put(w->b.peering, &w->holders[0], ads, 2, false);
    expect(w, TOLD, "10.20.30.1/32 ext weight=2");
    ads[1].weight = 0;
    ads[1].adds_up = false;
    peering_put(w->b.peering, &w->holders[0], ads, 2, false);
    expect(w, TOLD, "10.20.30.1/32 ext");
}

static void add_weight(void *arg, struct prefix p, uint16_t weight)
{
    text_printf(arg, "%s=%u ", prefix_format(p).s, weight);
}

static void test_view(void **state)
{
    struct world *w = *state;
    CLEANUP(text_done) struct text t = {0};

    put(w, 0, "10.20.30.1", 0, false);
    put(w, 1, "10.20.30.2", 4, true);
    put(w, 1, "10.20.30.2", 5, true); /* not sent yet */
    peering_each_weight(w->b.peering, add_weight, &t);
    assert_string_equal(text_str(&t), "10.20.30.2/32=4 ");
}

static void test_sum_is_capped(void **state)
{
    struct world *w = *state;

    put_endpoints(w, 0, 29999);
    expect(w, TOLD, "10.20.30.1/32 ext weight=29999");
    put_endpoints(w, 1, 1);
    bench_pass(&w->b, 1000);
    expect(w, TOLD, "10.20.30.1/32 ext weight=30000");
    put_endpoints(w, 2, 1);
    bench_pass(&w->b, 1000);
    expect(w, "", "10.20.30.1/32 ext weight=30000");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_sum),          TEST(test_sum_is_capped), TEST(test_once_a_second),
        TEST(test_back_in_time), TEST(test_urgent),        TEST(test_many),
        TEST(test_one_of_two),   TEST(test_view),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
