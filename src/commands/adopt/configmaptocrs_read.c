/* SPDX-License-Identifier: Apache-2.0 */
#include "adopt/configmaptocrs.h"
#include "base/mono.h"
#include "manifest/manifest_documents.h"
#include "manifest/manifest_hint.h"
#include "model/decode.h"
#include "model/yaml_json.h"
#include "plan/plan.h"

enum { HOLD_SECONDS_MIN = 3 }; /* RFC 4271 4.2 */

/* --- input: the old configuration --- */

static const struct field expr_fields[] = {
    {"key", FIELD_STRING, AT(selector_expr, key)},
    {"operator", FIELD_STRING, AT(selector_expr, op)},
    {"values", FIELD_STRINGS, AT(selector_expr, values)},
};
static const struct table expr_table = ITEM_TABLE(expr_fields, selector_expr);

static const struct field selector_fields[] = {
    {"match-labels", FIELD_LABELS, AT(selector, labels), .null_is_empty = true},
    {"match-expressions", FIELD_LIST, LIST_AT(selector, exprs, expr_count), .table = &expr_table},
};
static const struct table selector_table = ITEM_TABLE(selector_fields, selector);

static void check_hold_time(struct reader *r, const struct path *at, const void *member)
{
    int64_t seconds = ((const struct opt_duration *)member)->ns / NS_PER_SEC;

    if (seconds != 0 && seconds < HOLD_SECONDS_MIN)
        reader_fault(r, at, "must be 0 or at least %ds", HOLD_SECONDS_MIN);
}

/* An empty duration counts as absent, as `initial` tells the reader. */
static const struct field peer_fields[] = {
    {"my-asn", FIELD_U32, AT(bgp_peer, my_asn), .max = UINT32_MAX},
    {"peer-asn", FIELD_U32, AT(bgp_peer, peer_asn), .max = UINT32_MAX},
    {"peer-address", FIELD_STRING, AT(bgp_peer, address)},
    {"source-address", FIELD_STRING, AT(bgp_peer, source_address)},
    {"peer-port", FIELD_U16, AT(bgp_peer, port), .max = UINT16_MAX},
    {"hold-time", FIELD_DURATION, AT(bgp_peer, hold_time), .initial = "", .check = check_hold_time},
    {"keepalive-time", FIELD_DURATION, AT(bgp_peer, keepalive_time), .initial = ""},
    {"router-id", FIELD_STRING, AT(bgp_peer, router_id)},
    {"node-selectors", FIELD_LIST, LIST_AT(bgp_peer, node_selectors.items, node_selectors.count),
     .table = &selector_table},
    {"password", FIELD_STRING, AT(bgp_peer, password)},
    {"bfd-profile", FIELD_STRING, AT(bgp_peer, bfd_profile)},
    {"ebgp-multihop", FIELD_BOOL, AT(bgp_peer, ebgp_multi_hop)},
};
static const struct table peer_table = ITEM_TABLE(peer_fields, bgp_peer);

static const struct field adv_fields[] = {
    {"aggregation-length", FIELD_OPT_INT, AT(bgp_advertisement, aggregation_length),
     .min = INT32_MIN, .max = INT32_MAX},
    {"aggregation-length-v6", FIELD_OPT_INT, AT(bgp_advertisement, aggregation_length_v6),
     .min = INT32_MIN, .max = INT32_MAX},
    {"localpref", FIELD_U32, AT(bgp_advertisement, local_pref), .max = UINT32_MAX},
    {"communities", FIELD_STRINGS, AT(bgp_advertisement, communities)},
};
static const struct table adv_table = ITEM_TABLE(adv_fields, bgp_advertisement);

static const struct field pool_fields[] = {
    {"protocol", FIELD_STRING, AT(old_pool, protocol)},
    {"name", FIELD_STRING, AT(old_pool, name)},
    {"addresses", FIELD_STRINGS, AT(old_pool, spec.addresses)},
    {"auto-assign", FIELD_TRI, AT(old_pool, spec.auto_assign)},
    {"avoid-buggy-ips", FIELD_BOOL, AT(old_pool, spec.avoid_buggy_ips)},
    {"bgp-advertisements", FIELD_LIST, LIST_AT(old_pool, advs, adv_count), .table = &adv_table},
};
static const struct table pool_table = ITEM_TABLE(pool_fields, old_pool);

