/* SPDX-License-Identifier: Apache-2.0 */
#include "announce/path_mtu_wire.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

/* A packet of 1500 bytes from port 443 was too big for a link of 1400. */
static const uint8_t v4[] = {
    0x45, 0x00, 0x00, 0x44, 0x00, 0x00, 0x00, 0x00, 0x40, 0x01, 0x8d, 0x94, 0xc6, 0x33,
    0x64, 0x01, 0xc0, 0x00, 0x02, 0xf0, 0x03, 0x04, 0xd0, 0x53, 0x00, 0x00, 0x05, 0x78,
    0x45, 0x00, 0x05, 0xdc, 0x00, 0x00, 0x40, 0x00, 0x3f, 0x06, 0x37, 0x22, 0xc0, 0x00,
    0x02, 0xf0, 0xcb, 0x00, 0x71, 0x09, 0x01, 0xbb, 0xc3, 0x50, 0x01, 0x02, 0x03, 0x04,
    0x05, 0x06, 0x07, 0x08, 0x50, 0x10, 0x02, 0x00, 0x00, 0x00, 0x00, 0x00,
};
static const uint8_t v6[] = {
    0x60, 0x00, 0x00, 0x00, 0x00, 0x44, 0x3a, 0x40, 0x20, 0x01, 0x0d, 0xb8, 0x00, 0x01, 0x00, 0x00,
    0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0x20, 0x01, 0x0d, 0xb8, 0x00, 0x00, 0x00, 0x00,
    0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0xf0, 0x02, 0x00, 0xac, 0x0d, 0x00, 0x00, 0x05, 0x78,
    0x60, 0x00, 0x00, 0x00, 0x05, 0xb4, 0x06, 0x3f, 0x20, 0x01, 0x0d, 0xb8, 0x00, 0x00, 0x00, 0x00,
    0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0xf0, 0x20, 0x01, 0x0d, 0xb8, 0x00, 0x09, 0x00, 0x00,
    0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x09, 0x01, 0xbb, 0xc3, 0x50, 0x01, 0x02, 0x03, 0x04,
    0x05, 0x06, 0x07, 0x08, 0x50, 0x10, 0x02, 0x00, 0x00, 0x00, 0x00, 0x00,
};

static const struct sample {
    const uint8_t *packet;
    size_t len, ip_header;
    const char *router, *address;
    size_t hops_at, type_at, source_at; /* of the quoted packet */
} samples[] = {
    {v4, sizeof(v4), 20, "198.51.100.1", "192.0.2.240", 8, 20, 40},
    {v6, sizeof(v6), 40, "2001:db8:1::1", "2001:db8::f0", 7, 40, 56},
};

static void test_read_and_write(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        const struct sample *s = &samples[i];
        uint8_t packet[PATH_MTU_PACKET_MAX];
        struct wr w = wr_to(packet, sizeof(packet));
        struct path_mtu_error e;

        assert_int_equal(path_mtu_read(&e, s->packet, s->len), 0);
        assert_string_equal(ip_format(e.router).s, s->router);
        assert_string_equal(ip_format(e.address).s, s->address);
        assert_int_equal(e.mtu, 1400);
        assert_int_equal(e.quoted_len, s->len - s->ip_header - 8);
        path_mtu_write(&w, &e, 64);
        assert_false(w.bad);
        assert_int_equal(w.len, s->len);
        assert_memory_equal(packet, s->packet, s->len); /* checksums, too */
    }
}

/* A forwarded error is not forwarded again. */
static void test_hops(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        uint8_t message[PATH_MTU_MESSAGE_MAX], packet[PATH_MTU_PACKET_MAX];
        struct wr m = wr_to(message, sizeof(message)), p = wr_to(packet, sizeof(packet));
        struct path_mtu_error e, again;

        assert_int_equal(path_mtu_read(&e, samples[i].packet, samples[i].len), 0);
        path_mtu_write_message(&m, &e);
        assert_int_equal(path_mtu_read_message(&again, m.start, m.len), 0);
        path_mtu_write(&p, &again, PATH_MTU_HOPS);
        assert_int_equal(path_mtu_read(&again, p.start, p.len), -ENOMSG);
        assert_int_equal(path_mtu_read_message(&again, p.start, p.len), -ENOMSG);
    }
}

/* With one byte changed. */
static int read_changed(const struct sample *s, size_t at, uint8_t value)
{
    uint8_t packet[PATH_MTU_PACKET_MAX];
    struct path_mtu_error e;

    memcpy(packet, s->packet, s->len);
    packet[at] = value;
    return path_mtu_read(&e, packet, s->len);
}

static void test_others(void **state)
{
    struct path_mtu_error e;

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        const struct sample *s = &samples[i];

        assert_int_equal(read_changed(s, s->type_at, 0x80), -ENOMSG);
        assert_int_equal(read_changed(s, s->source_at + 1, 0xee), -EBADMSG); /* other source */
        for (size_t len = 0; len < s->ip_header + 8 + 20 + 8; len++)
            assert_true(path_mtu_read(&e, s->packet, len) < 0);
    }
    assert_int_equal(read_changed(&samples[0], 7, 1), -ENOMSG); /* a later fragment */
}

static void test_padding_is_not_quoted(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        const struct sample *s = &samples[i];
        uint8_t frame[PATH_MTU_PACKET_MAX] = {0};
        struct path_mtu_error e;

        memcpy(frame, s->packet, s->len);
        assert_int_equal(path_mtu_read(&e, frame, s->len + 6), 0);
        assert_int_equal(e.quoted_len, s->len - s->ip_header - 8);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_read_and_write),
        cmocka_unit_test(test_hops),
        cmocka_unit_test(test_others),
        cmocka_unit_test(test_padding_is_not_quoted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
