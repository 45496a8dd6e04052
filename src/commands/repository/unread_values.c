/* SPDX-License-Identifier: Apache-2.0 */
#include "repository/unread_values.h"

#include "base/hash.h"
#include "base/text.h"
#include "manifest/template_text.h"
#include "model/decode.h"
#include "repository/patch_scope.h"
#include "repository/placeholder.h"
#include "repository/repository_int.h"
#include "repository/unread_file.h"

#include <string.h>

enum {
    EMBEDDED_MAX = 3,        /* levels of YAML in a string */
    YAML_TEXT_MAX = 1 << 20, /* parsing takes about 20 times the memory of the text */
    KEY_MAX = 512,           /* anything longer before "=" is data, such as base64 */
};

/* One pass over a source. */
struct walk {
    unread_value_fn fn;
    void *arg;
    char path[UNREAD_PATH_MAX + 1]; /* each cursor uses the start of it */
    unsigned patches_seen;          /* those for our objects */
    bool is_complete;
};

/* A point in the source. It is passed by value, so a change applies to everything below it. */
struct cursor {
    struct walk *walk;
    struct unread_value value; /* all but its path and text */
    size_t path_len;
    unsigned embedded; /* the levels of YAML in a string above this point */
    bool is_ignored;   /* `plan` evaluates the values here, or they cannot affect an IP */
    bool starts_patch; /* the value here is a whole patch, as a string or already parsed */
    const json_t *patch_target;
};

static void walk_json(struct cursor at, const char *key, json_t *json);

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Returns false if the path would be too long. */
static bool append_key(struct cursor *at, const char *key)
{
    const size_t len = strlen(key);

    if (at->path_len + 1 + len > UNREAD_PATH_MAX) {
        at->walk->is_complete = false;
        return false;
    }
    at->walk->path[at->path_len++] = '/';
    memcpy(at->walk->path + at->path_len, key, len);
    at->path_len += len;
    return true;
}

static const char *path_of(const struct cursor *at)
{
    at->walk->path[at->path_len] = '\0';
    return at->walk->path;
}

static void append_position(struct cursor *at, size_t index)
{
    uint64_t *position = &at->value.context.position;

    *position = hash_u64(*position, index);
}

/* --- text --- */

static char *trim(char *text)
{
    char *end = text + strlen(text);

    text += strspn(text, " \t\r\n");
    while (end > text && strchr(" \t\r\n", end[-1]) != NULL)
        *--end = '\0';
    return text;
}

/* Such as `""`, `~`, or nothing after the "=". */
static bool is_empty_value(const char *text)
{
    return text[strspn(text, " \"'~,")] == '\0';
}

/* KEY=VALUE and "KEY: VALUE" are split, so that a variable has the same path as in YAML. */
static void walk_line(struct cursor at, char *line)
{
    const size_t key_len = strcspn(line, "=:");
    const bool has_key =
        key_len <= KEY_MAX &&
        (line[key_len] == '=' || (line[key_len] == ':' && (unsigned char)line[key_len + 1] <= ' '));

    if (has_key) {
        line[key_len] = '\0';
        if (!append_key(&at, trim(line)))
            return;
        line += key_len + 1;
    }
    at.value.path = path_of(&at);
    at.value.text = trim(line);
    /* In a template of the configuration, even a key without a value shapes the result. */
    if (at.value.every_change_counts || !is_empty_value(at.value.text))
        at.walk->fn(at.walk->arg, &at.value);
}

static void walk_lines(struct cursor at, const char *text)
{
    CLEANUP(xfreep) char *copy = text_without_comments(text, strlen(text));
    const bool is_whole_file = at.path_len == 0;
    char *rest = copy, *line;
    size_t index = 0;

    for (unsigned offset = 0; (line = strsep(&rest, "\n")) != NULL; offset++) {
        struct cursor here = at;

        line = trim(line);
        if (*line == '\0' || starts_with(line, "//")) /* a comment of Jsonnet, CUE or Terraform */
            continue;
        if (is_whole_file)
            here.value.line += offset;
        /* The lines of a template have no structure but their order. */
        if (at.value.every_change_counts)
            append_position(&here, index++);
        walk_line(here, line);
    }
}