#define BFD_NUMBER(name_, member_)                                                                 \
    {(name_), FIELD_OPT_INT, AT(old_profile, spec.member_), .max = UINT32_MAX}

static const struct field profile_fields[] = {
    {"name", FIELD_STRING, AT(old_profile, name)},
    BFD_NUMBER("receive-interval", receive_interval),
    BFD_NUMBER("transmit-interval", transmit_interval),
    BFD_NUMBER("detect-multiplier", detect_multiplier),
    BFD_NUMBER("echo-interval", echo_interval),
    BFD_NUMBER("minimum-ttl", minimum_ttl),
    {"echo-mode", FIELD_BOOL, AT(old_profile, spec.echo_mode)},
    {"passive-mode", FIELD_BOOL, AT(old_profile, spec.passive_mode)},
};
static const struct table profile_table = ITEM_TABLE(profile_fields, old_profile);

static const struct field config_fields[] = {
    {"peers", FIELD_LIST, LIST_AT(old_config, peers, peer_count), .table = &peer_table},
    {"bgp-communities", FIELD_LABELS, AT(old_config, communities)},
    {"address-pools", FIELD_LIST, LIST_AT(old_config, pools, pool_count), .table = &pool_table},
    {"bfd-profiles", FIELD_LIST, LIST_AT(old_config, profiles, profile_count),
     .table = &profile_table},
};
static const struct table config_table = TABLE(config_fields);

/* --- input: YAML --- */

static const struct field *field_find(const struct table *table, const char *name)
{
    for (size_t i = 0; i < table->count; i++) {
        if (str_eq(table->fields[i].name, name))
            return &table->fields[i];
    }
    return NULL;
}

/* Warns about unknown keys: MetalLB refused a configuration with one, so it was added later, by
 * mistake. */
static void warn_unknown_keys(struct reader *r, const struct path *up, const struct value *mapping,
                              const struct table *table)
{
    if (mapping->type != VALUE_MAPPING)
        return;
    VALUE_EACH (mapping, v) {
        struct path at = {.up = up, .name = v->key};
        const struct field *f = field_find(table, v->key);
        size_t count = 0;

        if (f == NULL && reader_hide_password_piece(r, up, mapping, v))
            continue;
        if (f == NULL) {
            reader_fault(r, &at, "MetalLB has no such key; it is ignored");
        } else if (f->kind == FIELD_LIST && v->type == VALUE_LIST) {
            VALUE_EACH (v, i) {
                struct path item = {.up = &at, .index = count++};

                warn_unknown_keys(r, &item, i, f->table);
            }
        }
    }
}

/* Reads a text with a single document; a new reference. Null for an empty text, NULL after a
 * fault. */
static json_t *read_document(const char *name, const char *bytes, size_t len,
                             struct fault_list *faults)
{
    CLEANUP(yaml_reader_freep) struct yaml_reader *r = yaml_reader_new(name, bytes, len);
    CLEANUP(yaml_doc_done) struct yaml_doc first = {0};
    CLEANUP(yaml_doc_done) struct yaml_doc next = {0};
    CLEANUP(err_done) struct err err = {0};
    int found = yaml_reader_next(r, &first, &err);

    if (found == 0)
        return json_null();
    if (found == 1)
        found = yaml_reader_next(r, &next, &err);
    if (found < 0)
        fault_add(faults, NULL, "%s", err_text(&err));
    else if (found == 1 && !json_is_null(next.value))
        fault_add(faults, NULL, "%s:%u: a second document; one is expected", name, next.line);
    else
        return json_incref(first.value);
    return NULL;
}

static void read_config(struct old_config *c, const json_t *json, struct fault_list *faults,
                        struct fault_list *warnings)
{
    const struct value *doc = value_of_json(c->arena, json);
    const struct path top = {.name = "config"};
    struct reader r = {.arena = c->arena, .faults = faults, .as_text = warnings};
    struct reader unknown = {.faults = warnings};

    if (value_is(doc, VALUE_NULL) || !reader_expect_mapping(&r, &top, doc))
        return;
    table_read(&r, NULL, doc, &config_table, c);
    warn_unknown_keys(&unknown, NULL, doc, &config_table);
}

/* --- input: the ConfigMap --- */

/* Finds the ConfigMap in a file that may contain the whole installation. */
struct search {
    json_t *first;      /* of all documents; owned */
    json_t *config_map; /* the one with a configuration; owned */
    size_t count;       /* of documents */
    size_t found;       /* of those with a configuration */
    json_t *other;      /* the second of them; owned */
};

