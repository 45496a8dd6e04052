/* SPDX-License-Identifier: Apache-2.0 */
/* Advertisements of holders, and the routes that peers get. */
#include "peering/peering.h"

#include "../../policy/decide/fixture.h"
#include "base/log.h"
#include "bench.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { HOLDERS = 4 };

/* The node A with an eBGP peer "ext", an iBGP peer "int" and one of IPv6, "six". */
struct world {
    struct bench b;
    struct fixture f;
    struct snapshot *cfg;   /* in force */
    struct bgp_adv *adv[3]; /* "one", "two", "three": for all peers, without attributes */
    char holders[HOLDERS];  /* the addresses of these are the holders a, b, c, d */
    bool changed[HOLDERS];
};

static void on_changed(void *arg, void *holder)
{
    struct world *w = arg;

    for (size_t i = 0; i < HOLDERS; i++)
        w->changed[i] |= holder == &w->holders[i];
}

static void make_config(struct world *w)
{
    static const char *const names[] = {"one", "two", "three"};
    struct peer *p;

    fixture_init(&w->f, "A B");
    fixture_peer(&w->f, "ext", "198.18.0.2", NULL);
    p = fixture_peer(&w->f, "int", "198.18.0.3", NULL);
    p->peer_asn = p->my_asn;
    fixture_peer(&w->f, "six", "2001:db8::2", NULL);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++)
        w->adv[i] = fixture_bgp(&w->f, names[i], NULL);
}

static void set_config(struct world *w)
{
    w->cfg = fixture_snapshot(&w->f);
    peering_set_config(w->b.peering, w->cfg, 0, fixture_ip("198.18.0.1"), (struct ip){0});
}

static void end_config(struct world *w)
{
    assert_int_equal(w->cfg->refs, 1);
    fixture_done(&w->f);
}

static int setup(void **state)
{
    struct world *w = xcalloc(1, sizeof(*w));
    const struct peering_options options = {.node = "A", .holder_changed = on_changed, .arg = w};

    fake_interface_put("eth0", 2, "198.18.0.1/24 2001:db8::1/64");
    bench_begin(&w->b, &options);
    for (size_t i = 0; i < HOLDERS; i++)
        w->holders[i] = (char)('a' + i);
    make_config(w);
    set_config(w);
    assert_string_equal(bench_told(&w->b), "ext up; int up; six up");
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    bench_end(&w->b);
    end_config(w);
    free(w);
    return 0;
}

/* Puts prefixes for holder `h`, each with the number of its advertisement: "10.20.30.1/32=0". */
static void put(struct world *w, size_t h, const char *words, bool draining)
{
    struct string_list list = fixture_words(&w->f, words);
    struct bgp_ad ads[8] = {0};

    for (size_t i = 0; i < list.count; i++) {
        const char *eq = strchr(list.items[i], '=');
        char *prefix = arena_strndup(w->f.arena, list.items[i], (size_t)(eq - list.items[i]));

        assert_true(prefix_parse(&ads[i].prefix, prefix));
        ads[i].adv = w->adv[eq[1] - '0'];
    }
    peering_put(w->b.peering, &w->holders[h], ads, list.count, draining);
}

static void expect_routes(struct world *w, const char *want)
{
    assert_string_equal(bench_routes(&w->b), want);
}

/* The UPDATEs since the last call. */
static void expect_updates(struct world *w, const char *want)
{
    assert_string_equal(bench_heard(&w->b), want);
}

/* Runs the loop, then checks which holders were reported since the last call: "ac". */
static void expect_changed(struct world *w, const char *want)
{
    char got[HOLDERS + 1] = "", *end = got;

    bench_run(&w->b);
    for (size_t i = 0; i < HOLDERS; i++) {
        if (w->changed[i])
            *end++ = w->holders[i];
        w->changed[i] = false;
    }
    assert_string_equal(got, want);
}

static const char *peers_of(struct world *w, size_t h)
{
    struct string_list list = peering_holder_peers(w->b.peering, &w->holders[h], w->f.arena);

    return fixture_join(&w->f, &list);
}

