/* SPDX-License-Identifier: Apache-2.0 */
#include "api_server.h"

#include "base/mem.h"
#include "kube/kube_api.h"

#include <stdlib.h>
#include <string.h>

enum { SEGMENTS_MAX = 8 };

/* --- paths --- */

static int kind_of(const char *plural)
{
    for (int kind = 0; kind < OBJECT_KINDS; kind++) {
        if (str_eq(plural, kube_plural((enum object_kind)kind)))
            return kind;
    }
    return str_eq(plural, "leases")   ? KIND_LEASE
           : str_eq(plural, "events") ? KIND_EVENT
                                      : KIND_UNKNOWN;
}

static char *percent_decode(char *text)
{
    char *to = text;

    for (const char *at = text; *at != '\0'; to++) {
        bool is_escape = *at == '%';

        *to = is_escape ? (char)(hex_digit(at[1]) * 16 + hex_digit(at[2])) : *at;
        at += is_escape ? 3 : 1;
    }
    *to = '\0';
    return text;
}

static void parse_query(struct api_target *t, char *query)
{
    for (char *value; (value = strsep(&query, "&")) != NULL;) {
        const char *key = strsep(&value, "=");

        if (value == NULL)
            continue;
        if (str_eq(key, "fieldSelector"))
            t->fields = percent_decode(value);
        else if (str_eq(key, "labelSelector"))
            t->labels = percent_decode(value);
        else if (str_eq(key, "resourceVersion"))
            t->version = value;
        t->is_watch |= str_eq(key, "watch");
        t->sends_initial_events |= str_eq(key, "sendInitialEvents");
    }
}

struct api_target api_target_parse(const struct kube_request *q, struct arena *a)
{
    struct api_target t = {
        .namespace = "", .fields = "", .labels = "", .version = "", .object_at = api_at};
    char *query = arena_strdup(a, q->path + 1), *rest = strsep(&query, "?");
    const char *parts[SEGMENTS_MAX];
    size_t at;

    for (size_t i = 0; i < SEGMENTS_MAX; i++)
        parts[i] = rest != NULL ? strsep(&rest, "/") : "";
    at = str_eq(parts[0], "api") ? 2 : 3;
    if (str_eq(parts[at], "namespaces") && !str_empty(parts[at + 2])) {
        t.namespace = parts[at + 1];
        at += 2;
    }
    t.kind = kind_of(parts[at]);
    t.name = parts[at + 1];
    t.subresource = parts[at + 2];
    parse_query(&t, query);
    if (t.kind == OBJ_NODE && q->accept != NULL && strstr(q->accept, "protobuf") != NULL)
        t.form = strstr(q->accept, "Metadata") != NULL ? API_PROTOBUF_METADATA : API_PROTOBUF;
    return t;
}

/* --- selectors --- */

/* "key=value", "key" or "!key". The keys of fields are paths. */
static bool term_matches(char *term, const json_t *in, bool is_field)
{
    bool is_negated = *term == '!';
    const char *key = strsep(&term, "=") + is_negated;
    const char *value = json_string_value(is_field ? json_at(in, key) : json_object_get(in, key));

    return term != NULL ? str_eq(value, term) : (value == NULL) == is_negated;
}

static bool selector_matches(const char *selector, const json_t *in, bool is_field)
{
    CLEANUP(xfreep) char *copy = *selector != '\0' ? xstrdup(selector) : NULL;

    for (char *rest = copy; rest != NULL;) {
        if (!term_matches(strsep(&rest, ","), in, is_field))
            return false;
    }
    return true;
}

static bool matches(const struct api_target *t, const struct api_object *o)
{
    return o != NULL && o->kind == t->kind &&
           (str_empty(t->namespace) || str_eq(t->namespace, o->namespace)) &&
           selector_matches(t->fields, o->json, true) &&
           selector_matches(t->labels, json_at(o->json, "metadata.labels"), false);
}

/* --- reading --- */

static const char *reason_of(unsigned status)
{
    return status == 403   ? "Forbidden"
           : status == 404 ? "NotFound"
           : status == 409 ? "Conflict"
           : status == 410 ? "Expired"
                           : "InternalError";
}

static unsigned refuse_as(struct text *body, unsigned status, const char *reason)
{
    text_printf(body,
                "{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"status\":\"Failure\","
                "\"message\":\"%s\",\"reason\":\"%s\",\"code\":%u}",
                reason, reason, status);
    return status;
}

unsigned api_refuse(struct text *body, unsigned status)
{
    return refuse_as(body, status, reason_of(status));
}

static unsigned answer(struct text *body, unsigned status, const struct api_object *o)
{
    text_add_n(body, o->text, o->len);
    return status;
}

static unsigned list(struct text *body, const struct api_target *t)
{
    const struct api_object *o;
    const char *comma = "";

    if (t->form != API_JSON) {
        api_nodes_list(body, t->form);
        return 200;
    }
    text_printf(body, "{\"kind\":\"List\",\"metadata\":{\"resourceVersion\":\"%zu\"},\"items\":[",
                api_version());
    for (size_t i = 0; (o = t->object_at(t->kind, i)) != NULL; i++) {
        if (!matches(t, o))
            continue;
        text_add(body, comma);
        text_add_n(body, o->text, o->len);
        comma = ",";
    }
    text_add(body, "]}");
    return 200;
}

