/* SPDX-License-Identifier: Apache-2.0 */
/* libmnl reads back what the writer has written. */
#include "net/netlink_wire.h"

#include "base/mem.h"
#include "net/attribute_wire.h"
#include "net/netlink_socket.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { VALUE_MAX = UINT16_MAX - NLA_HDRLEN };

static void messages_survive_the_growth_of_the_buffer(void **state)
{
    enum { COUNT = 20000 };
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    const struct nlmsghdr *m;
    uint32_t seen = 0;
    int left;

    (void)state;
    for (uint32_t i = 0; i < COUNT; i++) {
        size_t nest;

        netlink_begin(&w, 77, NLM_F_CREATE, "x", 1);
        nest = netlink_open(&w, 5);
        netlink_put_text(&w, 1, "odd length");
        netlink_put_u32(&w, 2, i);
        netlink_close(&w, nest);
    }
    assert_false(w.out.bad);
    left = (int)w.out.len;
    for (m = (const void *)w.out.start; mnl_nlmsg_ok(m, left); m = mnl_nlmsg_next(m, &left)) {
        const struct nlattr *nest = mnl_nlmsg_get_payload_offset(m, 1);
        const struct nlattr *text = mnl_attr_get_payload(nest);

        assert_int_equal(m->nlmsg_type, 77);
        assert_int_equal(m->nlmsg_flags, NLM_F_REQUEST | NLM_F_CREATE);
        assert_int_equal(nest->nla_type, NLA_F_NESTED | 5);
        assert_ptr_equal(mnl_attr_next(nest), mnl_nlmsg_get_payload_tail(m));
        assert_int_equal(mnl_attr_get_payload_len(text), sizeof("odd length"));
        assert_string_equal(mnl_attr_get_str(text), "odd length");
        assert_int_equal(mnl_attr_get_u32(mnl_attr_next(text)), seen++);
    }
    assert_int_equal(seen, COUNT);
    assert_int_equal(left, 0);
}

static bool fits(size_t len, bool is_nested)
{
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};
    CLEANUP(xfreep) void *value = xcalloc(len, 1);
    size_t nest = 0;

    netlink_begin(&w, 77, 0, "", 0);
    if (is_nested)
        nest = netlink_open(&w, 5);
    netlink_put(&w, 1, value, len);
    if (is_nested)
        netlink_close(&w, nest);
    if (w.out.bad) /* the socket is not touched */
        assert_int_equal(netlink_exchange(NULL, &w, NULL, NULL), -EMSGSIZE);
    return !w.out.bad;
}

static void an_attribute_above_64_kib_is_refused(void **state)
{
    (void)state;
    assert_true(fits(VALUE_MAX, false));
    assert_false(fits(VALUE_MAX + 1, false));
    assert_true(fits(65524, true));
    assert_false(fits(65525, true)); /* a nest includes the padding of its content */
}

static void the_index_has_the_same_values_as_a_search(void **state)
{
    const uint16_t types[] = {2, 4, 2, 0, 70, 1};
    CLEANUP(netlink_writer_done) struct netlink_writer w = {0};

    (void)state;
    netlink_begin(&w, 77, 0, NULL, 0);
    for (size_t i = 0; i < ARRAY_SIZE(types); i++)
        netlink_put(&w, types[i], "abcdef", i); /* the first one is empty */
    for (size_t len = 0; len <= w.out.len - NLMSG_HDRLEN; len++) {
        const struct rd r = rd_from(w.out.start + NLMSG_HDRLEN, len);
        struct rd values[4];

        attribute_index(values, ARRAY_SIZE(values), r);
        for (size_t type = 0; type < ARRAY_SIZE(values); type++) {
            const struct rd found = attribute_find(r, (uint16_t)type);

            assert_false(values[type].bad);
            assert_int_equal(values[type].left, found.left);
            assert_memory_equal(values[type].pos, found.pos, found.left);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_survive_the_growth_of_the_buffer),
        cmocka_unit_test(an_attribute_above_64_kib_is_refused),
        cmocka_unit_test(the_index_has_the_same_values_as_a_search),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
