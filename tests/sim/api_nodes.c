/* SPDX-License-Identifier: Apache-2.0 */
#include "api_nodes.h"

#include "base/mem.h"
#include "base/mono.h"
#include "kube/kube_api.h"

#include <stdlib.h>
#include <string.h>

/* --- managedFields --- */

static bool differs(const json_t *a, const json_t *b, const char *path)
{
    return !json_equal(json_at(a, path), json_at(b, path));
}

/* As for a real Node, the status that it is created with has no owner. `seconds` stands for the
 * time. Fields do not pass from one manager to another: each is written by one. */
void api_node_note_write(json_t *json, const struct api_object *old)
{
    bool condition = old != NULL && differs(json, old->json, "status.conditions");
    bool addresses = old != NULL && differs(json, old->json, "status.addresses");
    const char *manager = condition ? "network" : addresses ? "kubelet" : "kubectl";
    bool cordon = json_is_true(json_at(json, "spec.unschedulable"));
    json_t *entries = json_array(), *entry;
    size_t i;

    json_array_foreach(json_at(json, "metadata.managedFields"), i, entry)
    {
        if (!str_eq(json_text_at(entry, "manager"), manager))
            json_array_append(entries, entry);
    }
    json_array_append_new(
        entries, json_pack("{s:s, s:I, s:s}", "manager", manager, "seconds",
                           (json_int_t)(kube_time_now() / NS_PER_SEC), "fields",
                           condition   ? "{\"f:status\":{\"f:conditions\":{\"k:{\\\"type\\\":"
                                         "\\\"NetworkUnavailable\\\"}\":{\"f:status\":{}}}}}"
                           : addresses ? "{\"f:status\":{\"f:addresses\":{}}}"
                           : cordon    ? "{\"f:spec\":{\"f:unschedulable\":{}}}"
                                       : "{\"f:metadata\":{\"f:labels\":{}}}"));
    json_object_set_new(json_object_get(json, "metadata"), "managedFields", entries);
}

/* --- protobuf; the numbers are those of generated.proto in k8s.io/api and apimachinery --- */

static void put_varint(struct text *t, uint64_t n)
{
    do {
        char byte = (char)((n & 0x7f) | (n > 0x7f ? 0x80 : 0));

        text_add_n(t, &byte, 1);
        n >>= 7;
    } while (n > 0);
}

static void put_number(struct text *t, unsigned field, uint64_t n)
{
    put_varint(t, field << 3);
    put_varint(t, n);
}

static void put_bytes(struct text *t, unsigned field, const char *bytes, size_t len)
{
    put_varint(t, field << 3 | 2);
    put_varint(t, len);
    text_add_n(t, bytes, len);
}

static void put_text(struct text *t, unsigned field, const char *text)
{
    put_bytes(t, field, text, strlen(text));
}

/* Frees `message`. */
static void put_message(struct text *t, unsigned field, struct text message)
{
    put_bytes(t, field, text_str(&message), message.len);
    text_done(&message);
}

static struct text pair(const char *first, const char *second)
{
    struct text t = {0};

    put_text(&t, 1, first);
    put_text(&t, 2, second);
    return t;
}

static void put_map(struct text *t, unsigned field, json_t *map)
{
    const char *key;
    json_t *value;

    json_object_foreach(map, key, value) put_message(t, field, pair(key, json_string_value(value)));
}

static void put_pairs(struct text *t, unsigned field, const json_t *list, const char *second)
{
    const json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
        put_message(t, field, pair(json_text_at(item, "type"), json_text_at(item, second)));
}

static struct text managed_fields_entry(const json_t *entry)
{
    struct text t = {0}, time = {0}, fields = {0};

    put_number(&time, 1, (uint64_t)json_integer_value(json_at(entry, "seconds")));
    put_text(&fields, 1, json_text_at(entry, "fields"));
    put_text(&t, 1, json_text_at(entry, "manager"));
    put_message(&t, 4, time);
    put_message(&t, 7, fields);
    return t;
}

static struct text object_meta(const json_t *meta)
{
    struct text t = {0};
    const json_t *entry;
    size_t i;

    put_text(&t, 1, json_text_at(meta, "name"));
    put_text(&t, 5, json_text_at(meta, "uid"));
    put_text(&t, 6, json_text_at(meta, "resourceVersion"));
    put_map(&t, 11, json_at(meta, "labels"));
    put_map(&t, 12, json_at(meta, "annotations"));
    json_array_foreach(json_at(meta, "managedFields"), i, entry)
        put_message(&t, 17, managed_fields_entry(entry));
    return t;
}

static struct text node_message(const json_t *node, enum api_form form)
{
    struct text t = {0}, spec = {0}, status = {0};

    put_message(&t, 1, object_meta(json_at(node, "metadata")));
    if (form == API_PROTOBUF_METADATA)
        return t;
    put_number(&spec, 4, json_is_true(json_at(node, "spec.unschedulable")));
    put_message(&t, 2, spec);
    put_pairs(&status, 4, json_at(node, "status.conditions"), "status");
    put_pairs(&status, 5, json_at(node, "status.addresses"), "address");
    put_message(&t, 3, status);
    return t;
}

static void put_envelope(struct text *t, const char *api_version, const char *kind,
                         struct text message)
{
    text_add_n(t, "k8s", sizeof("k8s"));
    put_message(t, 1, pair(api_version, kind));
    put_message(t, 2, message);
}

void api_nodes_list(struct text *body, enum api_form form)
{
    CLEANUP(xfreep) char *version = xasprintf("%zu", api_version());
    struct text list = {0};
    const struct api_object *o;

    put_message(&list, 1, pair("", version));
    for (size_t i = 0; (o = api_at(OBJ_NODE, i)) != NULL; i++)
        put_message(&list, 2, node_message(o->json, form));
    if (form == API_PROTOBUF_METADATA)
        put_envelope(body, "meta.k8s.io/v1", "PartialObjectMetadataList", list);
    else
        put_envelope(body, "v1", "NodeList", list);
}

static void put_event(struct text *body, const char *type, struct text object)
{
    CLEANUP(text_done) struct text event = {0};
    struct text extension = {0};

    put_message(&extension, 1, object);
    put_text(&event, 1, type);
    put_message(&event, 2, extension);
    for (int shift = 24; shift >= 0; shift -= 8)
        text_add_n(body, &(char){(char)(event.len >> shift)}, 1);
    text_add_n(body, event.chars, event.len);
}

void api_node_event(struct text *body, enum api_form form, const char *type, const json_t *node)
{
    struct text object = {0};

    if (form == API_PROTOBUF_METADATA)
        put_envelope(&object, "meta.k8s.io/v1", "PartialObjectMetadata", node_message(node, form));
    else
        put_envelope(&object, "v1", "Node", node_message(node, form));
    put_event(body, type, object);
}

void api_nodes_expired(struct text *body)
{
    struct text status = {0}, object = {0};

    put_text(&status, 3, "Expired");
    put_text(&status, 4, "Expired");
    put_number(&status, 6, 410);
    put_envelope(&object, "v1", "Status", status);
    put_event(body, "ERROR", object);
}
