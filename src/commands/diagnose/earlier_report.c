/* SPDX-License-Identifier: Apache-2.0 */
#include "diagnose/earlier_report.h"

#include <string.h>
#include <strings.h>

static bool is_instruction(const char *text)
{
    static const char *const openings[] = {"add ",  "check ",     "give ",   "if ",      "on the ",
                                           "open ", "reconnect ", "remove ", "restart ", "see ",
                                           "set ",  "take ",      "try "};

    for (size_t i = 0; i < ARRAY_SIZE(openings); i++) {
        if (strncasecmp(text, openings[i], strlen(openings[i])) == 0)
            return true;
    }
    return false;
}

const struct problem *earlier_report_split(const char *node, const char *text, struct arena *a)
{
    for (const char *at = text; (at = strpbrk(at, ".;:")) != NULL; at++) {
        if (at[1] == ' ' && is_instruction(at + 2))
            return PROBLEM(a, EARLIER_REPORT, node, arena_strndup(a, text, (size_t)(at - text)),
                           at + 2);
    }
    return PROBLEM(a, EARLIER_REPORT, node, text,
                   "check kube-proxy, the firewalls of the nodes and the Pods");
}

bool earlier_report_blames_a_node(const struct node_reports *reports, const char *reason)
{
    const char *rest = strstr(reason, ": ");

    for (size_t i = 0; rest != NULL && i < reports->whole_count; i++) {
        const size_t len = strlen(reports->items[i].node);

        if (strncmp(rest + 2, reports->items[i].node, len) == 0 && rest[2 + len] == ' ')
            return true;
    }
    return false;
}
