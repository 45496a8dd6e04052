/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/handover_wire.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Later releases must go on reading these bytes. */
static const char statements[] = "\x0b\x00\xc0\x00\x02\x01"
                                 "\x36\x40\x20\x01\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\x01";

static void known_statements(void **state)
{
    struct rd r = rd_from(statements, sizeof(statements) - 1);
    uint8_t bytes[2 * HANDOVER_STATEMENT_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));
    struct handover_statement s;

    (void)state;
    assert_int_equal(handover_read_statement(&s, &r), 0);
    assert_string_equal(ip_format(s.ip).s, "192.0.2.1");
    assert_true(s.stance == STANCE_OFFERS && s.asks && !s.is_bgp);
    handover_write_statement(&w, &s);
    assert_int_equal(handover_read_statement(&s, &r), 0);
    assert_string_equal(ip_format(s.ip).s, "2001:db8::1");
    assert_true(s.stance == STANCE_OWNS && !s.asks && s.is_bgp && s.route_len == 64);
    handover_write_statement(&w, &s);
    assert_true(rd_done(&r));
    assert_int_equal(w.len, sizeof(statements) - 1);
    assert_memory_equal(bytes, statements, w.len);
}

static void a_held_address(void **state)
{
    struct rd r = rd_from("\x41\x00\xc0\x00\x02\x01", 6);
    uint8_t bytes[HANDOVER_STATEMENT_MAX];
    struct wr w = wr_to(bytes, sizeof(bytes));
    struct handover_statement s;

    (void)state;
    assert_int_equal(handover_read_statement(&s, &r), 0);
    assert_true(s.stance == STANCE_WANTS && s.is_held);
    handover_write_statement(&w, &s);
    assert_int_equal(bytes[0], 0x41);
}

static void a_route_is_no_longer_than_its_address(void **state)
{
    struct rd r = rd_from("\x16\x21\xc0\x00\x02\x01", 6);
    struct handover_statement s;

    (void)state;
    assert_int_equal(handover_read_statement(&s, &r), -EBADMSG);
}

/* A later release may compare more kinds, or fewer. */
static void any_number_of_kinds(void **state)
{
    (void)state;
    for (uint8_t kinds = 1, most = VIEW_KINDS + 2; kinds <= most; kinds++) {
        uint8_t bytes[200];
        struct wr w = wr_to(bytes, sizeof(bytes));
        struct handover_header h;
        struct rd r;

        wr_bytes(&w, "SLBO\0\0\0\x07\0\x02", 10);
        wr_u8(&w, kinds);
        for (uint64_t i = 0; i < 2u * kinds; i++)
            wr_u64(&w, 100 + i);
        r = rd_from(bytes, w.len);
        assert_int_equal(handover_read_header(&h, &r), 0);
        assert_true(rd_done(&r));
        assert_true(h.sender == 7 && h.partition_size == 2);
        assert_true(h.view.changed[0] == 100 && h.view.current[0] == 101);
        assert_int_equal(h.view.current[VIEW_KINDS - 1], kinds >= VIEW_KINDS ? 109 : 0);
        r = rd_from(bytes, w.len - 1);
        assert_int_equal(handover_read_header(&h, &r), -EBADMSG);
    }
}

static void other_messages_are_left_alone(void **state)
{
    struct rd r = rd_from("SLBC....", 8);
    struct handover_header h;

    (void)state;
    assert_int_equal(handover_read_header(&h, &r), -ENOMSG);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(known_statements),
        cmocka_unit_test(a_held_address),
        cmocka_unit_test(a_route_is_no_longer_than_its_address),
        cmocka_unit_test(any_number_of_kinds),
        cmocka_unit_test(other_messages_are_left_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