/* `arg` is a JSON array, which gets the pair [document, line]. */
static int collect_document(void *arg, json_t *doc, unsigned line, struct err *)
{
    if (json_is_string(doc)) /* any prose is a valid YAML string */
        return -1;
    return json_array_append_new(arg, json_pack("[O,I]", doc, (json_int_t)line));
}

/* Returns false, and produces no value, unless all of the text is YAML. */
static bool walk_as_yaml(struct cursor at, const char *text)
{
    CLEANUP(input_bytes_done) struct input_bytes s = input_bytes_borrow("", text, strlen(text));
    CLEANUP(json_decrefp) json_t *documents = json_array();
    CLEANUP(err_done) struct err err = {0};
    const bool is_whole_file = at.path_len == 0;

    s.may_be_values = true;
    if (documents_read_yaml(&s, collect_document, documents, &err) < 0)
        return false;
    at.embedded++;
    for (size_t i = 0; i < json_array_size(documents); i++) {
        const json_t *pair = json_array_get(documents, i);

        if (is_whole_file)
            at.value.line = (unsigned)json_integer_value(json_array_get(pair, 1));
        walk_json(at, "", json_array_get(pair, 0));
    }
    return true;
}

/* Only a patch is usually YAML in a single line. "{{ a }}" is valid YAML, but means a template. */
static bool may_be_yaml(const struct cursor *at, const char *text)
{
    return at->embedded < EMBEDDED_MAX && (strchr(text, '\n') != NULL || at->value.is_in_patch) &&
           strlen(text) <= YAML_TEXT_MAX && strstr(text, "{{") == NULL;
}

/* YAML counts by its meaning, so that its formatting can change. Other text counts by its lines. */
static void walk_text(struct cursor at, const char *text)
{
    if (!may_be_yaml(&at, text) || !walk_as_yaml(at, text))
        walk_lines(at, text);
}

/* --- patches --- */

/* Flux and Argo CD have `patch` beside a `target`, and an ApplicationSet has `templatePatch`. */
static bool is_patch_key(const char *key)
{
    return str_eq(key, "patch") || str_eq(key, "templatePatch");
}

/* Each item of this list is a patch. */
static bool is_patch_list_key(const char *key)
{
    return str_eq(key, "patchesStrategicMerge");
}

/* SteelLB does not apply these patches. If one may change our objects, then all of it counts as
 * configuration. So do its target, and its rank among such patches, because the last one wins. */
static void enter_patch(struct cursor *at, const json_t *patch)
{
    const json_t *target = at->patch_target;

    at->value.kind = json_member_text(target != NULL ? target : patch, "kind");
    at->is_ignored |= patch_is_for_workload(target); /* a Deployment has no IP */
    at->starts_patch = json_is_string(patch);        /* it is entered again when it is parsed */
    if (!at->value.every_change_counts && patch_concerns_us(target, patch)) {
        CLEANUP(xfreep) char *text = json_dumps(target, JSON_SORT_KEYS);
        const uint64_t rank = hash_u64(HASH_START, at->walk->patches_seen++);

        at->value.every_change_counts = true;
        at->value.context.patch = hash_text(rank, text != NULL ? text : "");
    }
}

/* --- YAML and JSON --- */

/* kustomize.c evaluates these keys, and each of the patches becomes a source of its own. */
static bool is_kustomize_input(const char *file, const char *key)
{
    return kustomize_is_file_name(manifest_file_name(file)) &&
           (starts_with(key, "patches") || str_eq(key, "resources") || str_eq(key, "apiVersion") ||
            str_eq(key, "kind"));
}

/* `plan` evaluates a pool without such an option, as in `steellb.io/gateway: ${ROUTER}`. */
static bool is_option_with_placeholder(const char *key, const json_t *json)
{
    return starts_with(key, "steellb.io/") && placeholder_in(json) != SKIP_NONE;
}

