/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Helm values that are a string in another document: `values` of Argo CD, `valuesContent` of k3s,
 * and the data of a ConfigMap or Secret. If they cannot be read, the IPs and pools in them are
 * missed. The same goes for the ConfigMap of MetalLB up to 0.12.
 */
#include "base/text.h"
#include "manifest/template_text.h"
#include "model/yaml_json.h"
#include "repository/repository_int.h"
#include "repository/unrelated.h"

#include <string.h>

enum { EMBEDDED_MAX = 3 }; /* levels of YAML in a string */

struct search {
    struct repository *repository;
    const struct document *document;
    const char *fault; /* what is wrong if a string cannot be read */
    struct map keys;   /* the set of each `valuesKey` of a HelmRelease */
};

static void search_members(const struct search *s, json_t *value, unsigned embedded);

static void report(const struct search *s, const char *values, const char *what)
{
    struct repository *r = s->repository;
    const struct document *d = s->document;
    CLEANUP(xfreep) char *text = text_without_comments(values, strlen(values));
    CLEANUP(json_decrefp) json_t *part = json_pack("{s:s}", "values", values);

    if (!values_concern_us(text))
        return;
    if (text_is_template(text))
        repository_keep_unread_config(r, (struct document){part, d->file, .line = d->line});
    else if (r->unreadable == NULL)
        r->unreadable =
            arena_printf(r->arena, "%s:%u: %s. Correct %s", d->file, d->line, s->fault, what);
}

static void check_values(const struct search *s, const char *key, const char *text,
                         unsigned embedded)
{
    CLEANUP(yaml_reader_freep) struct yaml_reader *r = yaml_reader_new(key, text, strlen(text));
    CLEANUP(err_done) struct err err = {0};
    int result;

    yaml_reader_defer_doubled_keys(r);
    do { /* Helm merges all documents */
        CLEANUP(yaml_doc_done) struct yaml_doc doc = {0};

        result = yaml_reader_next(r, &doc, &err);
        search_members(s, doc.value, embedded + 1);
    } while (result > 0);
    if (result < 0)
        report(s, text, err_text(&err));
}

static void search_members(const struct search *s, json_t *value, unsigned embedded)
{
    const char *key;
    json_t *member;
    size_t i;

    json_array_foreach(value, i, member) search_members(s, member, embedded);
    json_object_foreach(value, key, member)
    {
        if (!json_is_string(member))
            search_members(s, member, embedded);
        else if (embedded < EMBEDDED_MAX &&
                 (strstr(key, "values") != NULL || map_find_str(&s->keys, key) != NULL))
            check_values(s, key, json_string_value(member), embedded);
    }
}

static void add_keys(struct map *keys, const json_t *release)
{
    json_t *references = json_object_get(json_object_get(release, "spec"), "valuesFrom"), *item;
    size_t i;

    json_array_foreach(references, i, item)
    {
        if (json_object_get(item, "targetPath") == NULL) /* otherwise it is a single value */
            (void)map_put_str(keys, json_member_text(item, "valuesKey"), item);
    }
}

static void check_old_config(struct search *s, const json_t *doc)
{
    const json_t *config = json_object_get(json_object_get(doc, "data"), "config");
    CLEANUP(xfreep) char *text = NULL;

    if (config == NULL || !manifest_is_core(doc, OBJ_CONFIG_MAP))
        return;
    text = json_dumps(config, JSON_ENCODE_ANY);
    if (text == NULL ||
        (strstr(text, "address-pools") == NULL && strstr(text, "peer-address") == NULL))
        return;
    s->fault = "this ConfigMap has a configuration of MetalLB up to 0.12 that cannot be read";
    if (json_is_string(config))
        check_values(s, "data.config", json_string_value(config), 0);
    else
        report(s, text, "data.config: it must be a string, so write `config: |`");
}

void repository_check_inline_values(struct repository *r)
{
    struct search s = {.repository = r};

    for (size_t i = 0; i < r->document_count; i++)
        add_keys(&s.keys, r->documents[i].json);
    for (size_t i = 0; i < r->document_count + r->value_count; i++) {
        const bool is_object = i < r->document_count;
        CLEANUP(json_decrefp) json_t *doc = NULL;

        s.document = is_object ? &r->documents[i] : &r->values[i - r->document_count];
        if (is_object && !unrendered_is_release(s.document->json) &&
            !manifest_is_settled(s.document->json))
            continue;
        doc = repository_decoded(s.document->json);
        s.fault = "the Helm values in this document are not valid YAML";
        search_members(&s, doc, 0);
        check_old_config(&s, doc);
    }
    map_done(&s.keys);
}
