/* SPDX-License-Identifier: Apache-2.0 */
#include "rules/return_places.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define IP(a, b) ip_v4(0xc6120000 | (a) << 8 | (b))

static const struct return_wish none;

/* Router `n` on the link, for the pool 198.18.POOL.0/24. */
static struct return_route route(struct arena *a, uint32_t link, uint32_t n, uint32_t pool)
{
    const struct prefix p = prefix_of(IP(pool, 0), 24);

    return (struct return_route){
        link, IP_V4, IP(link, n), RETURN_CERTAIN, arena_memdup(a, &p, sizeof(p)), 1};
}

static struct return_wish assign(const struct return_wish *before, enum return_source source,
                                 const struct return_route *routes, size_t count, struct arena *a)
{
    struct return_routes_of sources[RETURN_SOURCES] = {0};

    sources[source] = (struct return_routes_of){routes, count};
    return return_places_assign(before, sources, a);
}

static void a_newcomer_takes_no_mark(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct return_route r[] = {route(a, 1, 1, 100), route(a, 2, 1, 100), route(a, 3, 1, 100),
                                     route(a, 4, 1, 100)};
    const struct return_wish first = assign(&none, RETURN_ROUTERS, r + 1, 3, a);
    const struct return_wish full = assign(&first, RETURN_ROUTERS, r, 4, a);
    const struct return_wish freed = assign(&full, RETURN_ROUTERS, r, 3, a);

    (void)state;
    assert_false(return_places_have(&full, RETURN_ROUTERS, &r[0]));
    assert_int_equal(freed.ways[0][0].ifindex, 2);
    assert_int_equal(freed.ways[0][1].ifindex, 3);
    assert_int_equal(freed.ways[0][2].ifindex, 1);
}

static void gateways_on_one_link(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct return_route r[] = {route(a, 1, 1, 100), route(a, 1, 2, 101), route(a, 1, 1, 102)};
    const struct ip kept = IP(1, 2);
    struct return_wish before = {0}, w;

    (void)state;
    before.ways[0][0] = (struct return_way){.ifindex = 1, .routers = &kept, .router_count = 1};
    w = assign(&before, RETURN_GATEWAYS, r, 3, a);
    assert_int_equal(return_place_via(&w, IP(101, 7), IP(1, 2)), 0);
    assert_int_equal(return_place_via(&w, IP(100, 7), IP(1, 1)), 1);
    assert_int_equal(return_place_via(&w, IP(102, 7), IP(1, 1)), 1);
    assert_int_equal(return_place_via(&w, IP(101, 7), IP(1, 1)), RETURN_WAYS_MAX);
    assert_ptr_equal(return_way_of_mark(&w, IP(100, 7), 0x2010), &w.ways[0][1]);
    assert_null(return_way_of_mark(&w, IP(100, 7), 0x1000));
    assert_null(return_way_of_mark(&w, IP(100, 7), 0x10));
}

/* Another node may still have a session with it. */
static void a_spare_router_identifies_its_way(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct return_route r[] = {route(a, 1, 1, 100), route(a, 1, 2, 100)};
    struct return_wish w;

    (void)state;
    r[1].use = RETURN_SPARE;
    w = assign(&none, RETURN_ROUTERS, r, 2, a);
    assert_int_equal(w.ways[0][0].used_count, 1);
    assert_int_equal(w.ways[0][0].address_count, 1);
    assert_int_equal(return_place_via(&w, IP(100, 7), IP(1, 2)), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_newcomer_takes_no_mark),
        cmocka_unit_test(gateways_on_one_link),
        cmocka_unit_test(a_spare_router_identifies_its_way),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
