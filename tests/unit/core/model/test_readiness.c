/* SPDX-License-Identifier: Apache-2.0 */
#include "base/mem.h"
#include "base/mono.h"
#include "model/object.h"
#include "model/readiness.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void reads_annotations(void **state)
{
    static const struct {
        const char *probe, *interval;
        int want;
        struct readiness_probe how;
    } cases[] = {
        {NULL, "1s", 0, {0}},
        {"https:6443/readyz", NULL, 1, {READINESS_HTTPS, 6443, "/readyz", NS_PER_SEC, NULL}},
        {"http:80", "200ms", 1, {READINESS_HTTP, 80, "/", 200 * NS_PER_MS, NULL}},
        {"tcp:65535", "1h", 1, {READINESS_TCP, 65535, "/", 3600 * NS_PER_SEC, NULL}},
        {"tcp:5432/path", NULL, -EINVAL, {0}},
        {"https:/readyz", NULL, -EINVAL, {0}},
        {"https:0/readyz", NULL, -EINVAL, {0}},
        {"https:65536", NULL, -EINVAL, {0}},
        {"https:-1", NULL, -EINVAL, {0}},
        {"http:80 /x", NULL, -EINVAL, {0}},
        {"http:80/a b", NULL, -EINVAL, {0}},
        {"http:80/\r\nHost: x", NULL, -EINVAL, {0}},
        {"HTTPS:6443", NULL, -EINVAL, {0}},
        {"", NULL, -EINVAL, {0}},
        {"tcp:1", "0", -EINVAL, {0}},
        {"tcp:1", "10ms", -EINVAL, {0}},
        {"tcp:1", "1", -EINVAL, {0}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct label labels[] = {{ANNOTATION_PROBE, cases[i].probe},
                                 {ANNOTATION_PROBE_INTERVAL, cases[i].interval}};
        CLEANUP(object_freep) struct object *o = object_new(OBJ_SERVICE, "default", "web");
        CLEANUP(err_done) struct err err = {0};
        struct readiness_probe p = {0};
        size_t skip = cases[i].probe == NULL ? 1 : 0;

        o->meta.annotations = (struct label_set){
            .items = labels + skip, .count = (cases[i].interval != NULL ? 2 : 1) - skip};
        if (readiness_probe_of(&p, o, &err) != cases[i].want)
            fail_msg("case %zu: %s", i, cases[i].probe);
        if (cases[i].want <= 0)
            continue;
        assert_int_equal(p.kind, cases[i].how.kind);
        assert_int_equal(p.port, cases[i].how.port);
        assert_string_equal(p.path, cases[i].how.path);
        assert_int_equal(p.interval_ns, cases[i].how.interval_ns);
    }
}

/* The ID of a Service must not change between releases. */
static void names_a_service(void **state)
{
    (void)state;
    assert_int_equal(readiness_id("default", "web"), readiness_id("default", "web"));
    assert_int_not_equal(readiness_id("a", "bc"), readiness_id("ab", "c"));
    assert_int_equal(readiness_id("default", "kubernetes"), UINT32_C(0x851aa4ef));
}

static void reads_credentials(void **state)
{
    static const struct {
        const char *probe, *credentials;
        int want;
    } cases[] = {
        {"https:1", "/a", 1},        {"https:1", "/a,/b", 1},   {"https:1", "hush", -EINVAL},
        {"https:1", "/a,", -EINVAL}, {"http:1", "/a", -EINVAL}, {"https:1", "/a,/b,/c", -EINVAL},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct label annotations[] = {{ANNOTATION_PROBE, cases[i].probe},
                                      {ANNOTATION_PROBE_CREDENTIALS, cases[i].credentials}};
        const struct object service = {.meta = {.annotations = {.items = annotations, .count = 2}}};
        CLEANUP(err_done) struct err err = {0};
        struct readiness_probe p;

        assert_int_equal(readiness_probe_of(&p, &service, &err), cases[i].want);
        if (cases[i].want > 0)
            assert_string_equal(p.credentials, cases[i].credentials);
        else
            assert_null(strstr(err_text(&err), "hush"));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_annotations),
        cmocka_unit_test(reads_credentials),
        cmocka_unit_test(names_a_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