static void add_event(struct text *body, const char *type, const struct api_object *o)
{
    text_add(body, "{\"type\":\"");
    text_add(body, type);
    text_add(body, "\",\"object\":");
    text_add_n(body, o->text, o->len);
    text_add(body, "}\n");
}

void api_watch_event(struct text *body, const struct api_target *t, const struct api_change *c)
{
    bool was_in = matches(t, c->before), is_in = matches(t, c->after);
    const char *type = !was_in ? "ADDED" : is_in ? "MODIFIED" : "DELETED";

    if (!was_in && !is_in)
        return;
    if (t->form == API_JSON)
        add_event(body, type, c->last);
    else
        api_node_event(body, t->form, type, c->last->json);
}

bool api_watch_begin(struct text *body, const struct api_target *t, size_t compacted)
{
    size_t version = strtoul(t->version, NULL, 10);
    const struct api_object *o;

    if (t->sends_initial_events) {
        for (size_t i = 0; (o = t->object_at(t->kind, i)) != NULL; i++)
            api_watch_event(body, t, &(struct api_change){.after = o, .last = o});
        text_printf(body,
                    "{\"type\":\"BOOKMARK\",\"object\":{\"metadata\":{\"resourceVersion\":\"%zu\","
                    "\"annotations\":{\"k8s.io/initial-events-end\":\"true\"}}}}\n",
                    api_version());
        return true;
    }
    if (version < compacted && t->form != API_JSON) {
        api_nodes_expired(body);
        return false;
    }
    if (version < compacted) {
        text_add(body, "{\"type\":\"ERROR\",\"object\":");
        (void)api_refuse(body, 410);
        text_add(body, "}\n");
        return false;
    }
    while (version < api_version())
        api_watch_event(body, t, api_change_at(++version));
    return true;
}

/* --- writing --- */

static void copy_member(json_t *to, const json_t *from, const char *key)
{
    if (json_object_set(to, key, json_object_get(from, key)) < 0)
        json_object_del(to, key);
}

static unsigned create(struct text *body, const struct api_target *t, json_t *sent,
                       const struct process *author)
{
    json_t *metadata = json_object_get(sent, "metadata");

    if (json_object_get(metadata, "name") == NULL)
        json_object_set_new(
            metadata, "name",
            json_sprintf("%s%zu", json_text_at(metadata, "generateName"), api_version()));
    json_object_set_new(metadata, "namespace", json_string(t->namespace));
    if (api_find(t->kind, t->namespace, json_text_at(metadata, "name")) != NULL)
        return refuse_as(body, 409, "AlreadyExists");
    json_object_del(sent, "status");
    return answer(body, 201, api_put(t->kind, json_incref(sent), author));
}

/* The status of a Service is written together with its metadata, that of a custom resource alone.
 */
static unsigned update(struct text *body, const struct api_target *t, const struct api_object *old,
                       json_t *wanted, const struct process *author)
{
    const char *version = json_text_at(wanted, "metadata.resourceVersion");
    json_t *new;

    if (!str_empty(version) &&
        !str_eq(version, json_text_at(old->json, "metadata.resourceVersion")))
        return api_refuse(body, 409);
    new = json_copy(str_empty(t->subresource) ? wanted : old->json);
    copy_member(new, str_empty(t->subresource) ? old->json : wanted, "status");
    if (t->kind == OBJ_SERVICE)
        copy_member(new, wanted, "metadata");
    return answer(body, 200, api_put(t->kind, new, author));
}

/* Server-side apply is a merge, except that it replaces the status: each object has one manager. */
static unsigned patch(struct text *body, const struct api_target *t, const struct kube_request *q,
                      json_t *sent, const struct process *author)
{
    const struct api_object *old = api_find(t->kind, t->namespace, t->name);
    bool is_apply = strstr(q->content_type, "apply-patch") != NULL;
    json_auto_t *wanted = NULL;

    if (old == NULL)
        return is_apply && str_empty(t->subresource) ? create(body, t, sent, author)
                                                     : api_refuse(body, 404);
    wanted = json_copy(old->json);
    if (is_apply)
        json_object_del(wanted, "status");
    json_merge(wanted, sent);
    return update(body, t, old, wanted, author);
}

unsigned api_serve(struct text *body, const struct api_target *t, const struct kube_request *q,
                   const struct process *author)
{
    const struct api_object *old;
    json_auto_t *sent = NULL;

    if (t->kind == KIND_UNKNOWN)
        return api_refuse(body, 404);
    if (t->kind == KIND_EVENT) { /* accepted, not stored */
        text_add_n(body, q->body, q->body_len);
        return str_eq(q->method, "POST") ? 201 : 200;
    }
    if (str_eq(q->method, "GET") && str_empty(t->name))
        return list(body, t);
    sent = q->body_len > 0 ? json_loadb(q->body, q->body_len, 0, NULL) : NULL;
    if (str_eq(q->method, "POST"))
        return create(body, t, sent, author);
    if (str_eq(q->method, "PATCH"))
        return patch(body, t, q, sent, author);
    old = api_find(t->kind, t->namespace, t->name);
    if (old == NULL)
        return api_refuse(body, 404);
    if (str_eq(q->method, "PUT"))
        return update(body, t, old, sent, author);
    if (str_eq(q->method, "DELETE"))
        api_delete(old, author);
    return answer(body, 200, old);
}
