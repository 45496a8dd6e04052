/* SPDX-License-Identifier: Apache-2.0 */
/* Queries that any kernel answers. tests/bgp/test_frr_links.py tests with real networks. */
#include "net/routes.h"

#include <net/if.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct ip ip(const char *text)
{
    struct ip ip = {0};

    assert_true(ip_parse(&ip, text));
    return ip;
}

static void on_change(void *arg)
{
    (void)arg;
}

struct bench {
    struct event_base *base;
    struct routes *routes;
};

static int setup(void **state)
{
    static struct bench b;
    struct err err = {0};

    b.base = event_base_new();
    assert_int_equal(routes_new(&b.routes, b.base, on_change, NULL, &err), 0);
    *state = &b;
    return 0;
}

static int teardown(void **state)
{
    struct bench *b = *state;

    routes_free(b->routes);
    event_base_free(b->base);
    return 0;
}

static void local_addresses_are_on_link(void **state)
{
    const struct bench *b = *state;
    const struct route_question rows[] = {
        {.to = ip("127.0.0.1")},
        {.to = ip("127.0.0.9"), .from = ip("127.0.0.1")},
        {.to = ip("127.0.0.1"), .device = if_nametoindex("lo")},
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct route_reply a = {0};

        assert_true(routes_ask(b->routes, &rows[i], &a));
        assert_int_equal(a.ifindex, if_nametoindex("lo"));
        assert_true(a.on_link && a.local);
        if (rows[i].from.family == IP_NONE)
            assert_true(ip_eq(a.source, ip("127.0.0.1")));
    }
}

/* An error response does not affect the next query. */
static void no_way(void **state)
{
    const struct bench *b = *state;
    const struct route_question rows[] = {
        {.to = ip("224.0.0.1")},                          /* a multicast address */
        {.to = ip("127.0.0.1"), .from = ip("192.0.2.1")}, /* not an address of this host */
        {.to = ip("192.0.2.1"), .device = 0x7ffffff},     /* no such device */
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct route_question good = {.to = ip("127.0.0.1")};
        struct route_reply a = {0};

        if (routes_ask(b->routes, &rows[i], &a))
            fail_msg("row %zu: interface %u", i, a.ifindex);
        assert_int_equal(a.ifindex, 0);
        assert_true(routes_ask(b->routes, &good, &a));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(local_addresses_are_on_link),
        cmocka_unit_test(no_way),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
