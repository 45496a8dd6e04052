/* SPDX-License-Identifier: Apache-2.0 */
/* The history of a Service for the page. */
#include "cli/status_history.h"
#include "model/json_text.h"
#include "web/web_source.h"

/* A report is text that a speaker wrote, so nothing of it is passed on unchecked. */
static json_t *change_json(const json_t *change)
{
    CLEANUP(text_done) struct text cause = {0};
    json_t *addresses = json_array(), *address;
    size_t i;

    json_array_foreach(json_object_get(change, "addresses"), i, address)
    {
        if (json_is_string(address))
            json_array_append(addresses, address);
    }
    status_history_cause(&cause, change);
    return json_pack("{s:I, s:s, s:s, s:o, s:s, s:s, s:o, s:b, s:I}", "timeMs",
                     json_integer_value(json_object_get(change, "timeMs")), "event",
                     json_member_text(change, "event"), "protocol",
                     json_member_text(change, "protocol"), "addresses", addresses, "from",
                     json_member_text(change, "from"), "to", json_member_text(change, "to"), "text",
                     json_text(text_str(&cause)), "isFailover",
                     str_eq(json_member_text(change, "reason"), "silent"), "fromSinceMs",
                     json_integer_value(json_object_get(change, "fromSinceMs")));
}

json_t *web_history_take(json_t *changes_take, const char *key)
{
    json_t *all, *change;
    size_t i;

    if (changes_take == NULL)
        return json_null();
    all = json_array();
    json_array_foreach(changes_take, i, change)
    {
        if (str_eq(json_member_text(change, "service"), key))
            json_array_append_new(all, change_json(change));
    }
    json_decref(changes_take);
    return all;
}
