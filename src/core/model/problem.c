/* SPDX-License-Identifier: Apache-2.0 */
#include "model/problem.h"

#include "base/text.h"

#include <ctype.h>
#include <string.h>

enum { NAME_SIZE = 32 };

static const struct {
    char name[NAME_SIZE];
    const char *cause, *next;
} texts[PROBLEM_CODES] = {
#define CODE(name, cause, next) {#name, cause, next},
#include "model/problem_codes.def"
#undef CODE
};

/* The start of the word after `count` others, or the end of the text. */
static const char *skip_words(const char *s, size_t count)
{
    for (s += strspn(s, " "); count > 0 && *s != '\0'; count--) {
        s += strcspn(s, " ");
        s += strspn(s, " ");
    }
    return s;
}

static void add_arg(struct text *t, char kind, const char *arg, size_t words)
{
    const char *rest = skip_words(arg, words);

    if (*rest == '\0') {
        text_add(t, arg);
    } else if (kind != '~') {
        text_printf(t, "%.*s...", (int)(rest - 1 - arg), arg);
    } else {
        for (; *rest != '\0'; rest = skip_words(rest, 1))
            arg = skip_words(arg, 1);
        text_printf(t, "...%s", arg);
    }
}

/* Takes at most `words` words of each argument. */
static const char *fill(const char *form, const char *const *args, size_t words, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    for (size_t len; form[len = strcspn(form, "$@~")] != '\0'; form += len + 2) {
        text_add_n(&t, form, len);
        add_arg(&t, form[len], args[form[len + 1] - '0'], words);
    }
    return arena_printf(a, "%s%s", text_str(&t), form);
}

static const char *sentence(const char *s, bool is_capital, struct arena *a)
{
    char *copy = arena_printf(a, "%s%s", s, *s != '\0' && s[strlen(s) - 1] == '.' ? "" : ".");

    if (is_capital)
        *copy = (char)toupper((unsigned char)*copy);
    return copy;
}

static const char *about(const char *subject, const char *clause, struct arena *a)
{
    return strstr(clause, subject) != NULL ? clause
                                           : arena_printf(a, "for %s, %s", subject, clause);
}

static char *name_of(char *to, enum problem_code code)
{
    const char *name = texts[code].name;

    for (size_t i = 0, len = strlen(name); i <= len; i++)
        to[i] = (char)(name[i] == '_' ? '-' : tolower((unsigned char)name[i]));
    return to;
}

bool problem_parse(enum problem_code *ret, const char *name)
{
    char known[NAME_SIZE];

    for (*ret = 0; *ret < PROBLEM_CODES && !str_eq(name_of(known, *ret), name);)
        ++*ret;
    return *ret < PROBLEM_CODES;
}

struct problem *problem_new(struct arena *a, enum problem_code code, const char *const *args)
{
    const bool is_capital = isalpha((unsigned char)*texts[code].cause); /* a name must not change */
    struct problem *p = arena_alloc(a, sizeof(*p));
    const char *whole, *cause, *named, *next;

    for (size_t i = 0; i <= PROBLEM_ARGS_MAX; i++) {
        CLEANUP(text_done) struct text line = {0};

        text_add_one_line(&line, args[i] != NULL ? args[i] : "");
        p->args[i] = arena_strdup(a, text_str(&line));
    }
    whole = cause = fill(texts[code].cause, p->args, SIZE_MAX, a);
    for (size_t n = PROBLEM_WORDS_MAX; n > 0 && *skip_words(cause, PROBLEM_WORDS_MAX) != '\0'; n--)
        cause = fill(texts[code].cause, p->args, n, a);
    next = fill(texts[code].next, p->args, SIZE_MAX, a);
    p->code = code;
    p->name = name_of(arena_alloc(a, NAME_SIZE), code);
    named = about(p->args[0], cause, a);
    p->cause = sentence(named, is_capital || named != cause, a);
    p->next = sentence(about(p->args[0], next, a), true, a);
    p->evidence = cause != whole ? sentence(whole, is_capital, a) : "";
    p->pod = "";
    p->clauses.cause = named;
    p->clauses.next = next;
    p->brief = arena_printf(a, "%s; %s", named, next);
    p->text =
        cause != whole ? arena_printf(a, "%s; %s", about(p->args[0], whole, a), next) : p->brief;
    return p;
}

struct problem *problem_with(const struct problem *p, const char *evidence, struct arena *a)
{
    struct problem *copy = arena_memdup(a, p, sizeof(*p));

    if (!str_empty(evidence))
        copy->evidence = arena_printf(a, "%s%s%s", p->evidence, *p->evidence != '\0' ? " " : "",
                                      sentence(evidence, false, a));
    return copy;
}

struct problem *problem_of_pod(struct problem *p, const char *pod, struct arena *a)
{
    p->pod = arena_strdup(a, pod != NULL ? pod : "");
    return p;
}

struct problem *problem_about(const struct problem *p, const char *subject, struct arena *a)
{
    struct problem old = *p, *copy;

    old.args[0] = subject;
    copy = problem_new(a, p->code, old.args);
    copy->evidence = p->evidence;
    copy->pod = p->pod;
    return copy;
}

const char *problem_text(const struct problem *p)
{
    return p != NULL ? p->text : NULL;
}

const char *problem_names(const char *const *names, size_t count, struct arena *a)
{
    CLEANUP(text_done) struct text t = {0};

    text_add_names(&t, names, count);
    return arena_strdup(a, text_str(&t));
}