static void search_done(struct search *s)
{
    json_decref(s->first);
    json_decref(s->config_map);
    json_decref(s->other);
}

static int search_in(void *arg, json_t *doc, unsigned, struct err *)
{
    struct search *s = arg;

    if (s->count++ == 0)
        s->first = json_incref(doc);
    if (!hint_is_old_config(doc))
        return 0;
    s->found++;
    if (s->config_map == NULL)
        s->config_map = json_incref(doc);
    else if (s->other == NULL)
        s->other = json_incref(doc);
    return 0;
}

static const char *name_of(const json_t *doc)
{
    const char *name = json_string_value(json_object_get(json_object_get(doc, "metadata"), "name"));

    return name != NULL ? name : "";
}

/* Returns a new reference, or NULL after a fault. */
static json_t *find_config_map(const char *name, const char *bytes, size_t len,
                               struct fault_list *faults)
{
    CLEANUP(input_bytes_done) struct input_bytes input_bytes = input_bytes_borrow(name, bytes, len);
    CLEANUP(search_done) struct search s = {0};
    CLEANUP(err_done) struct err err = {0};

    if (documents_read_yaml(&input_bytes, search_in, &s, &err) < 0) {
        hint_at_cause(&input_bytes, &err);
        fault_add(faults, NULL, "%s", err_text(&err));
        return NULL;
    }
    if (s.found > 1) {
        fault_add(
            faults, NULL,
            "%s: ConfigMap %s and ConfigMap %s both have a configuration of MetalLB; leave one "
            "in the file",
            name, name_of(s.config_map), name_of(s.other));
        return NULL;
    }
    if (s.found == 1)
        return json_incref(s.config_map);
    if (s.count > 1) {
        fault_add(faults, NULL,
                  "%s: none of the %zu documents is a ConfigMap with address-pools or peers under "
                  "data.config",
                  name, s.count);
        return NULL;
    }
    if (s.first == NULL)
        fault_add(faults, NULL, "%s: there is no Kubernetes object in it", name);
    return json_incref(s.first);
}

/* Returns the string data.config, borrowed from the document, or NULL after a fault. */
static const json_t *find_data(struct old_config *c, const char *name, const json_t *map,
                               struct fault_list *faults)
{
    const char *kind = json_string_value(json_object_get(map, "kind"));
    const json_t *data = json_object_get(json_object_get(map, "data"), "config");
    const char *namespace =
        json_string_value(json_object_get(json_object_get(map, "metadata"), "namespace"));

    if (!str_eq(kind, "ConfigMap")) {
        fault_add(faults, NULL,
                  "%s: kind: not a ConfigMap; -only-data reads the configuration itself", name);
        return NULL;
    }
    if (json_string_length(data) == 0) {
        fault_add(faults, NULL, "%s: data.config: there is no text", name);
        return NULL;
    }
    if (!str_empty(namespace))
        c->namespace = arena_strdup(c->arena, namespace);
    return data;
}

static void read_config_map(struct old_config *c, const char *name, const json_t *map,
                            struct fault_list *faults, struct fault_list *warnings)
{
    CLEANUP(xfreep) char *inner = xasprintf("%s, data.config", name);
    const json_t *data = find_data(c, name, map, faults);
    json_t *doc = data == NULL ? NULL
                               : read_document(inner, json_string_value(data),
                                               json_string_length(data), faults);

    if (doc != NULL)
        read_config(c, doc, faults, warnings);
    json_decref(doc);
}

bool old_config_read(struct old_config *ret, const char *name, const char *bytes, size_t len,
                     bool only_data, struct fault_list *faults, struct fault_list *warnings)
{
    struct old_config c = {.arena = arena_new(), .namespace = DEFAULT_NAMESPACE};
    size_t before = faults->count;
    json_t *doc = only_data ? read_document(name, bytes, len, faults)
                            : find_config_map(name, bytes, len, faults);

    if (doc != NULL && only_data)
        read_config(&c, doc, faults, warnings);
    else if (doc != NULL)
        read_config_map(&c, name, doc, faults, warnings);
    json_decref(doc);
    if (faults->count == before)
        *ret = c;
    else
        arena_free(c.arena);
    return faults->count == before;
}

void old_config_done(struct old_config *c)
{
    arena_free(c->arena);
    *c = (struct old_config){0};
}
