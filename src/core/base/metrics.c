/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metrics.h"

#include "base/mono.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { VALUE_MAX = 32 }; /* characters; seconds have up to 11 digits and 9 decimals */

struct exposition {
    struct text *out;
    const struct metric_family *family;
    size_t name_len;
    const char *suffix; /* of the name, in a series of a histogram; "" in others */
    bool has_head;
};

/* --- HELP and TYPE lines --- */

static const char *type_name(enum metric_type type)
{
    switch (type) {
    case METRIC_COUNTER:
        return "counter";
    case METRIC_GAUGE:
        return "gauge";
    case METRIC_HISTOGRAM:
        return "histogram";
    }
    return "untyped";
}

/* Escapes backslash, line feed and `quote`. */
static char *put_escaped(char *to, const char *s, char quote)
{
    for (; *s != '\0'; s++) {
        if (*s == '\\' || *s == '\n' || *s == quote)
            *to++ = '\\';
        *to++ = *s == '\n' ? 'n' : *s;
    }
    return to;
}

static void add_head(struct exposition *x)
{
    const struct metric_family *f = x->family;

    text_printf(x->out, "# HELP %s ", f->name);
    text_end_at(x->out, put_escaped(text_room(x->out, 2 * strlen(f->help)), f->help, '\n'));
    text_printf(x->out, "\n# TYPE %s %s\n", f->name, type_name(f->type));
    x->has_head = true;
}

/* --- samples: tens of thousands for one scrape, so without printf --- */

static char *put(char *to, const char *s, size_t len)
{
    return (char *)memcpy(to, s, len) + len;
}

/* Upper bound for {name="value",...}, with every character escaped. */
static size_t labels_len(const struct metric_label *labels)
{
    size_t len = 2;

    for (const struct metric_label *l = labels; l->name != NULL; l++)
        len += strlen(l->name) + 2 * strlen(l->value) + 4;
    return len;
}

static char *put_labels(char *to, const struct metric_label *labels)
{
    for (const struct metric_label *l = labels; l->name != NULL; l++) {
        *to++ = l == labels ? '{' : ',';
        to = put(to, l->name, strlen(l->name));
        to = put(to, "=\"", 2);
        to = put_escaped(to, l->value, '"');
        *to++ = '"';
    }
    if (labels->name != NULL)
        *to++ = '}';
    return to;
}

static void add_sample(struct exposition *x, const struct metric_label *labels, const char *value,
                       size_t value_len)
{
    char *to;

    if (!x->has_head)
        add_head(x);
    to = text_room(x->out, x->name_len + strlen(x->suffix) + labels_len(labels) + value_len + 2);
    to = put(to, x->family->name, x->name_len);
    to = put(to, x->suffix, strlen(x->suffix));
    to = put_labels(to, labels);
    *to++ = ' ';
    to = put(to, value, value_len);
    *to++ = '\n';
    text_end_at(x->out, to);
}

void exposition_uint_of(struct exposition *x, uint64_t value, const struct metric_label *labels)
{
    char digits[VALUE_MAX], *end = digits + sizeof(digits), *at = digits_before(end, value);

    add_sample(x, labels, at, (size_t)(end - at));
}

void exposition_int_of(struct exposition *x, int64_t value, const struct metric_label *labels)
{
    char text[VALUE_MAX];
    int len = snprintf(text, sizeof(text), "%" PRId64, value);

    add_sample(x, labels, text, (size_t)len);
}

void exposition_seconds_of(struct exposition *x, int64_t ns, const struct metric_label *labels)
{
    char text[VALUE_MAX];
    int len =
        snprintf(text, sizeof(text), "%" PRId64 ".%09" PRId64, ns / NS_PER_SEC, ns % NS_PER_SEC);

    add_sample(x, labels, text, (size_t)len);
}

/* "0.005": the usual form of `le`, without trailing zeros. */
static void print_bound(char *to, size_t size, int64_t ns)
{
    (void)snprintf(to, size, "%g", (double)ns / (double)NS_PER_SEC); /* cannot be truncated */
}

void exposition_durations(struct exposition *x, const int64_t *bounds_ns, const uint64_t *counts,
                          size_t bound_count, int64_t sum_ns)
{
    uint64_t total = 0;

    x->suffix = "_bucket";
    for (size_t i = 0; i <= bound_count; i++) {
        char bound[VALUE_MAX] = "+Inf";

        total += counts[i];
        if (i < bound_count)
            print_bound(bound, sizeof(bound), bounds_ns[i]);
        exposition_uint(x, total, {"le", bound});
    }
    x->suffix = "_sum";
    exposition_seconds(x, sum_ns);
    x->suffix = "_count";
    exposition_uint(x, total);
    x->suffix = "";
}

void exposition_family(struct text *out, const struct metric_family *family, const void *owner)
{
    struct exposition x = {
        .out = out, .family = family, .name_len = strlen(family->name), .suffix = ""};

    family->emit(&x, family->which, owner);
}
