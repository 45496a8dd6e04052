/* SPDX-License-Identifier: Apache-2.0 */
#include "decode_case.h"

#include "model/value.h"

static void test_of_json(void **state)
{
    (void)state;
    CLEANUP(arena_freep) struct arena *a = arena_new();
    json_t *json = doc_parse("{'t': 'x', 'i': -3, 'r': 1.5, 'b': true, 'n': null, 'l': [1, 'y'],"
                             " 'm': {'k': 'v'}}");
    const struct value *v = value_of_json(a, json);

    json_decref(json); /* the values must not point into it */
    assert_int_equal(value_count(v), 7);
    assert_string_equal(value_get_chars(v, "t"), "x");
    assert_int_equal(value_get(v, "i")->integer, -3);
    assert_true(value_is(value_get(v, "r"), VALUE_REAL));
    assert_true(value_get(v, "b")->is_true);
    assert_true(value_is(value_get(v, "n"), VALUE_NULL));
    assert_string_equal(value_chars(value_first(value_get(v, "l"))->next), "y");
    assert_string_equal(value_get_chars(value_get(v, "m"), "k"), "v");
    assert_null(value_of_json(a, NULL));
}

/* Like YAML aliases: a few lists that stand for more values than fit in memory. */
static void test_shared_parts(void **state)
{
    (void)state;
    CLEANUP(arena_freep) struct arena *a = arena_new();
    json_t *json = json_integer(7);
    const struct value *v;

    for (unsigned depth = 0; depth < 40; depth++) {
        json_t *list = json_array();

        for (unsigned i = 0; i < 10; i++)
            json_array_append(list, json);
        json_decref(json);
        json = list;
    }
    v = value_of_json(a, json);
    json_decref(json);
    for (unsigned depth = 0; depth < 40; depth++) {
        assert_int_equal(value_count(v), 10);
        v = value_first(v);
    }
    assert_int_equal(v->integer, 7);
}

/* Absent values and values of another type read as empty. */
static void test_nothing(void **state)
{
    (void)state;
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct value *text = value_new_text(a, "x", 1);

    assert_null(value_get(NULL, "a"));
    assert_null(value_get(text, "a"));
    assert_null(value_first(text));
    assert_string_equal(value_chars(NULL), "");
    assert_string_equal(value_get_chars(text, "a"), "");
    assert_false(value_is(NULL, VALUE_NULL));
}

static void test_texts(void **state)
{
    (void)state;
    static const struct {
        const char *chars;
        size_t len;
        bool is_good;
    } rows[] = {
        {"", 0, true},      {"plain", 5, true},  {"a\0b", 3, true},      {"\303\244", 2, true},
        {"\303", 1, false}, {"a\377", 2, false}, {"\300\200", 2, false}, {"\355\240\200", 3, false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        CLEANUP(arena_freep) struct arena *a = arena_new();
        const struct value *v = value_new_text(a, rows[i].chars, rows[i].len);

        assert_int_equal(v != NULL, rows[i].is_good);
        if (v == NULL)
            continue;
        assert_int_equal(v->text.len, rows[i].len);
        assert_memory_equal(v->text.chars, rows[i].chars, rows[i].len + 1);
    }
}

/* A key with a NUL differs from the key up to the NUL. */
static void test_keys(void **state)
{
    (void)state;
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct value *mapping = value_new(a, VALUE_MAPPING);

    value_add(mapping, "a\0b", 3, value_new_text(a, "1", 1));
    assert_null(value_get(mapping, "a"));
    value_add(mapping, "a", 1, value_new_text(a, "2", 1));
    assert_string_equal(value_get_chars(mapping, "a"), "2");
}

static bool is_short(const char *key)
{
    return strlen(key) == 1;
}

static void test_keep(void **state)
{
    (void)state;
    static const char *const keys[] = {"aa", "a", "bb", "b", "cc"};
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct value *mapping = value_new(a, VALUE_MAPPING);

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
        value_add(mapping, keys[i], strlen(keys[i]), value_new(a, VALUE_NULL));
    value_keep(mapping, is_short);
    assert_int_equal(value_count(mapping), 2);
    assert_string_equal(value_first(mapping)->key, "a");
    value_add(mapping, "c", 1, value_new(a, VALUE_NULL)); /* after the last remaining one */
    assert_string_equal(value_first(mapping)->next->next->key, "c");
    value_keep(NULL, is_short);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_of_json), cmocka_unit_test(test_shared_parts),
        cmocka_unit_test(test_nothing), cmocka_unit_test(test_texts),
        cmocka_unit_test(test_keys),    cmocka_unit_test(test_keep),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
