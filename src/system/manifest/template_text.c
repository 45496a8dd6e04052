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

/* Returns false if the line has an action outside of quotes. */
static bool add_masked(struct text *out, const char *line)
{
    char quote = '\0';

    for (const char *at = line; *at != '\0'; at++) {
        const char *closing = begins_with(at, "${") ? "}" : begins_with(at, "{{") ? "}}" : NULL;
        const char *end = closing != NULL ? strstr(at, closing) : NULL;

        if (quote == '\0' && (begins_with(at, "{{") || begins_with(at, "{%")))
            return false;
        if (end != NULL) {
            text_add(out, "x");
            at = end + strlen(closing) - 1;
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

bool text_is_template(const char *text)
{
    CLEANUP(text_done) struct text masked = {0};
    CLEANUP(xfreep) char *copy = xstrdup(text);
    bool is_in_block = false;
    size_t block_indent = 0; /* of the line that has opened it */

    if (strstr(text, "{{") == NULL && strstr(text, "${") == NULL && strstr(text, "{%") == NULL)
        return false;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n")) != NULL;) {
        const size_t indent = strspn(line, " \r");

        is_in_block = is_in_block && (indent > block_indent || line[indent] == '\0');
        if (is_in_block) {
            text_add(&masked, begins_with(line + indent, "{{") ? "" : line);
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
