/* SPDX-License-Identifier: Apache-2.0 */
/* Command lines in the syntax of getopt_long. */
#include "base/flags.h"

#include "base/duration.h"
#include "base/mem.h"
#include "base/text.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OPERAND = 1, FIRST_ROW = 256 }; /* results of getopt_long, beside the letters */

struct parser {
    const char *command;
    const struct flag *flags;
    size_t count;
    const struct flag *operands; /* the row of FLAG_OPERAND, or NULL */
    const struct flag *list;     /* the last option, if it is of FLAG_LIST */
    int exit;
};

int flags_usage_error(const char *command, const char *fmt, ...)
{
    va_list ap;

    fprintf(stderr, "steellb %s: ", command);
    va_start(ap, fmt);
    vfprintf(stderr, fmt, ap);
    va_end(ap);
    fprintf(stderr, "\nTry 'steellb %s --help'.\n", command);
    return 2;
}

bool flags_parse_number(int64_t *ret, const char *text, int base, int64_t max)
{
    char *end;
    long long n;

    errno = 0;
    n = strtoll(text, &end, base);
    if (errno != 0 || end == text || *end != '\0' || n < 0 || n > max)
        return false;
    *ret = n;
    return true;
}

/* '\0' if it has none. */
static char letter_of(const struct flag *f)
{
    const char *comma = strchr(f->name, ',');

    return comma != NULL && f->kind != FLAG_ABSENT ? comma[1] : '\0';
}

static bool has_value(const struct flag *f)
{
    return f->kind != FLAG_BOOL && f->kind != FLAG_HELP;
}

static bool set_value(const struct flag *f, const char *text)
{
    const struct flag_call *call = f->value;
    int64_t n;

    switch (f->kind) {
    case FLAG_STRING:
        *(const char **)f->value = text;
        return true;
    case FLAG_BOOL:
        *(bool *)f->value = true;
        return true;
    case FLAG_PORT:
        if (!flags_parse_number(&n, text, 10, UINT16_MAX))
            return false;
        *(uint16_t *)f->value = (uint16_t)n;
        return true;
    case FLAG_DURATION:
        return duration_parse(f->value, text) && *(int64_t *)f->value >= 0;
    case FLAG_CALL:
    case FLAG_LIST:
    case FLAG_OPERAND:
        return call->take(call->arg, text);
    case FLAG_INT:
    case FLAG_HELP:
    case FLAG_ABSENT:
        break;
    }
    return false;
}

static bool take_value(struct parser *p, const struct flag *f, const char *text)
{
    const char *mark;

    if (set_value(f, text))
        return true;
    mark = strstr(f->help, "%s");
    p->exit = mark == NULL ? flags_usage_error(p->command, "%s", f->help)
                           : flags_usage_error(p->command, "%.*s%s%s", (int)(mark - f->help),
                                               f->help, text, mark + 2);
    return false;
}

/* Prints whether the option is unknown, ambiguous or takes no argument. Returns the exit status. */
static int refuse(const struct parser *p, const char *word)
{
    size_t len = strcspn(word, "="), count = 0;
    CLEANUP(text_done) struct text names = {0};

    for (const struct flag *f = p->flags; len > 2 && word[1] == '-' && f < p->flags + p->count;
         f++) {
        int name_len = f->kind != FLAG_OPERAND ? (int)strcspn(f->name, ",") : 0;

        if (len - 2 > (size_t)name_len || strncmp(f->name, word + 2, len - 2) != 0 ||
            f->kind == FLAG_ABSENT)
            continue;
        if (optopt == FIRST_ROW + (int)(f - p->flags))
            return flags_usage_error(p->command, "option '--%.*s' takes no argument", name_len,
                                     f->name);
        text_printf(&names, "%s--%.*s", count++ > 0 ? " or " : "", name_len, f->name);
    }
    if (count > 1)
        return flags_usage_error(p->command, "option '%.*s' is ambiguous: %s", (int)len, word,
                                 text_str(&names));
    return flags_usage_error(p->command, "no such option '%s'", word);
}