static void test_families(void **state)
{
    struct world *w = *state;

    put(w, 0, "10.20.30.1/32=0 2001:db8:1::1/128=0", false);
    expect_routes(w, "10.20.30.1/32 ext, int\n2001:db8:1::1/128 six");
    assert_string_equal(peers_of(w, 0), "ext,int,six");
    put(w, 1, "2001:db8:1::1/128=0", false);
    assert_string_equal(peers_of(w, 1), "six");
    expect_changed(w, "ab");
    assert_string_equal(peers_of(w, 2), "");
}

static void test_classes(void **state)
{
    struct world *w = *state;

    w->adv[0]->local_pref = 50;
    w->adv[0]->as_path_prepend = 2;
    fixture_communities(&w->f, w->adv[0], "1:2 large:1:2:3");
    put(w, 0, "10.20.30.1/32=0", false);
    expect_routes(w, "10.20.30.1/32 ext pp=2 large:1:2:3 1:2, int lp=50 large:1:2:3 1:2");
}

static void test_lists_of_peers(void **state)
{
    struct world *w = *state;

    w->adv[0]->peers = fixture_words(&w->f, "ext nobody");
    w->adv[1]->peers = fixture_words(&w->f, "int");
    w->adv[1]->local_pref = 7;
    put(w, 0, "10.20.30.1/32=0", false);
    expect_routes(w, "10.20.30.1/32 ext");
    expect_changed(w, "a");
    /* Holders that share a prefix have all its peers. */
    put(w, 1, "10.20.30.1/32=1", false);
    expect_routes(w, "10.20.30.1/32 ext, int lp=7");
    assert_string_equal(peers_of(w, 0), "ext,int");
    expect_changed(w, "ab");
    peering_drop(w->b.peering, &w->holders[1]);
    expect_routes(w, "10.20.30.1/32 ext");
    expect_changed(w, "ab");
}

/* While the peering is freed, a holder that leaves changes the peers of another one. The teardown
 * checks that no event is left in the loop. */
static void test_end_with_holders(void **state)
{
    struct world *w = *state;

    w->adv[0]->peers = fixture_words(&w->f, "ext");
    w->adv[1]->peers = fixture_words(&w->f, "int");
    put(w, 0, "10.20.30.1/32=0", false);
    put(w, 1, "10.20.30.1/32=1", false);
    expect_changed(w, "ab");
}

static void test_merging(void **state)
{
    struct world *w = *state;

    w->adv[0]->local_pref = 90;
    w->adv[0]->as_path_prepend = 5;
    w->adv[1]->local_pref = 100;
    w->adv[1]->as_path_prepend = 3;
    fixture_communities(&w->f, w->adv[0], "1:1");
    fixture_communities(&w->f, w->adv[1], "1:2");
    w->adv[0]->med = 20;
    w->adv[1]->med = 10;
    put(w, 0, "10.20.30.0/24=0", true);
    expect_routes(w, "10.20.30.0/24 ext med=20 pp=5 1:1 65535:0, int lp=0 med=20 1:1 65535:0");
    put(w, 0, "10.20.30.0/24=0", false);
    put(w, 1, "10.20.30.0/24=1", false);
    expect_routes(w, "10.20.30.0/24 ext med=10 pp=3 1:1 1:2, int lp=100 med=10 1:1 1:2");
    put(w, 2, "10.20.30.0/24=2", false);
    expect_routes(w, "10.20.30.0/24 ext pp=3 1:1 1:2, int lp=100 1:1 1:2");
    peering_drop(w->b.peering, &w->holders[1]);
    expect_routes(w, "10.20.30.0/24 ext pp=5 1:1, int lp=90 1:1");
    peering_drop(w->b.peering, &w->holders[0]);
    expect_routes(w, "10.20.30.0/24 ext, int");
    peering_drop(w->b.peering, &w->holders[2]);
    expect_routes(w, "");
}

/* Repeated puts, and further holders with the same attributes, cause no UPDATE. */
static void test_no_news(void **state)
{
    struct world *w = *state;

    put(w, 0, "10.20.30.1/32=0 10.20.30.2/32=0", false);
    expect_updates(w, "198.18.0.2 +2; 198.18.0.3 +2");
    expect_changed(w, "a");
    put(w, 0, "10.20.30.1/32=0 10.20.30.2/32=0", false);
    put(w, 1, "10.20.30.1/32=1", false); /* another advertisement with the same contents */
    peering_drop(w->b.peering, &w->holders[1]);
    expect_updates(w, "");
    expect_changed(w, "b");
}

