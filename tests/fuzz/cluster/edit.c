/* SPDX-License-Identifier: Apache-2.0 */
/* Generates the lines of a script. */
#include "state.h"

#include "base/random.h"
#include "model/finding.h"
#include "model/json_text.h"
#include "model/problem.h"

#include <string.h>

#define PICK(random, array) ((array)[random_below(random, ARRAY_SIZE(array))])

static const char *const values[] = {
    "null",
    "true",
    "false",
    "0",
    "1",
    "-1",
    "65535",
    "4294967295",
    "9223372036854775807",
    "-9223372036854775808",
    "1e300",
    "[]",
    "{}",
    "[\"\"]",
    "[{}]",
    "\"\"",
    "\" \"",
    "\"x\"",
    "\"a/b\"",
    "\"True\"",
    "\"False\"",
    "\"Unknown\"",
    "\"oak\"",
    "\"elm\"",
    "\"fir\"",
    "\"web\"",
    "\"203.0.113.240\"",
    "\"203.0.113.11\"",
    "\"198.51.100.1\"",
    "\"2001:db8::1\"",
    "\"0.0.0.0/0\"",
    "\"::/0\"",
    "\"1970-01-01T00:00:00Z\"",
    "\"9999-12-31T23:59:59Z\"",
    "\"1600-01-01T00:00:00Z\"",
    "\"%s%n $1 @9 \\\"\\n\\u001b[1m\"",
    "\"\\u00e4\\u20ac\\ud83d\\ude00\\u202e\"",
};

struct member {
    const char *path, *key;
    json_t *value;
};

/* A random descent, which seldom ends at the top. */
static struct member random_member(json_t *at, uint64_t *random, struct arena *a)
{
    struct member m = {"", "", at};

    for (size_t n; (n = json_object_size(m.value) + json_array_size(m.value)) > 0;) {
        size_t index = random_below(random, n);
        void *it = json_object_iter(m.value);
        const char *key;

        for (size_t i = 0; it != NULL && i < index; i++)
            it = json_object_iter_next(m.value, it);
        key = it != NULL ? json_object_iter_key(it) : arena_printf(a, "%zu", index);
        if (n > 2 && (str_eq(key, "kind") || str_eq(key, "apiVersion")) && m.value == at)
            continue;
        m = (struct member){arena_printf(a, "%s%s%s", m.path, *m.path != '\0' ? "|" : "", key), key,
                            it != NULL ? json_object_iter_value(it)
                                       : json_array_get(m.value, index)};
        if (random_below(random, 12) == 0)
            break;
    }
    return m;
}

static json_t *random_object(const json_t *all, const char *kind, uint64_t *random)
{
    const size_t count = json_array_size(all), first = random_below(random, count + 1);
    json_t *found = json_array_get(all, first);

    for (size_t i = 0, seen = 0; kind != NULL && i < count; i++) {
        if (str_eq(json_member_text(json_array_get(all, i), "kind"), kind) &&
            random_below(random, ++seen) == 0)
            found = json_array_get(all, i);
    }
    return found;
}

/* The value of the same field in another object, a damaged text, or one of `values`. */
static const char *random_value(const char *kind, struct member m, uint64_t *random,
                                struct arena *a)
{
    const char *text = json_string_value(m.value);
    const uint64_t how = random_below(random, 8);

    for (int i = 0; how < 3 && i < 100; i++) {
        const struct member other =
            random_member(random_object(state_captured(i % 2), kind, random), random, a);

        if (str_eq(other.key, m.key) && !json_equal(other.value, m.value))
            return state_dump(other.value, a);
    }
    if (how == 3 && text != NULL) {
        const int end = (int)random_below(random, strlen(text) + 1);
        CLEANUP(json_decrefp)
        json_t *spliced = json_text(
            arena_printf(a, "%.*s%s", end, text, text + random_below(random, strlen(text) + 1)));

        return state_dump(spliced, a);
    }
    return how == 4 && random_below(random, 4) == 0 ? arena_printf(a, "\"%0300d\"", 0)
                                                    : PICK(random, values);
}

