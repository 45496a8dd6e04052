/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/print.h"

#include "base/mem.h"
#include "cli/cli.h"
#include "model/json_text.h"
#include "model/problem.h"

#include <errno.h>
#include <langinfo.h>
#include <locale.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- terminals --- */

static const char *const style_codes[] = {
    [TERM_PLAIN] = "",        [TERM_BOLD] = "\033[1m",    [TERM_DIM] = "\033[2m",
    [TERM_GOOD] = "\033[32m", [TERM_NOTICE] = "\033[33m", [TERM_BAD] = "\033[31m",
};

struct term term_for(FILE *out)
{
    struct term t = {.out = out};
    const char *kind = getenv("TERM");

    if (!isatty(fileno(out)) || str_empty(kind) || str_eq(kind, "dumb"))
        return t;
    t.colour = str_empty(getenv("NO_COLOR"));
    setlocale(LC_CTYPE, "");
    t.unicode = str_eq(nl_langinfo(CODESET), "UTF-8");
    setlocale(LC_CTYPE, "C"); /* for other encodings, glibc would load a module of the host */
    return t;
}

void term_print(const struct term *t, enum term_style style, const char *fmt, ...)
{
    CLEANUP(xfreep) char *s = NULL;
    va_list ap;

    va_start(ap, fmt);
    s = xvasprintf(fmt, ap);
    va_end(ap);
    str_replace_controls(s);
    if (t->colour && style != TERM_PLAIN)
        fprintf(t->out, "%s%s\033[0m", style_codes[style], s);
    else
        fputs(s, t->out);
}

int term_finish(FILE *out)
{
    if (fflush(out) == 0 && !ferror(out))
        return 0;
    fprintf(stderr, "steellb: cannot write the output: %s\n", strerror(errno));
    return CLI_UNREADABLE;
}

/* --- tables --- */

enum { GAP = 2, CUT = 2 }; /* blanks between columns; dots that replace omitted text */

void table_done(struct table *t)
{
    for (size_t i = 0; i < t->count; i++)
        free(t->cells[i]);
    free(t->cells);
    *t = (struct table){0};
}

void table_add(struct table *t, const char *fmt, ...)
{
    va_list ap;

    t->cells = array_grow(t->cells, &t->cap, t->count + 1, sizeof(*t->cells));
    va_start(ap, fmt);
    t->cells[t->count++] = xvasprintf(fmt, ap);
    va_end(ap);
}

struct widths {
    size_t of[TABLE_COLUMNS_MAX];
};

static struct widths measure(const struct table *t)
{
    struct widths w = {0};
    size_t total = 0;

    for (size_t i = 0; i < t->count; i++) {
        size_t len = strlen(t->cells[i]), *column = &w.of[i % t->columns];

        if (len > *column)
            *column = len;
    }
    for (size_t c = 0; c < t->columns; c++)
        total += w.of[c] + (c > 0 ? GAP : 0);
    for (; total > TABLE_WIDTH; total--) {
        size_t widest = 0;

        for (size_t c = 1; c < t->columns; c++)
            widest = w.of[c] > w.of[widest] ? c : widest;
        w.of[widest]--;
    }
    return w;
}

static void add_cell(struct text *line, const char *cell, size_t width)
{
    size_t len = strlen(cell), kept = width - CUT;

    if (len <= width) {
        text_add(line, cell);
        return;
    }
    text_add_n(line, cell, kept - kept / 2);
    text_add(line, "..");
    text_add(line, cell + len - kept / 2);
}

void table_print(const struct term *term, const struct table *t)
{
    struct widths w = measure(t);

    for (size_t row = 0; row < t->count; row += t->columns) {
        CLEANUP(text_done) struct text line = {0};
        size_t end = 0; /* end of the previous column */

        for (size_t c = 0; c < t->columns; c++) {
            text_printf(&line, "%*s", (int)(end - line.len), "");
            add_cell(&line, t->cells[row + c], w.of[c]);
            end += w.of[c] + GAP;
        }
        term_print(term, row == 0 ? TERM_BOLD : TERM_PLAIN, "%s\n", text_str(&line));
    }
}

/* --- faults, warnings, JSON --- */

static void report_list(const struct term *t, const struct fault_list *list, enum term_style style,
                        const char *word)
{
    for (size_t i = 0; i < list->count; i++) {
        CLEANUP(text_done) struct text line = {0};

        fault_add_text(&line, &list->items[i]);
        term_print(t, style, "%s:", word);
        term_print(t, TERM_PLAIN, " %s\n", text_str(&line));
    }
}

void report_faults(const struct term *t, const struct fault_list *faults)
{
    report_list(t, faults, TERM_BAD, "error");
}

void report_assumed(const struct term *t, const struct fault_list *assumed)
{
    CLEANUP(text_done) struct text line = {0};

    for (size_t i = 0; i < assumed->count; i++)
        text_printf(&line, "%s%s", i > 0 ? "; " : "", assumed->items[i].message);
    if (assumed->count == 0)
        return;
    term_print(t, TERM_DIM, "assumed:");
    term_print(t, TERM_PLAIN, " %s\n", text_str(&line));
}

