/* SPDX-License-Identifier: Apache-2.0 */
#include "model/yaml_print.h"

#include "base/mem.h"
#include "model/yaml_json.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <yaml.h>

/*
 * Kubernetes' Go programs use go-yaml, whose emitter is a translation of libyaml's. Only the order
 * of keys and the choice of quotes differ, and are reimplemented here.
 */

/* --- order of keys --- */

static bool is_letter(char c)
{
    return isalpha((unsigned char)c) || (unsigned char)c >= 0x80;
}

/* Do the digits directly before s[i] contain another one than 0? */
static bool is_inside_number(const char *s, size_t i)
{
    while (i > 0 && isdigit((unsigned char)s[i - 1])) {
        if (s[--i] != '0')
            return true;
    }
    return false;
}

/* Compares two keys from the first difference: letters come last, and digits are compared as
 * numbers. */
static int differing_cmp(const char *a, const char *b, size_t i)
{
    bool is_tail = (a[i] == '0' || b[i] == '0') && is_inside_number(a, i);
    size_t a_len = strspn(a + i, "0123456789"), b_len = strspn(b + i, "0123456789");
    uint64_t x = is_tail, y = is_tail;

    if (is_letter(a[i]) != is_letter(b[i]))
        return is_letter(a[i]) ? 1 : -1;
    for (size_t k = 0; k < a_len; k++)
        x = x * 10 + (uint64_t)(a[i + k] - '0');
    for (size_t k = 0; k < b_len; k++)
        y = y * 10 + (uint64_t)(b[i + k] - '0');
    if (x != y)
        return x < y ? -1 : 1;
    if (a_len != b_len)
        return a_len < b_len ? -1 : 1;
    return (unsigned char)a[i] < (unsigned char)b[i] ? -1 : 1;
}

static int key_cmp(const void *x, const void *y)
{
    const char *a = *(const char *const *)x, *b = *(const char *const *)y;
    size_t i = 0;

    while (a[i] != '\0' && a[i] == b[i])
        i++;
    if (a[i] == '\0' || b[i] == '\0')
        return (a[i] != '\0') - (b[i] != '\0');
    return differing_cmp(a, b, i);
}

/* --- quotes --- */

/* YAML 1.1 reads 64512:1 as a number in base 60. */
static bool is_base60(const char *s)
{
    s += *s == '-' || *s == '+';
    if (!isdigit((unsigned char)*s))
        return false;
    s += strspn(s, "0123456789_");
    if (*s != ':')
        return false;
    while (*s == ':') {
        size_t digits = strspn(++s, "0123456789");

        if (digits == 0 || digits > 2 || (digits == 2 && *s > '5'))
            return false;
        s += digits;
    }
    if (*s == '.')
        s += 1 + strspn(s + 1, "0123456789_");
    return *s == '\0';
}

/* Is it a date such as 2006-1-2, possibly with a time? */
static bool is_time(const char *s)
{
    struct tm tm;
    const char *end = strspn(s, "0123456789") == 4 ? strptime(s, "%Y-%m-%d", &tm) : NULL;

    return end != NULL &&
           (*end == '\0' || (strchr("Tt ", *end) != NULL && isdigit((unsigned char)end[1])));
}

/* Is the text read as a string without quotes? */
static bool is_text(const char *s)
{
    CLEANUP(err_done) struct err err = {0};
    struct yaml_scalar scalar = {.text = s, .is_plain = true};
    json_t *value = NULL;
    bool result = yaml_scalar_read(&value, &scalar, &err) == 0 && json_is_string(value);

    json_decref(value);
    return result && !is_base60(s) && !is_time(s);
}

static yaml_scalar_style_t style_of(const char *s)
{
    if (strchr(s, '\n') != NULL)
        return YAML_LITERAL_SCALAR_STYLE;
    return is_text(s) ? YAML_PLAIN_SCALAR_STYLE : YAML_DOUBLE_QUOTED_SCALAR_STYLE;
}

/* --- emitter --- */

