/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers for peers, pools and advertisements: fault reports, copies, duplicates, selectors. */
#include "base/err.h"
#include "config/config_int.h"
#include "model/selector.h"

#include <stdlib.h>
#include <string.h>

PRINTF_LIKE(4, 0)
static void report(struct fault_list *list, const struct subject *s, const char *wrapper,
                   const char *fmt, va_list ap)
{
    CLEANUP(xfreep) char *message = xvasprintf(fmt, ap);

    fault_add(list, s->o, "%s%s", wrapper, message);
}

void subject_fault(struct subject *s, const char *fmt, ...)
{
    va_list ap;

    s->faults++;
    va_start(ap, fmt);
    report(s->b->faults, s, s->wrapper, fmt, ap);
    va_end(ap);
}

void subject_fault_bare(struct subject *s, const char *fmt, ...)
{
    va_list ap;

    s->faults++;
    va_start(ap, fmt);
    report(s->b->faults, s, "", fmt, ap);
    va_end(ap);
}

void subject_warn(struct subject *s, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    report(s->b->warnings, s, "", fmt, ap);
    va_end(ap);
}

void subject_warn_annotation(struct subject *s, const char *fmt, ...)
{
    struct fault_list *warnings = s->b->warnings;
    va_list ap;

    va_start(ap, fmt);
    report(warnings, s, "annotation ", fmt, ap);
    va_end(ap);
    warnings->items[warnings->count - 1].is_about_annotation = true;
}

const char *subject_annotation(const struct subject *s, const char *key)
{
    const char *value = label_find(&s->o->meta.annotations, key);

    return unrendered_has_placeholder(s->b->in.unrendered, value) ? NULL : value;
}

const char *config_quote(struct builder *b, const char *s)
{
    CLEANUP(text_done) struct text t = {0};

    text_quote(&t, s);
    return arena_strdup(b->scratch, text_str(&t));
}

/* --- copies in the snapshot --- */

static const char **sorted_copy(struct builder *b, const struct string_list *list)
{
    const char **items = arena_calloc(b->arena, list->count, sizeof(*items));

    for (size_t i = 0; i < list->count; i++)
        items[i] = arena_strdup(b->arena, list->items[i]);
    if (list->count > 0)
        qsort(items, list->count, sizeof(*items), str_cmp_ptr);
    return items;
}

struct string_list config_copy_names(struct builder *b, const struct string_list *names)
{
    struct string_list copy = {.items = sorted_copy(b, names)};

    for (size_t i = 0; i < names->count; i++) {
        if (copy.count == 0 || !str_eq(copy.items[i], copy.items[copy.count - 1]))
            copy.items[copy.count++] = copy.items[i];
    }
    return copy;
}

static struct selector copy_selector(struct builder *b, const struct selector *s)
{
    struct selector copy = {
        .labels = {.items = arena_calloc(b->arena, s->labels.count, sizeof(*copy.labels.items)),
                   .count = s->labels.count},
        .exprs = arena_calloc(b->arena, s->expr_count, sizeof(*copy.exprs)),
        .expr_count = s->expr_count,
    };

    for (size_t i = 0; i < s->labels.count; i++) {
        copy.labels.items[i].key = arena_strdup(b->arena, s->labels.items[i].key);
        copy.labels.items[i].value = arena_strdup(b->arena, s->labels.items[i].value);
    }
    for (size_t i = 0; i < s->expr_count; i++) {
        const struct selector_expr *e = &s->exprs[i];

        copy.exprs[i].key = arena_strdup(b->arena, e->key);
        copy.exprs[i].op = arena_strdup(b->arena, e->op);
        copy.exprs[i].values =
            (struct string_list){.items = sorted_copy(b, &e->values), .count = e->values.count};
    }
    return copy;
}

static const char *selector_text(struct builder *b, const struct selector *s)
{
    CLEANUP(text_done) struct text t = {0};

    selector_print(&t, s);
    return arena_strdup(b->scratch, text_str(&t));
}

static const char *expr_text(struct builder *b, const struct selector_expr *e)
{
    CLEANUP(text_done) struct text t = {0};

    selector_expr_print(&t, e);
    return arena_strdup(b->scratch, text_str(&t));
}

struct printed_selector {
    const char *text;
    struct selector selector;
};

static int by_text(const void *a, const void *b)
{
    const struct printed_selector *x = a, *y = b;

    return strcmp(x->text, y->text);
}

static struct selector_list copy_selectors(struct builder *b, const struct selector_list *list)
{
    struct printed_selector *printed = arena_calloc(b->scratch, list->count, sizeof(*printed));
    struct selector_list copy = {
        .items = arena_calloc(b->arena, list->count, sizeof(*copy.items)),
        .count = list->count,
    };

    for (size_t i = 0; i < list->count; i++) {
        printed[i].text = selector_text(b, &list->items[i]);
        printed[i].selector = copy_selector(b, &list->items[i]);
    }
    qsort(printed, list->count, sizeof(*printed), by_text);
    for (size_t i = 0; i < list->count; i++)
        copy.items[i] = printed[i].selector;
    return copy;
}