void report_unseen(const struct term *t, const struct string_list *names, const char *what,
                   const char *remedy)
{
    CLEANUP(text_done) struct text list = {0};

    if (names->count == 0)
        return;
    text_add_names(&list, names->items, names->count);
    term_print(t, TERM_NOTICE, "not seen:");
    term_print(t, TERM_PLAIN, " %s %s, which %s not rendered; %s\n", what, text_str(&list),
               names->count == 1 ? "was" : "were", remedy);
}

void report_json_assumed(FILE *out, const struct fault_list *assumed)
{
    json_t *array = json_array();

    for (size_t i = 0; i < assumed->count; i++)
        json_array_append_new(array, json_text(assumed->items[i].message));
    report_json_unless_empty(out, "assumed", array);
}

void report_warnings(const struct term *t, const struct fault_list *warnings)
{
    report_list(t, warnings, TERM_NOTICE, "warning");
}

void report_json_put(json_t *object, const char *key, const char *s)
{
    json_object_set_new_nocheck(object, key, json_text(s));
}

json_t *report_json_faults(const struct fault_list *list)
{
    json_t *array = json_array();

    for (size_t i = 0; i < list->count; i++) {
        const struct fault *f = &list->items[i];
        json_t *o = json_object();

        report_json_put(o, "kind", f->kind);
        report_json_put(o, "namespace", f->namespace);
        report_json_put(o, "name", f->name);
        report_json_put(o, "message", f->message);
        json_array_append_new(array, o);
    }
    return array;
}

json_t *report_json_ips(const struct ip *ips, size_t count)
{
    json_t *array = json_array();

    for (size_t i = 0; i < count; i++)
        json_array_append_new(array, json_string(ip_format(ips[i]).s));
    return array;
}

json_t *report_json_strings(const struct string_list *list)
{
    json_t *array = json_array();

    for (size_t i = 0; i < list->count; i++)
        json_array_append_new(array, json_text(list->items[i]));
    return array;
}

void report_json_route(json_t *o, const struct bgp_route *r, struct arena *a)
{
    struct string_list communities = view_communities(r, a);

    json_object_set_new_nocheck(o, "localPref", json_integer(r->local_pref));
    json_object_set_new_nocheck(o, "communities", report_json_strings(&communities));
    json_object_set_new_nocheck(o, "asPathPrepend", json_integer(r->as_path_prepend));
    if (r->weight != 0)
        json_object_set_new_nocheck(o, "weight", json_integer(r->weight));
}

static int add_piece(const char *piece, size_t len, void *arg)
{
    text_add_n(arg, piece, len);
    return 0;
}

/* jansson writes a few bytes at a time; collecting them saves a tenth of the time for a large
 * plan. It escapes the C0 controls, but not the others of str_control. */
void report_json_dump(FILE *out, const json_t *value, size_t flags)
{
    static const char first_bytes[] = "\x7f\xc2\xd8\xe2";
    CLEANUP(text_done) struct text whole = {0};

    (void)json_dump_callback(value, add_piece, &whole, flags); /* add_piece cannot fail */
    for (const char *s = text_str(&whole); *s != '\0';) {
        size_t control = str_control_len(s), len;

        if (control > 0 && *s != '\n') {
            fprintf(out, "\\u%04x", str_control(s));
            s += control;
            continue;
        }
        len = 1 + strcspn(s + 1, first_bytes);
        (void)fwrite(s, 1, len, out); /* term_finish reports a failed write */
        s += len;
    }
}

void report_json_dump_take(FILE *out, json_t *value)
{
    report_json_dump(out, value, JSON_ENCODE_ANY);
    json_decref(value);
}

void report_json_unless_empty(FILE *out, const char *key, json_t *array_take)
{
    CLEANUP(json_decrefp) json_t *array = array_take;

    if (json_array_size(array) == 0)
        return;
    fprintf(out, ",\n\"%s\": ", key);
    report_json_dump(out, array, 0);
}

void report_verdict(const struct term *t, enum term_style style, const char *summary,
                    const struct problem *p, bool with_evidence)
{
    if (summary != NULL)
        term_print(t, style, "%s.\n", summary);
    if (p == NULL)
        return;
    term_print(t, summary != NULL ? TERM_PLAIN : style, "%s%s\n", summary != NULL ? "Cause: " : "",
               p->cause);
    term_print(t, TERM_PLAIN, "Next:  %s\n", p->next);
    if (with_evidence && *p->evidence != '\0')
        term_print(t, TERM_PLAIN, "Evidence: %s\n", p->evidence);
}

json_t *report_json_verdict(const char *summary, const struct problem *p)
{
    CLEANUP(xfreep) char *state = summary != NULL ? xasprintf("%s.", summary) : xstrdup("");
    json_t *o = json_object();

    report_json_put(o, "state", state);
    report_json_put(o, "code", p != NULL ? p->name : "");
    report_json_put(o, "cause", p != NULL ? p->cause : "");
    report_json_put(o, "next", p != NULL ? p->next : "");
    report_json_put(o, "evidence", p != NULL ? p->evidence : "");
    return o;
}