/* Make before break: the new address is announced before the old one is withdrawn. */
static void test_change_of_address(void **state)
{
    struct world *w = *state;

    w->adv[0]->peers = fixture_words(&w->f, "ext");
    put(w, 0, "10.20.30.1/32=0 10.20.30.1/32=1", false);
    put(w, 0, "10.20.30.1/32=0", false);
    (void)bench_heard(&w->b);
    put(w, 0, "10.20.30.2/32=0", false);
    expect_updates(w, "198.18.0.2 +1; 198.18.0.2 -1");
    put(w, 0, "", false);
    expect_updates(w, "198.18.0.2 -1");
    expect_changed(w, "a");
    peering_drop(w->b.peering, &w->holders[3]); /* unknown */
}

static void test_draining(void **state)
{
    struct world *w = *state;

    w->adv[0]->local_pref = 50;
    fixture_communities(&w->f, w->adv[0], "1:2");
    put(w, 0, "10.20.30.1/32=0", true);
    expect_routes(w, "10.20.30.1/32 ext 1:2 65535:0, int lp=0 1:2 65535:0");
    put(w, 1, "10.20.30.1/32=0", false);
    expect_routes(w, "10.20.30.1/32 ext 1:2, int lp=50 1:2");
    put(w, 1, "10.20.30.1/32=0", true);
    expect_routes(w, "10.20.30.1/32 ext 1:2 65535:0, int lp=0 1:2 65535:0");
    put(w, 0, "10.20.30.1/32=0", false);
    expect_routes(w, "10.20.30.1/32 ext 1:2, int lp=50 1:2");
    expect_changed(w, "ab"); /* the peers stay the same */
}

static void test_last_resort(void **state)
{
    struct world *w = *state;

    put(w, 0, "10.20.30.1/32=0", false);
    peering_set_last_resort(w->b.peering, true);
    assert_non_null(strstr(bench_routes(&w->b), "65535:0"));
    peering_set_last_resort(w->b.peering, false);
    assert_null(strstr(bench_routes(&w->b), "65535:0"));
}

/* A peer gets GRACEFUL_SHUTDOWN if all holders whose route it gets are draining. */
static void test_draining_for_one_peer(void **state)
{
    struct world *w = *state;

    w->adv[0]->peers = fixture_words(&w->f, "ext");
    w->adv[1]->peers = fixture_words(&w->f, "int");
    put(w, 0, "10.20.30.1/32=0", true);
    put(w, 1, "10.20.30.1/32=1", false);
    expect_routes(w, "10.20.30.1/32 ext 65535:0, int");
}

/* A new configuration with other objects and the same contents. */
static void test_same_config(void **state)
{
    struct world *w = *state;
    struct world *next = xcalloc(1, sizeof(*next));

    w->adv[0]->local_pref = 50;
    w->adv[0]->peers = fixture_words(&w->f, "int");
    fixture_communities(&w->f, w->adv[0], "1:2");
    put(w, 0, "10.20.30.1/32=0", false);
    put(w, 1, "10.20.30.2/32=1", false);
    expect_changed(w, "ab");
    (void)bench_heard(&w->b);
    make_config(next);
    next->adv[0]->local_pref = 50;
    next->adv[0]->peers = fixture_words(&next->f, "int");
    fixture_communities(&next->f, next->adv[0], "1:2");
    next->b.peering = w->b.peering;
    set_config(next);
    peering_put(w->b.peering, &w->holders[0],
                &(struct bgp_ad){.prefix = {fixture_ip("10.20.30.1"), 32}, .adv = next->adv[0]}, 1,
                false);
    expect_updates(w, "");
    expect_changed(w, "");
    set_config(w);
    end_config(next);
    free(next);
}

