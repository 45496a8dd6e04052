/* SPDX-License-Identifier: Apache-2.0 */
#include "heartbeat/heartbeat_wire.h"

#include <openssl/hmac.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct heartbeat_packet sample(size_t count)
{
    struct heartbeat_packet p = {.head = {.from = heartbeat_id("elm"),
                                          .to = heartbeat_id("oak"),
                                          .boot = 1,
                                          .seq = UINT64_C(0x1122334455667788),
                                          .to_boot = 3,
                                          .echo = 4,
                                          .interval_us = 50000},
                                 .count = count};

    for (size_t i = 0; i < count; i++)
        p.entries[i] = (struct heartbeat_entry){.id = i,
                                                .epoch = (uint32_t)i * 3,
                                                .level = (uint8_t)(i % 8),
                                                .judges = i % 2 == 0,
                                                .missed = i % 3 == 0,
                                                .was_alone = i % 5 == 4};
    return p;
}

static const struct {
    const char *name;
    size_t count;
    const char *secret;
} trips[] = {
    {"no entry", 0, "s"},
    {"some", 3, "s"},
    {"as many as fit", HEARTBEAT_NODES_MAX, "s"},
    {"no secret", 2, ""},
};

static void round_trip(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(trips); i++) {
        struct heartbeat_key key =
            heartbeat_key_from_secret((const uint8_t *)trips[i].secret, strlen(trips[i].secret));
        struct heartbeat_packet in = sample(trips[i].count), out;
        uint8_t bytes[HEARTBEAT_PACKET_MAX];
        size_t len = heartbeat_write(bytes, &in, &key);

        assert_int_equal(len,
                         HEARTBEAT_HEAD_LEN + in.count * HEARTBEAT_ENTRY_LEN + HEARTBEAT_TAG_LEN);
        if (heartbeat_read(&out, bytes, len, &key) != HEARTBEAT_READ)
            fail_msg("%s: not read", trips[i].name);
        assert_int_equal(out.head.from, in.head.from);
        assert_int_equal(out.head.to, in.head.to);
        assert_int_equal(out.head.boot, in.head.boot);
        assert_int_equal(out.head.seq, in.head.seq);
        assert_int_equal(out.head.to_boot, in.head.to_boot);
        assert_int_equal(out.head.echo, in.head.echo);
        assert_int_equal(out.head.interval_us, in.head.interval_us);
        assert_int_equal(out.count, in.count);
        for (size_t k = 0; k < in.count; k++) {
            assert_int_equal(out.entries[k].id, in.entries[k].id);
            assert_int_equal(out.entries[k].epoch, in.entries[k].epoch);
            assert_int_equal(out.entries[k].level, in.entries[k].level);
            assert_int_equal(out.entries[k].judges, in.entries[k].judges);
            assert_int_equal(out.entries[k].missed, in.entries[k].missed);
            assert_int_equal(out.entries[k].was_alone, in.entries[k].was_alone);
        }
    }
}

static void every_bit_is_guarded(void **state)
{
    struct heartbeat_key key = heartbeat_key_from_secret((const uint8_t *)"s", 1);
    struct heartbeat_packet in = sample(2), out;
    uint8_t bytes[HEARTBEAT_PACKET_MAX];
    size_t len = heartbeat_write(bytes, &in, &key);

    (void)state;
    for (size_t bit = 0; bit < len * 8; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_not_equal(heartbeat_read(&out, bytes, len, &key), HEARTBEAT_READ);
        bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (size_t cut = 0; cut < len; cut++)
        assert_int_not_equal(heartbeat_read(&out, bytes, cut, &key), HEARTBEAT_READ);
}

static void another_secret_is_refused(void **state)
{
    struct heartbeat_key keys[] = {heartbeat_key_from_secret((const uint8_t *)"a", 1),
                                   heartbeat_key_from_secret((const uint8_t *)"b", 1),
                                   heartbeat_key_from_secret(NULL, 0)};
    struct heartbeat_packet in = sample(1), out;
    uint8_t bytes[HEARTBEAT_PACKET_MAX];

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        size_t len = heartbeat_write(bytes, &in, &keys[i]);

        for (size_t k = 0; k < ARRAY_SIZE(keys); k++)
            assert_int_equal(heartbeat_read(&out, bytes, len, &keys[k]),
                             i == k ? HEARTBEAT_READ : HEARTBEAT_BAD_TAG);
    }
}

