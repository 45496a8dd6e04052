/* SPDX-License-Identifier: Apache-2.0 */
#include "model/speaker_report.h"

#include "base/text.h"
#include "model/json_text.h"

#include <stdlib.h>
#include <string.h>

/* Bytes of SPEAKER_REPORT_MAX for each list; the rest is for the other keys. */
enum { STRINGS_ROOM = 1000, FINDINGS_ROOM = 17500, HISTORY_ROOM = 11000, TEXT_MAX = 250 };

/* --- encoding --- */

/* Inserts `item` at `at`, unless it takes more than *room. */
static bool insert_take(json_t *list, size_t at, json_t *item, size_t *room)
{
    size_t len = json_dumpb(item, NULL, 0, JSON_COMPACT | JSON_ENCODE_ANY) + 1;

    if (len > *room) {
        json_decref(item);
        return false;
    }
    *room -= len;
    return json_array_insert_new(list, at, item) == 0;
}

static json_t *finding_json(const struct finding *f)
{
    json_t *o = json_pack("{s:o, s:s, s:s, s:I}", "service", json_text(f->service), "address",
                          ip_format(f->ip).s, "cause", cause_name(f->cause), "since",
                          (json_int_t)f->since_s);

    if (f->port != 0)
        json_object_set_new(o, "port", json_integer(f->port));
    if (*f->text != '\0')
        json_object_set_new(o, "text", json_text(f->text));
    return o;
}

static json_t *newest_changes(const char *history)
{
    json_t *all = json_loads(history, 0, NULL), *kept = json_array();
    size_t room = HISTORY_ROOM, i = json_array_size(all);

    while (i > 0 && insert_take(kept, 0, json_incref(json_array_get(all, i - 1)), &room))
        i--;
    json_decref(all);
    return kept;
}

static json_t *strings_json(const struct string_list *list)
{
    json_t *array = json_array();
    size_t room = STRINGS_ROOM;

    for (size_t i = 0; i < list->count; i++)
        (void)insert_take(array, json_array_size(array), json_text(list->items[i]), &room);
    return array;
}

static void put_short(json_t *o, const char *key, const char *text)
{
    CLEANUP(xfreep) char *beginning = xasprintf("%.*s", TEXT_MAX, text);

    json_object_set_new(o, key, json_text(beginning));
}

char *speaker_report_encode(const struct speaker_report *r)
{
    json_t *findings = json_array();
    json_t *o = json_pack("{s:o, s:I, s:o}", "pod", json_text(r->pod_uid), "probeIntervalMs",
                          (json_int_t)r->probe_interval_ms, "findings", findings);
    size_t room = FINDINGS_ROOM, i = 0;
    char *text;

    while (i < r->finding_count && insert_take(findings, i, finding_json(&r->findings[i]), &room))
        i++;
    if (!str_empty(r->version))
        put_short(o, "version", r->version);
    if (r->has_gossip)
        json_object_set_new(o, "unreached", strings_json(&r->unreached));
    if (r->fast_obstacle != NULL)
        put_short(o, "fastDetection", r->fast_obstacle);
    if (r->no_carrier.count > 0)
        json_object_set_new(o, "noCarrier", strings_json(&r->no_carrier));
    if (r->lacks.count > 0)
        json_object_set_new(o, "lacks", strings_json(&r->lacks));
    if (r->history != NULL)
        json_object_set_new(o, "history", newest_changes(r->history));
    text = json_dumps(o, JSON_COMPACT);
    json_decref(o);
    return text;
}

/* --- decoding --- */

static const char *copy_of(const json_t *string, const char *otherwise, struct arena *a)
{
    return json_is_string(string) ? arena_strdup(a, json_string_value(string)) : otherwise;
}

static int64_t number_of(const json_t *o, const char *key, int64_t max)
{
    json_int_t n = json_integer_value(json_object_get(o, key));

    return n >= 0 && n <= max ? n : 0;
}

static bool decode_finding(struct finding *ret, const json_t *o, struct arena *a)
{
    ret->service = copy_of(json_object_get(o, "service"), "", a);
    ret->text = copy_of(json_object_get(o, "text"), "", a);
    ret->port = (uint16_t)number_of(o, "port", UINT16_MAX);
    ret->since_s = number_of(o, "since", UINT32_MAX);
    return ip_parse(&ret->ip, copy_of(json_object_get(o, "address"), "", a)) &&
           cause_parse(&ret->cause, copy_of(json_object_get(o, "cause"), "", a));
}

static struct string_list strings_of(const json_t *o, const char *key, struct arena *a)
{
    const json_t *array = json_object_get(o, key), *item;
    struct string_list list = {.items = arena_calloc(a, json_array_size(array), sizeof(char *))};
    size_t i;

    json_array_foreach(array, i, item) list.items[list.count++] = copy_of(item, "", a);
    return list;
}

static void decode_lists(struct speaker_report *r, const json_t *o, struct arena *a)
{
    const json_t *list = json_object_get(o, "findings"), *item;
    struct finding *findings = arena_calloc(a, json_array_size(list), sizeof(*findings));
    size_t i;

    json_array_foreach(list, i, item) r->finding_count +=
        decode_finding(&findings[r->finding_count], item, a);
    r->findings = findings;
    r->has_gossip = json_is_array(json_object_get(o, "unreached"));
    r->unreached = strings_of(o, "unreached", a);
    r->no_carrier = strings_of(o, "noCarrier", a);
    r->lacks = strings_of(o, "lacks", a);
    list = json_object_get(o, "history");
    if (json_is_array(list)) {
        CLEANUP(xfreep) char *history = json_dumps(list, JSON_COMPACT);

        r->history = arena_strdup(a, history);
    }
}

bool speaker_report_decode(struct speaker_report *ret, const char *text, struct arena *a)
{
    json_t *o = json_loads(text, 0, NULL);
    bool is_report = json_is_object(o);

    *ret = (struct speaker_report){
        .pod_uid = copy_of(json_object_get(o, "pod"), "", a),
        .version = copy_of(json_object_get(o, "version"), "", a),
        .probe_interval_ms = number_of(o, "probeIntervalMs", UINT32_MAX),
        .fast_obstacle = copy_of(json_object_get(o, "fastDetection"), NULL, a),
    };
    decode_lists(ret, o, a);
    json_decref(o);
    return is_report;
}

struct speaker_report speaker_report_of_silent(const char *text, struct arena *a)
{
    struct finding *all = arena_calloc(a, strlen(text) / sizeof("a/b ::") + 1, sizeof(*all));
    struct speaker_report r = {.pod_uid = "", .findings = all};

    for (size_t len; *text != '\0'; text += len + (text[len] == '\n')) {
        char *line = arena_strndup(a, text, len = strcspn(text, "\n")), *blank = strchr(line, ' ');
        struct finding f = {.service = line, .cause = CAUSE_SILENT};

        if (blank == NULL || blank - line < 3 || !ip_parse(&f.ip, blank + 1))
            continue;
        *blank = '\0';
        f.text = arena_printf(
            a,
            "a speaker of an earlier release gets no answer from %s; its Event names the part that fails",
            blank + 1);
        all[r.finding_count++] = f;
    }
    return r;
}