static void test_other_peers(void **state)
{
    struct world *w = *state;
    struct peer *late;

    w->adv[0]->peers = fixture_words(&w->f, "int late");
    put(w, 0, "10.20.30.1/32=0", false);
    put(w, 1, "2001:db8:1::1/128=1", false);
    expect_changed(w, "ab");
    (void)bench_heard(&w->b);
    late = fixture_peer(&w->f, "late", "198.18.0.4", NULL);
    w->f.peers[3] = w->f.peers[2]; /* sorted by name */
    w->f.peers[2] = (struct peer){.name = "late",
                                  .my_asn = 64512,
                                  .peer_asn = 64500,
                                  .address = fixture_ip("198.18.0.4"),
                                  .interface = "",
                                  .vrf = "",
                                  .nodes = late->nodes};
    set_config(w);
    expect_updates(w, "198.18.0.4 +1");
    expect_routes(w, "10.20.30.1/32 int, late\n2001:db8:1::1/128 six");
    assert_string_equal(peers_of(w, 0), "int,late");
    assert_string_equal(peers_of(w, 1), "six");
    expect_changed(w, "a");
}

/* For the engine, a renamed peer is the same; but ServiceBGPStatus must change. */
static void test_renamed_peer(void **state)
{
    struct world *w = *state;

    put(w, 0, "2001:db8:1::1/128=0", false);
    put(w, 1, "10.20.30.1/32=0", false);
    expect_changed(w, "ab");
    w->f.peers[2].name = "sixth";
    set_config(w);
    expect_changed(w, "a");
    assert_string_equal(peers_of(w, 0), "sixth");
}

/* The holders get the advertisements of a new configuration after the peers have changed. */
static void test_renamed_in_a_list(void **state)
{
    struct world *w = *state;

    w->adv[0]->peers = fixture_words(&w->f, "ext");
    w->adv[1]->peers = fixture_words(&w->f, "edge");
    put(w, 0, "10.20.30.1/32=0", false);
    put(w, 1, "10.20.30.2/32=0", false);
    assert_string_equal(bench_heard(&w->b), "198.18.0.2 +2");
    w->f.peers[0].name = "edge";
    set_config(w);
    assert_string_equal(bench_heard(&w->b), "");
    put(w, 0, "10.20.30.1/32=1", false);
    assert_string_equal(bench_heard(&w->b), "");
    assert_string_equal(peers_of(w, 0), "edge");
    /* An advertisement that still has the old name selects no peer. */
    put(w, 1, "10.20.30.2/32=0", false);
    assert_string_equal(bench_heard(&w->b), "198.18.0.2 -1");
}

static void test_no_node(void **state)
{
    struct world *w = *state;

    put(w, 0, "10.20.30.1/32=0", false);
    peering_set_config(w->b.peering, w->cfg, -1, (struct ip){0}, (struct ip){0});
    expect_routes(w, "10.20.30.1/32");
    expect_changed(w, "a");
    assert_string_equal(peers_of(w, 0), "");
}

static void on_route(void *arg, const struct peering_route_view *v)
{
    text_printf(arg, "%s>%s ", prefix_format(v->prefix).s, v->peer);
    assert_int_equal(v->state, BGP_ROUTE_SENT);
}

static void test_view_of_routes(void **state)
{
    CLEANUP(text_done) struct text t = {0};
    const struct peering_range all = {0};
    struct world *w = *state;
    struct prefix prefixes[8];
    size_t n;

    put(w, 0, "10.20.30.2/32=0 2001:db8:1::1/128=0", false);
    put(w, 1, "10.20.30.1/32=0", false);
    bench_run(&w->b);
    assert_int_equal(peering_prefix_count(w->b.peering), 3);
    n = peering_prefixes(w->b.peering, &all, prefixes, ARRAY_SIZE(prefixes));
    for (size_t i = 0; i < n; i++)
        peering_each_route(w->b.peering, prefixes[i], on_route, &t);
    peering_each_route(w->b.peering, prefix_of(fixture_ip("10.20.30.3"), 32), on_route, &t);
    assert_string_equal(text_str(&t), "10.20.30.1/32>ext 10.20.30.1/32>int 10.20.30.2/32>ext "
                                      "10.20.30.2/32>int 2001:db8:1::1/128>six ");
}

