/* SPDX-License-Identifier: Apache-2.0 */
/* The BGP sessions in the log of a MetalLB speaker in native mode. */
#include "adopt/adopt_native.h"
#include "base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define UP(peer) "{\"event\":\"sessionUp\",\"peer\":\"" peer "\"}\n"
#define LOST(peer) "{\"event\":\"sessionDown\",\"peer\":\"" peer "\"}\n"
#define FAILED(peer) "{\"op\":\"connect\",\"error\":\"timeout\",\"peer\":\"" peer "\"}\n"

static const struct {
    const char *log, *want;
} rows[] = {
    {"", "{}"},
    {"not JSON\n[]\n{\"peer\":1}\n" FAILED("[") FAILED("router"), "{}"},
    {FAILED("192.0.2.1") UP("192.0.2.2"), "{\"192.0.2.1\":null,\"192.0.2.2\":1}"},
    {FAILED("192.0.2.1:179") UP("192.0.2.1:179"), "{\"192.0.2.1\":1}"},
    {UP("192.0.2.1") LOST("192.0.2.1") FAILED("192.0.2.1"), "{\"192.0.2.1\":null}"},
    {LOST("192.0.2.1"), "{}"}, /* the next attempt may succeed */
    {FAILED("[2001:db8::1]:179") UP("2001:db8::2"), "{\"2001:db8::1\":null,\"2001:db8::2\":1}"},
};

static void test_sessions_in_log(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        json_t *sessions = adopt_native_sessions_in_log(rows[i].log);
        CLEANUP(xfreep) char *got = json_dumps(sessions, JSON_COMPACT | JSON_SORT_KEYS);

        json_decref(sessions);
        assert_string_equal(got, rows[i].want);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_sessions_in_log)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
