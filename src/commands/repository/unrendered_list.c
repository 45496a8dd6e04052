/* SPDX-License-Identifier: Apache-2.0 */
/* Charts have no common schema for their values, but nearly all reuse the names of a Service's
 * fields and annotations. Requests for IPs are therefore found by those names, at any depth. */
#include "repository/unrendered_list.h"

#include "base/hash.h"
#include "base/text.h"
#include "model/annotations.h"
#include "model/json_text.h"
#include "model/yaml_json.h"
#include "repository/unread_file.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum { EMBEDDED_MAX = 3 }; /* YAML in a string of YAML in a string … */

static bool is_of_group(const json_t *doc, const char *group)
{
    return strncmp(json_member_text(doc, "apiVersion"), group, strlen(group)) == 0;
}

bool unrendered_is_release(const json_t *doc)
{
    static const struct label kinds[] = {
        {"helm.toolkit.fluxcd.io/", "HelmRelease"}, {"argoproj.io/", "Application"},
        {"argoproj.io/", "ApplicationSet"},         {"helm.cattle.io/", "HelmChart"},
        {"helm.cattle.io/", "HelmChartConfig"},     {"gateway.envoyproxy.io/", "EnvoyProxy"},
        {"gateway.nginx.org/", "NginxProxy"},       {"gateway.kgateway.dev/", "GatewayParameters"},
    };
    const char *kind = json_member_text(doc, "kind");
    const json_t *spec;

    for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
        if (str_eq(kind, kinds[i].value))
            return is_of_group(doc, kinds[i].key);
    }
    if (!str_eq(kind, "Kustomization") || !is_of_group(doc, "kustomize.toolkit.fluxcd.io/"))
        return false;
    spec = json_object_get(doc, "spec");
    return json_object_get(spec, "postBuild") != NULL || json_object_get(spec, "patches") != NULL ||
           json_object_get(spec, "patchesStrategicMerge") != NULL ||
           json_object_get(spec, "patchesJson6902") != NULL;
}

const char *const release_identity_keys[] = {"releaseName", "targetNamespace", "storageNamespace"};

bool unrendered_has_values_elsewhere(const json_t *doc)
{
    return json_object_get(json_object_get(doc, "spec"), "valuesFrom") != NULL;
}

/* --- the search in values --- */

struct search {
    struct arena *arena;
    struct unrendered *u;
    struct text path;
    unsigned embedded;
    const char *lb_class;
    bool is_internal; /* the nearest `type` above is ClusterIP or NodePort */
};

static void search_value(struct search *s, const char *key, const json_t *value);

/* A key may be a whole path, as for `helm --set`, where dots within a name have a backslash. */
static bool key_ends_in(const char *key, const char *name)
{
    size_t unmatched = strlen(name);

    for (size_t i = strlen(key); i-- > 0;) {
        if (key[i] == '\\' || key[i] == '"')
            continue;
        if (unmatched == 0)
            return key[i] == '.';
        if (tolower((unsigned char)key[i]) != tolower((unsigned char)name[--unmatched]))
            return false;
    }
    return unmatched == 0;
}

/* The ciphertext of SOPS means nothing to a reader. */
static const char *legible(const char *text)
{
    return strncmp(text, "ENC[", strlen("ENC[")) == 0 ? "<encrypted>" : text;
}

static void add_request(struct unrendered *u, struct value_request request)
{
    u->requests =
        array_grow(u->requests, &u->request_cap, u->request_count + 1, sizeof(*u->requests));
    u->requests[u->request_count++] = request;
    u->has_load_balancer = true;
}

/* Values are often a string: Argo CD's `values`, k3s' `valuesContent`, the data of a ConfigMap. */
static void search_embedded(struct search *s, const char *text)
{
    CLEANUP(yaml_reader_freep) struct yaml_reader *r = yaml_reader_new("", text, strlen(text));
    CLEANUP(err_done) struct err err = {0};

    yaml_reader_defer_doubled_keys(r);
    s->embedded++;
    for (;;) {
        CLEANUP(yaml_doc_done) struct yaml_doc doc = {0};

        if (yaml_reader_next(r, &doc, &err) <= 0)
            break;
        if (json_is_object(doc.value))
            search_value(s, "", doc.value);
    }
    s->embedded--;
}

