/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An action outside of a string can produce any structure, so such a text cannot be judged. All
 * other placeholders are replaced by a letter. If the result is still invalid, it has a mistake.
 */
#include "manifest/template_text.h"

#include "base/mem.h"
#include "base/text.h"
#include "model/yaml_json.h"

#include <ctype.h>
#include <string.h>

char *text_without_comments(const char *bytes, size_t len)
{
    char *text = xmalloc(len + 1);
    bool is_quoted = false, is_comment = false;
    size_t n = 0;

    for (size_t i = 0; i < len; i++) {
        if (bytes[i] == '\n' || bytes[i] == '\r')
            is_quoted = is_comment = false;
        else if (bytes[i] == '"')
            is_quoted = !is_quoted;
        else if (bytes[i] == '#' && !is_quoted)
            is_comment |= n == 0 || isspace((unsigned char)text[n - 1]);
        if (!is_comment && bytes[i] != '\0')
            text[n++] = bytes[i];
    }
    text[n] = '\0';
    return text;
}

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Whether the line ends with the header of a block scalar, such as "|" or ">-". */
static bool opens_block(const char *line)
{
    size_t len = strlen(line);

    while (len > 0 && strchr(" \r+-123456789", line[len - 1]) != NULL)
        len--;
    return len > 1 && strchr("|>", line[len - 1]) != NULL && line[len - 2] == ' ';
}

/* Go and Jinja, Terraform, ERB, and Jinja with other delimiters. */
static bool begins_action(const char *at)
{
    static const char *const signs[] = {"{{", "{%", "{#", "<%", "[%"};
    static const char *const keywords[] = {"if", "else", "for", "end"};

    for (size_t i = 0; i < ARRAY_SIZE(signs); i++) {
        if (begins_with(at, signs[i]))
            return true;
    }
    for (size_t i = 0; begins_with(at, "%{") && i < ARRAY_SIZE(keywords); i++) {
        if (begins_with(at + 2 + strspn(at + 2, "~ "), keywords[i]))
            return true;
    }
    /* Unlike a variable, an expression of Terraform or Fleet has a blank or a call. */
    return begins_with(at, "${") && strchr(" (\r", at[2 + strcspn(at + 2, " (\r}:$")]) != NULL;
}

/* The length of the placeholder at the start of the text, or 0. */
static size_t placeholder_len(const char *at)
{
    static const char *const pairs[][2] = {{"${", "}"},  {"{{", "}}"}, {"%{", "}"},
                                           {"<%", "%>"}, {"$(", ")"},  {"[[ ", " ]]"}};
    const size_t signs = *at == '\0' || strchr("@%$", *at) == NULL ? 0 : at[1] == *at ? 2 : 1;
    size_t len = signs;

    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        const char *end = begins_with(at, pairs[i][0]) ? strstr(at, pairs[i][1]) : NULL;

        if (end != NULL)
            return (size_t)(end - at) + strlen(pairs[i][1]);
    }
    while (signs > 0 &&
           (isalnum((unsigned char)at[len]) || (at[len] != '\0' && strchr("_.-", at[len]) != NULL)))
        len++;
    if (len == signs)
        return 0;
    if (strncmp(at + len, at, signs) == 0) /* @NAME@ and %%NAME%% */
        return len + signs;
    return *at == '$' ? len : 0;
}

/* Returns false if the line has an action outside of quotes. A placeholder that begins a line
 * without a key stands for whole lines, and so counts as an action. */
static bool add_masked(struct text *out, const char *line)
{
    const char *first = line + strspn(line, " \t");
    char quote = '\0';

    for (const char *at = line; *at != '\0'; at++) {
        const size_t len = placeholder_len(at);

        if ((quote == '\0' && begins_action(at)) ||
            (at == first && len > 0 && strchr(at + len, ':') == NULL))
            return false;
        if (len > 0) {
            text_add(out, "x");
            at += len - 1;
            continue;
        }
        if (*at == quote)
            quote = '\0';
        else if (quote == '\0' && (*at == '"' || *at == '\''))
            quote = *at;
        text_add_n(out, at, 1);
    }
    return true;
}

static bool is_yaml(const char *text)
{
    CLEANUP(yaml_reader_freep) struct yaml_reader *r = yaml_reader_new("", text, strlen(text));
    CLEANUP(err_done) struct err err = {0};

    for (;;) {
        CLEANUP(yaml_doc_done) struct yaml_doc doc = {0};
        const int result = yaml_reader_next(r, &doc, &err);

        if (result <= 0)
            return result == 0;
    }
}

static bool has_placeholder(const char *text)
{
    while (*text != '\0' && !begins_action(text) && placeholder_len(text) == 0)
        text++;
    return *text != '\0';
}

bool text_is_template(const char *text)
{
    CLEANUP(text_done) struct text masked = {0};
    CLEANUP(xfreep) char *copy = xstrdup(text);
    bool is_in_block = false;
    size_t block_indent = 0; /* of the line that has opened it */

    if (!has_placeholder(text))
        return false;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const size_t indent = strspn(line, " \r");

        is_in_block = is_in_block && (indent > block_indent || line[indent] == '\0');
        if (is_in_block) {
            text_add(&masked, begins_action(line + indent) ? "" : line);
        } else if (add_masked(&masked, line)) {
            is_in_block = opens_block(line);
            block_indent = strspn(line, " -");
        } else {
            return true;
        }
        text_add(&masked, "\n");
    }
    return is_yaml(text_str(&masked));
}
