/* SPDX-License-Identifier: Apache-2.0 */
/* How long an interface still counts as the path to a peer after its route is gone. */
#include "../../policy/decide/fixture.h"
#include "base/log.h"
#include "bench.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NONE, LO, ETH0, ETH1 };

enum look {
    GONE,
    DOWN, /* with an address in the peer's network */
    BARE, /* up, without an address */
    WELL,
};

#define IS_DOWN "a down: the interface towards the peer is down"
#define IS_LOST "a down: the interface towards the peer is gone; a up"

/* Each row follows the one before. */
static const struct {
    int64_t at_ms;
    enum look eth0, eth1;
    uint32_t want;
    const char *told;
} steps[] = {
    {1000, GONE, GONE, NONE, "a up"},  /* behind another router */
    {1100, DOWN, GONE, ETH0, IS_DOWN}, /* its interface is down */
    {1200, DOWN, GONE, ETH0, ""},
    {1300, WELL, GONE, ETH0, "a up"},
    {2000, BARE, GONE, ETH0, ""}, /* the address is removed ... */
    {2999, BARE, GONE, ETH0, ""},
    {2999, WELL, GONE, ETH0, ""}, /* ... and added again */
    {4000, BARE, GONE, ETH0, ""},
    {4500, BARE, WELL, ETH1, ""}, /* the route uses another interface */
    {5000, BARE, BARE, ETH1, ""},
    {5500, BARE, DOWN, ETH1, IS_DOWN}, /* then the interface goes down */
    {7000, BARE, BARE, ETH1, "a up"},
    {7999, BARE, BARE, ETH1, ""},
    {8000, BARE, BARE, NONE, IS_LOST},
    {8100, BARE, GONE, NONE, ""},
    {9000, WELL, GONE, ETH0, ""},
    {9001, GONE, GONE, NONE, IS_LOST}, /* deleted: no grace period */
};

static void set_interface(const char *name, uint32_t ifindex, enum look before, enum look now)
{
    if (before != GONE)
        fake_interface_del(name);
    if (now == GONE)
        return;
    fake_interface_put(name, ifindex, now == BARE ? "" : "198.18.0.1/24");
    fake_interface(name)->up = now != DOWN;
}

struct world {
    struct bench b;
    struct fixture f;
    enum look eth0, eth1;
};

static int setup(void **state)
{
    static const struct bfd profile = {.name = "fast"};
    struct world *w = xcalloc(1, sizeof(*w));
    struct peer *p;

    fake_interface_put("lo", LO, "192.0.2.1/32");
    bench_begin(&w->b, &(struct peering_options){.node = "A"});
    fixture_init(&w->f, "A");
    p = fixture_peer(&w->f, "a", "198.18.0.2", NULL);
    /* The loopback interface's address, so that the session depends only on the route. */
    p->source_address = fixture_ip("192.0.2.1");
    p->bfd = &profile;
    peering_set_config(w->b.peering, fixture_snapshot(&w->f), 0, (struct ip){0}, (struct ip){0});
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

static void set_interfaces(struct world *w, enum look eth0, enum look eth1)
{
    if (eth0 == w->eth0 && eth1 == w->eth1)
        return;
    set_interface("eth0", ETH0, w->eth0, eth0);
    set_interface("eth1", ETH1, w->eth1, eth1);
    w->eth0 = eth0;
    w->eth1 = eth1;
    peering_on_interfaces(w->b.peering);
}

/* The BFD session shows which interface is selected. */
static void follows_the_routes(void **state)
{
    struct world *w = *state;
    int64_t now_ms = 0;

    for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
        const char *told;

        bench_pass(&w->b, steps[i].at_ms - now_ms);
        now_ms = steps[i].at_ms;
        set_interfaces(w, steps[i].eth0, steps[i].eth1);
        told = bench_told(&w->b);
        if (!str_eq(told, steps[i].told))
            fail_msg("step %zu: \"%s\"", i, told);
        if (bench_view(&w->b, "a").bfd.key.ifindex != steps[i].want)
            fail_msg("step %zu: %s", i, bench_bfd(&w->b, "a"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(follows_the_routes, setup, teardown),
    };

    log_set_silent();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
