/* SPDX-License-Identifier: Apache-2.0 */
/* In this file, `kept` are the fields of v1beta2 that v1beta1 lacks. */
#include "webhook/conversion.h"

#include "base/text.h"
#include "model/annotations.h"

#include <errno.h>
#include <stdlib.h>

#define V1BETA1 "metallb.io/v1beta1"
#define V1BETA2 "metallb.io/v1beta2"
#define ZERO_TIME "0s"

static const char *const timers[] = {"holdTime", "keepaliveTime"};

/* The other fields that both versions have. */
static const char *const shared[] = {
    "myASN",    "peerASN",  "peerAddress", "sourceAddress", "peerPort",
    "routerID", "password", "bfdProfile",  "ebgpMultiHop",  "nodeSelectors",
};

static bool has(const char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (str_eq(names[i], name))
            return true;
    }
    return false;
}

static bool is_shared(const char *name)
{
    return has(shared, ARRAY_SIZE(shared), name) || has(timers, ARRAY_SIZE(timers), name);
}

/* In all fields but the timers, null, false, 0, "", {} and [] mean the same as an absent field. */
static bool is_zero(const json_t *value)
{
    if (value == NULL)
        return true;
    switch (json_typeof(value)) {
    case JSON_NULL:
    case JSON_FALSE:
        return true;
    case JSON_INTEGER:
        return json_integer_value(value) == 0;
    case JSON_STRING:
        return json_string_length(value) == 0;
    case JSON_OBJECT:
        return json_object_size(value) == 0;
    case JSON_ARRAY:
        return json_array_size(value) == 0;
    case JSON_TRUE:
    case JSON_REAL:
        return false;
    }
    return false;
}

/* For fields that the schema requires. */
static void set_if_zero(json_t *spec, const char *name, json_t *value_take)
{
    if (is_zero(json_object_get(spec, name)))
        json_object_set(spec, name, value_take);
    json_decref(value_take);
}

/* --- node selectors: v1beta1 requires `values` in every expression --- */

static json_t *expression_of(json_t *from, bool with_values)
{
    json_t *expression = json_copy(from), *values = json_object_get(from, "values");

    if (!is_zero(values))
        return expression;
    if (with_values)
        json_object_set_new(expression, "values", json_array());
    else
        json_object_del(expression, "values");
    return expression;
}

static json_t *selector_of(json_t *from, bool with_values)
{
    json_t *selector = json_copy(from), *expressions = json_object_get(from, "matchExpressions");
    json_t *copies;

    if (!json_is_array(expressions))
        return selector;
    copies = json_array();
    for (size_t i = 0; i < json_array_size(expressions); i++)
        json_array_append_new(copies, expression_of(json_array_get(expressions, i), with_values));
    json_object_set_new(selector, "matchExpressions", copies);
    return selector;
}

static void convert_selectors(json_t *spec, bool with_values)
{
    json_t *selectors = json_object_get(spec, "nodeSelectors"), *copies;

    if (!json_is_array(selectors))
        return;
    copies = json_array();
    for (size_t i = 0; i < json_array_size(selectors); i++)
        json_array_append_new(copies, selector_of(json_array_get(selectors, i), with_values));
    json_object_set_new(spec, "nodeSelectors", copies);
}

/* --- v1beta2 to v1beta1 --- */

/* Adds fields that v1beta1 lacks to `kept`. */
static json_t *spec_to_v1beta1(json_t *from, json_t *kept)
{
    json_t *spec = json_object(), *value;
    const char *name;

    json_object_foreach(from, name, value)
    {
        if (!is_zero(value))
            json_object_set(is_shared(name) ? spec : kept, name, value);
    }
    for (size_t i = 0; i < ARRAY_SIZE(timers); i++) {
        if (json_object_get(spec, timers[i]) == NULL)
            json_object_set_new(kept, timers[i], json_null());
        set_if_zero(spec, timers[i], json_string(ZERO_TIME));
    }
    set_if_zero(spec, "peerASN", json_integer(0));
    set_if_zero(spec, "peerAddress", json_string(""));
    convert_selectors(spec, true);
    return spec;
}

/* --- v1beta1 to v1beta2 --- */

/* Removes a timer of 0 s that was absent before. */
static void convert_timer(json_t *spec, const char *name, const json_t *kept)
{
    set_if_zero(spec, name, json_string(ZERO_TIME));
    if (json_is_null(json_object_get(kept, name)) &&
        str_eq(json_string_value(json_object_get(spec, name)), ZERO_TIME))
        json_object_del(spec, name);
}

