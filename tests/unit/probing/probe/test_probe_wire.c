/* SPDX-License-Identifier: Apache-2.0 */
#include "probe/probe_wire.h"

#include "l2/arp_wire.h"
#include "l2/ndp_wire.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { MARK = 0x1234 };

static struct ip ip(const char *text)
{
    struct ip ip = {0};

    assert_true(ip_parse(&ip, text));
    return ip;
}

static const struct {
    const char *from, *to;
} families[] = {{"192.0.2.1", "192.0.2.240"}, {"2001:db8::1", "2001:db8::f0"}};

/* The probe decodes a reply of our own responder as PROBE_HEARD_STATION. */
static enum arp_result lookup_arp(void *arg, struct ip target)
{
    (void)arg;
    (void)target;
    return ARP_ANSWER;
}

static enum ndp_result lookup_ndp(void *arg, struct ip target)
{
    (void)arg;
    (void)target;
    return NDP_ANSWER;
}

static void test_station(void **state)
{
    const uint8_t owner[MAC_LEN] = {2, 0, 0, 0, 0, 9};

    (void)state;
    for (size_t i = 0; i < 3; i++) {
        struct ip target = ip(families[i / 2].to);
        bool has_source = i % 2 == 0; /* otherwise an ARP probe */
        const struct probe_source from = {.mac = {2, 0, 0, 0, 0, 1},
                                          .ip = has_source ? ip(families[i / 2].from) : ip_v4(0)};
        uint8_t frame[PROBE_FRAME_MAX], answer[NDP_ADVERT_LEN];
        size_t len = probe_write_request(frame, &from, target), answer_len;
        struct probe_heard h;

        if (target.family == IP_V4) {
            struct arp_responder a = {.lookup = lookup_arp};
            struct arp_packet request, reply;

            memcpy(a.mac, owner, MAC_LEN);
            assert_int_equal(arp_respond(&a, frame, len, &request, &reply), ARP_ANSWER);
            arp_write(answer, &reply);
            answer_len = ARP_FRAME_LEN;
        } else {
            struct ndp_responder n = {.lookup = lookup_ndp};
            struct ndp_advert advert;

            memcpy(n.mac, owner, MAC_LEN);
            assert_int_equal(ndp_respond(&n, frame, len, &advert), NDP_ANSWER);
            ndp_write(answer, &advert);
            answer_len = NDP_ADVERT_LEN;
        }
        assert_int_equal(probe_read(&h, MARK, answer, answer_len), 0);
        assert_int_equal(h.kind, PROBE_HEARD_STATION);
        assert_true(ip_eq(h.ip, target));
        assert_memory_equal(h.mac, owner, MAC_LEN);
        assert_int_equal(probe_read(&h, MARK, frame, len), -ENOMSG); /* the request */
    }
}

/* Our own SYN, sent back by a router; with another mark it belongs to a connection. */
static void test_segment(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        const struct probe_source from = {.mac = {2, 0, 0, 0, 0, 1}, .ip = ip(families[i].from)};
        const struct probe_segment s = {.kind = PROBE_SYN,
                                        .to = ip(families[i].to),
                                        .from_port = 61000,
                                        .to_port = 443,
                                        .sequence = MARK << 16 | 7};
        uint8_t frame[PROBE_FRAME_MAX];
        size_t len = probe_write_segment(frame, &from, &s);
        struct probe_heard h;

        assert_int_equal(probe_read(&h, MARK, frame, len), 0);
        assert_int_equal(h.kind, PROBE_HEARD_OWN_PROBE);
        assert_true(ip_eq(h.ip, s.to));
        assert_int_equal(h.from_port, s.from_port);
        assert_int_equal(h.to_port, s.to_port);
        assert_int_equal(h.sequence, s.sequence);
        assert_int_equal(probe_read(&h, MARK + 1, frame, len), -ENOMSG);
        for (size_t cut = 0; cut < len; cut++)
            assert_int_not_equal(probe_read(&h, MARK, frame, cut), 0);
    }
}

/* As Cilium forwards it with direct server return: the address of the Service is in an option. */
static void test_segment_with_destination_options(void **state)
{
    enum { NEXT_HEADER = 20, HEADERS = 54, OPTIONS = 24 };
    const struct probe_source from = {.ip = ip("2001:db8::11")};
    const struct probe_segment s = {
        .kind = PROBE_SYN, .to = ip("2001:db8:1::2"), .to_port = 8080, .sequence = MARK << 16 | 7};
    uint8_t frame[PROBE_FRAME_MAX + OPTIONS] = {0};
    size_t len = probe_write_segment(frame, &from, &s);
    struct probe_heard h;

    (void)state;
    memmove(frame + HEADERS + OPTIONS, frame + HEADERS, len - HEADERS);
    frame[HEADERS] = frame[NEXT_HEADER];
    frame[HEADERS + 1] = OPTIONS / 8 - 1;
    frame[NEXT_HEADER] = 60;
    assert_int_equal(probe_read(&h, MARK, frame, len + OPTIONS), 0);
    assert_int_equal(h.kind, PROBE_HEARD_OWN_PROBE);
    assert_true(ip_eq(h.source, from.ip));
    assert_int_equal(h.to_port, s.to_port);
    for (size_t cut = 0; cut < len + OPTIONS; cut++)
        assert_int_not_equal(probe_read(&h, MARK, frame, cut), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_station),
        cmocka_unit_test(test_segment),
        cmocka_unit_test(test_segment_with_destination_options),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