/* A line of edits.txt. In it, ? stands for an object of the kind before it, and <a~b> for a or b.
 */
static void add_listed(struct text *script, const struct state *s, uint64_t *random,
                       struct arena *a)
{
    static char *listed;
    const char *line;
    size_t seen = 0;

    line = listed = listed != NULL ? listed : state_read("edits.txt");
    for (const char *at = listed; *at != '\0'; at = strchr(at, '\n') + 1)
        line = *at != '#' && random_below(random, ++seen) == 0 ? at : line;
    for (const char *at = line; *at != '\n'; at++) {
        if (*at == '?') {
            const char *kind = strchr(line, ' ') + 1;

            text_add(script,
                     random_below(random, 4) == 0
                         ? "*"
                         : state_name_of(random_object(
                               s->objects, arena_strndup(a, kind, strcspn(kind, " ")), random)));
        } else if (*at == '<') {
            const char *choice = at;

            for (seen = 0; *at != '>'; at += 1 + strcspn(at + 1, "~>"))
                choice = random_below(random, ++seen) == 0 ? at + 1 : choice;
            text_add_n(script, choice, strcspn(choice, "~>"));
        } else {
            text_add_n(script, at, 1);
        }
    }
}

/* Any cause with any problem, as a speaker of another release may report them. */
static void add_finding(struct text *script, const struct state *s, uint64_t *random,
                        struct arena *a)
{
    const char *const args[PROBLEM_ARGS_MAX + 1] = {0};
    const struct problem *p =
        problem_new(a, (enum problem_code)random_below(random, PROBLEM_CODES), args);
    const char *name = state_name_of(random_object(s->objects, "ConfigurationState", random));
    const char *finding = arena_printf(a, "set ConfigurationState %s report|findings|%d", name,
                                       (int)random_below(random, 3));

    text_printf(script, "%s|cause \"%s\"\n%s|problem [\"%s\",\"oak\",%s]", finding,
                cause_name((enum cause)random_below(random, CAUSES)), finding, p->name,
                PICK(random, values));
}

void edit_add_random(struct text *script, const struct state *s, uint64_t *random, struct arena *a)
{
    static const char *const kinds[] = {"ConfigurationState",
                                        "ConfigurationState",
                                        "Service",
                                        "EndpointSlice",
                                        "Pod",
                                        "Node",
                                        "Reply",
                                        NULL,
                                        NULL,
                                        NULL};
    json_t *o = random_object(s->objects, PICK(random, kinds), random);
    const char *kind = json_member_text(o, "kind");
    const char *name = random_below(random, 5) == 0 ? "*" : state_name_of(o);
    const bool is_of_report = state_report_of(o) != NULL && random_below(random, 3) > 0;
    struct member m = random_member(is_of_report ? state_report_of(o) : o, random, a);
    const uint64_t how = random_below(random, 20);

    if (is_of_report)
        m.path = arena_printf(a, "report|%s", m.path);
    if (how < 6)
        text_printf(script, "set %s %s %s %s", kind, name, m.path,
                    random_value(kind, m, random, a));
    else if (how < 8)
        text_printf(script, "unset %s %s %s", kind, name, m.path);
    else if (how < 10)
        text_printf(script, "remove %s %s", kind, name);
    else if (how == 10)
        text_printf(script, "copy %s %s %s-2", kind, name, state_name_of(o));
    else if (how == 11 && random_below(random, 2) == 0)
        text_printf(script, "vanish %s %s", kind, name);
    else if (how == 11)
        text_printf(script, "refuse %s %d", kind, 403 + (int)random_below(random, 2));
    else if (how == 12)
        add_finding(script, s, random, a);
    else
        add_listed(script, s, random, a);
    text_add(script, "\n");
}
