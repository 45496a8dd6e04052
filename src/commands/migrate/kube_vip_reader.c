/* SPDX-License-Identifier: Apache-2.0 */
#include "migrate/kube_vip_reader.h"

#include "base/text.h"
#include "migrate/kube_vip_wire.h"
#include "model/base64.h"
#include "model/json_text.h"

#include <string.h>

enum { VALUE_MAX = 4096 }; /* after references are resolved */

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."

struct reading {
    const struct kube_vip_source *source;
    struct map *settings;
    bool is_incomplete;
};

static void lose(const struct reading *k, const char *label, const char *why)
{
    k->source->ignored(k->source->arg, label, true, why);
}

/* --- values --- */

static const char *string_at(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

/* People write numbers and booleans without quotes. NULL for a list or a mapping, which is what
 * `{{ name }}` is in YAML. */
static const char *scalar(struct arena *a, const json_t *value)
{
    if (json_is_integer(value))
        return arena_printf(a, "%lld", (long long)json_integer_value(value));
    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    return value == NULL || json_is_null(value) ? "" : json_string_value(value);
}

/* Replaces $(NAME) by an earlier variable, and $$ by $, as the kubelet does. */
static const char *resolve(struct reading *k, const char *text)
{
    CLEANUP(text_done) struct text t = {0};

    for (const char *at = text; *at != '\0' && t.len <= VALUE_MAX;) {
        size_t len = at[0] == '$' && at[1] == '(' ? strspn(at + 2, NAME_CHARS) : 0;
        struct kube_vip_setting *s =
            len > 0 && at[2 + len] == ')' ? map_find(k->settings, at + 2, len) : NULL;

        if (s != NULL)
            s->is_referenced = true;
        if (s != NULL && s->value != NULL) {
            text_add(&t, s->value);
            at += len + 3;
        } else {
            text_add_n(&t, at, 1);
            at += at[0] == '$' && at[1] == '$' ? 2 : 1;
        }
    }
    return t.len <= VALUE_MAX ? arena_strdup(k->source->arena, text_str(&t)) : NULL;
}

/* The VALUE of ${NAME:=VALUE} or ${NAME:-VALUE}, as clusterctl reads them; else NULL. */
static const char *default_of(struct arena *a, const char *text)
{
    const char *at = strncmp(text, "${", 2) == 0 ? text + 2 + strspn(text + 2, NAME_CHARS) : "";
    size_t len = at[0] == ':' && (at[1] == '=' || at[1] == '-') ? strcspn(at + 2, "}") : 0;

    if (at[0] != ':' || at[1] == '\0' || !str_eq(at + 2 + len, "}"))
        return NULL;
    return len >= 2 && at[2] == '"' ? arena_strndup(a, at + 3, len - 2)
                                    : arena_strndup(a, at + 2, len);
}

/* Returns NULL if the value is empty. */
static struct kube_vip_setting *put(struct reading *k, const char *name, const char *value)
{
    struct arena *a = k->source->arena;
    const char *preset = value != NULL ? default_of(a, value) : NULL;
    struct kube_vip_setting *s;

    if (preset != NULL)
        value = preset;
    if (value != NULL && *value == '\0') {
        (void)map_del_str(k->settings, name); /* there may be none */
        return NULL;
    }
    s = arena_alloc(a, sizeof(*s));
    s->name = s->label = arena_strdup(a, name);
    s->value = value != NULL && strlen(value) <= VALUE_MAX ? arena_strdup(a, value) : NULL;
    s->is_default = preset != NULL;
    (void)map_put_str(k->settings, s->name, s); /* the last one counts */
    return s;
}

/* --- the environment --- */

static const json_t *object_named(const struct reading *k, const char *kind,
                                  const json_t *reference)
{
    const char *name = string_at(reference, "name");

    return name != NULL ? k->source->object(k->source->arg, kind, name) : NULL;
}

/* NULL: the object or its key is not available. */
static const char *data_of(struct arena *a, const json_t *object, const char *key)
{
    const json_t *plain = json_object_get(json_object_get(object, "stringData"), key);
    const json_t *data =
        plain != NULL ? plain : json_object_get(json_object_get(object, "data"), key);
    const char *text = data != NULL ? scalar(a, data) : NULL;
    uint8_t *bytes;
    size_t len;

    if (text == NULL || strnlen(text, 2 * (size_t)VALUE_MAX) == 2 * (size_t)VALUE_MAX)
        return NULL;
    if (plain != NULL || !str_eq(string_at(object, "kind"), "Secret"))
        return text;
    if (!base64_decode(&bytes, &len, a, text))
        return NULL;
    return len > 0 ? arena_strndup(a, (const char *)bytes, len) : "";
}

static void set_origin(struct arena *a, struct kube_vip_setting *s, const char *kind,
                       const json_t *reference, const char *key)
{
    if (s == NULL || key == NULL)
        return;
    s->kind = kind;
    s->object = arena_strdup(a, json_member_text(reference, "name"));
    s->key = arena_strdup(a, key);
}

static void put_all(struct reading *k, const json_t *object, const char *kind,
                    const json_t *reference, const char *prefix)
{
    static const char *const parts[] = {"data", "stringData"};
    struct arena *a = k->source->arena;

    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        json_t *data = json_object_get(object, parts[i]);

        for (void *at = json_object_iter(data); at != NULL; at = json_object_iter_next(data, at)) {
            const char *key = json_object_iter_key(at);
            const char *name = arena_printf(a, "%.64s%s", prefix, key);

            set_origin(a, put(k, name, data_of(a, object, key)), kind, reference, key);
        }
    }
}