/* --- duplicates --- */

/* True only for the second of several equal texts, so that a duplicate is reported once. `seen`
 * borrows the texts. */
static bool is_second(struct subject *s, struct map *seen, const char *text)
{
    unsigned *times = map_find_str(seen, text);

    if (times == NULL) {
        times = arena_alloc(s->b->scratch, sizeof(*times));
        (void)map_put_str(seen, text, times); /* returns NULL: the key is new */
    }
    return ++*times == 2;
}

void config_check_names(struct subject *s, const char *type, const struct string_list *names)
{
    CLEANUP(map_done) struct map seen = {0};

    for (size_t i = 0; i < names->count; i++) {
        if (is_second(s, &seen, names->items[i]))
            subject_fault(s, "duplicate definition of %s %s", type,
                          config_quote(s->b, names->items[i]));
    }
}

static void check_expr_values(struct subject *s, const struct selector_expr *e)
{
    CLEANUP(map_done) struct map seen = {0};

    for (size_t i = 0; i < e->values.count; i++) {
        if (is_second(s, &seen, e->values.items[i]))
            subject_fault(s, "duplicate definition of match expression value in label selector %s",
                          config_quote(s->b, e->values.items[i]));
    }
}

static void check_exprs(struct subject *s, const struct selector *sel)
{
    CLEANUP(map_done) struct map seen = {0};

    for (size_t i = 0; i < sel->expr_count; i++) {
        const char *text = expr_text(s->b, &sel->exprs[i]);

        check_expr_values(s, &sel->exprs[i]);
        if (is_second(s, &seen, text))
            subject_fault(s, "duplicate definition of match expressions %s", text);
    }
}

void config_check_duplicates(struct subject *s, const char *type, const struct selector_list *list)
{
    CLEANUP(map_done) struct map seen = {0};

    for (size_t i = 0; i < list->count; i++) {
        const char *text = selector_text(s->b, &list->items[i]);

        check_exprs(s, &list->items[i]);
        if (is_second(s, &seen, text))
            subject_fault(s, "duplicate definition of %s %s", type, text);
    }
}

/* --- selectors --- */

static void refuse_selector(struct subject *s, enum selector_use use, const char *sel,
                            const char *error)
{
    const char *name = s->o->meta.name;

    switch (use) {
    case SELECTS_POOL_NAMESPACES:
        subject_fault(s, "%s\ninvalid namespace label selector %s in ip pool %s", error, sel, name);
        return;
    case SELECTS_POOL_SERVICES:
        subject_fault(s, "%s\ninvalid service label selector %s in ip pool %s", error, sel, name);
        return;
    case SELECTS_PEER_NODES:
        subject_fault(s, "%s\nfailed to convert peer %s node selector", error, name);
        return;
    case SELECTS_ADV_NODES:
        subject_fault(s, "%s\ninvalid label selector %s\nfailed to parse node selector for %s",
                      error, sel, name);
        return;
    case SELECTS_ADV_POOLS:
        subject_fault(s, "%s\ninvalid label selector %s", error, sel);
        return;
    case SELECTS_ADV_SERVICES:
        subject_fault(s, "invalid service selector %s: %s\nfailed to parse service selector for %s",
                      sel, error, name);
        return;
    case SELECTS_PREFERRED_NODES:
        subject_fault(s,
                      "%s\ninvalid preferred node selector %s\nfailed to parse preferred node "
                      "selectors for %s",
                      error, sel, name);
        return;
    }
}

bool config_check_selector(struct subject *s, enum selector_use use, const struct selector *sel)
{
    CLEANUP(err_done) struct err err = {0};

    if (selector_check(sel, &err) == 0)
        return true;
    refuse_selector(s, use, selector_text(s->b, sel), err_text(&err));
    return false;
}

bool config_check_selectors(struct subject *s, enum selector_use use,
                            const struct selector_list *list)
{
    bool good = true;

    for (size_t i = 0; i < list->count; i++)
        good = config_check_selector(s, use, &list->items[i]) && good;
    return good;
}

struct selector_list config_selectors(struct subject *s, enum selector_use use,
                                      const struct selector_list *list)
{
    return config_check_selectors(s, use, list) ? copy_selectors(s->b, list)
                                                : (struct selector_list){0};
}

bool config_node_set(struct bitset *ret, struct subject *s, enum selector_use use,
                     const struct selector_list *selectors)
{
    const struct object_list *nodes = &s->b->nodes;
    bool good = config_check_selectors(s, use, selectors);

    *ret = bitset_new(s->b->arena, nodes->count);
    if (!good)
        return false;
    for (size_t i = 0; i < nodes->count; i++) {
        if (selectors->count == 0 ||
            selector_list_matches(selectors, &nodes->items[i]->meta.labels))
            bitset_add(ret, i);
    }
    if (nodes->count > 0 && bitset_is_empty(ret))
        subject_warn(s,
                     "nodeSelectors match no node, so this %s is used nowhere: correct them, or "
                     "label the nodes",
                     object_kind_name(s->o->kind));
    return true;
}
