/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text.h"

#include "base/mem.h"
#include "base/sanitizer.h"

#include <stdarg.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void text_done(struct text *t)
{
    free(t->chars);
    *t = (struct text){0};
}

char *text_room(struct text *t, size_t len)
{
    if (t->len + len >= t->cap)
        t->chars = array_grow(t->chars, &t->cap, t->len + len + 1, 1);
    sanitizer_allow(t->chars + t->len, len + 1);
    return t->chars + t->len;
}

void text_end_at(struct text *t, char *end)
{
    *end = '\0';
    t->len = (size_t)(end - t->chars);
    sanitizer_guard_end(end + 1, t->cap - t->len - 1);
}

void text_add_n(struct text *t, const char *s, size_t len)
{
    char *to = text_room(t, len);

    if (len > 0)
        memcpy(to, s, len);
    text_end_at(t, to + len);
}

void text_add(struct text *t, const char *s)
{
    text_add_n(t, s, strlen(s));
}

void text_printf(struct text *t, const char *fmt, ...)
{
    CLEANUP(xfreep) char *piece = NULL;
    va_list ap;

    va_start(ap, fmt);
    piece = xvasprintf(fmt, ap);
    va_end(ap);
    text_add(t, piece);
}

static void escape_char(struct text *t, unsigned char c)
{
    switch (c) {
    case '\a':
        text_add(t, "\\a");
        return;
    case '\b':
        text_add(t, "\\b");
        return;
    case '\f':
        text_add(t, "\\f");
        return;
    case '\n':
        text_add(t, "\\n");
        return;
    case '\r':
        text_add(t, "\\r");
        return;
    case '\t':
        text_add(t, "\\t");
        return;
    case '\v':
        text_add(t, "\\v");
        return;
    default:
        if (c < 0x20 || c == 0x7f)
            text_printf(t, "\\x%02x", c);
        else
            text_add_n(t, (const char *)&c, 1);
    }
}

/* The marks that reorder text (Unicode's property Bidi_Control), and the separators of lines. */
static bool is_invisible_control(unsigned code)
{
    return code == 0x061c || code == 0x200e || code == 0x200f ||
           (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

unsigned str_control(const char *s)
{
    const unsigned char *u = (const unsigned char *)s;
    unsigned code;

    if (u[0] < 0x80)
        return u[0] < 0x20 || u[0] == 0x7f ? u[0] : 0;
    if ((u[0] != 0xc2 && u[0] != 0xd8 && u[0] != 0xe2) || u[1] >> 6 != 2)
        return 0;
    code = (u[0] & 0x1fu) << 6 | (u[1] & 0x3fu);
    if (u[0] == 0xe2)
        code = u[2] >> 6 == 2 ? code << 6 | (u[2] & 0x3fu) : 0;
    return code <= 0x9f || is_invisible_control(code) ? code : 0;
}

size_t str_control_len(const char *s)
{
    unsigned code = str_control(s);

    return code == 0 ? 0 : code < 0x80 ? 1 : code < 0x800 ? 2 : 3;
}

/* Adds the first byte of `s`, or the escape of its first character. Returns the bytes taken. */
static size_t add_printable(struct text *t, const char *s)
{
    if (str_control(s) >= 0x80) {
        text_printf(t, "\\u%04x", str_control(s));
        return str_control_len(s);
    }
    escape_char(t, (unsigned char)*s);
    return 1;
}

void text_add_printable(struct text *t, const char *s)
{
    while (*s != '\0')
        s += add_printable(t, s);
}

void text_quote(struct text *t, const char *s)
{
    text_add(t, "\"");
    if (s == NULL)
        text_add(t, "<nil>");
    while (s != NULL && *s != '\0') {
        if (*s == '"' || *s == '\\')
            text_add(t, "\\");
        s += add_printable(t, s);
    }
    text_add(t, "\"");
}

const char *text_str(const struct text *t)
{
    return t->chars != NULL ? t->chars : "";
}

char *text_take(struct text *t)
{
    char *chars = t->chars != NULL ? t->chars : xstrdup("");

    *t = (struct text){0};
    return chars;
}

void str_replace_controls(char *s)
{
    for (; *s != '\0'; s++) {
        if (*s != '\n')
            memset(s, '?', str_control_len(s));
    }
}

char *digits_before(char *end, uint64_t n)
{
    do
        *--end = (char)('0' + n % 10);
    while ((n /= 10) > 0);
    return end;
}

bool parse_uint(uint64_t *ret, const char *s, uint64_t min, uint64_t max)
{
    uint64_t n = 0;

    do {
        if (*s < '0' || *s > '9' || ckd_mul(&n, n, 10) || ckd_add(&n, n, *s - '0'))
            return false;
    } while (*++s != '\0');
    if (n < min || n > max)
        return false;
    *ret = n;
    return true;
}

int hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

bool str_eq(const char *a, const char *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return *a == *b && strcmp(a, b) == 0;
}

bool str_empty(const char *s)
{
    return s == NULL || *s == '\0';
}

const char *str_find_last(const char *s, char c, size_t len)
{
    while (len > 0) {
        if (s[--len] == c)
            return s + len;
    }
    return NULL;
}

int str_cmp_ptr(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

enum { NAMES_SHOWN = 5 };

void text_add_one_line(struct text *t, const char *s)
{
    for (; *s != '\0'; s++) {
        if (*s == '\n')
            text_add(t, "; ");
        else
            text_add_n(t, s, 1);
    }
}

void text_add_count(struct text *t, size_t n, const char *one, const char *many)
{
    text_printf(t, "%zu %s", n, n == 1 ? one : many);
}

void text_add_names(struct text *t, const char *const *names, size_t count)
{
    size_t shown = count > NAMES_SHOWN + 1 ? NAMES_SHOWN : count;

    for (size_t i = 0; i < shown; i++)
        text_printf(t, "%s%s", i > 0 ? ", " : "", names[i]);
    if (shown < count)
        text_printf(t, " and %zu more", count - shown);
}

static void add_ips(struct text *t, const struct ip *ips, size_t count, const char *separator)
{
    for (size_t i = 0; i < count; i++)
        text_printf(t, "%s%s", i > 0 ? separator : "", ip_format(ips[i]).s);
}

void text_add_ips(struct text *t, const struct ip *ips, size_t count)
{
    add_ips(t, ips, count, ", ");
}

void text_add_ip_field(struct text *t, const struct ip *ips, size_t count)
{
    add_ips(t, ips, count, ",");
}

void text_add_age(struct text *t, int64_t seconds)
{
    long long hours = seconds / 3600;

    if (seconds < 120)
        text_printf(t, "%llds", (long long)seconds);
    else if (hours < 3)
        text_printf(t, "%lldm", (long long)seconds / 60);
    else if (hours < 48)
        text_printf(t, "%lldh", hours);
    else
        text_printf(t, "%lldd", hours / 24);
}