/* A JSON patch with the path /spec/patches/0/patch replaces a patch whose target is not known. */
static bool edits_another_patch(const char *key, const json_t *json)
{
    return strstr(key, "/patches/") != NULL && json_is_string(json);
}

/* repository_chart.c makes objects from values such as config.ipAddressPools. */
static bool is_chart_config(const struct cursor *at, const char *key)
{
    return !at->value.is_in_patch && repository_is_chart_key(key) &&
           str_eq(manifest_file_name(path_of(at)), "config");
}

static bool is_gateway_addresses(const struct cursor *at, const char *key, const json_t *json)
{
    return !at->value.is_in_patch && str_eq(at->value.kind, "Gateway") &&
           str_eq(key, "addresses") && placeholder_in(json) == SKIP_NONE;
}

static void walk_member(struct cursor at, const json_t *mapping, const char *key, json_t *json)
{
    if (at.path_len == 0 && is_kustomize_input(at.value.source->file, key))
        return;
    /* The JSON patch {op: add, path: /spec/type, value: NodePort} sets the key spec/type. */
    if (str_eq(key, "value") && json_object_get(mapping, "op") != NULL)
        key = json_member_text(mapping, "path");

    at.starts_patch = is_patch_key(key);
    if (at.starts_patch || is_patch_list_key(key)) {
        at.patch_target = json_object_get(mapping, "target");
        at.value.is_in_patch = true;
    }
    at.value.every_change_counts |=
        is_option_with_placeholder(key, json) || edits_another_patch(key, json);
    at.is_ignored |= is_chart_config(&at, key);
    if (is_gateway_addresses(&at, key, json)) {
        at.value.is_gateway_request = str_eq(path_of(&at), "/spec");
        at.is_ignored |= !at.value.is_gateway_request; /* the status only repeats the IP */
    }
    walk_json(at, *key == '/' ? key + 1 : key, json);
}

static bool describes_a_load_balancer(json_t *mapping)
{
    const char *key;
    json_t *value;

    json_object_foreach(json_object_get(mapping, "annotations"), key, value)
    {
        if (starts_with(key, "metallb.") || starts_with(key, "steellb.io/"))
            return true;
    }
    return str_eq(json_member_text(mapping, "type"), "LoadBalancer") ||
           *json_member_text(mapping, "loadBalancerIP") != '\0';
}

static void walk_mapping(struct cursor at, json_t *mapping)
{
    const char *key;
    json_t *member;

    if (json_is_false(json_object_get(mapping, "enabled")))
        at.value.context.disabled_sections++;
    at.value.is_in_service |= describes_a_load_balancer(mapping);
    json_object_foreach(mapping, key, member) walk_member(at, mapping, key, member);
}

static void walk_list(struct cursor at, const char *key, const json_t *list)
{
    /* Most lists can be sorted without harm. In these, the last of two values wins. */
    const bool is_ordered = at.value.every_change_counts || str_eq(key, "substituteFrom") ||
                            str_eq(key, "valueFiles") || str_eq(key, "valuesFiles");
    /* The name of an Argo CD source is only a label, and the rules look for "/sources/path". */
    const bool has_names = !str_eq(key, "sources");

    at.starts_patch |= is_patch_list_key(key);
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *item = json_array_get(list, i);
        struct cursor here = at;

        if (is_ordered)
            append_position(&here, i);
        walk_json(here, has_names ? json_member_text(item, "name") : "", item);
    }
}

static void walk_scalar(struct cursor at, const char *key, const json_t *scalar)
{
    /* The class of a Service decides whether `plan` evaluates it at all. A variable in the label of
     * an EndpointSlice decides which Service has it. */
    const bool is_unread =
        !at.is_ignored || at.value.every_change_counts || str_eq(key, "loadBalancerClass") ||
        (str_eq(key, "kubernetes.io/service-name") && placeholder_in(scalar) != SKIP_NONE);
    CLEANUP(xfreep) char *printed = NULL;

    if (!is_unread || json_is_null(scalar))
        return;
    if (at.embedded == 0)
        at.value.key_len = at.path_len;
    if (json_is_string(scalar))
        walk_text(at, json_string_value(scalar));
    else if ((printed = json_dumps(scalar, JSON_ENCODE_ANY)) != NULL)
        walk_lines(at, printed);
}

