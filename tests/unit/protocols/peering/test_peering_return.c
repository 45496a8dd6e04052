/* SPDX-License-Identifier: Apache-2.0 */
/* Selection of the routers for reply traffic. tests/bgp/test_return.py tests with the kernel. */
#include "../../netfilter/rules/fake_return_path.h"
#include "../../policy/decide/fixture.h"
#include "base/mem.h"
#include "bench.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>

#include <cmocka.h>

#define POOL " for 10.20.30.0/24"

struct world {
    struct bench b;
    struct fixture f;
    bool lacks_net_admin;
};

static int setup(void **state)
{
    struct world *w = xcalloc(1, sizeof(*w));

    fake_interface_put("lo", 1, "127.0.0.1/8");
    fake_interface_put("eth0", 2, "198.18.0.1/24 2001:db8::1/64");
    fake_interface_put("eth1", 3, "198.18.1.1/24");
    fixture_init(&w->f, "A");
    fixture_bgp(&w->f, "all", NULL);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    bench_end(&w->b);
    fake_return_reset();
    fixture_done(&w->f);
    free(w);
    return 0;
}

static struct peer *add_peer(struct world *w, const char *name, const char *address)
{
    struct peer *p = fixture_peer(&w->f, name, address, NULL);

    p->returns_same_way = true;
    return p;
}

static void configure(struct world *w)
{
    const struct peering_options options = {
        .node = "A", .return_path = true, .returns = w->lacks_net_admin ? NULL : (void *)w};

    bench_begin(&w->b, &options);
    peering_set_config(w->b.peering, fixture_snapshot(&w->f), 0, (struct ip){0}, (struct ip){0});
    bench_run(&w->b);
}

static void end_session(struct world *w, const char *peer)
{
    fake_tcp.refuses = true;
    assert_int_equal(shutdown(bench_conn(&w->b, peer)->peer, SHUT_RDWR), 0);
    bench_run(&w->b);
}

static void expect(struct world *w, const char *routes)
{
    bench_run(&w->b);
    assert_string_equal(fake_return_routes(), routes);
}

static void test_families(void **state)
{
    struct world *w = *state;

    add_peer(w, "a", "198.18.0.2");
    add_peer(w, "b", "2001:db8::2");
    add_peer(w, "c", "2001:db8::3")->dual_stack_address_family = true;
    add_peer(w, "d", "198.18.1.2")->dual_stack_address_family = true;
    add_peer(w, "e", "198.18.1.3")->returns_same_way = false;
    add_peer(w, "f", "127.0.0.1");
    configure(w);
    expect(w, "4 dev 2 198.18.0.2, 6 dev 2 2001:db8::2, 4 dev 2 2001:db8::3, 6 dev 2 2001:db8::3, "
              "4 dev 3 198.18.1.2" POOL);
}

/* A router without a session stays in use as long as there is no other on its interface. */
static void test_sessions_end(void **state)
{
    struct world *w = *state;

    add_peer(w, "a", "198.18.0.2");
    add_peer(w, "b", "198.18.0.3");
    add_peer(w, "c", "198.18.1.2");
    configure(w);
    expect(w, "4 dev 2 198.18.0.2, 4 dev 2 198.18.0.3, 4 dev 3 198.18.1.2" POOL);
    assert_false(fake_return_path.awaits_more);
    end_session(w, "a");
    expect(w, "4 dev 2 198.18.0.3, 4 dev 3 198.18.1.2" POOL);
    assert_true(fake_return_path.awaits_more);
    assert_int_equal(fake_return_path.spare_count, 1);
    end_session(w, "c");
    expect(w, "4 dev 2 198.18.0.3, 4 dev 3 198.18.1.2" POOL);
    fake_interface("eth1")->up = false;
    peering_on_interfaces(w->b.peering);
    expect(w, "4 dev 2 198.18.0.3" POOL);
}

static void test_obstacles(void **state)
{
    struct world *w = *state;

    add_peer(w, "a", "198.18.0.2");
    add_peer(w, "b", "198.18.0.3")->returns_same_way = false;
    fake_return_path.obstacle = "a filter";
    configure(w);
    assert_string_equal(bench_view(&w->b, "a").return_obstacle, "a filter");
    assert_null(bench_view(&w->b, "b").return_obstacle);
    bench_end(&w->b);

    fake_return_reset();
    w->lacks_net_admin = true;
    configure(w);
    assert_string_equal(bench_view(&w->b, "a").return_obstacle,
                        "the capability NET_ADMIN is missing");
    expect(w, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_families, setup, teardown),
        cmocka_unit_test_setup_teardown(test_sessions_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_obstacles, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