static int on_output(void *arg, unsigned char *bytes, size_t len)
{
    text_add_n(arg, (const char *)bytes, len);
    return 1;
}

/* `made` is the result of the event's constructor. Both can fail only without memory, since the
 * strings are UTF-8 and the events in order. */
static void emit(yaml_emitter_t *e, yaml_event_t *event, int made)
{
    int done = made != 0 ? yaml_emitter_emit(e, event) : 0;

    assert(done != 0);
}

static void emit_scalar(yaml_emitter_t *e, const char *s, yaml_scalar_style_t style)
{
    yaml_event_t event;

    emit(e, &event,
         yaml_scalar_event_initialize(&event, NULL, NULL, (const yaml_char_t *)s, (int)strlen(s), 1,
                                      1, style));
}

static void emit_value(yaml_emitter_t *e, json_t *v);

static void emit_mapping(yaml_emitter_t *e, json_t *v)
{
    CLEANUP(xfreep) const char **keys = xcalloc(json_object_size(v) + 1, sizeof(*keys));
    size_t count = 0;
    const char *key;
    json_t *value;
    yaml_event_t event;

    json_object_foreach(v, key, value) keys[count++] = key;
    qsort(keys, count, sizeof(*keys), key_cmp);
    emit(e, &event,
         yaml_mapping_start_event_initialize(&event, NULL, NULL, 1, YAML_BLOCK_MAPPING_STYLE));
    for (size_t i = 0; i < count; i++) {
        /* an unquoted << would merge another mapping */
        emit_scalar(e, keys[i],
                    str_eq(keys[i], "<<") ? YAML_DOUBLE_QUOTED_SCALAR_STYLE : style_of(keys[i]));
        emit_value(e, json_object_get(v, keys[i]));
    }
    emit(e, &event, yaml_mapping_end_event_initialize(&event));
}

static void emit_sequence(yaml_emitter_t *e, json_t *v)
{
    yaml_event_t event;

    emit(e, &event,
         yaml_sequence_start_event_initialize(&event, NULL, NULL, 1, YAML_BLOCK_SEQUENCE_STYLE));
    for (size_t i = 0; i < json_array_size(v); i++)
        emit_value(e, json_array_get(v, i));
    emit(e, &event, yaml_sequence_end_event_initialize(&event));
}

static void emit_value(yaml_emitter_t *e, json_t *v)
{
    char number[24];

    switch (json_typeof(v)) {
    case JSON_OBJECT:
        emit_mapping(e, v);
        return;
    case JSON_ARRAY:
        emit_sequence(e, v);
        return;
    case JSON_STRING:
        emit_scalar(e, json_string_value(v), style_of(json_string_value(v)));
        return;
    case JSON_INTEGER:
    case JSON_REAL: /* not in these resources */
        (void)snprintf(number, sizeof(number), "%" PRId64, (int64_t)json_integer_value(v));
        emit_scalar(e, number, YAML_PLAIN_SCALAR_STYLE);
        return;
    case JSON_TRUE:
    case JSON_FALSE:
        emit_scalar(e, json_is_true(v) ? "true" : "false", YAML_PLAIN_SCALAR_STYLE);
        return;
    case JSON_NULL:
        emit_scalar(e, "null", YAML_PLAIN_SCALAR_STYLE);
        return;
    }
}

void yaml_print(struct text *t, json_t *doc)
{
    yaml_emitter_t e;
    yaml_event_t event;
    int ready = yaml_emitter_initialize(&e);

    assert(ready != 0);
    yaml_emitter_set_output(&e, on_output, t);
    yaml_emitter_set_unicode(&e, 1);
    emit(&e, &event, yaml_stream_start_event_initialize(&event, YAML_UTF8_ENCODING));
    emit(&e, &event, yaml_document_start_event_initialize(&event, NULL, NULL, NULL, 1));
    emit_value(&e, doc);
    emit(&e, &event, yaml_document_end_event_initialize(&event, 1));
    emit(&e, &event, yaml_stream_end_event_initialize(&event));
    yaml_emitter_delete(&e);
}