/* Takes a result of getopt_long, which has just read `word`. False ends the parsing. */
static bool take(struct parser *p, int c, const char *word)
{
    const struct flag *f = c >= FIRST_ROW ? &p->flags[c - FIRST_ROW] : NULL;
    const char letter[] = {'-', (char)optopt, '\0'};

    if (c == OPERAND)
        return take_value(p, p->list != NULL ? p->list : p->operands, optarg);
    for (size_t i = 0; f == NULL && i < p->count; i++)
        f = letter_of(&p->flags[i]) == c ? &p->flags[i] : NULL;
    if (f == NULL && optopt != 0 && optopt < FIRST_ROW)
        word = letter; /* it may be one of "-xyz" */
    if (f == NULL || f->kind == FLAG_ABSENT) {
        p->exit = c == ':'
                      ? flags_usage_error(p->command, "an argument is missing after '%s'", word)
                      : refuse(p, word);
        return false;
    }
    if (f->kind == FLAG_HELP) {
        fputs(f->help, stdout);
        return false;
    }
    p->list = f->kind == FLAG_LIST ? f : NULL;
    if (c < FIRST_ROW && has_value(f) && optarg != word && *optarg == '=')
        return take_value(p, f, optarg + 1); /* -n=shop, as kubectl accepts it */
    return take_value(p, f, optarg);
}

int flags_getopt(const char *command, const struct flag *flags, size_t count, int argc, char **argv,
                 int *ret_exit)
{
    CLEANUP(arena_freep) struct arena *a = arena_new();
    struct parser p = {.command = command, .flags = flags, .count = count};
    struct option *options = arena_calloc(a, count + 1, sizeof(*options)), *next = options;
    const char *letters = ":"; /* getopt prints nothing, and returns ':' for a missing value */
    bool goes_on = true;
    int c;

    for (const struct flag *f = flags; f < flags + count; f++) {
        int has_arg = has_value(f) ? required_argument : no_argument;

        if (f->kind == FLAG_OPERAND) {
            p.operands = f;
            letters = arena_printf(a, "-%s", letters); /* it returns operands in their position */
            continue;
        }
        *next++ = (struct option){arena_strndup(a, f->name, strcspn(f->name, ",")),
                                  f->kind == FLAG_ABSENT ? optional_argument : has_arg, NULL,
                                  FIRST_ROW + (int)(f - flags)};
        if (letter_of(f) != '\0')
            letters = arena_printf(a, "%s%c%s", letters, letter_of(f), has_value(f) ? ":" : "");
    }

    optind = 0; /* starts anew, in the C libraries of all our systems */
    opterr = 0;
    while (goes_on && (c = getopt_long(argc, argv, letters, options, NULL)) != -1)
        goes_on = take(&p, c, argv[optind - 1]);
    while (goes_on && p.operands != NULL && optind < argc) /* those after "--" */
        goes_on = take_value(&p, p.list != NULL ? p.list : p.operands, argv[optind++]);
    if (!goes_on)
        *ret_exit = p.exit;
    return goes_on ? optind : -1;
}

/* --- options among those of another program --- */

/* What follows "--name" or "-n" in the word: "", "=VALUE", or "VALUE" after a letter. NULL if it is
 * another word. */
static const char *after_name(const char *word, const struct flag *f)
{
    size_t len = strcspn(f->name, ",");
    const char *rest = NULL;

    if (strncmp(word, "--", 2) == 0 && strncmp(word + 2, f->name, len) == 0)
        rest = word + 2 + len;
    else if (letter_of(f) != '\0' && word[0] == '-' && word[1] == letter_of(f))
        return has_value(f) || word[2] == '\0' ? word + 2 : NULL;
    return rest != NULL && (*rest == '\0' || (*rest == '=' && has_value(f))) ? rest : NULL;
}

bool flags_has(int argc, char **argv, const char *name)
{
    for (int i = 1; i < argc; i++) {
        if (after_name(argv[i], &(struct flag){.name = name, .kind = FLAG_STRING}) != NULL)
            return true;
    }
    return false;
}

int flags_extract(const struct flag *flags, size_t count, int argc, char **argv)
{
    int left = 1;

    for (int i = 1; i < argc; i++) {
        const struct flag *f = flags;
        const char *value = NULL;

        while (f < flags + count && (value = after_name(argv[i], f)) == NULL)
            f++;
        if (value == NULL) {
            argv[left++] = argv[i];
            continue;
        }
        if (has_value(f))
            value = *value == '\0' ? argv[++i] : value + (*value == '=');
        if ((has_value(f) && str_empty(value)) || !set_value(f, value))
            return -1;
    }
    argv[left] = NULL;
    return left;
}