static void read_env_from(struct reading *k, const json_t *list)
{
    enum { SOURCES_MAX = 16 }; /* each may name the same large object */
    const json_t *item;
    size_t i;

    json_array_foreach(list, i, item)
    {
        const json_t *secret = json_object_get(item, "secretRef");
        const json_t *reference = secret != NULL ? secret : json_object_get(item, "configMapRef");
        const char *kind = secret != NULL ? "Secret" : "ConfigMap";
        const json_t *object = object_named(k, kind, reference);
        const char *prefix = string_at(item, "prefix"), *name = string_at(reference, "name");

        if (object != NULL && i < SOURCES_MAX) {
            put_all(k, object, kind, reference, prefix != NULL ? prefix : "");
            continue;
        }
        k->is_incomplete = true;
        if (object != NULL) {
            lose(k, "envFrom",
                 arena_printf(k->source->arena,
                              "only the first %d sources are read; merge the others into them",
                              SOURCES_MAX));
            return;
        }
        k->source->missing(k->source->arg, kind, name != NULL ? name : "without a name");
    }
}

static void read_variable(struct reading *k, const json_t *item)
{
    struct arena *a = k->source->arena;
    const json_t *from = json_object_get(item, "valueFrom");
    const json_t *secret = json_object_get(from, "secretKeyRef");
    const json_t *reference = secret != NULL ? secret : json_object_get(from, "configMapKeyRef");
    const char *field = string_at(json_object_get(from, "fieldRef"), "fieldPath");
    const char *name = string_at(item, "name"), *key = string_at(reference, "key"), *value = NULL;
    const char *kind = secret != NULL ? "Secret" : "ConfigMap";
    const char *literal = from == NULL ? scalar(a, json_object_get(item, "value")) : NULL;
    struct kube_vip_setting *s;

    /* `name: bgp_peerpass=secret` is a slip that must not be printed. */
    if (name == NULL || name[strspn(name, NAME_CHARS)] != '\0') {
        lose(k, "env", "an entry has no valid name");
        return;
    }
    if (literal != NULL)
        value = resolve(k, literal);
    if (key != NULL)
        value = data_of(a, object_named(k, kind, reference), key);
    s = put(k, name, value);
    if (s == NULL)
        return;
    set_origin(a, s, kind, reference, key);
    s->is_expanded = literal != NULL && !str_eq(literal, value);
    s->is_node_address = str_eq(field, "status.podIP") || str_eq(field, "status.hostIP");
}