/* After random puts and drops, the routes equal those of a simple implementation. */
static void test_counts(void **state)
{
    enum { STEPS = 4000 };
    struct world *w = *state;
    int brought[HOLDERS] = {-1, -1, -1, -1};
    uint64_t seed = 1;

    for (uint32_t i = 0; i < 3; i++)
        w->adv[i]->local_pref = 10 * (i + 1);
    for (size_t step = 0; step < STEPS; step++) {
        size_t h;
        int a, best = -1;

        seed = seed * UINT64_C(6364136223846793005) + 1442695040888963407;
        h = seed >> 33 & 3;
        a = (int)(seed >> 40 & 3) - 1;
        brought[h] = a;
        if (a < 0)
            peering_drop(w->b.peering, &w->holders[h]);
        else
            put(w, h,
                a == 0   ? "10.20.30.0/24=0"
                : a == 1 ? "10.20.30.0/24=1"
                         : "10.20.30.0/24=2",
                false);
        for (size_t i = 0; i < HOLDERS; i++)
            best = brought[i] > best ? brought[i] : best;
        expect_routes(w, best < 0    ? ""
                         : best == 0 ? "10.20.30.0/24 ext, int lp=10"
                         : best == 1 ? "10.20.30.0/24 ext, int lp=20"
                                     : "10.20.30.0/24 ext, int lp=30");
    }
}

/* Many holders, each with its own prefix and a common one, so that the hash tables grow. Routes of
 * equal attributes share a message. */
static void test_many(void **state)
{
    enum { MANY = 500 };
    struct world *w = *state;
    char many[MANY];

    for (uint32_t i = 0; i < MANY; i++) {
        struct bgp_ad ads[2] = {{.prefix = {fixture_ip("10.20.0.0"), 16}, .adv = w->adv[0]},
                                {.prefix = {ip_v4(0x0a140000 + i), 32}, .adv = w->adv[0]}};

        peering_put(w->b.peering, &many[i], ads, 2, false);
        assert_int_equal(peering_prefix_count(w->b.peering), i + 2);
    }
    expect_updates(w, "198.18.0.2 +501; 198.18.0.3 +501");
    for (size_t i = 0; i < MANY; i++) {
        size_t at = i * 7 % MANY;

        assert_int_equal(peering_holder_peers(w->b.peering, &many[at], w->f.arena).count, 2);
        peering_drop(w->b.peering, &many[at]);
        assert_int_equal(peering_holder_peers(w->b.peering, &many[at], w->f.arena).count, 0);
        assert_int_equal(peering_prefix_count(w->b.peering), i + 1 < MANY ? MANY - i : 0);
    }
    expect_updates(w, "198.18.0.2 -501; 198.18.0.3 -501");
}

/* Unused attributes are freed. Sanitizers have their own heap, so no growth is measured with
 * them. */
static void test_memory(void **state)
{
    enum { ROUNDS = 3000, GROWTH_MAX = 16 * 1024 };
    struct world *w = *state;
    const struct prefix p = {fixture_ip("10.20.30.1"), 32};
    size_t before = 0;

    for (uint32_t i = 0; i < ROUNDS; i++) {
        if (i == ROUNDS / 3)
            before = mallinfo2().uordblks;
        w->adv[0]->local_pref = i + 1;
        w->adv[1]->med = i + 1;
        for (size_t h = 0; h < 2; h++)
            peering_put(w->b.peering, &w->holders[h],
                        &(struct bgp_ad){.prefix = p, .adv = w->adv[h]}, 1, false);
        for (size_t h = 0; h < 2; h++)
            peering_drop(w->b.peering, &w->holders[h]);
        bench_run(&w->b);
        (void)bench_heard(&w->b);
    }
    assert_in_range(mallinfo2().uordblks, 0, before + GROWTH_MAX);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_families),
        TEST(test_classes),
        TEST(test_lists_of_peers),
        TEST(test_merging),
        TEST(test_no_news),
        TEST(test_change_of_address),
        TEST(test_draining),
        TEST(test_draining_for_one_peer),
        TEST(test_last_resort),
        TEST(test_same_config),
        TEST(test_other_peers),
        TEST(test_renamed_peer),
        TEST(test_no_node),
        TEST(test_view_of_routes),
        TEST(test_counts),
        TEST(test_many),
        TEST(test_end_with_holders),
        TEST(test_memory),
        TEST(test_renamed_in_a_list),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