static json_t *spec_to_v1beta2(json_t *from, json_t *kept)
{
    json_t *spec = json_object(), *value;
    const char *name;

    json_object_foreach(from, name, value)
    {
        if (is_shared(name) && !is_zero(value))
            json_object_set(spec, name, value);
    }
    json_object_foreach(kept, name, value)
    {
        if (!is_shared(name) && !is_zero(value))
            json_object_set(spec, name, value);
    }
    for (size_t i = 0; i < ARRAY_SIZE(timers); i++)
        convert_timer(spec, timers[i], kept);
    set_if_zero(spec, "myASN", json_integer(0));
    convert_selectors(spec, false);
    return spec;
}

/* --- the annotation --- */

static int read_kept(json_t **ret, const json_t *metadata, struct err *err)
{
    const json_t *annotations = json_object_get(metadata, "annotations");
    const json_t *text = json_object_get(annotations, ANNOTATION_V1BETA2);
    json_t *kept = text != NULL ? json_loadb(json_string_value(text), json_string_length(text),
                                             JSON_ALLOW_NUL, NULL)
                                : json_object();

    if (!json_is_object(kept)) {
        json_decref(kept);
        return err_set(err, -EINVAL,
                       "annotation %s is not the JSON of fields of a v1beta2 spec: remove it, or "
                       "write the BGPPeer as " V1BETA2,
                       ANNOTATION_V1BETA2);
    }
    *ret = kept;
    return 0;
}

/* Returns a copy of the metadata with the annotation for `kept`, or without it if that is empty. */
static json_t *annotate(json_t *metadata, const json_t *kept)
{
    json_t *copy = json_copy(metadata);
    json_t *annotations = json_copy(json_object_get(metadata, "annotations"));

    if (!json_is_object(annotations)) {
        json_decref(annotations);
        annotations = json_object();
    }
    if (json_object_size(kept) > 0) {
        char *text = json_dumps(kept, JSON_COMPACT);

        json_object_set_new(annotations, ANNOTATION_V1BETA2, json_string(text));
        free(text);
    } else {
        json_object_del(annotations, ANNOTATION_V1BETA2);
    }
    if (json_object_size(annotations) > 0)
        json_object_set(copy, "annotations", annotations);
    else
        json_object_del(copy, "annotations");
    json_decref(annotations);
    return copy;
}

/* --- objects --- */

static json_t *to_v1beta1(json_t *metadata, json_t *spec)
{
    json_t *kept = json_object();
    json_t *converted = spec != NULL ? spec_to_v1beta1(spec, kept) : NULL;
    json_t *object = json_pack("{s:s, s:s, s:o, s:o*}", "apiVersion", V1BETA1, "kind", "BGPPeer",
                               "metadata", annotate(metadata, kept), "spec", converted);

    json_decref(kept);
    return object;
}

static int to_v1beta2(json_t **ret, json_t *metadata, json_t *spec, struct err *err)
{
    json_t *kept = NULL, *nothing;
    int r = read_kept(&kept, metadata, err);

    if (r < 0)
        return r;
    nothing = json_object();
    *ret = json_pack("{s:s, s:s, s:o, s:o*}", "apiVersion", V1BETA2, "kind", "BGPPeer", "metadata",
                     annotate(metadata, nothing), "spec",
                     spec != NULL ? spec_to_v1beta2(spec, kept) : NULL);
    json_decref(nothing);
    json_decref(kept);
    return 0;
}

static const char *string_of(const json_t *mapping, const char *name)
{
    const char *s = json_string_value(json_object_get(mapping, name));

    return s != NULL ? s : "";
}

int conversion_of_peer(json_t **ret, json_t *object, const char *to, struct err *err)
{
    json_t *metadata = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
    const char *from = string_of(object, "apiVersion"), *kind = string_of(object, "kind");

    if (!str_eq(kind, "BGPPeer"))
        return err_set(err, -EINVAL, "kind \"%s\" is not converted, only BGPPeer is", kind);
    if (!json_is_object(metadata))
        return err_set(err, -EINVAL, "BGPPeer without metadata");
    if (spec != NULL && !json_is_object(spec))
        return err_set(err, -EINVAL, "BGPPeer %s: spec is not a mapping",
                       string_of(metadata, "name"));
    if (str_eq(from, V1BETA2) && str_eq(to, V1BETA1)) {
        *ret = to_v1beta1(metadata, spec);
        return 0;
    }
    if (!str_eq(from, V1BETA1) || !str_eq(to, V1BETA2))
        return err_set(err, -EINVAL, "BGPPeer %s: no conversion from \"%s\" to \"%s\"",
                       string_of(metadata, "name"), from, to);
    if (to_v1beta2(ret, metadata, spec, err) < 0)
        return err_wrap(err, "BGPPeer %s", string_of(metadata, "name"));
    return 0;
}
