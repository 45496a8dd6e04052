/* SPDX-License-Identifier: Apache-2.0 */
#include "plan/holdings_wire.h"

#include "base/mono.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define SEC NS_PER_SEC

static struct holding holding(const char *service, uint32_t address)
{
    return (struct holding){.service = service, .addrs = {ip_v4(address)}, .count = 1};
}

enum { ROOM = 4 << 20 };

static int read_first(struct host_holdings *ret, struct wr w, size_t len, struct arena *a)
{
    return holdings_read(ret, rd_from(w.start, len), a);
}

static struct host_holdings example(struct arena *a)
{
    struct holding *items = arena_calloc(a, 4, sizeof(*items));

    items[0] = holding("default/api", 0xc0000201);
    items[1] = holding("default/dns", 0xc0000203);
    items[2] = holding("default/web", 0xc0000202);
    items[3] = holding("default/old", 0xc0000204);
    assert_true(ip_parse(&items[2].addrs[items[2].count++], "2001:db8::a"));
    items[0].stamp = 3;
    items[1].is_pinned = items[1].is_fixed = true;
    items[2].is_announced = true;
    items[3].stamp = 5;
    return (struct host_holdings){"oak", 90 * SEC, 7, {items, 3}, {items + 3, 1}, {items, 1}};
}

static void is_read_as_written(void **)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct host_holdings h = example(a);
    const struct wr w = holdings_write(&h, ROOM, a);
    struct host_holdings again;

    assert_false(w.bad);
    assert_int_equal(read_first(&again, w, w.len, a), 0);
    assert_string_equal(again.node, "oak");
    assert_int_equal(again.age_ns, 90 * SEC);
    assert_int_equal(again.revision, 7);
    assert_true(holdings_same(&h.assigned, &again.assigned));
    assert_true(holdings_same(&h.absent, &again.absent));
    assert_true(holdings_same(&h.new_ips, &again.new_ips));
    for (size_t i = 0; i < h.assigned.count; i++) {
        assert_int_equal(again.assigned.items[i].stamp, h.assigned.items[i].stamp);
        assert_int_equal(again.assigned.items[i].is_announced, h.assigned.items[i].is_announced);
        assert_int_equal(again.assigned.items[i].is_fixed, h.assigned.items[i].is_fixed);
        assert_int_equal(again.assigned.items[i].is_pinned, h.assigned.items[i].is_pinned);
    }
    assert_int_equal(again.absent.items[0].stamp, 5);
    assert_null(holdings_find(&again.assigned, "default/wiki"));
}

/* The first list has no pinned IPs, and every reader needs it whole. */
static void a_short_message_has_no_ranks(void **)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    const struct host_holdings h = example(a);
    const struct wr whole = holdings_write(&h, ROOM, a), first = holdings_write(&h, whole.len, a);
    struct host_holdings again;

    assert_in_range(first.len, 1, whole.len - 1);
    for (size_t len = 0; len < whole.len; len++) {
        const int r = read_first(&again, whole, len, a);

        assert_true(r == -EBADMSG || (len >= first.len && again.node == NULL));
    }
    assert_int_equal(read_first(&again, first, first.len, a), 0);
    assert_int_equal(again.revision, 7);
    assert_int_equal(again.assigned.count, 2);
    assert_null(holdings_find(&again.assigned, "default/dns"));
    assert_int_equal(holdings_write(&h, first.len - 1, a).len, 0);
}

static void refuses_what_is_not_sorted(void **)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct holding items[] = {holding("default/web", 1), holding("default/web", 2)};
    struct host_holdings h = {.node = "oak", .assigned = {items, 2}};
    const struct wr w = holdings_write(&h, ROOM, a);

    assert_int_equal(read_first(&h, w, w.len, a), -EBADMSG);
}

static void at_most_65536_services_are_sent_and_read(void **)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct holding *many = arena_calloc(a, HOLDINGS_MAX + 1, sizeof(*many));
    struct host_holdings h = {.node = "oak", .assigned = {many, HOLDINGS_MAX + 1}}, again;
    struct wr w, longer = wr_to(arena_alloc(a, ROOM), ROOM);

    for (uint32_t i = 0; i <= HOLDINGS_MAX; i++)
        many[i] = holding(arena_printf(a, "n/s%05u", i), 0xc6120000 + i);
    assert_int_equal(holdings_write(&h, ROOM, a).len, 0);
    h.assigned.count--;
    w = holdings_write(&h, ROOM, a);
    assert_int_equal(read_first(&again, w, w.len, a), 0);
    assert_int_equal(again.assigned.count, HOLDINGS_MAX);

    /* The same list with one more Service at its beginning. */
    wr_bytes(&longer, w.start, 12);
    wr_u32(&longer, HOLDINGS_MAX + 1);
    wr_bytes(&longer, (const uint8_t[]){0, 1, 'a', 1, 4, 192, 0, 2, 1}, 9);
    wr_bytes(&longer, w.start + 16, w.len - 16);
    assert_int_equal(read_first(&again, longer, longer.len, a), -EBADMSG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(is_read_as_written),
        cmocka_unit_test(a_short_message_has_no_ranks),
        cmocka_unit_test(refuses_what_is_not_sorted),
        cmocka_unit_test(at_most_65536_services_are_sent_and_read),
    };

    return cmocka_run_group_tests_name("holdings_wire", tests, NULL, NULL);
}