/* The values of an umbrella chart have the subchart's name as a key. Chart.yaml, kustomization.yaml
 * and helmfile.yaml list their charts by name. */
static bool names_own_chart(const struct cursor *at, const char *key)
{
    static const char *const parents[] = {"", "/dependencies", "/helmCharts", "/releases"};

    if (!str_eq(key, "metallb") && !str_eq(key, "steellb"))
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(parents); i++) {
        if (str_eq(path_of(at), parents[i]))
            return true;
    }
    return false;
}

/* `key` is "" for a document, and for an item without a name. */
static void walk_json(struct cursor at, const char *key, json_t *json)
{
    at.value.is_of_load_balancer |= names_own_chart(&at, key);
    if (*key != '\0' && !append_key(&at, key))
        return;
    if (at.starts_patch)
        enter_patch(&at, json);
    if (json_is_object(json))
        walk_mapping(at, json);
    else if (json_is_array(json))
        walk_list(at, key, json);
    else
        walk_scalar(at, key, json);
}

/* --- sources --- */

bool unread_is_data(const json_t *doc)
{
    return json_object_get(doc, "kind") == NULL && json_object_get(doc, "metadata") == NULL;
}

static int walk_if_data(void *arg, json_t *doc, unsigned line, struct err *)
{
    struct cursor at = *(const struct cursor *)arg;

    at.value.line = line;
    if (unread_is_data(doc) || at.value.source->form == UNREAD_PLAIN_JSON)
        walk_json(at, "", doc);
    return 0;
}

/* Returns false if the file has more than `max_len` bytes, or is invalid. */
static bool walk_data_file(struct cursor at, const char *file, size_t max_len)
{
    CLEANUP(input_bytes_done) struct input_bytes s = {0};
    CLEANUP(err_done) struct err err = {0};

    if (input_bytes_open(&s, file, INPUT_BYTES_FILE_ONLY, &err) < 0 || s.len > max_len)
        return false;
    s.may_be_values = true;
    return documents_read_json(&s, walk_if_data, &at, &err) >= 0 ||
           (input_bytes_rewind(&s, &err) == 0 &&
            documents_read_yaml(&s, walk_if_data, &at, &err) >= 0);
}

static void walk_text_file(struct cursor at, const char *file)
{
    CLEANUP(xfreep) char *text = unread_file_text(file);

    walk_text(at, text);
}

static void walk_document(struct cursor at, json_t *doc)
{
    CLEANUP(json_decrefp) json_t *decoded = repository_decoded(doc);

    walk_json(at, "", decoded);
}

bool unread_each_value(const struct unread_source *s, unread_value_fn fn, void *arg)
{
    struct walk walk = {.fn = fn, .arg = arg, .is_complete = true};
    const struct cursor top = {
        .walk = &walk,
        .value = {.source = s,
                  .kind = s->kind,
                  .line = s->line,
                  .context.position = HASH_START,
                  .is_in_patch = s->is_patch,
                  .is_of_load_balancer = s->is_of_load_balancer,
                  .every_change_counts = s->every_change_counts},
        .is_ignored = s->is_evaluated,
    };

    if (s->form != UNREAD_DOCUMENT && unread_file_is_too_large(s->file))
        return false;
    switch (s->form) {
    case UNREAD_DOCUMENT:
        walk_document(top, s->document);
        break;
    case UNREAD_DATA_FILE:
        (void)walk_data_file(top, s->file, SIZE_MAX); /* the first reading has handled errors */
        break;
    case UNREAD_PLAIN_JSON:
        if (!walk_data_file(top, s->file, YAML_TEXT_MAX))
            walk_text_file(top, s->file);
        break;
    case UNREAD_TEXT_FILE:
        walk_text_file(top, s->file);
        break;
    }
    return walk.is_complete;
}