static void search_text(struct search *s, const char *key, const char *text)
{
    bool is_pool = key_ends_in(key, "metallb.io/" ANNOTATION_POOL) ||
                   key_ends_in(key, "metallb.universe.tf/" ANNOTATION_POOL);

    s->u->may_share = s->u->may_share || strstr(key, ANNOTATION_SHARING) != NULL;
    if (s->is_internal)
        return;
    if (is_pool || key_ends_in(key, "loadBalancerIP") || key_ends_in(key, "loadBalancerIPv6") ||
        key_ends_in(key, "metallb.io/" ANNOTATION_IPS) ||
        key_ends_in(key, "metallb.universe.tf/" ANNOTATION_IPS))
        add_request(s->u, (struct value_request){arena_strdup(s->arena, text_str(&s->path)),
                                                 arena_strdup(s->arena, legible(text)), is_pool});
    else if (str_eq(text, "LoadBalancer"))
        s->u->has_load_balancer = true;
    else if (s->embedded < EMBEDDED_MAX &&
             (strcasestr(text, "loadBalancer") != NULL || strstr(text, "metallb.") != NULL))
        search_embedded(s, text);
}

/* The values of a Service that is switched off, or is not for MetalLB, request nothing. */
static bool is_out_of_use(const struct search *s, const json_t *mapping)
{
    const char *class = json_member_text(mapping, "loadBalancerClass");

    return json_is_false(json_object_get(mapping, "enabled")) ||
           (*class != '\0' && !str_eq(class, s->lb_class));
}

static void search_member(struct search *s, const char *key, const json_t *value)
{
    size_t len = s->path.len;

    if (len + strlen(key) > UNREAD_PATH_MAX) /* each request below it would keep a copy */
        return;
    text_add(&s->path, len > 0 ? "." : "");
    text_add(&s->path, key);
    search_value(s, key, value);
    text_end_at(&s->path, s->path.chars + len);
}

/* The values of one Service may contain those of another, with a type of its own. */
static void search_mapping(struct search *s, const json_t *mapping)
{
    const char *type = json_member_text(mapping, "type"), *member_key;
    bool was_internal = s->is_internal;
    json_t *member;

    if (is_out_of_use(s, mapping))
        return;
    if (str_eq(type, "ClusterIP") || str_eq(type, "NodePort"))
        s->is_internal = true;
    else if (str_eq(type, "LoadBalancer"))
        s->is_internal = false;
    json_object_foreach((json_t *)(uintptr_t)mapping, member_key, member)
    {
        search_member(s, member_key, member);
    }
    s->is_internal = was_internal;
}

/* The readers of YAML and JSON limit the depth. */
static void search_value(struct search *s, const char *key, const json_t *value)
{
    json_t *member;
    size_t i;

    if (!str_empty(json_string_value(value)))
        search_text(s, key, json_string_value(value));
    json_array_foreach(value, i, member)
    {
        const char *name = json_member_text(member, "name");
        const json_t *parameter = json_object_get(member, "value"); /* of Argo CD */
        CLEANUP(xfreep) char *index = xasprintf("%zu", i);

        search_member(s, *name != '\0' ? legible(name) : index,
                      parameter != NULL ? parameter : member);
    }
    if (json_is_object(value))
        search_mapping(s, value);
}

/* --- the list --- */

struct unrendered *unrendered_add(struct unrendered_list *list, const char *name)
{
    list->arena = list->arena != NULL ? list->arena : arena_new();
    list->items = array_grow(list->items, &list->cap, list->count + 1, sizeof(*list->items));
    list->items[list->count] = (struct unrendered){.name = arena_strdup(list->arena, name)};
    return &list->items[list->count++];
}

/* Digests are added up, so that the order of the documents does not matter. */
void unrendered_read_bytes(struct unrendered *u, const char *bytes, size_t len)
{
    CLEANUP(xfreep) char *text = xstrndup(bytes, len);

    u->digest += hash_text(HASH_START, text);
}

