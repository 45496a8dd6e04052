/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/remedy.h"

#include "base/text.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static const char *const instructions[] = {
    "accept",  "add",    "allow",   "apply",   "bind", "change",    "check", "compare",
    "correct", "create", "delete",  "edit",    "else", "give",      "if",    "label",
    "list",    "make",   "move",    "on the",  "open", "otherwise", "put",   "reconnect",
    "remove",  "rename", "request", "restart", "run",  "see",       "set",   "start",
    "take",    "try",    "unset",   "use",     "wait", "widen",     "write",
};

/* A sentence may also start with the name of an object, which must not get a capital letter. */
static const char *const openings[] = {
    "a",    "all",  "an",     "connecting", "it",  "its",   "no",   "node", "none",
    "only", "port", "probes", "several",    "the", "there", "they", "this",
};

static bool starts_with_one_of(const char *text, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const size_t len = strlen(words[i]);

        if (strncasecmp(text, words[i], len) == 0 && text[len] == ' ')
            return true;
    }
    return false;
}

static bool is_instruction(const char *text)
{
    return starts_with_one_of(text, instructions, ARRAY_SIZE(instructions));
}

/* Whether a part ends at this character. Its separator is that character and a space. */
static bool is_end(const char *at, bool in_remedy)
{
    if (at[1] != ' ')
        return false;
    if (*at == '.')
        return true;
    return !in_remedy && (*at == ';' || *at == ':') && is_instruction(at + 2);
}

static size_t part_len(const char *text, bool in_remedy)
{
    bool is_quoted = false;
    unsigned depth = 0;
    size_t len = 0;

    for (; text[len] != '\0'; len++) {
        is_quoted ^= text[len] == '`';
        depth += text[len] == '(';
        depth -= text[len] == ')' && depth > 0;
        if (!is_quoted && depth == 0 && is_end(text + len, in_remedy))
            break;
    }
    return len;
}

static void add_sentence(struct text *t, const char *start, size_t len)
{
    const bool is_word =
        is_instruction(start) || starts_with_one_of(start, openings, ARRAY_SIZE(openings));

    if (len > 0)
        text_printf(t, "%s%c%.*s%s", t->len > 0 ? " " : "",
                    is_word ? toupper((unsigned char)*start) : *start, (int)len - 1, start + 1,
                    start[len - 1] == '.' ? "" : ".");
}

struct remedy remedy_split(const char *message, struct arena *a)
{
    CLEANUP(text_done) struct text cause = {0};
    CLEANUP(text_done) struct text next = {0};

    for (const char *at = message; *at != '\0';) {
        const bool is_remedy = is_instruction(at);
        const size_t len = part_len(at, is_remedy);

        add_sentence(is_remedy ? &next : &cause, at, len);
        at += len + (at[len] != '\0' ? 2 : 0);
    }
    return (struct remedy){arena_strdup(a, text_str(&cause)), arena_strdup(a, text_str(&next))};
}
