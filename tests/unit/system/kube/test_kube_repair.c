/* SPDX-License-Identifier: Apache-2.0 */
#include "kube/kube_repair.h"

#include "kube/kube_wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define R "\xef\xbf\xbd"

static void each_invalid_byte_is_replaced(void **state)
{
    static const char *const rows[][2] = {
        {"\xff", R},
        {"\xc0\x80", R R},
        {"\xe0\x9f\xbf", R R R},
        {"\xed\xa0\x80", R R R},
        {"\xf0\x8f\xbf\xbf", R R R R},
        {"\xf4\x90\x80\x80", R R R R},
        {"x\xe2\x82", "x" R R},
        {"\xe2\x82x", R R "x"},
        {"\x80\xc2\x80\xed\x9f\xbf\xf4\x8f\xbf\xbf", R "\xc2\x80\xed\x9f\xbf\xf4\x8f\xbf\xbf"},
    };
    CLEANUP(arena_freep) struct arena *a = arena_new();

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
        assert_string_equal(value_chars(kube_repair_text(a, rows[i][0], strlen(rows[i][0]))),
                            rows[i][1]);
}

static void json_that_jansson_refuses_is_read(void **state)
{
    static const char *const rows[][2] = {
        {"{\"a\\u0000\":\"\\\\u0000\\\"\\u0000\"}", "{\"a" R "\":\"\\\\u0000\\\"" R "\"}"},
        {"[\"\xff\",true,-7]", "[\"" R "\",true,-7]"},
        {"[1e999,999999999999999999,9999999999999999999]", "[0.5,999999999999999999,0.5]"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        json_t *json = kube_repair_load(rows[i][0], strlen(rows[i][0]), 0, NULL);
        CLEANUP(xfreep) char *text = json_dumps(json, JSON_COMPACT);

        assert_non_null(text);
        assert_string_equal(text, rows[i][1]);
        json_decref(json);
    }
    assert_null(kube_repair_load("{\"a", 3, 0, NULL));
}

/* The server allows 10,000 levels, and jansson 2,048. */
static void deep_values_do_not_hide_an_object(void **state)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(err_done) struct err err = {0};
    CLEANUP(text_done) struct text t = {0};
    struct kube_item item;

    (void)state;
    text_add(&t, "{\"deep\":");
    for (int i = 0; i < 20000; i++)
        text_add(&t, i < 10000 ? "[" : "]");
    text_add(&t, ",\"metadata\":{\"name\":\"a\"}}");
    assert_int_equal(kube_item_read(&item, a, t.chars, t.len, &err), 0);
    assert_string_equal(item.name, "a");
}

static void a_nul_is_replaced_only_in_the_decoded_object(void **state)
{
    static const char json[] =
        "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"containers\":[{\"image\":\"x\\u0000y\"}]}}";
    CLEANUP(arena_freep) struct arena *a = arena_new();
    CLEANUP(object_freep) struct object *o = NULL;
    CLEANUP(err_done) struct err err = {0};
    struct kube_item item;

    (void)state;
    assert_int_equal(kube_item_read(&item, a, json, strlen(json), &err), 0);
    assert_int_equal(kube_item_decode(&o, a, &item, OBJ_POD, &err), 0);
    assert_string_equal(o->pod.image, "x" R "y");
    assert_string_equal(item.repaired, "spec.containers[0].image: holds a NUL character");
    assert_string_equal(item.bytes, json);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_invalid_byte_is_replaced),
        cmocka_unit_test(json_that_jansson_refuses_is_read),
        cmocka_unit_test(deep_values_do_not_hide_an_object),
        cmocka_unit_test(a_nul_is_replaced_only_in_the_decoded_object),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