/* Malformed heartbeats with a valid tag. */
static void values_have_bounds(void **state)
{
    static const struct {
        const char *name;
        uint64_t boot;
        uint32_t interval_us;
        enum heartbeat_reading want;
    } cases[] = {
        {"well", 1, 50000, HEARTBEAT_READ},
        {"no boot", 0, 50000, HEARTBEAT_BAD_FORM},
        {"shortest interval", 1, HEARTBEAT_INTERVAL_MIN_US, HEARTBEAT_READ},
        {"too short", 1, HEARTBEAT_INTERVAL_MIN_US - 1, HEARTBEAT_BAD_FORM},
        {"longest interval", 1, HEARTBEAT_INTERVAL_MAX_US, HEARTBEAT_READ},
        {"too long", 1, HEARTBEAT_INTERVAL_MAX_US + 1, HEARTBEAT_BAD_FORM},
    };
    struct heartbeat_key key = heartbeat_key_from_secret((const uint8_t *)"s", 1);

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct heartbeat_packet in = sample(1), out;
        uint8_t bytes[HEARTBEAT_PACKET_MAX];

        in.head.boot = cases[i].boot;
        in.head.interval_us = cases[i].interval_us;
        if (heartbeat_read(&out, bytes, heartbeat_write(bytes, &in, &key), &key) != cases[i].want)
            fail_msg("%s", cases[i].name);
    }
}

/* The format must not change: during a rollout, speakers of two releases exchange heartbeats. */
static void known_bytes(void **state)
{
    static const char want[] = "534c425001000001" /* magic, version, flags, entries */
                               "af9b6fe9";        /* beginning of the id of elm */
    struct heartbeat_key key = heartbeat_key_from_secret((const uint8_t *)"s", 1);
    struct heartbeat_packet in = sample(1);
    uint8_t bytes[HEARTBEAT_PACKET_MAX];
    char hex[sizeof(want)];

    (void)state;
    (void)heartbeat_write(bytes, &in, &key);
    for (size_t i = 0; i < sizeof(want) / 2; i++)
        snprintf(hex + 2 * i, 3, "%02x", bytes[i]);
    assert_string_equal(hex, want);
}

/* The library's own HMAC is the oracle for the derivation of the key and for the tag. */
static void tag_is_hmac_sha256(void **)
{
    static const uint8_t label[] = "steellb heartbeat 1";

    for (size_t i = 0; i < ARRAY_SIZE(trips); i++) {
        const uint8_t *secret = (const uint8_t *)trips[i].secret;
        const size_t secret_len = strlen(trips[i].secret);
        const struct heartbeat_key key = heartbeat_key_from_secret(secret, secret_len);
        const struct heartbeat_packet in = sample(trips[i].count);
        uint8_t bytes[HEARTBEAT_PACKET_MAX];
        const size_t tagged = heartbeat_write(bytes, &in, &key) - HEARTBEAT_TAG_LEN;
        uint8_t digest[SHA256_DIGEST_LENGTH], derived[sizeof(digest)], want[sizeof(digest)];

        SHA256(secret, secret_len, digest);
        HMAC(EVP_sha256(), digest, sizeof(digest), label, sizeof(label) - 1, derived, NULL);
        HMAC(EVP_sha256(), derived, sizeof(derived), bytes, tagged, want, NULL);
        assert_memory_equal(bytes + tagged, want, HEARTBEAT_TAG_LEN);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(round_trip),
        cmocka_unit_test(every_bit_is_guarded),
        cmocka_unit_test(another_secret_is_refused),
        cmocka_unit_test(values_have_bounds),
        cmocka_unit_test(known_bytes),
        cmocka_unit_test(tag_is_hmac_sha256),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
