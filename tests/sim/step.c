/* SPDX-License-Identifier: Apache-2.0 */
#include "step.h"

#include "base/text.h"
#include "network.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static char *next_word(char **rest)
{
    char *word;

    do
        word = strsep(rest, " ");
    while (word != NULL && *word == '\0');
    return word;
}

int step_parse(struct step *ret, const char *line, struct arena *a, struct err *err)
{
    char *rest = arena_strdup(a, line), *word = next_word(&rest), *end = NULL;
    struct step s = {.delay = word != NULL ? MS(strtol(word, &end, 10)) : 0};

    s.verb = next_word(&rest);
    s.target = next_word(&rest);
    if (word == NULL || *word != '+' || *end != '\0' || s.target == NULL)
        return err_set(err, -EINVAL, "expected +MILLISECONDS VERB TARGET: %s", line);
    while ((word = next_word(&rest)) != NULL) {
        if (s.count == SETTINGS_MAX || strchr(word, '=') == NULL)
            return err_set(err, -EINVAL, "expected at most %d times KEY=VALUE: %s", SETTINGS_MAX,
                           line);
        s.settings[s.count].key = strsep(&word, "=");
        s.settings[s.count++].value = word;
    }
    *ret = s;
    return 0;
}

char *step_format(const struct step *s)
{
    struct text t = {0};

    text_printf(&t, "+%" PRId64 " %s %s", s->delay / NS_PER_MS, s->verb, s->target);
    for (size_t i = 0; i < s->count; i++)
        text_printf(&t, " %s=%s", s->settings[i].key, s->settings[i].value);
    return text_take(&t);
}

const char *step_text(const struct step *s, const char *key)
{
    for (size_t i = 0; i < s->count; i++) {
        if (str_eq(s->settings[i].key, key))
            return s->settings[i].value;
    }
    return "";
}

int64_t step_number(const struct step *s, const char *key, int64_t absent)
{
    const char *text = step_text(s, key);

    return str_empty(text) ? absent : strtoll(text, NULL, 10);
}

int step_choice(const struct step *s, const char *key, const char *choices)
{
    const char *value = step_text(s, key);

    for (int i = 0; *choices != '\0'; i++) {
        size_t len = strcspn(choices, "|");

        if (len == strlen(value) && memcmp(choices, value, len) == 0)
            return i;
        choices += len + (choices[len] == '|');
    }
    return 0;
}

unsigned step_nodes(const struct step *s, const char *key)
{
    const char *text = step_text(s, key);
    unsigned nodes = 0;

    for (const char *at = text; *at != '\0'; at++) {
        long node = *text != 'n' ? *at - '0' : *at == 'n' ? strtol(at + 1, NULL, 10) : -1;

        nodes |= node >= 0 && node < NODES_MAX ? NODE_BIT(node) : 0;
    }
    return nodes;
}