void unrendered_read(struct unrendered_list *list, struct unrendered *u, const char *path,
                     const json_t *doc)
{
    CLEANUP(xfreep) char *text = json_dumps(doc, JSON_SORT_KEYS | JSON_COMPACT | JSON_ENCODE_ANY);
    struct search s = {.arena = list->arena, .u = u, .lb_class = list->lb_class};

    if (text != NULL)
        unrendered_read_bytes(u, text, strlen(text));
    text_add(&s.path, path);
    search_value(&s, "", doc);
    text_done(&s.path);
}

void unrendered_read_gateway(struct unrendered_list *list, struct unrendered *u, const json_t *spec)
{
    json_t *address;
    size_t i;

    json_array_foreach(json_object_get(spec, "addresses"), i, address)
    {
        const char *type = json_member_text(address, "type"),
                   *ip = json_member_text(address, "value");

        if (*ip != '\0' && (*type == '\0' || str_eq(type, "IPAddress")))
            add_request(u, (struct value_request){"spec.addresses",
                                                  arena_strdup(list->arena, legible(ip)), false});
    }
}

bool unrendered_has_load_balancer(const struct unrendered_list *list, const json_t *doc)
{
    CLEANUP(arena_freep) struct arena *scratch = arena_new();
    struct unrendered u = {0};
    struct search s = {.arena = scratch, .u = &u, .lb_class = list->lb_class};

    search_value(&s, "", doc);
    text_done(&s.path);
    free(u.requests);
    return u.has_load_balancer;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct unrendered *)a)->name, ((const struct unrendered *)b)->name);
}

static void join(struct unrendered *to, const struct unrendered *from)
{
    for (size_t i = 0; i < from->request_count; i++)
        add_request(to, from->requests[i]);
    to->digest += from->digest;
    to->is_indirect = to->is_indirect && from->is_indirect;
    to->lack = to->lack > from->lack ? to->lack : from->lack;
    to->may_share = to->may_share || from->may_share;
    to->has_load_balancer = to->has_load_balancer || from->has_load_balancer;
    free(from->requests);
}

static struct string_list pool_names(const struct unrendered_list *list)
{
    static const char kind[] = "IPAddressPool ";
    struct string_list names = {0};

    for (size_t i = 0; i < list->count; i++) {
        const char *own = list->items[i].name, *slash = strchr(own, '/');

        if (list->items[i].is_unevaluated || strncmp(own, kind, strlen(kind)) != 0)
            continue;
        if (names.items == NULL)
            names.items = arena_calloc(list->arena, list->count - i, sizeof(*names.items));
        names.items[names.count++] = slash != NULL ? slash + 1 : own + strlen(kind);
    }
    return names;
}

static void summarize(struct unrendered_list *list)
{
    list->summary =
        (struct unrendered_summary){.pools = pool_names(list), .has_text = list->unread.count > 0};
    for (size_t i = 0; i < list->unread.count; i++)
        list->summary.has_config |= list->unread.sources[i].every_change_counts;
}

void unrendered_finish(struct unrendered_list *list)
{
    size_t kept = 0;

    if (list->count > 1)
        qsort(list->items, list->count, sizeof(*list->items), by_name);
    for (size_t i = 0; i < list->count; i++) {
        if (kept > 0 && str_eq(list->items[kept - 1].name, list->items[i].name))
            join(&list->items[kept - 1], &list->items[i]);
        else
            list->items[kept++] = list->items[i];
    }
    list->count = kept;
    summarize(list);
}

const struct unrendered *unrendered_find(const struct unrendered_list *list, const char *name)
{
    const struct unrendered key = {.name = name};

    if (list == NULL || list->count == 0)
        return NULL;
    return bsearch(&key, list->items, list->count, sizeof(key), by_name);
}

bool unrendered_has_same_files(const struct unrendered_list *a, const struct unrendered_list *b)
{
    bool is_same = a->files.digest == b->files.digest && a->files.count == b->files.count;

    for (size_t i = 0; is_same && i < a->files.count; i++)
        is_same = unread_trees_are_equal(a->files.unparsed[i], b->files.unparsed[i]);
    return is_same;
}

void unrendered_list_done(struct unrendered_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->items[i].requests);
    free(list->items);
    for (size_t i = 0; i < list->unread.count; i++)
        json_decref(list->unread.sources[i].document);
    free(list->unread.sources);
    free(list->deliveries.items);
    free(list->files.unparsed);
    arena_free(list->arena);
    *list = (struct unrendered_list){0};
}
