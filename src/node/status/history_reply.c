/* SPDX-License-Identifier: Apache-2.0 */
#include "status/history_reply.h"

#include "base/mem.h"
#include "base/text.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

enum { TURN_CHANGES = 64 }; /* changes per portion */

static const char *const events[HISTORY_KINDS] = {
    [HISTORY_BEGAN] = "began",
    [HISTORY_ENDED] = "ended",
    [HISTORY_ASKED] = "asked",
    [HISTORY_KEPT] = "kept",
};

static const char *const protocols[HISTORY_PROTOCOLS] = {
    [HISTORY_LAYER2] = "layer2",
    [HISTORY_BGP] = "bgp",
};

/* Omits unknown (empty) values. */
static void put(json_t *o, const char *name, const char *value)
{
    if (*value != '\0')
        json_object_set_new(o, name, json_string(value));
}

static json_t *addresses_of(const char *list)
{
    json_t *a = json_array();

    while (*list != '\0') {
        size_t len = strcspn(list, ",");

        json_array_append_new(a, json_stringn(list, len));
        list += len + (list[len] == ',');
    }
    return a;
}

static json_t *change_report(const struct history_change *c)
{
    json_t *o = json_pack("{s:I, s:s, s:s, s:s, s:o}", "timeMs", (json_int_t)c->at_ms, "event",
                          events[c->kind], "node", c->node, "service", c->service, "addresses",
                          addresses_of(c->addresses));
    const bool is_move = c->kind == HISTORY_BEGAN || c->kind == HISTORY_ENDED;

    if (is_move)
        put(o, "protocol", protocols[c->protocol]);
    put(o, "from", c->kind == HISTORY_ENDED ? c->node : c->other);
    if (is_move)
        put(o, "to", c->kind == HISTORY_ENDED ? c->other : c->node);
    put(o, "reason", c->reason);
    put(o, "edited", c->edited);
    if (c->silent_ms >= 0)
        json_object_set_new(o, "silentMs", json_integer(c->silent_ms));
    if (c->kind == HISTORY_KEPT)
        json_object_set_new(o, "connectionsKept", json_integer(c->number));
    else if (c->number > 0)
        json_object_set_new(o, "fromSinceMs", json_integer((json_int_t)c->number * 1000));
    return o;
}

/* --- in portions --- */

struct telling {
    struct control_reply reply;
    struct history *history; /* owned */
    size_t at;
};

static void tell_one(struct telling *t, struct text *out)
{
    const struct history_change c = history_at(t->history, t->at);
    json_t *change = change_report(&c);
    char *line = json_dumps(change, JSON_COMPACT);

    text_add(out, t->at > 0 ? ",\n" : "\n");
    text_add(out, line != NULL ? line : "{}");
    free(line);
    json_decref(change);
    t->at++;
}

static bool telling_next(struct control_reply *a, struct text *out)
{
    struct telling *t = container_of(a, struct telling, reply);

    if (t->at == 0)
        text_add(out, "[");
    for (int i = 0; i < TURN_CHANGES && t->at < history_count(t->history); i++)
        tell_one(t, out);
    if (t->at < history_count(t->history))
        return true;
    text_add(out, "\n]\n");
    return false;
}

static void telling_free(struct control_reply *a)
{
    struct telling *t = container_of(a, struct telling, reply);

    history_free(t->history);
    free(t);
}

struct control_reply *history_reply(const struct history *h, const char *service)
{
    struct telling *t = xcalloc(1, sizeof(*t));

    t->reply = (struct control_reply){.next = telling_next, .free = telling_free};
    t->history = history_copy(h, service);
    return &t->reply;
}

static char *change_text(const struct history *h, size_t i)
{
    const struct history_change c = history_at(h, i);
    json_t *report = change_report(&c);
    char *text = json_dumps(report, JSON_COMPACT);

    json_decref(report);
    return text;
}

char *history_json(const struct history *h, size_t room)
{
    CLEANUP(xfreep) char *buffer = xcalloc(room + 1, 1);
    size_t at = room; /* it is filled from the end, with a comma before each change */

    for (size_t i = history_count(h); i > 0; i--) {
        CLEANUP(xfreep) char *text = change_text(h, i - 1);

        if (text == NULL || strlen(text) + strlen("[]") > at)
            break;
        at -= strlen(text);
        memcpy(buffer + at, text, strlen(text));
        buffer[--at] = ',';
    }
    return xasprintf("[%s]", buffer + at + (at < room));
}
