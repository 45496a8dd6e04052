/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "controller/cached_json.h"

#include <stdlib.h>
#include <string.h>

static const struct object one = {.meta = {.namespace = "n", .name = "a", .resource_version = "1"}};
static const struct object later = {
    .meta = {.namespace = "n", .name = "a", .resource_version = "2"}};
static const struct object other = {
    .meta = {.namespace = "n", .name = "b", .resource_version = "2"}};

static void test_versions(void **state)
{
    CLEANUP(cached_json_done) struct cached_json k = {0};
    struct json_bytes cached;

    (void)state;
    cached_json_put(&k, &one, "{}", 2);
    assert_null(cached_json_take(&k, &later).bytes);
    cached_json_put(&k, &later, "[1]", 3);
    assert_null(cached_json_take(&k, &other).bytes);
    cached = cached_json_take(&k, &later);
    assert_int_equal(cached.len, 3);
    assert_null(cached_json_take(&k, &later).bytes);
    assert_memory_equal(cached.bytes, "[1]", 3);
}

/* A wanted entry stays until it is taken, replaced by a later version, or dropped. */
static void test_wanted(void **state)
{
    CLEANUP(cached_json_done) struct cached_json k = {0};

    (void)state;
    cached_json_put(&k, &one, "[1]", 3);
    cached_json_put(&k, &other, "[2]", 3);
    cached_json_want(&k, &later); /* another version */
    cached_json_want(&k, &other);
    cached_json_forget(&k);
    assert_null(cached_json_take(&k, &one).bytes);
    assert_memory_equal(cached_json_take(&k, &other).bytes, "[2]", 3);

    cached_json_put(&k, &one, "[1]", 3);
    cached_json_want(&k, &one);
    cached_json_put(&k, &later, "[3]", 3);
    cached_json_forget(&k);
    assert_null(k.all.chars);

    cached_json_put(&k, &one, "[1]", 3);
    cached_json_want(&k, &one);
    cached_json_drop(&k, "n/a");
    cached_json_forget(&k);
    assert_null(k.all.chars);
}

static void test_limit(void **state)
{
    CLEANUP(cached_json_done) struct cached_json k = {0};
    CLEANUP(xfreep) char *large = xcalloc(1, CACHED_JSON_MAX);

    (void)state;
    cached_json_put(&k, &one, large, CACHED_JSON_MAX - 1);
    cached_json_put(&k, &other, "{}", 2);
    assert_null(cached_json_take(&k, &other).bytes);
    assert_int_equal(cached_json_take(&k, &one).len, CACHED_JSON_MAX - 1);
    cached_json_put(&k, &other, "{}", 2);
    assert_int_equal(k.all.len, 2);
    cached_json_done(&k);
    assert_null(k.all.chars);
    assert_null(cached_json_take(&k, &other).bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_versions),
        cmocka_unit_test(test_wanted),
        cmocka_unit_test(test_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
