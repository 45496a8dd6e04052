/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_socks.h"

#include "base/macro.h"
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define BYTES(text) (const uint8_t *)(text), sizeof(text) - 1

struct message {
    const uint8_t *bytes;
    size_t len;
};

/* The first message of the client, and its reply to each message of the proxy. */
static const struct {
    const char *name, *host, *userinfo;
    struct message first, heard[3], sent[3];
    enum kube_socks_verdict last;
    const char *why;
} talks[] = {
    {"a name, no login",
     "a.b",
     "",
     {BYTES("\5\1\0")},
     {{BYTES("\5\0")}, {BYTES("\5\0\0\1\xc0\0\2\1\0\x50")}},
     {{BYTES("\5\1\0\3\3a.b\x19\x2b")}},
     KUBE_SOCKS_OPEN,
     NULL},
    {"an IPv6 address, with a login",
     "2001:db8::1",
     "user:p@ss",
     {BYTES("\5\2\0\2")},
     {{BYTES("\5\2")}, {BYTES("\1\0")}, {BYTES("\5\0\0\3\3p.q\0\x50")}},
     {{BYTES("\1\4user\4p@ss")}, {BYTES("\5\1\0\4\x20\1\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\1\x19\x2b")}},
     KUBE_SOCKS_OPEN,
     NULL},
    {"a login that is not asked for",
     "192.0.2.1",
     "user",
     {BYTES("\5\2\0\2")},
     {{BYTES("\5\0")}, {BYTES("\5\5\0\1\0\0\0\0\0\0")}},
     {{BYTES("\5\1\0\1\xc0\0\2\1\x19\x2b")}},
     KUBE_SOCKS_REFUSED,
     "connection refused"},
    {"a login that is missing",
     "a.b",
     "",
     {BYTES("\5\1\0")},
     {{BYTES("\5\xff")}},
     {{0}},
     KUBE_SOCKS_REFUSED,
     "login required: add user:password@ to the proxy's URL"},
    {"a wrong password",
     "a.b",
     "u:p",
     {BYTES("\5\2\0\2")},
     {{BYTES("\5\2")}, {BYTES("\1\1")}},
     {{BYTES("\1\1u\1p")}},
     KUBE_SOCKS_REFUSED,
     "user name or password rejected"},
    {"another protocol",
     "a.b",
     "",
     {BYTES("\5\1\0")},
     {{BYTES("HTTP/1.1 400 Bad Request\r\n")}},
     {{0}},
     KUBE_SOCKS_REFUSED,
     "it does not speak SOCKS 5"},
};

static void expect_bytes(const char *name, const struct wr *got, const struct message *want)
{
    if (got->bad || got->len != want->len || memcmp(got->start, want->bytes, want->len) != 0)
        fail_msg("%s: other bytes than expected, %zu of them", name, got->len);
}

/* Delivers a message byte by byte: an incomplete one must not be accepted. */
static enum kube_socks_verdict hear(struct kube_socks *s, const struct message *m, struct wr *out,
                                    const char **why)
{
    enum kube_socks_verdict v = KUBE_SOCKS_MORE;

    for (size_t len = 0; len <= m->len && v == KUBE_SOCKS_MORE; len++) {
        struct rd in = rd_from(m->bytes, len);

        v = kube_socks_read(s, &in, out, why);
        assert_true(v != KUBE_SOCKS_MORE || in.left == len);
    }
    return v;
}

static void test_talks(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(talks); i++) {
        uint8_t bytes[KUBE_SOCKS_MESSAGE_MAX];
        struct wr out = wr_to(bytes, sizeof(bytes));
        enum kube_socks_verdict v = KUBE_SOCKS_SEND;
        const char *why = NULL;
        struct kube_socks s;

        assert_true(kube_socks_begin(&s, &out, talks[i].host, 6443, talks[i].userinfo));
        expect_bytes(talks[i].name, &out, &talks[i].first);
        for (size_t k = 0; v == KUBE_SOCKS_SEND; k++) {
            out = wr_to(bytes, sizeof(bytes));
            v = hear(&s, &talks[i].heard[k], &out, &why);
            if (v == KUBE_SOCKS_SEND)
                expect_bytes(talks[i].name, &out, &talks[i].sent[k]);
        }
        if (v != talks[i].last || !str_eq(why, talks[i].why))
            fail_msg("%s: ends with %d, %s", talks[i].name, (int)v, why != NULL ? why : "");
    }
}

static void test_too_long(void **state)
{
    char name[300];
    uint8_t bytes[KUBE_SOCKS_MESSAGE_MAX];
    struct wr out = wr_to(bytes, sizeof(bytes));
    struct kube_socks s;

    (void)state;
    memset(name, 'a', sizeof(name));
    name[256] = '\0';
    assert_false(kube_socks_begin(&s, &out, name, 1, ""));
    assert_false(kube_socks_begin(&s, &out, "a", 1, name));
    name[255] = '\0';
    assert_true(kube_socks_begin(&s, &out, name, 1, name));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_talks),
                                       cmocka_unit_test(test_too_long)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