/* --- the arguments --- */

/* `flags` gets the settings. Returns true if `next` was the flag's value. */
static bool read_flag(struct reading *flags, const char *word, const char *next)
{
    struct arena *a = flags->source->arena;
    size_t len = strspn(word, NAME_CHARS);
    const char *flag = arena_strndup(a, word, len),
               *value = word[len] == '=' ? word + len + 1 : NULL;
    bool takes_next = word[len] == '\0' && kube_vip_takes_next(flag, next);
    const char *name = kube_vip_variable_of(flag, a);
    struct kube_vip_setting *s = map_find_str(flags->settings, name);
    const char *before = s != NULL && str_eq(name, "bgp_peers") ? s->value : NULL;

    if (word[len] == '\0')
        value = takes_next ? next : "true";
    s = put(flags, name,
            before != NULL && value != NULL ? arena_printf(a, "%s,%s", before, value) : value);
    if (s != NULL)
        s->label = flag;
    return takes_next;
}

static const char *word_at(struct reading *k, const json_t *words, size_t i)
{
    const char *word =
        i < json_array_size(words) ? scalar(k->source->arena, json_array_get(words, i)) : NULL;

    return word != NULL ? resolve(k, word) : NULL;
}

static bool is_program(const char *word)
{
    const char *slash = strrchr(word, '/'), *name = slash != NULL ? slash + 1 : word;

    return str_eq(name, "kube-vip") || str_eq(name, "manager") || str_eq(name, "start") ||
           str_eq(name, "service");
}

static void read_arguments(struct reading *k, const json_t *container)
{
    CLEANUP(map_done) struct map of_flags = {0};
    struct reading flags = {.source = k->source, .settings = &of_flags};
    struct arena *a = k->source->arena;
    json_t *words = json_array();

    (void)json_array_extend(words, json_object_get(container, "command")); /* may be absent */
    (void)json_array_extend(words, json_object_get(container, "args"));    /* may be absent */
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = word_at(k, words, i);

        if (word != NULL && strncmp(word, "--", 2) == 0) {
            i += read_flag(&flags, word, word_at(k, words, i + 1));
        } else if (word == NULL || strchr(word, ' ') != NULL || !is_program(word)) {
            k->is_incomplete = true;
            lose(k, "args",
                 arena_printf(
                     a, "word %zu of the command is not a flag of kube-vip; scripts are not read",
                     i + 1));
        }
    }
    json_decref(words);
    MAP_EACH (&of_flags, e) {
        struct kube_vip_setting *s = e->value;

        if (map_find_str(k->settings, s->name) == NULL)
            (void)map_put_str(k->settings, s->name, s); /* it is new */
        else
            k->source->ignored(k->source->arg, s->label, false,
                               arena_printf(a, "%s takes precedence", s->name));
    }
}

/* --- the container --- */

const json_t *kube_vip_container(const json_t *pod_spec, bool is_provider)
{
    const json_t *containers = json_object_get(pod_spec, "containers");

    for (size_t i = 0; i < json_array_size(containers); i++) {
        const json_t *c = json_array_get(containers, i);
        const char *image = json_member_text(c, "image"), *slash = strrchr(image, '/');
        const char *last = slash != NULL ? slash : image;

        if ((strstr(last, "cloud-provider") != NULL) == is_provider &&
            (strstr(last, "kube-vip") != NULL || str_eq(string_at(c, "name"), "kube-vip")))
            return c;
    }
    return NULL;
}

bool kube_vip_read(struct map *settings, const json_t *container,
                   const struct kube_vip_source *source)
{
    struct reading k = {.source = source, .settings = settings};
    const json_t *env = json_object_get(container, "env");

    read_env_from(&k, json_object_get(container, "envFrom"));
    for (size_t i = 0; i < json_array_size(env); i++)
        read_variable(&k, json_array_get(env, i));
    read_arguments(&k, container);
    return !k.is_incomplete;
}
